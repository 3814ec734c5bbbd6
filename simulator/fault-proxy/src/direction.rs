//! One direction of a link, with its open connections.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind, Read, Write},
    net::{Shutdown, SocketAddr, TcpStream},
    sync::{
        Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError, Weak,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
        mpsc,
    },
    thread,
    time::{Duration, Instant},
};

use rustix::net::sockopt::set_socket_linger;

use crate::{Blackhole, Fate, Inspector, Tap};

/// The maximum size of a piece: the data that is read and forwarded in one step.
const BUFFER_BYTES: usize = 64 << 10;
/// The maximum number of delayed pieces that are queued in one direction of a connection.
const PIECES_MAX: usize = 1024;
/// How often to check whether the sender has closed a new connection that is waiting for a cut link.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// A proxied connection: the socket from the sending node, and the socket to the receiving node.
#[derive(Debug)]
struct Connection {
    sender: Arc<TcpStream>,
    receiver: Arc<TcpStream>,
}

/// The state for forwarding one half of a connection: either its requests or its responses.
#[derive(Clone, Copy)]
struct Way<'a> {
    is_response: bool,
    /// True if the latest piece went to the receiver, so the next piece in the other direction starts a response.
    awaits_response: &'a AtomicBool,
    /// True after [`Fate::Silence`].
    is_silent: &'a AtomicBool,
    inspector: Option<&'a dyn Inspector>,
}

/// Why forwarding stopped on one half of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum End {
    /// The node has sent everything. It may still wait for a response.
    Finished,
    Broken,
}

/// What a fault has done to a piece of data or to a new connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Impact {
    /// The data, connection or packet was blocked by a cut link.
    Stopped,
    /// The data was delayed.
    Delayed,
    /// A response was dropped.
    Lost,
}

/// The connections that one node opens to another. Faults affect both the requests and the responses on these
/// connections.
#[derive(Debug, Default)]
pub struct Direction {
    /// True while all traffic is blocked.
    is_cut: AtomicBool,
    pub(crate) blackhole: Blackhole,
    impact_counts: Mutex<BTreeMap<Impact, u64>>,
    /// True once the link has been shut down and forwards no new connections.
    is_removed: AtomicBool,
    delay_us: AtomicU64,
    /// One in this many responses is dropped. 0 means that no response is dropped.
    loss_interval: AtomicU64,
    response_count: AtomicU64,
    passed_bytes: AtomicU64,
    open_count: AtomicUsize,
    /// The longest cut that a connection survives, or `None` if there is no limit.
    silence_max: Option<Duration>,
    connections: Mutex<Vec<Weak<Connection>>>,
    /// Signals that the direction was restored.
    restored: Condvar,
    pub(crate) tap: OnceLock<Box<dyn Tap>>,
}

impl Direction {
    /// Creates a direction that resets a connection if a cut blocks it for `silence_max`, like a TCP timeout. In
    /// contrast, a default direction always delivers blocked data once the link is restored.
    pub fn lossy(silence_max: Duration) -> Self {
        Self { silence_max: Some(silence_max), ..Self::default() }
    }

    /// True while all traffic is blocked.
    pub fn is_cut(&self) -> bool {
        self.is_cut.load(Ordering::Relaxed)
    }

    /// Cuts or restores the direction.
    pub fn set_cut(&self, is_cut: bool) {
        // Holding the lock prevents a lost wakeup between the change and the notification.
        let _connections = self.connections();
        self.is_cut.store(is_cut, Ordering::Relaxed);
        if !is_cut {
            self.blackhole.deactivate();
        }
        self.restored.notify_all();
    }

    /// If the direction is cut, makes its sockets drop packets until it is restored.
    pub(crate) fn drop_packets(&self) {
        // Holding the lock prevents the direction from being restored between the test and the change.
        let _connections = self.connections();
        if self.is_cut() {
            self.blackhole.activate();
        }
    }

    /// True while the direction is cut and its proxies ignore attempts to connect.
    pub fn is_dropping_packets(&self) -> bool {
        self.blackhole.is_active()
    }

    /// Accounts for a datagram, which does not go through a proxy. Returns false if the caller must drop the datagram.
    pub fn admit_datagram(&self, bytes: u64) -> bool {
        if self.is_cut() {
            self.record(Impact::Stopped);
            return false;
        }
        self.passed_bytes.fetch_add(bytes, Ordering::Relaxed);
        true
    }

    fn record(&self, impact: Impact) {
        *self.impact_counts().entry(impact).or_default() += 1;
    }

