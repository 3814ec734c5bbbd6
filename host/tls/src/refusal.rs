//! Explains failed TLS connections in plain words.

use std::{error, fmt, io};

use rustls::{AlertDescription, CertificateError, Error};

/// First byte of a TLS connection: the type of a handshake record (RFC 8446, section 5.1).
const HANDSHAKE_RECORD: u8 = 0x16;

/// True if `bytes`, the first ones of a connection, begin a TLS handshake.
#[must_use]
pub fn is_tls(bytes: &[u8]) -> bool {
    bytes.first() == Some(&HANDSHAKE_RECORD)
}

/// The other side does not use TLS, but must.
#[derive(Debug)]
struct PlaintextError;

impl fmt::Display for PlaintextError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a connection without TLS")
    }
}

impl error::Error for PlaintextError {}

/// The error for a connection without TLS where TLS is required.
#[must_use]
pub fn plaintext_error() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, PlaintextError)
}

/// Describes the error of a connection if TLS is the cause. The text continues a sentence that names the other side.
#[must_use]
pub fn describe_error(error: &io::Error) -> Option<String> {
    let inner = error.get_ref()?;
    if inner.is::<PlaintextError>() {
        return Some("it does not use TLS, which is required here".to_owned());
    }
    Some(match inner.downcast_ref::<Error>()? {
        Error::InvalidCertificate(reason) => describe_certificate_error(reason),
        Error::AlertReceived(alert) => describe_alert(*alert),
        Error::NoCertificatesPresented => {
            "it has no certificate, which is required here".to_owned()
        }
        Error::PeerIncompatible(_) => {
            "it does not support TLS 1.3, which is required here".to_owned()
        }
        Error::InvalidMessage(_) => "it has sent an invalid TLS message".to_owned(),
        other => format!("TLS failed: {other}"),
    })
}

/// Describes why the other side's certificate was refused.
fn describe_certificate_error(reason: &CertificateError) -> String {
    match reason {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "its certificate has expired".to_owned()
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "its certificate is not valid yet; check the clocks".to_owned()
        }
        // A bad signature can come from another authority with the same name but a different key.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "its certificate was issued by an authority that is not trusted here".to_owned()
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            "its certificate is not valid for its address".to_owned()
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "its certificate is not a node certificate".to_owned()
        }
        other => format!("its certificate is not accepted: {other}"),
    }
}

/// Describes why the other side refused our certificate.
fn describe_alert(alert: AlertDescription) -> String {
    match alert {
        AlertDescription::CertificateExpired => {
            "it refuses our certificate, which has expired".to_owned()
        }
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            "it refuses our certificate, which was issued by an authority that it does not trust"
                .to_owned()
        }
        AlertDescription::UnsupportedCertificate => {
            "it refuses our certificate, which is not a node certificate".to_owned()
        }
        AlertDescription::CertificateRequired => {
            "it requires a certificate, and we have none".to_owned()
        }
        AlertDescription::ProtocolVersion => "it does not support TLS 1.3".to_owned(),
        other => format!("it refuses the connection ({other:?})"),
    }
}
