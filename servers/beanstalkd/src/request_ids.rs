//! [`RequestIds`]: session numbers for a connection's commands, so that a repeated command takes effect once.
//!
//! If a leader dies, the outcome of its commands in flight is unknown, and the protocol has no way to ask for it. So
//! the node repeats them in a session. The cluster remembers a limited number of responses for each client id, so a
//! connection uses as many client ids as its commands in flight need.

use kernel::{ClientId, Session, Wire};
use queue::ConnectionId;
use xxhash_rust::xxh3::xxh3_128;

/// The number of consecutive requests that one client id may have in flight. The cluster remembers that many responses.
const WINDOW: usize = 32;

/// The client ids of a connection, and the number of requests sent.
#[derive(Debug)]
pub(super) struct RequestIds {
    connection_id: ConnectionId,
    clients: Vec<ClientId>,
    sent: u64,
}

impl RequestIds {
    pub(super) const fn new(connection_id: ConnectionId) -> Self {
        Self { connection_id, clients: Vec::new(), sent: 0 }
    }

    /// The session of the next request, while `in_flight` earlier ones have no reply yet. A client id is reused only
    /// when the cluster still remembers all of its requests without a reply.
    pub(super) fn next(&mut self, in_flight: usize) -> Session {
        let client = in_flight / WINDOW;
        while self.clients.len() <= client {
            let (connection, index) =
                (self.connection_id.to_bytes(), self.clients.len().to_string());
            let name = [&connection[..], index.as_bytes()].concat();
            self.clients.push(ClientId(xxh3_128(&name)));
        }
        self.sent += 1;
        Session::new(self.clients[client], self.sent)
    }
}

#[cfg(test)]
mod tests {
    use super::{ConnectionId, RequestIds, WINDOW};

    #[test]
    fn no_client_has_more_in_flight_than_the_cluster_remembers() {
        let mut request_ids = RequestIds::new(ConnectionId::default());
        let sent: Vec<_> = (0..3 * WINDOW).map(|in_flight| request_ids.next(in_flight)).collect();
        let of_first = sent.iter().filter(|session| session.client == sent[0].client);
        assert_eq!(of_first.count(), WINDOW);
        let next = request_ids.next(0);
        assert_eq!((next.client, next.serial), (sent[0].client, sent.len() as u64 + 1));
        let other =
            RequestIds::new(ConnectionId { connection: 1, ..ConnectionId::default() }).next(0);
        assert_ne!(other.client, next.client);
    }
}
