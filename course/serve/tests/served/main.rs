//! Serves `probe.py` in this process, and talks to it over real sockets.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod clients;
mod cluster;
mod misbehaviour;
mod presence;

use std::{
    io::{Read, Write},
    net::{Ipv4Addr, TcpStream},
    thread::{self, JoinHandle},
    time::Duration,
};

use archipel_serve::{Config, Page, Peer, ServeError, serve};
use framework::{Limits, origin::Origins};
use harness::{
    Folder, TIMEOUT, free_port,
    http::{Response, text_of},
    wait_for,
};
use process_runner::Program;
use serde_json::Value;
use tokio::sync::oneshot;

const HOUR: Duration = Duration::from_secs(3600);

/// A node that runs on a thread of its own.
struct Served {
    port: u16,
    peer_port: u16,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<Result<(), ServeError>>>,
    _folder: Folder,
}

impl Served {
    /// Starts `n0` with `probe.py` and without peers, unless `adjust` changes that.
    fn start(adjust: impl FnOnce(&mut Config)) -> Self {
        let port = free_port();
        let probe = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/served/probe.py");
        let folder = Folder::new(&format!("lab-served-{port}"));
        let mut config = Config {
            trace: None,
            program: Program::new(vec!["python3".into(), probe.into()]).unwrap(),
            name: "n0".to_owned(),
            peers: Vec::new(),
            folder: folder.path().to_owned(),
            client_address: (Ipv4Addr::LOCALHOST, port).into(),
            peer_address: (Ipv4Addr::LOCALHOST, free_port()).into(),
            secret: None,
            rules_of: None,
            page: Page::default(),
            request_types: Vec::new(),
            limits: Limits { request_timeout: HOUR, ..Limits::default() },
            origins: Origins::default(),
            program_timeout: HOUR,
        };
        adjust(&mut config);
        let peer_port = config.peer_address.port();
        let (stop, stopped) = oneshot::channel();
        let thread = thread::spawn(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on(serve(config, async { stopped.await.unwrap_or(()) }))
        });
        Self { port, peer_port, stop: Some(stop), thread: Some(thread), _folder: folder }
    }

    /// Waits until the node has stopped by itself, and returns its error.
    fn error(mut self) -> String {
        let thread = self.thread.take().unwrap();
        harness::wait_until("the node has stopped", || thread.is_finished());
        thread.join().unwrap().unwrap_err().to_string()
    }

    fn connect(&self) -> TcpStream {
        connect(self.port)
    }

    fn send(&self, request_line: &str, headers: &str, body: &str) -> Response {
        let host = if headers.contains("host:") { "" } else { "host: localhost\r\n" };
        let (method, path) = request_line.split_once(' ').unwrap();
        let request = text_of(method, path, &format!("{host}{headers}"), body);
        Response::parse(exchange(self.connect(), &request).as_bytes()).unwrap()
    }

    fn post(&self, kind: &str, body: &Value) -> Response {
        self.send(&format!("POST /{kind}"), "", &body.to_string())
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        self.stop.take();
        let result = self.thread.take().map(JoinHandle::join);
        assert!(thread::panicking() || matches!(result, None | Some(Ok(Ok(())))), "{result:?}");
    }
}

fn peer(name: &str, port: u16) -> Peer {
    Peer { name: name.to_owned(), address: format!("127.0.0.1:{port}") }
}

fn connect(port: u16) -> TcpStream {
    let stream =
        wait_for("the node listens", || TcpStream::connect((Ipv4Addr::LOCALHOST, port)).ok());
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream
}

/// Sends a text, and returns what arrives until the connection ends.
fn exchange(mut stream: TcpStream, text: &str) -> String {
    let mut received = String::new();
    let _ = stream.write_all(text.as_bytes());
    let _ = stream.read_to_string(&mut received);
    received
}
