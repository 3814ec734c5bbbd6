//! A node that receives more values and peers than it can store refuses none of them, keeps the nearest, and eventually
//! expires them all.

use std::{collections::BTreeSet, time::Duration};

use dht::{
    Dht, Id, Scope, Settings,
    bencode::Raw,
    krpc::{self, Body, Method, Put, Query, Reply, Want},
    lookup::PATHS,
    storage::{ITEMS_MAX, TORRENTS_MAX},
};
use kernel::{Effect, Endpoint, Incarnation, Input, Instant, Node as _, PeerId};

const OWN: Id = Id([0; 20]);
const WANT: Want = Want { n4: true, n6: false };

struct LoneNode {
    node: Dht,
    now: Instant,
}

impl LoneNode {
    fn new() -> Self {
        let settings = Settings {
            id: OWN,
            endpoint: Endpoint { ip: [127, 0, 0, 1], port: 6881 },
            scope: Scope::Loopback,
            bootstrap: Vec::new(),
            is_read_only: false,
            paths: PATHS,
        };
        Self { node: Dht::new(settings, [5; 20]), now: Instant(0) }
    }

    /// Sends a query, which must not be refused, and reads the reply.
    fn ask<T>(&mut self, method: Method<'_>, read: impl FnOnce(Reply<'_>) -> T) -> T {
        let node = Endpoint { ip: [127, 0, 0, 1], port: 7000 }.node_id();
        let from = PeerId { node, incarnation: Incarnation(0) };
        let mut effects = Vec::new();
        let message = krpc::encode_query(b"t", &Query { sender: Id([1; 20]), method }, true);
        self.now = self.now.after(Duration::from_millis(1));
        self.node.handle(self.now, Input::Message { from, message }, &mut effects);
        let [Effect::Send { message, .. }] = &effects[..] else { panic!("{effects:?}") };
        match krpc::decode(&message.0).expect("the reply is valid").body {
            Body::Reply(reply) => read(reply),
            body => panic!("{body:?}"),
        }
    }

    fn token(&mut self) -> Vec<u8> {
        let method = Method::GetPeers { info_hash: OWN, want: WANT };
        self.ask(method, |reply| reply.token.expect("it has a token").to_vec())
    }

    fn announce(&mut self, info_hash: Id, port: u16) {
        let token = &self.token();
        self.ask(Method::AnnouncePeer { info_hash, port: Some(port), token }, |_| ());
    }

    fn ports(&mut self, info_hash: Id) -> Vec<u16> {
        let method = Method::GetPeers { info_hash, want: WANT };
        self.ask(method, |reply| reply.peers.map(|peer| peer.port).collect())
    }

    fn wait_minutes(&mut self, minutes: u64) {
        self.now = self.now.after(Duration::from_mins(minutes));
        self.node.handle(self.now, Input::Timeout, &mut Vec::new());
    }
}

#[test]
fn a_node_keeps_the_nearest_values_for_two_hours() {
    let mut lone = LoneNode::new();
    let mut put = |number: usize| {
        let token = &lone.token();
        let value = format!("996:{number:0996}");
        let value = Raw::parse(value.as_bytes()).expect("it is a string");
        let put = Put { token, value, signature: None, cas: None };
        lone.ask(Method::Put(put), |_| ());
        put.target()
    };
    let targets: BTreeSet<Id> = (0..ITEMS_MAX + 200).map(&mut put).collect();
    // The newest value is always stored, however far its id is from the node's. So only the nearest `ITEMS_MAX - 1`
    // values are sure to remain.
    assert!(targets.iter().take(ITEMS_MAX - 1).all(|target| lone.node.has(*target)));
    lone.wait_minutes(119);
    assert_eq!(lone.node.status().items, ITEMS_MAX);
    lone.wait_minutes(1);
    assert_eq!(lone.node.status().items, 0);
}

#[test]
fn a_node_keeps_the_latest_peers_of_the_nearest_torrents_for_45_minutes() {
    let mut lone = LoneNode::new();
    (1..=300).for_each(|port| lone.announce(OWN, port));
    let hashes = (0..TORRENTS_MAX + 200).map(|number| Id::hash(&[&number.to_le_bytes()]));
    hashes.for_each(|info_hash| lone.announce(info_hash, 1));
    // Each reply has a sample of the peers.
    let ports: BTreeSet<u16> = (0..200).flat_map(|_| lone.ports(OWN)).collect();
    assert_eq!(ports, (45..=300).collect());
    lone.wait_minutes(44);
    assert_eq!(lone.node.status().torrents, TORRENTS_MAX);
    lone.wait_minutes(1);
    assert_eq!(lone.node.status().torrents, 0);
}
