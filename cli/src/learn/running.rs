//! Lets a second `archipel learn` find the first one, and open its address with the secret.
//!
//! Each server leaves a file that only its user can read: `archipel/learn-PORT.json` in the folder for state. The file
//! outlives the server, and any program may take the port afterwards. So the second command checks who is listening
//! before it uses the secret:
//!
//! ```text
//!   second command ── POST /learn/identify with the challenge ──▶ server
//!                  ◀────────── the proof, and its folder ────────
//! ```
//! The challenge and the proof are random, are stored in the same file, and grant no other access. The secret itself is
//! not part of this exchange.

use std::{
    fs,
    io::{self, Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    path::{Path, PathBuf},
    time::Duration,
};

use command::desktop;
use serde_json::{Value, json};

/// A server that takes longer has been suspended, or is another program.
const TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: u64 = 64 << 10;

/// The challenge and the proof with which a server shows that it wrote its file.
#[derive(Debug)]
pub(crate) struct Identity {
    challenge: String,
    proof: String,
}

impl Identity {
    pub(super) fn random() -> Self {
        Self { challenge: random_token(), proof: random_token() }
    }

    /// The body of the response to `identify`; `None` unless the `Authorization` header has the challenge.
    pub(crate) fn respond(&self, authorization: &[u8], labs_folder: &Path) -> Option<String> {
        if !editor_server::is_bearer(authorization, &self.challenge) {
            return None;
        }
        Some(json!({ "proof": self.proof, "folder": labs_folder.to_string_lossy() }).to_string())
    }
}

/// A running `archipel learn` of this user.
#[derive(Debug)]
pub(super) struct RunningCourse {
    /// Where a browser on this machine reaches it.
    pub(super) address: SocketAddr,
    pub(super) secret: String,
    pub(super) labs_folder: PathBuf,
}

/// 256 random bits in hexadecimal.
pub(super) fn random_token() -> String {
    let half = || format!("{:032x}", u128::from_le_bytes(host_io::random_secret()));
    format!("{}{}", half(), half())
}

/// The address at which this machine reaches a server that listens on `listen`.
pub(super) fn local_address(listen: SocketAddr) -> SocketAddr {
    if listen.ip().is_unspecified() { (Ipv4Addr::LOCALHOST, listen.port()).into() } else { listen }
}

/// Writes the file of the server that listens on `listen`.
pub(super) fn register(listen: SocketAddr, secret: &str, identity: &Identity) -> io::Result<()> {
    let path = file_of(listen).ok_or(io::ErrorKind::NotFound)?;
    fs::create_dir_all(path.with_file_name(""))?;
    // Remove any old file, because only a new file is certain to get private permissions. If the removal fails,
    // `create_new` fails too.
    let _ = fs::remove_file(&path);
    let mut file = host_io::private_options().write(true).create_new(true).open(path)?;
    let fields = json!({
        "listen": listen.to_string(),
        "secret": secret,
        "challenge": identity.challenge,
        "proof": identity.proof,
    });
    file.write_all(fields.to_string().as_bytes())
}

/// The server of this user that listens on `listen`, if there is one.
pub(super) fn find(listen: SocketAddr) -> Option<RunningCourse> {
    let fields: Value = serde_json::from_slice(&fs::read(file_of(listen)?).ok()?).ok()?;
    if fields["listen"] != listen.to_string() {
        return None;
    }
    // Usually the server has exited. Binding its port detects that at once, whereas Windows takes seconds to refuse a
    // connection.
    if TcpListener::bind(listen).is_ok() {
        return None;
    }
    let address = local_address(listen);
    let response = identify(address, fields["challenge"].as_str()?).ok()?;
    if response["proof"] != fields["proof"].as_str()? {
        return None;
    }
    Some(RunningCourse {
        address,
        secret: fields["secret"].as_str()?.to_owned(),
        labs_folder: response["folder"].as_str()?.into(),
    })
}

fn file_of(listen: SocketAddr) -> Option<PathBuf> {
    Some(desktop::state_folder()?.join("archipel").join(format!("learn-{}.json", listen.port())))
}

/// Sends the challenge, and returns the body of the response.
fn identify(address: SocketAddr, challenge: &str) -> io::Result<Value> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let request = format!(
        "POST /learn/identify HTTP/1.1\r\nHost: {address}\r\nAuthorization: Bearer {challenge}\r\n\
         Content-Length: 0\r\nConnection: close\r\n\r\n"
    );
    stream.write_all(request.as_bytes())?;
    let mut response = String::new();
    stream.take(RESPONSE_BYTES_MAX).read_to_string(&mut response)?;
    let (_head, body) = response.split_once("\r\n\r\n").ok_or(io::ErrorKind::InvalidData)?;
    Ok(serde_json::from_str(body)?)
}
