//! [`Authority`]: a simple certificate authority for clusters that have no other.

use std::{
    fmt,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, Error, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, date_time_ymd,
};

/// Common name of every authority made here; they differ by their keys.
const NAME: &str = "archipel authority";
/// How long the authority's own certificate is valid.
const AUTHORITY_DAYS: u32 = 3650;
const DAY_S: u64 = 24 * 60 * 60;
/// The earliest time that is too late for a certificate to represent, in seconds since 1970.
const YEAR_10000_S: u64 = 253_402_300_800;
/// New certificates are backdated by this much, because other clocks may be behind.
const CLOCK_SKEW_MAX_S: u64 = 60 * 60;

/// A certificate and its private key in PEM format.
pub struct IssuedCertificate {
    /// The certificate.
    pub certificate: String,
    /// The private key.
    pub key: String,
}

impl fmt::Debug for IssuedCertificate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("IssuedCertificate")
    }
}

/// Issues certificates.
#[derive(Debug)]
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Creates an authority, and its own certificate and key, which the caller must store.
    ///
    /// # Errors
    /// An error from the library, most likely that the system provides no random bytes.
    pub fn generate() -> Result<(Self, IssuedCertificate), String> {
        let key = KeyPair::generate().map_err(describe)?;
        let certificate = authority_parameters()?.self_signed(&key).map_err(describe)?;
        let issued = IssuedCertificate { certificate: certificate.pem(), key: key.serialize_pem() };
        Ok((Self { issuer: Issuer::new(authority_parameters()?, key) }, issued))
    }

    /// Loads the authority from the key that [`Authority::generate`] returned.
    ///
    /// # Errors
    /// If the text is not a key.
    pub fn from_key(key: &str) -> Result<Self, String> {
        let key = KeyPair::from_pem(key).map_err(describe)?;
        Ok(Self { issuer: Issuer::new(authority_parameters()?, key) })
    }

    /// Issues a certificate for the node `name`, which others reach at `hosts`: names or IP addresses. It is valid for
    /// `days` from now; with 0 days it has already expired.
    ///
    /// # Errors
    /// If the certificate cannot contain the name or a host.
    pub fn for_node(
        &self,
        name: &str,
        hosts: &[String],
        days: u32,
    ) -> Result<IssuedCertificate, String> {
        let mut parameters = CertificateParams::new(hosts).map_err(describe)?;
        parameters.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(name, parameters, days)
    }

    /// Issues a client certificate for the user `name`.
    ///
    /// # Errors
    /// If the certificate cannot contain the name.
    pub fn for_user(&self, name: &str, days: u32) -> Result<IssuedCertificate, String> {
        let mut parameters = CertificateParams::default();
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(name, parameters, days)
    }

    fn issue(
        &self,
        name: &str,
        parameters: CertificateParams,
        days: u32,
    ) -> Result<IssuedCertificate, String> {
        let mut parameters = with_name_and_validity(parameters, name, days)?;
        parameters.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        parameters.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate().map_err(describe)?;
        let certificate = parameters.signed_by(&key, &self.issuer).map_err(describe)?;
        Ok(IssuedCertificate { certificate: certificate.pem(), key: key.serialize_pem() })
    }
}

fn authority_parameters() -> Result<CertificateParams, String> {
    let mut parameters =
        with_name_and_validity(CertificateParams::default(), NAME, AUTHORITY_DAYS)?;
    parameters.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    parameters.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(parameters)
}

fn with_name_and_validity(
    mut parameters: CertificateParams,
    name: &str,
    days: u32,
) -> Result<CertificateParams, String> {
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let end_s = now_s.saturating_add(u64::from(days) * DAY_S);
    if end_s > YEAR_10000_S {
        return Err(format!(
            "a certificate for {days} days would end after the year 9999; check the clock of this host"
        ));
    }
    let at = |seconds| date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds);
    parameters.not_before = at(now_s.saturating_sub(CLOCK_SKEW_MAX_S));
    parameters.not_after = at(end_s.saturating_sub(1));
    parameters.distinguished_name.push(DnType::CommonName, name);
    Ok(parameters)
}

fn describe(error: Error) -> String {
    error.to_string()
}
