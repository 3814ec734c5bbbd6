//! Encodes messages to datagrams.

use alloc::{string::ToString, vec::Vec};

use bytes::Bytes;
use kernel::{Datagram, Endpoint};

use super::{KrpcError, Method, OutgoingReply, Put, Query};
use crate::{
    bencode::{DictWriter, dict, list_of_bytes},
    contact::{Contact, compact_endpoint},
    id::Id,
    item::Item,
};

/// The longest datagram, in bytes: Ethernet's 1500 without the headers, so that it is never fragmented. Only long
/// values come near it.
const DATAGRAM_BYTES_MAX: usize = 1472;

/// The client version that others see: archipel 0.1.
const VERSION: &[u8] = b"AP\x00\x01";

/// Encodes a query. `is_read_only` says that the sender does not respond to queries (BEP 43).
#[must_use]
pub fn encode_query(transaction: &[u8], query: &Query<'_>, is_read_only: bool) -> Datagram {
    into_datagram(encode(|message| {
        message.dict("a", |arguments| encode_arguments(arguments, query));
        message.string("q", name(&query.method));
        if is_read_only {
            message.integer("ro", 1);
        }
        message.string("t", transaction);
        message.string("v", VERSION);
        message.string("y", b"q");
    }))
}

/// Encodes the reply to a query that came from `asker`.
///
/// # Errors
/// [`KrpcError::ReplyTooLong`] if it does not fit into a datagram, because the transaction id of the query is long.
pub fn encode_reply(
    transaction: &[u8],
    own: Id,
    asker: Endpoint,
    response: &OutgoingReply<'_>,
) -> Result<Datagram, KrpcError> {
    let reply = encode(|message| {
        message.string("ip", &compact_endpoint(asker));
        message.dict("r", |reply| encode_reply_fields(reply, own, response));
        message.string("t", transaction);
        message.string("v", VERSION);
        message.string("y", b"r");
    });
    if reply.len() <= DATAGRAM_BYTES_MAX {
        Ok(into_datagram(reply))
    } else {
        Err(KrpcError::ReplyTooLong)
    }
}

/// Encodes the error for a query that came from `asker`.
#[must_use]
pub fn encode_error(transaction: &[u8], asker: Endpoint, error: KrpcError) -> Datagram {
    into_datagram(encode(|message| {
        let list = message.key("e");
        list.push(b'l');
        crate::bencode::integer(list, error.code());
        crate::bencode::string(list, error.to_string().as_bytes());
        list.push(b'e');
        message.string("ip", &compact_endpoint(asker));
        message.string("t", transaction);
        message.string("v", VERSION);
        message.string("y", b"e");
    }))
}

fn encode(fill: impl FnOnce(&mut DictWriter<'_>)) -> Vec<u8> {
    let mut out = Vec::with_capacity(400);
    dict(&mut out, fill);
    out
}

/// Converts an encoded message to a datagram, and asserts that it fits. It always does, because each field has a fixed
/// length or was checked before.
fn into_datagram(message: Vec<u8>) -> Datagram {
    assert!(message.len() <= DATAGRAM_BYTES_MAX, "a datagram is never fragmented");
    Datagram(Bytes::from(message))
}

const fn name(method: &Method<'_>) -> &'static [u8] {
    match method {
        Method::Ping => b"ping",
        Method::FindNode { .. } => b"find_node",
        Method::GetPeers { .. } => b"get_peers",
        Method::AnnouncePeer { .. } => b"announce_peer",
        Method::Get { .. } => b"get",
        Method::Put(_) => b"put",
    }
}

fn encode_arguments(arguments: &mut DictWriter<'_>, query: &Query<'_>) {
    let sender = &query.sender.0;
    match &query.method {
        Method::Ping => arguments.string("id", sender),
        Method::FindNode { target, .. } => {
            arguments.string("id", sender);
            arguments.string("target", &target.0);
        }
        Method::GetPeers { info_hash, .. } => {
            arguments.string("id", sender);
            arguments.string("info_hash", &info_hash.0);
        }
        Method::AnnouncePeer { info_hash, port, token } => {
            arguments.string("id", sender);
            arguments.integer("implied_port", i64::from(port.is_none()));
            arguments.string("info_hash", &info_hash.0);
            arguments.integer("port", i64::from(port.unwrap_or(1)));
            arguments.string("token", token);
        }
        Method::Get { target, newer_than, .. } => {
            arguments.string("id", sender);
            arguments.optional_integer("seq", *newer_than);
            arguments.string("target", &target.0);
        }
        Method::Put(put) => encode_put(arguments, sender, put),
    }
}

fn encode_put(arguments: &mut DictWriter<'_>, sender: &[u8], put: &Put<'_>) {
    arguments.optional_integer("cas", put.cas);
    arguments.string("id", sender);
    if let Some(signature) = &put.signature {
        arguments.string("k", &signature.key);
        arguments.optional_string("salt", Some(signature.salt).filter(|salt| !salt.is_empty()));
        arguments.integer("seq", signature.sequence);
        arguments.string("sig", &signature.signature);
    }
    // BEP 44 has no such field, but the `mainline` crate ignores a put without it.
    arguments.string("target", &put.target().0);
    arguments.string("token", put.token);
    arguments.raw("v", put.value.bytes());
}

fn encode_reply_fields(reply: &mut DictWriter<'_>, own: Id, response: &OutgoingReply<'_>) {
    let full_item = if response.omits_value { None } else { response.item };
    let signature = response.item.and_then(|item| item.signature.as_ref());
    let full_signature = if response.omits_value { None } else { signature };
    reply.string("id", &own.0);
    reply.optional_string("k", full_signature.map(|signature| &signature.key[..]));
    if let Some(nodes) = response.nodes {
        reply.string("nodes", &compact(nodes));
    }
    reply.optional_integer("seq", signature.map(|signature| signature.sequence));
    reply.optional_string("sig", full_signature.map(|signature| &signature.signature[..]));
    reply.optional_string("token", response.token);
    if let Some(Item { value, .. }) = full_item {
        reply.raw("v", value);
    }
    if let Some(peers) = response.peers {
        let peers: Vec<[u8; 6]> = peers.iter().copied().map(compact_endpoint).collect();
        list_of_bytes(reply.key("values"), peers.iter().map(|peer| &peer[..]));
    }
}

fn compact(nodes: &[Contact]) -> Vec<u8> {
    nodes.iter().flat_map(|contact| contact.to_bytes()).collect()
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::{Method, Put, Query, encode_query};
    use crate::{bencode::Raw, id::Id};

    #[test]
    fn a_put_contains_the_target_of_its_value() {
        let value = Raw::parse(b"12:Hello World!").unwrap();
        let put = Put { token: b"token", value, signature: None, cas: None };
        assert_eq!(put.target().to_string(), "e5f96f6f38320f0f33959cb4d3d656452117aadb");
        let query = Query { sender: Id([b's'; 20]), method: Method::Put(put) };
        let sent = encode_query(b"tt", &query, true).0;
        let expected = [
            &b"d1:ad2:id20:ssssssssssssssssssss6:target20:"[..],
            &put.target().0,
            b"5:token5:token1:v12:Hello World!e1:q3:put2:roi1e1:t2:tt1:v4:AP\x00\x011:y1:qe",
        ];
        assert_eq!(sent[..], expected.concat());
    }
}
