//! [`Credentials`]: a node's certificate, its key and the authority that it trusts. They are read from files, and again
//! when those change.

use std::{
    fmt, fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::SystemTime,
};

use rustls::{
    ClientConfig, Error, RootCertStore, ServerConfig,
    client::Resumption,
    crypto::{CryptoProvider, ring},
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
    version::TLS13,
};

use crate::{certificate::Certificate, clock::Clock, nodes_only::NodesOnly};

/// The protocols that clients may choose inside TLS (ALPN, RFC 7301), the preferred one first. Clients that know both
/// want HTTP/1.1 and JSON; gRPC clients know only HTTP/2.
const ALPN_PROTOCOLS: [&[u8]; 2] = [b"http/1.1", b"h2"];

/// Paths of the certificate files, all in PEM format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The certificates of one or more authorities.
    pub authority: PathBuf,
    /// The node's certificate, followed by any intermediate ones.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// The TLS configuration of a node.
pub struct Credentials {
    files: CertificateFiles,
    needs_client_certificates: bool,
    loaded: Mutex<LoadedCredentials>,
}

/// The content of the files when they were last read.
#[derive(PartialEq, Eq)]
struct FileContents {
    authority: Vec<u8>,
    certificate: Vec<u8>,
    key: Vec<u8>,
}

struct LoadedCredentials {
    contents: FileContents,
    own_certificate: Certificate,
    for_dialing: Arc<ClientConfig>,
    for_nodes: Arc<ServerConfig>,
    for_clients: Arc<ServerConfig>,
}

impl Credentials {
    /// Reads the files. Clients need a certificate only if `needs_client_certificates` is true.
    ///
    /// # Errors
    /// A sentence that says which file is wrong.
    pub fn open(files: CertificateFiles, needs_client_certificates: bool) -> Result<Self, String> {
        let contents = FileContents::read(&files)?;
        let loaded = LoadedCredentials::new(&files, contents, needs_client_certificates)?;
        Ok(Self { files, needs_client_certificates, loaded: Mutex::new(loaded) })
    }

    /// Reads the files again; true if they have changed. Open connections are kept.
    ///
    /// # Errors
    /// A sentence that says what is wrong with the new files. The old ones stay in use.
    pub fn reload(&self) -> Result<bool, String> {
        let contents = FileContents::read(&self.files)?;
        if self.loaded().contents == contents {
            return Ok(false);
        }
        let loaded = LoadedCredentials::new(&self.files, contents, self.needs_client_certificates)?;
        *self.loaded() = loaded;
        Ok(true)
    }

    /// The configuration for connections to other nodes.
    #[must_use]
    pub fn for_dialing(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.loaded().for_dialing)
    }

    /// The configuration for connections from other nodes.
    #[must_use]
    pub fn for_nodes(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.loaded().for_nodes)
    }

    /// The configuration for connections from clients.
    #[must_use]
    pub fn for_clients(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.loaded().for_clients)
    }

    /// The node's own certificate.
    #[must_use]
    pub fn own_certificate(&self) -> Certificate {
        self.loaded().own_certificate.clone()
    }

    fn loaded(&self) -> MutexGuard<'_, LoadedCredentials> {
        // The value is only ever replaced as a whole, so it is valid even after a panic in another thread.
        self.loaded.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Leaves out the loaded files, because they contain the private key.
impl fmt::Debug for Credentials {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.files.fmt(formatter)
    }
}

