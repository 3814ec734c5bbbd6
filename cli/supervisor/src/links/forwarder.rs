//! Accepts the connections between the nodes, and passes each to the direction that it belongs to.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, atomic::Ordering},
    thread,
    time::Duration,
};

use fault_proxy::Direction;

use super::{Links, SILENCE_MAX, connection_owner};

/// How long to wait after an error. The process may have too many open files for a moment.
const ERROR_PAUSE: Duration = Duration::from_millis(100);
/// How often and at which interval to look for the process that has opened a connection. That of a node which has just
/// started may be unknown.
const SEARCHES: u32 = 20;
const SEARCH_PAUSE: Duration = Duration::from_millis(10);

impl Links {
    /// Forwards the connections that arrive at `port` to a node, for as long as this process runs.
    ///
    /// # Errors
    /// If the port cannot be used.
    pub(crate) fn start_forwarding(self: &Arc<Self>, to: usize, port: u16) -> io::Result<()> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        let links = Arc::clone(self);
        let accepting = thread::Builder::new().name("links".to_owned());
        accepting.spawn(move || links.accept(&listener, to)).map(drop)
    }

    /// Accepts the connections to one node.
    fn accept(self: &Arc<Self>, listener: &TcpListener, to: usize) {
        loop {
            let accepted = listener.accept().and_then(|(stream, from)| {
                let links = Arc::clone(self);
                let name = "link".to_owned();
                thread::Builder::new().name(name).spawn(move || links.forward(stream, from, to))
            });
            if accepted.is_err() {
                thread::sleep(ERROR_PAUSE);
            }
        }
    }

    /// Forwards a connection until its end. After an error, the node opens another one.
    fn forward(&self, sender: TcpStream, from: SocketAddr, to: usize) -> io::Result<()> {
        // Nodes that this process has not started are members like all others, but their links cannot be cut.
        let outside = Direction::lossy(SILENCE_MAX);
        let direction =
            self.find_sender(&sender, from).map_or(&outside, |it| &self.directions[it][to]);
        direction.forward(sender, || self.endpoints[to].port.load(Ordering::Relaxed))
    }

    /// The node that has opened a connection; `None` if it is not one of this cluster's folder.
    fn find_sender(&self, stream: &TcpStream, from: SocketAddr) -> Option<usize> {
        let (SocketAddr::V4(from), SocketAddr::V4(to)) = (from, stream.local_addr().ok()?) else {
            return None;
        };
        (0..SEARCHES).find_map(|search| {
            if search > 0 {
                thread::sleep(SEARCH_PAUSE);
            }
            let ids = self.endpoints.iter().map(|node| node.process_id.load(Ordering::Relaxed));
            connection_owner::find(&ids.collect::<Vec<_>>(), from, to)
        })
    }
}
