//! Decodes a datagram to a [`Message`] that borrows from it.

use super::{Body, KrpcError, Message, Method, Peers, Put, Query, RawSignature, Reply, Want};
use crate::{
    bencode::{self, Dict, Raw},
    id::Id,
};

/// The longest transaction id that is accepted, in bytes.
const TRANSACTION_BYTES_MAX: usize = 32;

/// Decodes a message. Returns `None` if the datagram is invalid or must not get a response: a response to a forged
/// address could be used to attack others.
#[must_use]
pub fn decode(datagram: &[u8]) -> Option<Message<'_>> {
    let Ok(message) = Raw::parse(datagram) else {
        return decode_malformed_query(datagram);
    };
    let dict = message.as_dict()?;
    let transaction = dict.string("t").filter(|name| name.len() <= TRANSACTION_BYTES_MAX)?;
    let body = match dict.string("y")? {
        b"q" => Body::Query { query: query(dict), is_read_only: dict.integer("ro") == Some(1) },
        b"r" => Body::Reply(reply(dict.dict("r")?)?),
        b"e" => error(dict)?,
        _ => return None,
    };
    Some(Message { transaction, body, observed_ip: dict.string("ip").and_then(ipv4_address) })
}

/// Decodes as much of a malformed query as is needed to respond with an error, for example if the value to store is not
/// in canonical form.
fn decode_malformed_query(datagram: &[u8]) -> Option<Message<'_>> {
    let find_string = |key| bencode::string_in_malformed(datagram, key);
    let transaction = find_string("t").filter(|name| name.len() <= TRANSACTION_BYTES_MAX)?;
    let body = Body::Query { query: Err(KrpcError::Malformed), is_read_only: true };
    (find_string("y")? == b"q").then_some(Message { transaction, body, observed_ip: None })
}

/// Decodes an IPv4 address, with or without a port.
fn ipv4_address(bytes: &[u8]) -> Option<[u8; 4]> {
    let is_ipv4 = matches!(bytes.len(), 4 | 6);
    if is_ipv4 { bytes.first_chunk().copied() } else { None }
}

fn query(dict: Dict<'_>) -> Result<Query<'_>, KrpcError> {
    let method = dict.string("q").ok_or(KrpcError::Invalid("q"))?;
    let arguments = dict.dict("a").ok_or(KrpcError::Invalid("a"))?;
    let sender = id(arguments, "id")?;
    Ok(Query { sender, method: self::method(method, arguments)? })
}

fn method<'a>(name: &[u8], arguments: Dict<'a>) -> Result<Method<'a>, KrpcError> {
    let want = want(arguments);
    Ok(match name {
        b"ping" => Method::Ping,
        b"find_node" => Method::FindNode { target: id(arguments, "target")?, want },
        b"get_peers" => Method::GetPeers { info_hash: id(arguments, "info_hash")?, want },
        b"announce_peer" => announce_peer(arguments)?,
        b"get" => {
            let target = id(arguments, "target")?;
            let newer_than = optional_integer(arguments, "seq")?;
            Method::Get { target, newer_than, want }
        }
        b"put" => Method::Put(put(arguments)?),
        _ => decode_unknown_method(arguments, want)?,
    })
}

/// Treats an unknown method that has a target as `find_node`, so that lookups of later protocols can continue.
fn decode_unknown_method(arguments: Dict<'_>, want: Want) -> Result<Method<'_>, KrpcError> {
    let target = id(arguments, "target").or_else(|_| id(arguments, "info_hash"));
    target.map(|target| Method::FindNode { target, want }).map_err(|_| KrpcError::UnknownMethod)
}

fn announce_peer(arguments: Dict<'_>) -> Result<Method<'_>, KrpcError> {
    let port = if arguments.integer("implied_port").is_some_and(|implied| implied != 0) {
        None
    } else {
        let port = arguments.integer("port").and_then(|port| u16::try_from(port).ok());
        Some(port.filter(|port| *port != 0).ok_or(KrpcError::Invalid("port"))?)
    };
    let token = arguments.string("token").ok_or(KrpcError::Invalid("token"))?;
    Ok(Method::AnnouncePeer { info_hash: id(arguments, "info_hash")?, port, token })
}

fn put(arguments: Dict<'_>) -> Result<Put<'_>, KrpcError> {
    let value = arguments.get("v").ok_or(KrpcError::Invalid("v"))?;
    let token = arguments.string("token").ok_or(KrpcError::Invalid("token"))?;
    let signature = if arguments.get("k").is_some() { Some(signature(arguments)?) } else { None };
    // An invalid `cas` must not count as missing: the value could then replace any other.
    Ok(Put { token, value, signature, cas: optional_integer(arguments, "cas")? })
}

fn signature(arguments: Dict<'_>) -> Result<RawSignature<'_>, KrpcError> {
    let sequence = arguments.integer("seq").filter(|sequence| *sequence >= 0);
    Ok(RawSignature {
        key: arguments.array("k").ok_or(KrpcError::Invalid("k"))?,
        salt: match arguments.get("salt") {
            Some(salt) => salt.as_string().ok_or(KrpcError::Invalid("salt"))?,
            None => &[],
        },
        sequence: sequence.ok_or(KrpcError::Invalid("seq"))?,
        signature: arguments.array("sig").ok_or(KrpcError::Invalid("sig"))?,
    })
}

/// The default is IPv4 nodes only, because the query came from an IPv4 address (BEP 32).
fn want(arguments: Dict<'_>) -> Want {
    if arguments.get("want").is_none() {
        return Want { n4: true, n6: false };
    }
    let has = |name: &[u8]| arguments.list("want").any(|item| item.as_string() == Some(name));
    Want { n4: has(b"n4"), n6: has(b"n6") }
}

fn id(arguments: Dict<'_>, key: &'static str) -> Result<Id, KrpcError> {
    arguments.array(key).map(Id).ok_or(KrpcError::Invalid(key))
}

/// Decodes an optional integer, which must be valid if it is there.
fn optional_integer(arguments: Dict<'_>, key: &'static str) -> Result<Option<i64>, KrpcError> {
    let number = |value: Raw<'_>| value.as_integer().ok_or(KrpcError::Invalid(key));
    arguments.get(key).map(number).transpose()
}

fn reply(dict: Dict<'_>) -> Option<Reply<'_>> {
    Some(Reply {
        sender: Id(dict.array("id")?),
        nodes: dict.string("nodes").unwrap_or_default(),
        peers: Peers(dict.list("values")),
        token: dict.string("token").filter(|token| token.len() <= 64),
        value: dict.get("v"),
        key: dict.array("k"),
        sequence: dict.integer("seq"),
        signature: dict.array("sig"),
    })
}

fn error(dict: Dict<'_>) -> Option<Body<'_>> {
    let mut pair = dict.list("e");
    let code = pair.next()?.as_integer()?;
    let text = pair.next()?.as_string()?;
    Some(Body::Error { code, text })
}
