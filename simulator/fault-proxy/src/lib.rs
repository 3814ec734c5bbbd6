//! A proxy for the connections between nodes on one machine, which can cut or delay them, and lose responses.
//!
//! A cut link neither forwards nor refuses anything, and delivers the data that it has held back as soon as it is
//! restored. [`Network::drop_packets`] also hides the nodes from each other's TCP, like an unplugged cable.
//!
//! Each connection uses two threads, which is cheaper than an event loop because a message then needs only one read and
//! one write.
//!
//! Each port and each [`Network`] carries a limited number of connections at a time. Further connections wait in the
//! listen backlog, as at a busy server. Closing them instead would make a node with a reconnection bug open even more.

mod blackhole;
mod direction;
mod limit;
mod network;
mod routes;
mod tap;

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    sync::Arc,
    thread,
    time::Duration,
};

use blackhole::Blackhole;
pub use blackhole::can_drop_packets;
pub use direction::{Direction, Impact};
use limit::ConnectionLimit;
pub use network::{ExcessConnections, Network};
pub use routes::Routes;
pub use tap::{Fate, Inspector, Tap};

/// The pause after a failed `accept`. Without a pause, the loop would spin while no file descriptor is free.
const ACCEPT_RETRY: Duration = Duration::from_millis(50);
/// How many connections one port carries at a time.
const PORT_CONNECTIONS_MAX: usize = 400;
/// The timeout of the connection that wakes the accepting thread. With a full backlog, connecting could block for
/// minutes.
const WAKE_TIMEOUT: Duration = Duration::from_millis(250);

/// Returns the direction of a connection at a port that several senders share.
type ChooseDirection = Arc<dyn Fn(&TcpStream) -> Option<Arc<Direction>> + Send + Sync>;

/// A proxy port that forwards through a [`Direction`]. Dropping the link closes its connections.
#[derive(Debug)]
pub struct Link {
    /// The port at which the sender reaches the receiver.
    pub port: u16,
    /// Cuts or delays the link.
    pub direction: Arc<Direction>,
    address: SocketAddr,
    limit: Arc<ConnectionLimit>,
}

impl Link {
    /// Opens a link to a port of this machine.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn open(to: u16) -> io::Result<Self> {
        Self::open_with(to, Arc::default())
    }

    /// Like [`Link::open`], with a direction that exists already.
    ///
    /// # Errors
    /// If there is no free port.
    pub fn open_with(to: u16, direction: Arc<Direction>) -> io::Result<Self> {
        Self::listen(loopback(0), loopback(to), direction, None, None)
    }

    /// Opens a link from a given port of this machine to any address.
    ///
    /// # Errors
    /// If the port is in use.
    pub fn open_at(port: u16, to: SocketAddr) -> io::Result<Self> {
        Self::listen(loopback(port), to, Arc::default(), None, None)
    }

    /// Opens a link that shares a network's connection limit. A connection uses `direction` unless `choose` returns a
    /// different direction.
    fn open_in_network(
        to: u16,
        direction: Arc<Direction>,
        network_limit: &Arc<ConnectionLimit>,
        choose: Option<ChooseDirection>,
    ) -> io::Result<Self> {
        Self::listen(loopback(0), loopback(to), direction, Some(Arc::clone(network_limit)), choose)
    }

    fn listen(
        address: SocketAddr,
        to: SocketAddr,
        direction: Arc<Direction>,
        network_limit: Option<Arc<ConnectionLimit>>,
        choose: Option<ChooseDirection>,
    ) -> io::Result<Self> {
        let listener = Arc::new(TcpListener::bind(address)?);
        if choose.is_none() {
            direction.blackhole.add_listener(&listener)?;
        }
        let address = listener.local_addr()?;
        let limit = ConnectionLimit::new(PORT_CONNECTIONS_MAX);
        let limits: Vec<_> = [Arc::clone(&limit)].into_iter().chain(network_limit).collect();
        let link = Self { port: address.port(), direction, address, limit };

        let direction = Arc::clone(&link.direction);
        thread::Builder::new().spawn(move || {
            for sender in listener.incoming().take_while(|_| !direction.is_removed()) {
                let Ok(sender) = sender else {
                    thread::sleep(ACCEPT_RETRY);
                    continue;
                };

                // While this thread waits for permits, further connections stay in the listen backlog.
                let permits = limits.iter().map(|limit| limit.acquire(|| direction.is_removed()));
                let Some(permits) = permits.collect::<Option<Vec<_>>>() else { return };
                let direction = Arc::clone(&direction);
                let choose = choose.clone();
                // If the thread cannot be started, the connection is closed and the sender may retry.
                let _ = thread::Builder::new().spawn(move || {
                    let _permits = permits;
                    let chosen = choose.and_then(|choose| choose(&sender));
                    chosen.unwrap_or(direction).forward(sender, to)
                });
            }
        })?;
        Ok(link)
    }
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

impl Drop for Link {
    fn drop(&mut self) {
        self.direction.remove();
        // Wake the thread that is blocked in `accept`, so that it sees the removal and exits.
        let _ = TcpStream::connect_timeout(&self.address, WAKE_TIMEOUT);
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Write, read_to_string},
        net::{Shutdown, TcpListener, TcpStream},
        time::{Duration, Instant},
    };

    use super::Link;

    #[test]
    fn delayed_data_is_delivered_even_if_the_sender_has_closed_the_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let link = Link::open(listener.local_addr().unwrap().port()).unwrap();
        let mut sender = TcpStream::connect(("127.0.0.1", link.port)).unwrap();
        let (receiver, _) = listener.accept().unwrap();
        let delay = Duration::from_millis(20);
        let sent = Instant::now();
        link.direction.set_delay(delay);
        sender.write_all(b"one").unwrap();
        drop(sender);
        assert_eq!(read_to_string(receiver).unwrap(), "one");
        assert!(sent.elapsed() >= delay);
    }

    #[test]
    fn a_half_closed_connection_gets_its_response_unless_responses_are_dropped() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let link = Link::open(listener.local_addr().unwrap().port()).unwrap();
        for (interval, expected) in [(0, "response"), (1, "")] {
            link.direction.lose_responses(interval);
            let mut sender = TcpStream::connect(("127.0.0.1", link.port)).unwrap();
            sender.write_all(b"request").unwrap();
            sender.shutdown(Shutdown::Write).unwrap();
            let (mut receiver, _) = listener.accept().unwrap();
            assert_eq!(read_to_string(&receiver).unwrap(), "request");
            receiver.write_all(b"response").unwrap();
            drop(receiver);
            assert_eq!(read_to_string(sender).unwrap(), expected);
        }
    }
}
