//! Sends a million corrupted datagrams to a node, which must neither panic nor use more and more memory.

use dht::{
    Dht, Id, Item, Scope, Settings,
    krpc::{self, Method, Put, Query, RawSignature, Want},
    lookup::PATHS,
};
use kernel::{Datagram, Effect, Endpoint, Incarnation, Input, Instant, Node as _, PeerId, Rng};

const DATAGRAMS: u64 = 1_000_000;

fn endpoint(number: u64) -> Endpoint {
    let port = u16::try_from(1 + number % 60_000).expect("below 2^16");
    Endpoint { ip: [127, 0, 0, 2], port }
}

/// A valid message of each kind.
fn samples(node: &mut Dht) -> Vec<Vec<u8>> {
    let target = Id::hash(&[b"target"]);
    let want = Want { n4: true, n6: false };
    let token = token_of(node);
    let item = Item::signed(
        &[1; 32],
        bytes::Bytes::from_static(b"salt"),
        7,
        bytes::Bytes::from_static(b"5:hello"),
    );
    let signature = item.signature.as_ref().expect("it is signed");
    let value = dht::bencode::Raw::parse(&item.value).expect("it is bencode");
    let signature = RawSignature {
        key: signature.key,
        salt: &signature.salt,
        sequence: signature.sequence,
        signature: signature.signature,
    };
    let methods = [
        Method::Ping,
        Method::FindNode { target, want },
        Method::GetPeers { info_hash: target, want },
        Method::AnnouncePeer { info_hash: target, port: Some(9), token: &token },
        Method::Get { target, newer_than: Some(3), want },
        Method::Put(Put { token: &token, value, signature: Some(signature), cas: Some(1) }),
        Method::Put(Put { token: &token, value, signature: None, cas: None }),
    ];
    let sender = Id::hash(&[b"sender"]);
    let mut samples: Vec<Vec<u8>> = methods
        .into_iter()
        .map(|method| krpc::encode_query(b"tttt", &Query { sender, method }, false).0.to_vec())
        .collect();
    let response = krpc::OutgoingReply {
        item: Some(&item),
        token: Some(&token),
        ..krpc::OutgoingReply::default()
    };
    let reply = krpc::encode_reply(b"tttt", sender, endpoint(1), &response).expect("it is short");
    samples.push(reply.0.to_vec());
    samples.push(krpc::encode_error(b"tttt", endpoint(1), krpc::KrpcError::BadToken).0.to_vec());
    samples
}

fn token_of(node: &mut Dht) -> Vec<u8> {
    let query = b"d1:ad2:id20:aaaaaaaaaaaaaaaaaaaa9:info_hash20:bbbbbbbbbbbbbbbbbbbbe1:q9:get_peers1:t1:t1:y1:qe";
    let sent = deliver(node, Instant(0), endpoint(1), query);
    let reply = krpc::decode(&sent[0]).expect("a valid query gets a response");
    let krpc::Body::Reply(reply) = reply.body else {
        panic!("a valid query gets a reply");
    };
    reply.token.expect("a reply to get_peers has a token").to_vec()
}

fn deliver(node: &mut Dht, now: Instant, from: Endpoint, datagram: &[u8]) -> Vec<Vec<u8>> {
    let from = PeerId { node: from.node_id(), incarnation: Incarnation(0) };
    let message = Datagram(bytes::Bytes::copy_from_slice(datagram));
    let mut effects = Vec::new();
    node.handle(now, Input::Message { from, message }, &mut effects);
    let sent = effects.into_iter().filter_map(|effect| match effect {
        Effect::Send { message, .. } => Some(message.0.to_vec()),
        _ => None,
    });
    sent.collect()
}

/// Changes, duplicates, deletes or inserts some bytes.
fn corrupt(rng: &mut Rng, datagram: &mut Vec<u8>) {
    for _ in 0..rng.between(1, 4) {
        let position =
            usize::try_from(rng.below(datagram.len() as u64)).expect("an index into the bytes");
        match rng.below(5) {
            0 => datagram[position] = u8::try_from(rng.below(256)).expect("a byte"),
            1 => drop(datagram.drain(position..)),
            2 => datagram.insert(position, *rng.pick(b"0123456789:ilde-").expect("some")),
            3 => drop(datagram.remove(position)),
            _ => datagram.extend_from_within(position..),
        }
        if datagram.is_empty() {
            datagram.push(b'd');
        }
        datagram.truncate(2048);
    }
}

