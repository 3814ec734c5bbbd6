//! Datagrams to a node of the hash table.

use dht::{Dht, Id, Scope, Settings, bencode::Raw};
use kernel::{Datagram, Effect, Endpoint, Incarnation, Input, Instant, Node, PeerId};

/// The longest datagram that is expected, because networks fragment longer ones.
const DATAGRAM_BYTES_MAX: usize = 1500;

fn node() -> Dht {
    let endpoint = Endpoint { ip: [127, 0, 0, 1], port: 1 };
    let id = Id([1; 20]);
    let bootstrap = vec![Endpoint { port: 2, ..endpoint }];
    let scope = Scope::Loopback;
    let settings = Settings { id, endpoint, scope, bootstrap, is_read_only: false, paths: 1 };
    Dht::new(settings, [2; 20])
}

pub(super) fn run(data: &[u8]) {
    if let Ok(value) = Raw::parse(data) {
        assert_eq!(value.bytes(), data, "a value contains all of its bytes");
    }
    let mut node = node();
    let mut effects = Vec::new();
    let node_id = Endpoint { ip: [127, 0, 0, 1], port: 3 }.node_id();
    let from = PeerId { node: node_id, incarnation: Incarnation(0) };
    let message = Datagram(data.to_vec().into());
    node.handle(Instant(1), Input::Message { from, message }, &mut effects);
    node.check();
    for effect in &effects {
        if let Effect::Send { message, .. } = effect {
            assert!(message.0.len() <= DATAGRAM_BYTES_MAX, "a response fits into a datagram");
        }
    }
}
