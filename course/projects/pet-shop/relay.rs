//! A relay in front of the bank or the store. Unlike the cluster's proxies it counts what a fault has hit, so a stage
//! can wait for the exact moment at which a response is lost, or a write is under way.

use std::{
    io::{self, Read, Write},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

/// What the relay does to its connections.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Fault {
    #[default]
    None,
    /// The server handles the request, and the connection closes in place of the response.
    LoseResponses,
    /// The request does not arrive, and the connection stays open and silent for good.
    LoseRequests,
    /// Each `PUT` waits until the fault ends.
    HoldWrites,
}

#[derive(Default)]
struct State {
    fault: Fault,
    hit_count: usize,
    is_closed: bool,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
}

/// It listens until it is dropped.
pub(super) struct Relay {
    pub(super) address: SocketAddr,
    shared: Arc<Shared>,
}

impl Relay {
    pub(super) fn open(server_port: u16) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let relay = Self { address: listener.local_addr()?, shared: Arc::default() };
        let shared = Arc::clone(&relay.shared);
        thread::spawn(move || {
            for client in listener.incoming().take_while(|_| !shared.lock().is_closed).flatten() {
                let shared = Arc::clone(&shared);
                thread::spawn(move || shared.connect(&client, server_port));
            }
        });
        Ok(relay)
    }

    pub(super) fn set_fault(&self, fault: Fault) {
        *self.shared.lock() = State { fault, ..State::default() };
        self.shared.changed.notify_all();
    }

    /// How many requests or responses the present fault has hit.
    pub(super) fn hit_count(&self) -> usize {
        self.shared.lock().hit_count
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.set_fault(Fault::None);
        self.shared.lock().is_closed = true;
        // A connection wakes the thread that listens.
        let _ = TcpStream::connect(self.address);
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether this fault is on, and then counts a hit.
    fn hit(&self, fault: Fault) -> bool {
        let mut state = self.lock();
        state.hit_count += usize::from(state.fault == fault);
        state.fault == fault
    }

    fn connect(&self, client: &TcpStream, server_port: u16) -> io::Result<()> {
        let server = TcpStream::connect((Ipv4Addr::LOCALHOST, server_port))?;
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        // After a lost request, the client must not even notice that the server gives up on the idle connection.
        let is_silent = AtomicBool::new(false);
        let is_heard = || !is_silent.load(Ordering::SeqCst);
        thread::scope(|scope| {
            scope.spawn(|| {
                copy(&server, client, |_| is_heard() && !self.hit(Fault::LoseResponses));
                if is_heard() {
                    let _ = client.shutdown(Shutdown::Write);
                }
            });
            copy(client, &server, |bytes| self.admit_request(client, bytes, &is_silent));
            let _ = server.shutdown(Shutdown::Write);
        });
        Ok(())
    }

    fn admit_request(&self, mut client: &TcpStream, bytes: &[u8], is_silent: &AtomicBool) -> bool {
        if bytes.starts_with(b"POST ") && self.hit(Fault::LoseRequests) {
            is_silent.store(true, Ordering::SeqCst);
            let _ = io::copy(&mut client, &mut io::sink());
            return false;
        }
        if bytes.starts_with(b"PUT ") && self.hit(Fault::HoldWrites) {
            drop(self.changed.wait_while(self.lock(), |state| state.fault == Fault::HoldWrites));
        }
        true
    }
}

/// Copies one direction of a connection, until it ends or `admit` refuses some bytes.
fn copy(mut from: &TcpStream, mut to: &TcpStream, admit: impl Fn(&[u8]) -> bool) {
    let mut buffer = [0; 8192];
    while let Ok(length @ 1..) = from.read(&mut buffer) {
        if !admit(&buffer[..length]) || to.write_all(&buffer[..length]).is_err() {
            break;
        }
    }
}