fn node() -> Dht {
    let settings = Settings {
        id: Id::hash(&[b"own"]),
        endpoint: Endpoint { ip: [127, 0, 0, 1], port: 6881 },
        scope: Scope::Loopback,
        bootstrap: Vec::new(),
        is_read_only: false,
        paths: PATHS,
    };
    Dht::new(settings, [5; 20])
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn a_million_corrupted_datagrams_do_no_harm() {
    let mut node = node();
    let samples = samples(&mut node);
    let mut rng = Rng::new(44);
    let mut answered = 0_u64;
    let mut longest = 0;
    for number in 0..DATAGRAMS {
        let mut datagram = rng.pick(&samples).unwrap().clone();
        corrupt(&mut rng, &mut datagram);
        let sent = deliver(&mut node, Instant(number * 1000), endpoint(rng.next()), &datagram);
        answered += u64::from(!sent.is_empty());
        longest = sent.iter().map(Vec::len).max().unwrap_or(0).max(longest);
        assert!(sent.len() <= 2, "a datagram causes at most a response and a ping");
        if number % 10_000 == 0 {
            node.check();
        }
    }
    node.check();
    // Some datagrams stay valid. If all were dropped at once, the test would prove nothing.
    assert!((DATAGRAMS / 100..DATAGRAMS / 2).contains(&answered), "{answered} got a response");
    assert!(longest <= 1024, "{longest} bytes");
    let status = node.status();
    assert!(status.nodes == 0 && status.tasks == 0 && status.queries <= 64, "{status:?}");
}

/// Queries the node and responds to its pings, so that the sender enters the routing table.
fn introduce(node: &mut Dht, number: u64) {
    let sender = Id::hash(&[&number.to_be_bytes()]);
    let ping = Query { sender, method: Method::Ping };
    let at = endpoint(number);
    for sent in deliver(node, Instant(0), at, &krpc::encode_query(b"tttt", &ping, false).0) {
        let message = krpc::decode(&sent).expect("the node sends valid messages");
        if let krpc::Body::Query { .. } = message.body {
            let response = krpc::OutgoingReply::default();
            let reply = krpc::encode_reply(message.transaction, sender, at, &response);
            deliver(node, Instant(0), at, &reply.expect("it is short").0);
        }
    }
}

#[test]
fn the_longest_possible_queries_get_a_reply_or_an_error() {
    let mut node = node();
    (0..8).for_each(|number| introduce(&mut node, number));
    assert_eq!(node.status().nodes, 8);
    let token = token_of(&mut node);
    let text = format!("996:{}", "v".repeat(996));
    let salt = bytes::Bytes::from(vec![b's'; 64]);
    let item = Item::signed(&[1; 32], salt, i64::MAX, text.into());
    let target = item.target();
    let want = Want { n4: true, n6: false };
    let signature = item.signature.as_ref().expect("it is signed");
    let put = Put {
        token: &token,
        value: dht::bencode::Raw::parse(&item.value).expect("it is bencode"),
        signature: Some(RawSignature {
            key: signature.key,
            salt: &signature.salt,
            sequence: signature.sequence,
            signature: signature.signature,
        }),
        cas: Some(i64::MAX),
    };
    // The longest token that is accepted from other nodes: a put with it must still fit into a datagram.
    let longest = krpc::encode_query(
        &[0; 4],
        &Query { sender: target, method: Method::Put(Put { token: &[0; 64], ..put }) },
        true,
    );
    assert!(longest.0.len() > 1300, "it is nearly as long as a datagram can be");
    let methods = [
        Method::Put(put),
        Method::Get { target, newer_than: None, want },
        Method::GetPeers { info_hash: target, want },
        Method::FindNode { target, want },
        Method::Ping,
    ];
    let mut replies = 0;
    let mut refused = 0;
    for method in methods {
        for length in 0..=32 {
            let query = Query { sender: Id::hash(&[b"sender"]), method: method.clone() };
            let datagram = krpc::encode_query(&vec![b't'; length], &query, true);
            let sent = deliver(&mut node, Instant(0), endpoint(9), &datagram.0);
            let [response] = &sent[..] else {
                panic!("a query gets one response");
            };
            match krpc::decode(response).expect("the response is valid").body {
                krpc::Body::Reply(_) => replies += 1,
                krpc::Body::Error { code: 203, .. } => refused += 1,
                other => panic!("{other:?}"),
            }
        }
    }
    assert!(replies > 150 && refused > 0, "{replies} replies, {refused} errors");
}
