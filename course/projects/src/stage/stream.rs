//! [`Stream`]: a client's connection to a node, with timeouts that allow for a busy machine.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpStream},
    thread,
    time::{Duration, Instant},
};

use chaos::node_name;
use node_tester::language::Translated;
use socket2::{Domain, SockRef, Socket, Type};

use super::{StageRun, Step, Stop, broken, waiting::Timeout};

/// How long a node may take to respond.
pub(super) const RESPONSE_S: u64 = 5;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(250);
const PAUSE_MIN: Duration = Duration::from_micros(200);
const PAUSE_MAX: Duration = Duration::from_millis(10);
/// How much of what a node sends is kept, to show a response that cannot be parsed.
const HEAD_BYTES_MAX: usize = 1024;

/// The deadline of a read or a write.
#[derive(Clone, Copy)]
pub(super) enum Limit {
    /// A deadline on the fair clock. A node that misses it is at fault.
    Fair(Timeout),
    /// A deadline in real time, after which the client gives up without failing the stage.
    Real(Instant),
}

pub(super) struct Stream<'a> {
    pub(super) run: &'a StageRun<'a>,
    pub(super) client: String,
    pub(super) node: usize,
    /// After this deadline, reads and writes fail with `WouldBlock`.
    pub(super) limit: Limit,
    /// The first bytes that were read.
    pub(super) head: Vec<u8>,
    /// The socket is non-blocking, because Windows leaves a blocking socket in an undefined state after a timeout.
    socket: TcpStream,
}

impl Limit {
    pub(super) fn for_response(run: &StageRun<'_>) -> Self {
        Self::Fair(run.timeout(RESPONSE_S))
    }

    /// Explains a failed wait. A crash or an overloaded machine takes precedence over `reason`.
    pub(super) fn blame(
        self,
        run: &StageRun<'_>,
        node: usize,
        reason: Translated,
        guess: Option<Translated>,
    ) -> Stop {
        match (self.is_reached(run), self) {
            (Err(other_cause), _) => return other_cause,
            (Ok(true), Self::Fair(_)) => return run.blame_for_timeout(node, reason, guess),
            (Ok(true), Self::Real(_)) => run.state().members[node].is_silent = true,
            (Ok(false), _) => {}
        }
        run.state().blame(node, reason)
    }

    pub(super) fn is_reached(self, run: &StageRun<'_>) -> Step<bool> {
        match self {
            Self::Fair(timeout) => run.has_expired(timeout),
            Self::Real(end) => run.require_no_crash().map(|()| Instant::now() >= end),
        }
    }
}

impl<'a> Stream<'a> {
    pub(super) fn open(
        run: &'a StageRun<'a>,
        client: &str,
        node: usize,
        limit: Limit,
    ) -> Step<Self> {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, run.port(node)));
        // Never connect to a node that is down: another process may have taken its port.
        while run.is_up(node) {
            let socket = Socket::new(Domain::IPV4, Type::STREAM, None).map_err(broken)?;
            socket.set_tcp_nodelay(true).map_err(broken)?;
            match socket.connect_timeout(&address.into(), CONNECT_TIMEOUT) {
                Ok(()) => {
                    socket.set_nonblocking(true).map_err(broken)?;
                    let client = client.to_owned();
                    let socket = socket.into();
                    return Ok(Self { run, client, node, limit, head: Vec::new(), socket });
                }

                // The machine has run out of local ports, which is not the node's fault.
                Err(error) if error.kind() == ErrorKind::AddrNotAvailable => {
                    return Err(broken(error));
                }
                Err(_) if limit.is_reached(run)? => break,
                Err(_) => thread::sleep(PAUSE_MAX),
            }
        }

        let name = node_name(node);
        let reason = text!(
            "{name} no longer accepts connections. A server must keep listening while it serves its clients.",
            "{name} n'accepte plus de connexions. Un serveur doit continuer à écouter pendant qu'il sert ses clients."
        );
        Err(limit.blame(run, node, reason, None))
    }

    /// Restarts the response timeout.
    pub(super) fn renew_limit(&mut self) {
        self.limit = Limit::for_response(self.run);
    }

    pub(super) fn record(&self, arrow: char, message: &[u8]) {
        self.run.record(&self.client, arrow, self.node, message);
    }

    /// Blames the node, unless the wait has ended because of a crash or a slow machine.
    pub(super) fn fail(&self, reason: Translated) -> Stop {
        self.fail_with_guess(reason, None)
    }

    /// Like [`Self::fail`], but adds `guess` as advice after a timeout whose cause is unknown.
    pub(super) fn fail_with_guess(&self, reason: Translated, guess: Option<Translated>) -> Stop {
        self.limit.blame(self.run, self.node, reason, guess)
    }

    pub(super) fn fail_to_send(&self) -> Stop {
        let client = &self.client;
        let name = node_name(self.node);
        self.fail(text!(
            "{client} cannot send: {name} has closed the connection, or no longer reads from it.",
            "{client} ne peut rien envoyer : {name} a fermé la connexion, ou ne la lit plus."
        ))
    }

    pub(super) fn note_opening(&self, path: &str) {
        let client = &self.client;
        let name = node_name(self.node);
        self.run.note(&text!(
            "{client} connects to {name}{path}",
            "{client} se connecte à {name}{path}"
        ));
    }

    pub(super) fn note_closing(&self) {
        let client = &self.client;
        self.run.note(&text!("{client} closes the connection", "{client} ferme la connexion"));
    }

    /// Closes the sending half of the connection, so that the node reads end-of-file.
    pub(super) fn finish_sending(&self) {
        let _ = self.socket.shutdown(Shutdown::Write);
    }

    /// Makes dropping the stream send a TCP reset, as can happen when a client is killed.
    pub(super) fn prepare_reset(&self) {
        let client = &self.client;
        self.run.say(text!(
            "{client} crashes, which breaks the connection",
            "{client} plante, ce qui rompt la connexion"
        ));
        let _ = SockRef::from(&self.socket).set_linger(Some(Duration::ZERO));
    }

    /// Retries a non-blocking operation with exponential backoff, until it completes or the deadline passes.
    fn retry(&self, mut act: impl FnMut(&TcpStream) -> io::Result<usize>) -> io::Result<usize> {
        let mut pause = PAUSE_MIN;
        loop {
            let is_last = self.limit.is_reached(self.run).unwrap_or(true);
            // Check the deadline first, so that a node that never stops sending also times out.
            if is_last && matches!(self.limit, Limit::Fair(_)) {
                return Err(ErrorKind::WouldBlock.into());
            }
            match act(&self.socket) {
                Err(error) if error.kind() == ErrorKind::WouldBlock && !is_last => {
                    thread::sleep(pause);
                }
                result => return result,
            }
            pause = PAUSE_MAX.min(2 * pause);
        }
    }
}

impl Read for Stream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.retry(|mut socket| socket.read(buffer))?;
        self.head.extend(&buffer[..count.min(HEAD_BYTES_MAX - self.head.len())]);
        Ok(count)
    }
}

impl Write for Stream<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.retry(|mut socket| socket.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