    pub(crate) fn impact_count(&self, impact: Impact) -> u64 {
        let dropped = if impact == Impact::Stopped { self.blackhole.dropped_count() } else { 0 };
        self.impact_counts().get(&impact).copied().unwrap_or_default() + dropped
    }

    fn impact_counts(&self) -> MutexGuard<'_, BTreeMap<Impact, u64>> {
        self.impact_counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the one-way delay of existing and new connections.
    pub fn set_delay(&self, delay: Duration) {
        self.delay_us.store(delay.as_micros().try_into().unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Drops one in every `interval` responses by closing its connection, so the sender cannot tell whether its request
    /// arrived. An interval of 0 drops nothing.
    pub fn lose_responses(&self, interval: u64) {
        self.loss_interval.store(interval, Ordering::Relaxed);
    }

    /// The number of bytes forwarded so far, including responses.
    pub fn passed_bytes(&self) -> u64 {
        self.passed_bytes.load(Ordering::Relaxed)
    }

    /// The number of connections that the sender keeps open. Connections that only wait for the receiver to accept or
    /// close them are excluded, because the sender is not to blame for a paused receiver.
    pub(crate) fn open_count(&self) -> usize {
        self.open_count.load(Ordering::Relaxed)
    }

    fn count_as_open<T>(&self, read_from_sender: impl FnOnce() -> T) -> T {
        self.open_count.fetch_add(1, Ordering::Relaxed);
        let result = read_from_sender();
        self.open_count.fetch_sub(1, Ordering::Relaxed);
        result
    }

    fn delay(&self) -> Duration {
        Duration::from_micros(self.delay_us.load(Ordering::Relaxed))
    }

    /// Ends all connections, including those that wait for the end of a cut.
    pub(crate) fn remove(&self) {
        self.is_removed.store(true, Ordering::Relaxed);
        self.reset();
        self.set_cut(false);
    }

    pub(crate) fn is_removed(&self) -> bool {
        self.is_removed.load(Ordering::Relaxed)
    }

    /// Closes all connections. To each node, it looks as if its peer had closed the connection.
    pub fn reset(&self) {
        for connection in self.connections().drain(..).filter_map(|connection| connection.upgrade())
        {
            self.close(&connection);
        }
    }

    /// Forwards a connection to an address, until one of the nodes closes it.
    ///
    /// # Errors
    /// If the receiver cannot be reached.
    pub(crate) fn forward(&self, sender: TcpStream, to: SocketAddr) -> io::Result<()> {
        let sender = Arc::new(sender);
        // A listener that several directions share accepts connections throughout a cut. Their sockets keep receiving
        // packets while they wait, or the proxy would fill up with connections that their sender has closed.
        if self.blackhole.has_listener() {
            self.blackhole.add_stream(&sender);
        }
        let Some(early) = self.count_as_open(|| self.wait_for_link(&sender)) else {
            return Ok(());
        };
        if self.is_removed() {
            return Ok(());
        }

        thread::sleep(self.delay());
        let receiver = Arc::new(TcpStream::connect(to)?);
        sender.set_nodelay(true)?;
        receiver.set_nodelay(true)?;
        self.carry(Connection { sender, receiver }, &early);
        Ok(())
    }

    /// Forwards data in both directions until the connection ends. `early` holds data that was already read from the
    /// sender.
    fn carry(&self, connection: Connection, early: &[u8]) {
        let connection = Arc::new(connection);
        let mut connections = self.connections();
        connections.retain(|connection| connection.strong_count() > 0);
        connections.push(Arc::downgrade(&connection));
        drop(connections);

        let Connection { sender, receiver } = &*connection;
        self.blackhole.add_stream(sender);
        self.blackhole.add_stream(receiver);

        let awaits_response = &AtomicBool::new(false);
        let is_silent = &AtomicBool::new(false);
        let inspector = self.tap.get().map(|tap| tap.open());
        let carry_one_way = |from: &TcpStream, to: &TcpStream, is_response: bool| {
            let way =
                Way { is_response, awaits_response, is_silent, inspector: inspector.as_deref() };
            let end =
                if is_response || early.is_empty() { None } else { self.pass(early, to, way) };
            let end = end.unwrap_or_else(|| self.copy(from, to, way).unwrap_or(End::Broken));
            // On a silenced connection, the sender must not even see the receiver close its end.
            if is_response && is_silent.load(Ordering::Relaxed) {
                return;
            }

            // A clean end is forwarded as a half-close, so that a response can still come back. Lossy links close both
            // halves.
            if end == End::Broken
                || self.silence_max.is_some()
                || to.shutdown(Shutdown::Write).is_err()
            {
                self.close(&connection);
            }
        };

        thread::scope(|scope| {
            let carry_responses = || carry_one_way(receiver, sender, true);
            // If the system has no thread left, the connection is closed.
            if thread::Builder::new().spawn_scoped(scope, carry_responses).is_ok() {
                self.count_as_open(|| carry_one_way(sender, receiver, false));
            }
        });
    }

    /// Copies data until the stream ends, or until a fault breaks the connection.
    fn copy(&self, mut from: &TcpStream, to: &TcpStream, way: Way<'_>) -> io::Result<End> {
        // The buffer is on the stack, because the allocator would reserve a much larger heap block for each thread.
        let mut buffer = [0; BUFFER_BYTES];
        loop {
            let count = from.read(&mut buffer)?;
            if !self.delay().is_zero() {
                return Ok(self.copy_with_delay(&mut buffer, count, from, to, way));
            }
            if let Some(end) = self.pass(&buffer[..count], to, way) {
                return Ok(end);
            }
        }
    }

    /// Continues copying with a delay, starting with the `count` bytes in `buffer`. A second thread keeps reading while
    /// earlier pieces wait, so the delay adds latency without limiting throughput.
    fn copy_with_delay(
        &self,
        buffer: &mut [u8],
        mut count: usize,
        mut from: &TcpStream,
        to: &TcpStream,
        way: Way<'_>,
    ) -> End {
        let (pieces, on_the_way) = mpsc::sync_channel(PIECES_MAX);
        thread::scope(|scope| {
            // If the thread cannot be started, the channel closes, which breaks the connection.
            let _ = thread::Builder::new().spawn_scoped(scope, move || {
                while pieces.send((Instant::now(), buffer[..count].to_vec())).is_ok() && count > 0 {
                    count = from.read(buffer).unwrap_or(0);
                }
            });
            let end = on_the_way.into_iter().find_map(|(sent, piece): (Instant, Vec<u8>)| {
                if !self.delay().is_zero() {
                    self.record(Impact::Delayed);
                }
                thread::sleep(self.delay().saturating_sub(sent.elapsed()));
                self.pass(&piece, to, way)
            });
            // Wake the reading thread, which may still be blocked.
            let _ = from.shutdown(Shutdown::Read);
            end.unwrap_or(End::Broken)
        })
    }

    /// Forwards a piece, first waiting for a cut link to be restored. An empty piece means end of stream, and waits
    /// too. Returns `None` if copying should continue.
    fn pass(&self, piece: &[u8], mut to: &TcpStream, way: Way<'_>) -> Option<End> {
        if self.is_cut() {
            self.report_held(piece, way.is_response);
            if !self.outlasts_cut() {
                return Some(End::Broken);
            }
        }
        if piece.is_empty() {
            return Some(End::Finished);
        }
        if way.is_silent.load(Ordering::Relaxed) {
            return None;
        }
        match way
            .inspector
            .map_or(Fate::Pass, |inspector| inspector.inspect(piece, way.is_response))
        {
            Fate::Pass => {}
            Fate::Break => return Some(End::Broken),
            Fate::Silence => {
                way.is_silent.store(true, Ordering::Relaxed);
                return None;
            }
        }

        let interval = self.loss_interval.load(Ordering::Relaxed);
        // A response is only dropped at its first piece, because a truncated response could be mistaken for a complete
        // one.
        let was_awaited = way.awaits_response.swap(!way.is_response, Ordering::Relaxed);
        let is_lost = way.is_response
            && was_awaited
            && interval > 0
            && self.response_count.fetch_add(1, Ordering::Relaxed).is_multiple_of(interval);
        self.passed_bytes.fetch_add(piece.len() as u64, Ordering::Relaxed);
        if is_lost {
            self.record(Impact::Lost);
            return Some(End::Broken);
        }
        if to.write_all(piece).is_err() {
            return Some(End::Broken);
        }
        None
    }

    fn report_held(&self, piece: &[u8], is_response: bool) {
        if let Some(tap) = self.tap.get()
            && !piece.is_empty()
        {
            tap.hold(piece, is_response);
        }
    }

    /// Waits while the direction is cut. Returns true if the connection survives the cut.
    fn outlasts_cut(&self) -> bool {
        self.record(Impact::Stopped);
        let cut_at = Instant::now();
        let waiting = self.restored.wait_while(self.connections(), |_| self.is_cut());
        drop(waiting);
        self.silence_max.is_none_or(|max| cut_at.elapsed() < max)
    }

    /// Holds a new connection while the link is cut, and returns the data sent meanwhile. Returns `None` if the sender
    /// closes the connection first.
    fn wait_for_link(&self, sender: &TcpStream) -> Option<Vec<u8>> {
        let mut connections = self.connections();
        let mut early = Vec::new();
        if self.is_cut() {
            self.record(Impact::Stopped);
        }
        while self.is_cut() {
            let waited = self.restored.wait_timeout(connections, POLL_INTERVAL);
            (connections, _) = waited.unwrap_or_else(PoisonError::into_inner);
            let was_silent = early.is_empty();
            let outcome = read_available(sender, &mut early);
            if was_silent && self.is_cut() {
                self.report_held(&early, false);
            }
            outcome.ok()?;
        }
        Some(early)
    }

    fn connections(&self) -> MutexGuard<'_, Vec<Weak<Connection>>> {
        self.connections.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Closes both sockets, even if they have unread data.
    fn close(&self, connection: &Connection) {
        for stream in [&connection.sender, &connection.receiver] {
            if self.silence_max.is_some() {
                // A linger time of zero makes closing the socket send a TCP reset.
                let _ = set_socket_linger(stream, Some(Duration::ZERO));
            }
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

/// Reads without blocking, until `received` holds [`BUFFER_BYTES`]. Fails if the peer has closed the connection, which
/// can only be detected by reading all its data.
fn read_available(stream: &TcpStream, received: &mut Vec<u8>) -> io::Result<()> {
    stream.set_nonblocking(true)?;
    match stream.take((BUFFER_BYTES - received.len()) as u64).read_to_end(received) {
        Ok(_) if received.len() < BUFFER_BYTES => Err(ErrorKind::UnexpectedEof.into()),
        Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
        _ => stream.set_nonblocking(false),
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read, Write},
        net::{TcpListener, TcpStream},
        sync::Arc,
        thread,
        time::Duration,
    };

    use rustix::io::ioctl_fionread;

    use super::{Connection, Direction, read_available};

    fn pair() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let one = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        (one, listener.accept().unwrap().0)
    }

    #[test]
    fn data_sent_over_a_cut_link_arrives_when_the_link_is_restored() {
        let direction = Arc::new(Direction::default());
        let (mut node1, sender) = pair();
        let (receiver, mut node2) = pair();
        let forwarding = Arc::clone(&direction);
        let connection = Connection { sender: sender.into(), receiver: receiver.into() };
        thread::spawn(move || forwarding.carry(connection, &[]));
        let mut buffer = [0; 3];
        node1.write_all(b"one").unwrap();
        node2.read_exact(&mut buffer).unwrap();
        direction.set_cut(true);
        node1.write_all(b"two").unwrap();
        node2.set_read_timeout(Some(Duration::from_millis(100))).unwrap();
        assert!(node2.read(&mut buffer).is_err(), "nothing arrives, and the connection is open");
        direction.set_cut(false);
        node2.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        node2.read_exact(&mut buffer).unwrap();
        assert_eq!(&buffer, b"two");
        direction.reset();
        assert!(!matches!(node1.read(&mut buffer), Ok(1..)), "it is closed");
        assert!(!matches!(node2.read(&mut buffer), Ok(1..)), "it is closed");
    }

    #[test]
    fn a_connection_stops_waiting_for_a_cut_link_when_its_sender_closes_it() {
        let direction = Direction::default();
        let (mut node, sender) = pair();
        assert!(direction.wait_for_link(&sender).is_some());
        direction.set_cut(true);
        node.write_all(b"hello").unwrap();
        assert!(read_available(&sender, &mut Vec::new()).is_ok());
        drop(node);
        assert!(direction.wait_for_link(&sender).is_none());
    }

    #[test]
    fn a_connection_opened_over_a_cut_link_delivers_its_data_when_the_link_is_restored() {
        let direction = Direction::default();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (mut node1, sender) = pair();
        direction.set_cut(true);
        node1.write_all(b"hello").unwrap();
        let watched = sender.try_clone().unwrap();
        let mut received = [0; 5];
        watched.peek(&mut [0]).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| direction.forward(sender, listener.local_addr().unwrap()));
            while ioctl_fionread(&watched).unwrap() > 0 {
                thread::yield_now();
            }
            direction.set_cut(false);
            listener.accept().unwrap().0.read_exact(&mut received).unwrap();
            drop(node1);
        });
        assert_eq!(&received, b"hello");
    }
}
