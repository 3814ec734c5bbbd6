//! [`DatagramHost`]: runs a node that communicates by UDP datagrams and has no log, on one thread.
//!
//! ```text
//!   socket ─▶ Message ─┐                    ┌─▶ Send ─▶ socket
//!   handle ─▶ Request ─┼─▶ Node::handle ─▶──┤
//!   clock  ─▶ Timeout ─┘                    └─▶ Response, Refused ─▶ caller of the handle
//! ```
//! Such a node never writes to disk, so its messages are sent at once. The socket is bound to one address; callers
//! choose the loopback address unless told otherwise.

use std::{
    collections::HashMap,
    io,
    net::{Ipv4Addr, SocketAddrV4},
    sync::{Arc, Mutex, PoisonError, mpsc},
    thread::JoinHandle,
    time::Duration,
};

use kernel::{
    Bytes, Datagram, Effect, Effects, Endpoint, Incarnation, Input, Node, PeerId, Refusal, Ticket,
};
use mio::{Events, Interest, Poll, Token, Waker, net::UdpSocket};

use crate::{
    clock::{Clock, wall_ms},
    threads,
};

const SOCKET: Token = Token(0);
const WAKER: Token = Token(1);
/// Size limit of a datagram in bytes; longer ones are ignored. No protocol here uses longer ones.
const DATAGRAM_BYTES_MAX: usize = 2048;
/// Number of datagrams to receive before the clock is read again.
const BATCH_MAX: usize = 256;

/// A bound socket for a node that is not started yet. It exists first because the node may need its address.
#[derive(Debug)]
pub struct DatagramSocket {
    socket: UdpSocket,
    endpoint: Endpoint,
}

impl DatagramSocket {
    /// Binds a socket; port 0 picks a free one.
    ///
    /// # Errors
    /// An OS error, most often that the port is in use.
    pub fn bind(endpoint: Endpoint) -> io::Result<Self> {
        let socket = UdpSocket::bind(address(endpoint).into())?;
        let port = socket.local_addr()?.port();
        Ok(Self { socket, endpoint: Endpoint { port, ..endpoint } })
    }

    /// The address of the socket.
    #[must_use]
    pub const fn endpoint(&self) -> Endpoint {
        self.endpoint
    }
}

/// The response to a request, or its refusal.
pub type DatagramResponse = Result<Bytes, Refusal>;

enum HostCommand<N: Node> {
    Request(N::Request, mpsc::Sender<DatagramResponse>),
    Status(mpsc::Sender<N::Status>),
    Stop,
}

/// A running node. Dropping this value stops it.
#[derive(Debug)]
pub struct DatagramHost<N: Node> {
    commands: mpsc::Sender<HostCommand<N>>,
    waker: Arc<Waker>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl<N> DatagramHost<N>
where
    N: Node<Message = Datagram> + Send + 'static,
    N::Request: Send,
    N::Status: Send,
{
    /// Starts the node on its own thread.
    ///
    /// # Errors
    /// If the system cannot provide an event queue or a thread.
    pub fn start(node: N, socket: DatagramSocket) -> io::Result<Self> {
        let poll = Poll::new()?;
        let waker = Arc::new(Waker::new(poll.registry(), WAKER)?);
        let mut socket = socket.socket;
        poll.registry().register(&mut socket, SOCKET, Interest::READABLE)?;
        let (commands, receiver) = mpsc::channel();
        let clock = Clock::start();
        let mut event_loop =
            DatagramLoop { node, socket, clock, receiver, pending: HashMap::new(), last_ticket: 0 };
        let thread = threads::spawn("datagrams", Box::new(move || event_loop.run(poll)))?;
        Ok(Self { commands, waker, thread: Mutex::new(Some(thread)) })
    }

    /// Sends a request to the node and waits up to `timeout` for the response. `None` if there was no response in time,
    /// or if the node has stopped.
    #[must_use]
    pub fn request(&self, request: N::Request, timeout: Duration) -> Option<DatagramResponse> {
        let (response, receiver) = mpsc::channel();
        self.send(HostCommand::Request(request, response));
        receiver.recv_timeout(timeout).ok()
    }

    /// The node's status; `None` if it has stopped.
    #[must_use]
    pub fn status(&self) -> Option<N::Status> {
        let (status, receiver) = mpsc::channel();
        self.send(HostCommand::Status(status));
        receiver.recv().ok()
    }

    /// False once the node has stopped, on request or because of a broken invariant.
    #[must_use]
    pub fn is_running(&self) -> bool {
        let thread = self.thread.lock().unwrap_or_else(PoisonError::into_inner);
        thread.as_ref().is_some_and(|thread| !thread.is_finished())
    }

    fn send(&self, command: HostCommand<N>) {
        // If the node has stopped, the command is dropped together with its response channel.
        let _ = self.commands.send(command);
        let _ = self.waker.wake();
    }
}

impl<N: Node> Drop for DatagramHost<N> {
    fn drop(&mut self) {
        let _ = self.commands.send(HostCommand::Stop);
        let _ = self.waker.wake();
        let thread = self.thread.get_mut().unwrap_or_else(PoisonError::into_inner).take();
        thread.map(JoinHandle::join);
    }
}

struct DatagramLoop<N: Node> {
    node: N,
    socket: UdpSocket,
    clock: Clock,
    receiver: mpsc::Receiver<HostCommand<N>>,
    pending: HashMap<Ticket, mpsc::Sender<DatagramResponse>>,
    last_ticket: u64,
}

impl<N: Node<Message = Datagram>> DatagramLoop<N> {
    fn run(&mut self, mut poll: Poll) {
        let mut events = Events::with_capacity(8);
        loop {
            let has_more = self.receive();
            if self.handle_commands().is_none() {
                return;
            }
            let wait = self.fire_timeout();
            // The socket reports new data only once, so it must be read until it is empty.
            let wait = if has_more { Some(Duration::ZERO) } else { wait };
            match poll.poll(&mut events, wait) {
                Err(error) if error.kind() != io::ErrorKind::Interrupted => return,
                _ => {}
            }
        }
    }

