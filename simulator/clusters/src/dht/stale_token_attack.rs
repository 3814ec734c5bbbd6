//! [`StaleTokenAttack`]: gets a token, waits until it has expired, and then uses it.

use dht::{
    Id,
    bencode::Raw,
    contact::Contact,
    krpc::{Body, Message, Method, Put, Query, Want, encode_query},
};
use kernel::{Bytes, Datagram, Endpoint, Instant};

/// A token is valid for at most ten minutes (BEP 5).
const TOKEN_EXPIRED_NS: u64 = 601_000_000_000;

/// The value that the attacker tries to store with the expired token.
const VALUE: &[u8] = b"4:loot";

const GET_TRANSACTION: &[u8] = b"ask";
const PUT_TRANSACTION: &[u8] = b"use";

/// An attack on one node at a time.
#[derive(Debug, Default)]
pub(super) struct StaleTokenAttack {
    victim: Option<Endpoint>,
    token: Option<(Instant, Bytes)>,
    successes: u64,
}

impl StaleTokenAttack {
    /// The next message for a node that has sent a query. `None` if another node is under attack, or the token is still
    /// valid.
    pub(super) fn next_message(
        &mut self,
        now: Instant,
        own: Contact,
        node: Endpoint,
    ) -> Option<Datagram> {
        let victim = *self.victim.get_or_insert(node);
        let Some((received_at, token)) = &self.token else {
            let want = Want { n4: false, n6: false };
            let method = Method::Get { target: Id::hash(&[VALUE]), newer_than: None, want };
            return (victim == node).then(|| query(GET_TRANSACTION, own, method));
        };
        if victim != node || now.since(*received_at).as_nanos() < u128::from(TOKEN_EXPIRED_NS) {
            return None;
        }
        let value = Raw::parse(VALUE).expect("it is bencode");
        let put = Method::Put(Put { token, value, signature: None, cas: None });
        let datagram = query(PUT_TRANSACTION, own, put);
        self.victim = None;
        self.token = None;
        Some(datagram)
    }

    /// Handles a reply or an error. Returns true if it belongs to the attack.
    pub(super) fn handle_response(&mut self, now: Instant, message: &Message<'_>) -> bool {
        if let Body::Reply(reply) = &message.body {
            match message.transaction {
                GET_TRANSACTION => {
                    self.token = reply.token.map(|token| (now, Bytes::copy_from_slice(token)));
                }
                PUT_TRANSACTION => self.successes += 1,
                _ => {}
            }
        }
        matches!(message.transaction, GET_TRANSACTION | PUT_TRANSACTION)
    }

    /// How often a node has accepted an expired token.
    pub(super) const fn successes(&self) -> u64 {
        self.successes
    }
}

fn query(transaction: &[u8], own: Contact, method: Method<'_>) -> Datagram {
    encode_query(transaction, &Query { sender: own.id, method }, false)
}
