//! Tests the guarantees of a network of nodes.

use std::collections::BTreeSet;

use bytes::Bytes;
use dht::{
    Dht, Id, Item, Outcome, Request, Scope, Settings, bencode, item::mutable_target, krpc,
    lookup::PATHS,
};
use kernel::{Datagram, Effect, Endpoint, Incarnation, Input, Instant, Node as _, PeerId};

use crate::network::{Network, SECOND, endpoint};

const MINUTE: u64 = 60 * SECOND;

fn text(text: &str) -> Bytes {
    let mut value = Vec::new();
    bencode::string(&mut value, text.as_bytes());
    Bytes::from(value)
}

fn put(item: Item) -> Request {
    Request::Put { item, cas: None, republish: false }
}

fn get(target: Id) -> Request {
    Request::Get { target, salt: Bytes::new() }
}

fn copies(outcome: Outcome) -> u32 {
    match outcome {
        Outcome::Stored { copies, .. } => copies,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_value_is_stored_on_the_eight_nearest_nodes_and_found_from_all() {
    for seed in 0..3 {
        let mut network = Network::of(seed, 60);
        let item = Item::immutable(text("hello"));
        let at = network.any_node();
        assert_eq!(copies(network.request(at, put(item.clone()))), 8);
        assert_eq!(
            network.holders(item.target()),
            network.nearest(item.target(), 8),
            "seed {seed}"
        );
        for at in network.nodes.keys().copied().collect::<Vec<_>>() {
            assert_eq!(
                network.request(at, get(item.target())),
                Outcome::Found(Some(item.clone())),
                "seed {seed}"
            );
        }
    }
}

#[test]
fn a_node_that_stores_an_immutable_value_returns_it_at_once() {
    let mut network = Network::of(7, 10);
    let item = Item::immutable(text("hello"));
    let at = network.any_node();
    network.request(at, put(item.clone()));
    let has_it = |(at, node): (&Endpoint, &Dht)| node.has(item.target()).then_some(*at);
    let holder = network.nodes.iter().find_map(has_it).expect("a node stores the value");
    let requested_at = network.now();
    assert_eq!(network.request(holder, get(item.target())), Outcome::Found(Some(item)));
    assert_eq!(network.now(), requested_at);
}

#[test]
fn nodes_that_join_at_the_same_time_find_each_other() {
    for seed in 0..20 {
        let mut network = Network::new(seed);
        (0..10).for_each(|number| network.join(number));
        network.run(MINUTE);
        let known: Vec<usize> = network.nodes.values().map(|node| node.status().nodes).collect();
        assert!(known.iter().all(|nodes| *nodes >= 8), "seed {seed}: {known:?}");
    }
}

#[test]
fn a_value_that_was_never_put_is_not_found() {
    let mut network = Network::of(4, 20);
    let at = network.any_node();
    assert_eq!(network.request(at, get(Id::hash(&[b"nothing"]))), Outcome::Found(None));
}

#[test]
fn a_value_survives_packet_loss_and_the_death_of_half_of_its_holders() {
    for seed in 10..13 {
        let mut network = Network::of(seed, 50);
        network.loss = 5;
        let item = Item::immutable(text("hello"));
        let at = network.any_node();
        network.request(at, put(item.clone()));
        let holders: Vec<Id> = network.holders(item.target()).into_iter().take(4).collect();
        let nodes = network.nodes.iter();
        let dead = nodes.filter(|(_, node)| holders.contains(&node.status().id));
        for at in dead.map(|(at, _)| *at).collect::<Vec<_>>() {
            network.kill(at);
        }
        for _ in 0..10 {
            let at = network.any_node();
            assert_eq!(
                network.request(at, get(item.target())),
                Outcome::Found(Some(item.clone())),
                "seed {seed}"
            );
        }
    }
}

#[test]
fn the_newest_value_of_a_key_is_found_and_an_old_one_is_refused() {
    let mut network = Network::of(20, 30);
    let signed = |sequence, value| Item::signed(&[9; 32], Bytes::new(), sequence, text(value));
    let at = network.any_node();
    assert_eq!(copies(network.request(at, put(signed(1, "one")))), 8);
    assert_eq!(copies(network.request(at, put(signed(2, "two")))), 8);
    let Outcome::Stored { copies, refusals, .. } = network.request(at, put(signed(1, "one")))
    else {
        panic!("the outcome of a put");
    };
    assert!(copies == 0 && refusals.iter().any(|refused| refused.code == 302));
    let compare = Request::Put { item: signed(3, "three"), cas: Some(1), republish: false };
    let Outcome::Stored { copies, refusals, .. } = network.request(at, compare) else {
        panic!("the outcome of a put");
    };
    assert!(copies == 0 && refusals.iter().any(|refused| refused.code == 301));
    let at = network.any_node();
    let target = mutable_target(&dht::item::public_key(&[9; 32]), b"");
    assert_eq!(network.request(at, get(target)), Outcome::Found(Some(signed(2, "two"))));
}

#[test]
fn announced_peers_are_found_and_expire() {
    let mut network = Network::of(30, 40);
    let info_hash = Id::hash(&[b"torrent"]);
    for number in 0..5 {
        network.request(endpoint(number), Request::Announce { info_hash, port: None });
    }
    let wanted = Outcome::Peers((0..5).map(endpoint).collect());
    let at = network.any_node();
    assert_eq!(network.request(at, Request::Peers { info_hash }), wanted);
    network.run(46 * MINUTE);
    assert_eq!(network.request(at, Request::Peers { info_hash }), Outcome::Peers(Vec::new()));
}

#[test]
fn a_value_expires_after_two_hours_unless_it_is_republished() {
    let mut network = Network::of(40, 20);
    let left = Item::immutable(text("left"));
    let kept = Item::immutable(text("kept"));
    let at = network.any_node();
    network.request(at, put(left.clone()));
    network.request(at, Request::Put { item: kept.clone(), cas: None, republish: true });
    network.run(125 * MINUTE);
    assert_eq!(network.request(at, get(left.target())), Outcome::Found(None));
    assert_eq!(network.request(at, get(kept.target())), Outcome::Found(Some(kept)));
}

#[test]
fn a_leaving_node_hands_its_values_over() {
    let mut network = Network::of(50, 30);
    let item = Item::immutable(text("heirloom"));
    let at = network.any_node();
    network.request(at, put(item.clone()));
    // All nodes that store the value leave one after the other, and so do those that received it from them.
    for _ in 0..20 {
        let holders = network.holders(item.target());
        let leaver = network.nodes.iter().find(|(_, node)| holders.contains(&node.status().id));
        let at = leaver.map(|(at, _)| *at).expect("a node stores the value");
        assert!(matches!(network.request(at, Request::Leave), Outcome::Left { items: 1.., .. }));
        network.kill(at);
    }
    let at = network.any_node();
    assert_eq!(network.request(at, get(item.target())), Outcome::Found(Some(item)));
}

#[test]
fn a_new_node_receives_the_values_nearest_to_it() {
    let mut network = Network::of(61, 12);
    let items: Vec<Item> =
        (0..40).map(|number| Item::immutable(text(&number.to_string()))).collect();
    for item in &items {
        let at = network.any_node();
        network.request(at, put(item.clone()));
    }
    network.join(99);
    network.run(30 * SECOND);
    let newcomer = network.nodes[&endpoint(99)].status().id;
    let nearest_to_him: BTreeSet<Id> = items
        .iter()
        .map(Item::target)
        .filter(|target| network.nearest(*target, 1).contains(&newcomer))
        .collect();
    assert!(!nearest_to_him.is_empty());
    for target in nearest_to_him {
        assert!(network.holders(target).contains(&newcomer), "{target}");
    }
}

#[test]
fn a_refused_replacement_is_stored_on_no_node() {
    for seed in 0..10 {
        let mut network = Network::of(70 + seed, 30);
        let signed = |sequence, value| Item::signed(&[9; 32], Bytes::new(), sequence, text(value));
        let at = network.any_node();
        network.request(at, put(signed(5, "five")));
        let target = signed(5, "five").target();
        // Only one node that stores the value is left. Lookups will now also reach nodes that never had it.
        for holder in network.holders(target).into_iter().skip(1) {
            let holder = network.nodes.iter().find(|(_, node)| node.id() == holder);
            let at = holder.map(|(at, _)| *at).expect("it exists");
            network.kill(at);
        }
        let at = network.any_node();
        for (sequence, cas, code) in [(6, Some(3), 301), (4, None, 302), (5, None, 302)] {
            let item = signed(sequence, "other");
            let request = Request::Put { item, cas, republish: false };
            let Outcome::Stored { copies, refusals, .. } = network.request(at, request) else {
                panic!("the outcome of a put");
            };
            assert!(copies == 0 && refusals[0].code == code, "seed {seed}: {refusals:?}");
            assert_eq!(network.request(at, get(target)), Outcome::Found(Some(signed(5, "five"))));
        }
    }
}

#[test]
fn a_value_survives_a_rolling_restart() {
    for (seed, count) in (0..20).zip([2, 4, 4, 10, 30].into_iter().cycle()) {
        let mut network = Network::of(80 + seed, count);
        let item = Item::immutable(text("heirloom"));
        let at = network.any_node();
        network.request(at, put(item.clone()));
        for number in (0..count).chain(0..count) {
            let left = network.request(endpoint(number), Request::Leave);
            let all_is_safe =
                matches!(left, Outcome::Left { items, handed_over } if items == handed_over);
            assert!(all_is_safe, "seed {seed}: {left:?}");
            network.kill(endpoint(number));
            network.run(SECOND);
            network.join(number);
            network.run(11 * SECOND);
        }
        let at = network.any_node();
        let found = network.request(at, get(item.target()));
        assert_eq!(found, Outcome::Found(Some(item)), "seed {seed}, {count} nodes");
    }
}

#[test]
fn the_only_node_reports_that_nothing_was_handed_over() {
    let mut network = Network::of(90, 1);
    network.request(endpoint(0), put(Item::immutable(text("mine"))));
    let left = network.request(endpoint(0), Request::Leave);
    assert_eq!(left, Outcome::Left { items: 1, handed_over: 0 });
}

#[test]
fn a_node_that_lost_all_contacts_joins_again() {
    let mut network = Network::of(91, 2);
    network.kill(endpoint(0));
    network.run(40 * MINUTE);
    assert_eq!(network.nodes[&endpoint(1)].status().nodes, 0);
    // New nodes start at this node's bootstrap address. Their routing tables do not contain this node.
    network.join_through(0, &[]);
    (2..6).for_each(|number| network.join_through(number, &[endpoint(0)]));
    network.run(MINUTE);
    assert_eq!(network.nodes[&endpoint(1)].status().nodes, 5);
}

/// Handles an input, and returns the datagrams that the node sends.
fn sent(
    node: &mut Dht,
    now: Instant,
    input: Input<Datagram, Request>,
) -> Vec<(Endpoint, Datagram)> {
    let mut effects = Vec::new();
    node.handle(now, input, &mut effects);
    node.check();
    let sent = effects.into_iter().filter_map(|effect| match effect {
        Effect::Send { to, message, .. } => Some((Endpoint::from_node_id(to)?, message)),
        _ => None,
    });
    sent.collect()
}

#[test]
fn a_node_behind_a_router_learns_its_external_address_and_changes_its_id() {
    let own = [192, 168, 0, 5];
    let external = [80, 1, 2, 3];
    let wrong = [80, 9, 9, 9];
    let others = (0..12).map(|number| Endpoint { ip: [90, number, 0, 1], port: 6881 });
    let settings = Settings {
        id: Id::hash(&[b"own"]),
        endpoint: Endpoint { ip: own, port: 6881 },
        scope: Scope::Public,
        bootstrap: others.collect(),
        is_read_only: false,
        paths: PATHS,
    };
    let before = settings.id;
    let mut node = Dht::new(settings, [5; 20]);
    let queries = sent(&mut node, Instant(0), Input::Timeout);
    assert_eq!(queries.len(), 12);
    for (number, (to, query)) in queries.into_iter().enumerate() {
        // Every third node reports a wrong address. Replies to queries that were never sent are ignored.
        let asker = Endpoint { ip: if number % 3 == 0 { wrong } else { external }, port: 6881 };
        let id = Id::hash(&[&to.ip]).bound_to(to.ip);
        let transaction = krpc::decode(&query.0).expect("it is a query").transaction.to_vec();
        for name in [&b"none"[..], &transaction] {
            let reply = krpc::encode_reply(name, id, asker, &krpc::OutgoingReply::default());
            let from = PeerId { node: to.node_id(), incarnation: Incarnation(0) };
            let message = reply.expect("it is short");
            sent(&mut node, Instant(0), Input::Message { from, message });
        }
        let is_known = node.id().is_bound_to(external);
        assert_eq!(is_known, number >= 7, "after {number}");
        assert!(is_known || node.id() == before);
    }
    assert_eq!(node.status().nodes, 12, "the known nodes stay in the table");
}