    /// Passes arrived datagrams to the node, up to a limit; true if there may be more.
    fn receive(&mut self) -> bool {
        let mut buffer = [0; DATAGRAM_BYTES_MAX + 1];
        for _ in 0..BATCH_MAX {
            match self.socket.recv_from(&mut buffer) {
                Ok((length, from)) if length <= DATAGRAM_BYTES_MAX => {
                    let std::net::SocketAddr::V4(from) = from else {
                        continue;
                    };
                    let endpoint = Endpoint { ip: from.ip().octets(), port: from.port() };
                    let from = PeerId { node: endpoint.node_id(), incarnation: Incarnation(0) };
                    let message = Datagram(Bytes::copy_from_slice(&buffer[..length]));
                    self.handle_input(Input::Message { from, message });
                }
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return false,
                // An earlier datagram could not be delivered. Any datagram may be lost.
                Err(_) => {}
            }
        }
        true
    }

    /// Executes commands; `None` if the node must stop.
    fn handle_commands(&mut self) -> Option<()> {
        loop {
            match self.receiver.try_recv() {
                Ok(HostCommand::Request(request, response)) => {
                    self.last_ticket += 1;
                    let ticket = Ticket(self.last_ticket);
                    self.pending.insert(ticket, response);
                    self.handle_input(Input::Request { ticket, request, wall_ms: wall_ms() });
                }
                Ok(HostCommand::Status(status)) => drop(status.send(self.node.status())),
                Err(mpsc::TryRecvError::Empty) => return Some(()),
                Ok(HostCommand::Stop) | Err(mpsc::TryRecvError::Disconnected) => return None,
            }
        }
    }

    /// Passes a timeout to the node if its deadline has passed. Returns the time until the next one.
    fn fire_timeout(&mut self) -> Option<Duration> {
        if self.node.deadline().is_some_and(|deadline| deadline <= self.clock.now()) {
            self.handle_input(Input::Timeout);
        }
        let deadline = self.node.deadline()?;
        Some(deadline.since(self.clock.now()))
    }

    fn handle_input(&mut self, input: Input<Datagram, N::Request>) {
        let mut effects = Effects::new();
        self.node.handle(self.clock.now(), input, &mut effects);
        for effect in effects {
            self.execute(effect);
        }
    }

    fn execute(&mut self, effect: Effect<Datagram>) {
        match effect {
            Effect::Send { to, message, .. } => {
                let to = Endpoint::from_node_id(to)
                    .expect("in an open network, the id of a node is its address");
                // Datagrams may be lost, so a full socket is not an error.
                let _ = self.socket.send_to(&message.0, address(to).into());
            }
            Effect::Response { ticket, response } => self.respond(ticket, Ok(response)),
            Effect::Refused { ticket, refusal } => self.respond(ticket, Err(refusal)),
            other => panic!("a node of an open network has no log: {other:?}"),
        }
    }

    fn respond(&mut self, ticket: Ticket, response: DatagramResponse) {
        if let Some(pending) = self.pending.remove(&ticket) {
            // The caller may have given up waiting.
            let _ = pending.send(response);
        }
    }
}

fn address(endpoint: Endpoint) -> SocketAddrV4 {
    SocketAddrV4::new(Ipv4Addr::from(endpoint.ip), endpoint.port)
}
