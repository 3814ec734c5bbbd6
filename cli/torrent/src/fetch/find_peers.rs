//! Repeatedly queries the hash table for the peers that share a file.

use std::{sync::mpsc::SyncSender, thread, time::Duration};

use dht::{Dht, Id, Outcome, Request};
use host_io::DatagramHost;
use kernel::{Endpoint, Wire as _};

use super::peer_connections::Event;
use crate::join::LOOKUP_TIMEOUT;

/// The pause between two queries.
const QUERY_INTERVAL: Duration = Duration::from_secs(2);

/// Starts a thread that sends queries until the receiver of its events is dropped. `known_peers` are added to each
/// result, so that they are contacted again.
pub(super) fn start(
    host: DatagramHost<Dht>,
    info_hash: Id,
    known_peers: Vec<Endpoint>,
    events: SyncSender<Event>,
) {
    thread::spawn(move || {
        loop {
            let response =
                host.request(Request::Peers { info_hash }, LOOKUP_TIMEOUT).and_then(Result::ok);
            let mut peers = match response.and_then(|bytes| Outcome::from_bytes(bytes).ok()) {
                Some(Outcome::Peers(peers)) => peers,
                _ => Vec::new(),
            };
            peers.extend(&known_peers);
            let nodes = host.status().map_or(0, |status| status.nodes);
            if events.send(Event::PeersFound { peers, nodes }).is_err() {
                return;
            }
            thread::sleep(QUERY_INTERVAL);
        }
    });
}
