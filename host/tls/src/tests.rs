//! TLS handshakes in memory: who is accepted, who is refused, and the reason that each side gets.

use std::{
    fs, io,
    path::PathBuf,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use rustls::{ClientConfig, ClientConnection, Connection, ServerConfig, ServerConnection};

use crate::{
    Authority, Certificate, CertificateFiles, Credentials, IssuedCertificate, client_config,
    clock::Clock, describe_error,
};

/// A temporary folder for the files of one test.
struct Folder(harness::Folder);

impl Folder {
    fn new(test: &str) -> Self {
        Self(harness::Folder::new(&format!("tls-{test}")))
    }

    fn write(&self, name: &str, issued: &IssuedCertificate) -> (PathBuf, PathBuf) {
        let certificate = self.0.join(format!("{name}.crt"));
        let key = self.0.join(format!("{name}.key"));
        fs::write(&certificate, &issued.certificate).unwrap();
        fs::write(&key, &issued.key).unwrap();
        (certificate, key)
    }

    /// Creates an authority and writes its certificate to `name`.
    fn authority(&self, name: &str) -> (Authority, PathBuf) {
        let (authority, issued) = Authority::generate().unwrap();
        // An authority can be loaded from its key.
        let reloaded = Authority::from_key(&issued.key).unwrap();
        drop(authority);
        (reloaded, self.write(name, &issued).0)
    }

    fn node(&self, name: &str, authority: &(Authority, PathBuf), days: u32) -> CertificateFiles {
        let issued = authority.0.for_node(name, &["192.0.2.1".to_owned()], days).unwrap();
        let (certificate, key) = self.write(name, &issued);
        CertificateFiles { authority: authority.1.clone(), certificate, key }
    }
}

/// Performs a handshake. Returns the error of each side, empty if there was none.
fn handshake(client: Arc<ClientConfig>, server: Arc<ServerConfig>) -> (String, String) {
    let name = "192.0.2.1".try_into().unwrap();
    let mut client = Connection::Client(ClientConnection::new(client, name).unwrap());
    let mut server = Connection::Server(ServerConnection::new(server).unwrap());
    let mut errors = (String::new(), String::new());
    for _ in 0..4 {
        exchange(&mut client, &mut server, &mut errors.1);
        exchange(&mut server, &mut client, &mut errors.0);
    }
    errors
}

fn exchange(from: &mut Connection, to: &mut Connection, message: &mut String) {
    let mut bytes = Vec::new();
    while from.wants_write() {
        from.write_tls(&mut bytes).unwrap();
    }
    let mut bytes = bytes.as_slice();
    while !bytes.is_empty() && message.is_empty() {
        to.read_tls(&mut bytes).unwrap();
        if let Err(error) = to.process_new_packets() {
            *message = describe_error(&io::Error::new(io::ErrorKind::InvalidData, error)).unwrap();
        }
    }
}

#[test]
fn nodes_with_certificates_of_one_authority_connect() {
    let folder = Folder::new("nodes");
    let authority = folder.authority("ca");
    let one = Credentials::open(folder.node("one", &authority, 1), false).unwrap();
    let two = Credentials::open(folder.node("two", &authority, 1), false).unwrap();
    assert_eq!(handshake(one.for_dialing(), two.for_nodes()), Default::default());
    assert_eq!(one.own_certificate().name.as_deref(), Some("one"));
}

#[test]
fn a_clock_before_1970_fails_the_handshake_without_a_panic() {
    let folder = Folder::new("1969");
    let node = Credentials::open(folder.node("node", &folder.authority("ca"), 1), false).unwrap();
    let mut client = ClientConfig::clone(&node.for_dialing());
    let server = node.for_nodes();
    for clock in [&client.time_provider, &server.time_provider] {
        assert!(format!("{clock:?}").starts_with("Clock"), "{clock:?}");
    }
    client.time_provider = Arc::new(Clock(|| UNIX_EPOCH - Duration::from_secs(1)));
    let (error, _) = handshake(Arc::new(client), server);
    assert!(error.contains("not valid yet"), "{error}");
}

#[test]
fn foreign_expired_and_client_certificates_are_refused_among_nodes() {
    let folder = Folder::new("strangers");
    let authority = folder.authority("ca");
    let other = folder.authority("other");
    let node = Credentials::open(folder.node("node", &authority, 1), false).unwrap();
    let old = Credentials::open(folder.node("old", &authority, 0), false).unwrap();
    let (client, server) = handshake(old.for_dialing(), node.for_nodes());
    assert!(server.contains("its certificate has expired"), "{server}");
    assert!(client.contains("it refuses our certificate, which has expired"), "{client}");
    // This node trusts the authority, but its own certificate is from another one.
    let mut files = folder.node("foreign", &other, 1);
    files.authority.clone_from(&authority.1);
    let foreign = Credentials::open(files, false).unwrap();
    let (client, server) = handshake(foreign.for_dialing(), node.for_nodes());
    assert!(server.contains("issued by an authority that is not trusted here"), "{server}");
    assert!(client.contains("does not trust"), "{client}");
    let (certificate, key) = folder.write("ann", &authority.0.for_user("ann", 1).unwrap());
    let ann = client_config(&authority.1, Some((&certificate, &key))).unwrap();
    let (client, server) = handshake(Arc::clone(&ann), node.for_nodes());
    assert!(server.contains("not a node certificate"), "{server}");
    assert!(client.contains("not a node certificate"), "{client}");
    assert_eq!(handshake(ann, node.for_clients()), Default::default());
}

#[test]
fn clients_need_a_certificate_only_if_the_node_requires_one() {
    let folder = Folder::new("clients");
    let authority = folder.authority("ca");
    let nobody = client_config(&authority.1, None).unwrap();
    let files = folder.node("node", &authority, 1);
    let lenient = Credentials::open(files.clone(), false).unwrap();
    assert_eq!(handshake(Arc::clone(&nobody), lenient.for_clients()), Default::default());
    let strict = Credentials::open(files, true).unwrap();
    let (client, server) = handshake(nobody, strict.for_clients());
    assert!(server.contains("has no certificate"), "{server}");
    assert!(client.contains("requires a certificate"), "{client}");
}

#[test]
fn changed_files_are_reloaded_unless_they_are_invalid() {
    let folder = Folder::new("renewed");
    let authority = folder.authority("ca");
    let files = folder.node("node", &authority, 1);
    let credentials = Credentials::open(files.clone(), false).unwrap();
    assert_eq!(credentials.reload(), Ok(false));
    let before = credentials.own_certificate().expires_s;
    folder.node("node", &authority, 9);
    assert_eq!(credentials.reload(), Ok(true));
    assert!(credentials.own_certificate().expires_s >= before + 8 * 24 * 60 * 60);
    fs::write(&files.key, "no key").unwrap();
    assert!(credentials.reload().unwrap_err().contains("There is no key in"));
    assert_eq!(handshake(credentials.for_dialing(), credentials.for_nodes()), Default::default());
}

#[test]
fn a_certificate_names_its_owner_and_purpose() {
    let (authority, issued) = Authority::generate().unwrap();
    let read = |text: &str| {
        use rustls::pki_types::{CertificateDer, pem::PemObject};
        Certificate::read(&CertificateDer::from_pem_slice(text.as_bytes()).unwrap()).unwrap()
    };
    let ann = read(&authority.for_user("ann ü", 1).unwrap().certificate);
    assert_eq!((ann.name.as_deref(), ann.is_for_servers), (Some("ann ü"), false));
    assert!(!read(&issued.certificate).is_for_servers);
    let node = read(&authority.for_node("a", &["a.example".to_owned()], 1).unwrap().certificate);
    assert!(node.is_for_servers);
    assert_eq!(Certificate::read(b"no certificate"), None);
}

#[test]
fn a_certificate_that_would_end_after_the_year_9999_is_refused() {
    let (authority, _) = Authority::generate().unwrap();
    assert!(authority.for_user("ada", 3_000_000).unwrap_err().contains("after the year 9999"));
}