/// The TLS configuration of a client: it trusts `authority`, and uses the certificate and key in `own_certificate` if
/// given.
///
/// # Errors
/// A sentence that says which file is wrong.
pub fn client_config(
    authority: &Path,
    own_certificate: Option<(&Path, &Path)>,
) -> Result<Arc<ClientConfig>, String> {
    let roots = roots(authority, &read(authority)?)?;
    let builder = ClientConfig::builder_with_details(provider(), Arc::new(Clock(SystemTime::now)))
        .with_protocol_versions(&[&TLS13])
        .map_err(describe)?
        .with_root_certificates(roots);
    let mut config = match own_certificate {
        None => builder.with_no_client_auth(),
        Some((certificate, key)) => {
            let chain = chain(certificate, &read(certificate)?)?;
            let private_key = private_key(key, &read(key)?)?;
            builder
                .with_client_auth_cert(chain, private_key)
                .map_err(|error| key_mismatch(key, &error))?
        }
    };
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

impl FileContents {
    fn read(files: &CertificateFiles) -> Result<Self, String> {
        Ok(Self {
            authority: read(&files.authority)?,
            certificate: read(&files.certificate)?,
            key: read(&files.key)?,
        })
    }
}

impl LoadedCredentials {
    fn new(
        files: &CertificateFiles,
        contents: FileContents,
        needs_client_certificates: bool,
    ) -> Result<Self, String> {
        let roots = Arc::new(roots(&files.authority, &contents.authority)?);
        let chain = chain(&files.certificate, &contents.certificate)?;
        let own_certificate =
            Certificate::read(&chain[0]).ok_or_else(|| no_certificate(&files.certificate))?;
        if !own_certificate.is_for_servers {
            return Err(format!(
                "The certificate {} is not valid for servers, so a node cannot use it. Create one with `archipel \
                 certs node`.",
                files.certificate.display()
            ));
        }
        let verifier =
            || WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), provider());
        let strict = verifier().build().map_err(|error| error.to_string())?;
        let lenient = verifier().allow_unauthenticated().build();
        let lenient = lenient.map_err(|error| error.to_string())?;
        let client_verifier = if needs_client_certificates { Arc::clone(&strict) } else { lenient };
        let server = |verifier: Arc<dyn ClientCertVerifier>| {
            let config = server(verifier, chain.clone(), private_key(&files.key, &contents.key)?);
            config.map_err(|error| key_mismatch(&files.key, &error))
        };
        let for_nodes = server(Arc::new(NodesOnly(strict)))?;
        let mut for_clients = server(client_verifier)?;
        for_clients.alpn_protocols = ALPN_PROTOCOLS.map(<[u8]>::to_vec).to_vec();
        let for_dialing = client_config(&files.authority, Some((&files.certificate, &files.key)))?;
        let for_nodes = Arc::new(for_nodes);
        let for_clients = Arc::new(for_clients);
        Ok(Self { contents, own_certificate, for_dialing, for_nodes, for_clients })
    }
}

fn server(
    verifier: Arc<dyn ClientCertVerifier>,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<ServerConfig, Error> {
    let mut config =
        ServerConfig::builder_with_details(provider(), Arc::new(Clock(SystemTime::now)))
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain, key)?;
    // No session is resumed, so each connection is checked again: the certificate may have expired since.
    config.send_tls13_tickets = 0;
    Ok(config)
}

#[expect(
    deprecated,
    reason = "it knows no post-quantum algorithms, and is what builds wherever Rust links"
)]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    fs::read(path).map_err(|error| {
        let advice = match error.kind() {
            io::ErrorKind::NotFound => " `archipel certs --help` explains how to create one.",
            _ => "",
        };
        format!("The file {} cannot be read: {error}.{advice}", path.display())
    })
}

fn chain(path: &Path, text: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text).collect();
    chain.ok().filter(|chain| !chain.is_empty()).ok_or_else(|| no_certificate(path))
}

fn roots(path: &Path, text: &[u8]) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    for certificate in chain(path, text)? {
        roots.add(certificate).map_err(|_| no_certificate(path))?;
    }
    Ok(roots)
}

fn private_key(path: &Path, text: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    PrivateKeyDer::from_pem_slice(text)
        .map_err(|_| format!("There is no key in {}. It must be in PEM format.", path.display()))
}

fn no_certificate(path: &Path) -> String {
    format!("There is no certificate in {}. It must be in PEM format.", path.display())
}

fn key_mismatch(key: &Path, error: &Error) -> String {
    format!("The key {} does not belong to its certificate: {error}.", key.display())
}

fn describe(error: Error) -> String {
    format!("TLS cannot be used: {error}.")
}
