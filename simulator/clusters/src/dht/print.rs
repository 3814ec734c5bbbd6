//! Formats requests, responses and datagrams as human-readable text.

use dht::{
    Id, Item, Outcome,
    contact::Contact,
    krpc::{self, Body, Method, Reply},
};
use kernel::{Datagram, Endpoint};

use crate::caption::{Caption, CaptionData};

/// The first digits of an id, which are enough to distinguish it.
#[must_use]
pub fn short_id(id: Id) -> String {
    id.to_string()[..4].to_owned()
}

/// For example `key0`.
pub(super) fn key_name(index: usize) -> String {
    format!("key{index}")
}

/// For example `key0=2`.
pub(super) fn key_value(index: usize, item: &Item) -> String {
    format!("{}={}", key_name(index), value_number(item))
}

/// The position of a value in its key's sequence of values.
fn value_number(item: &Item) -> String {
    item.signature.as_ref().map_or_else(|| "?".to_owned(), |seal| seal.sequence.to_string())
}

/// The result of a request. `None`: it was refused.
pub(super) fn describe_outcome(outcome: Option<&Outcome>) -> String {
    match outcome {
        None => "refused".to_owned(),
        Some(Outcome::Found(None)) => "∅".to_owned(),
        Some(Outcome::Found(Some(item))) => value_number(item),
        Some(Outcome::Stored { copies, .. }) => format!("{copies} copies"),
        Some(other) => format!("{other:?}"),
    }
}

/// The outcome of a request as a caption, which has the same words in both languages.
pub(super) fn caption_outcome(outcome: &Outcome) -> Caption {
    let caption = Caption::new(["{0}"; 2], &[&describe_outcome(Some(outcome))]);
    let Outcome::Found(item) = outcome else { return caption };
    caption.with_data(CaptionData::Read(item.iter().map(value_number).collect()))
}

/// The kind of a datagram, and its content. `name_of` returns the number of a node.
pub(super) fn describe_datagram(
    datagram: &Datagram,
    name_of: &dyn Fn(Endpoint) -> String,
) -> (&'static str, String) {
    let Some(message) = krpc::decode(&datagram.0) else {
        return ("Noise", format!("{} bytes", datagram.0.len()));
    };
    match &message.body {
        Body::Query { query: Ok(query), .. } => describe_query(&query.method),
        Body::Query { query: Err(error), .. } => ("Noise", error.to_string()),
        Body::Reply(reply) => describe_reply(reply, name_of),
        Body::Error { code, text } => {
            ("Refusal", format!("{code} {}", String::from_utf8_lossy(text)))
        }
    }
}

fn describe_query(method: &Method<'_>) -> (&'static str, String) {
    match method {
        Method::Ping => ("Ping", "ping".to_owned()),
        Method::FindNode { target, .. } => ("FindNode", format!("find_node {}", short_id(*target))),
        Method::GetPeers { info_hash, .. } => {
            ("GetPeers", format!("get_peers {}", short_id(*info_hash)))
        }
        Method::AnnouncePeer { info_hash, .. } => {
            ("AnnouncePeer", format!("announce_peer {}", short_id(*info_hash)))
        }
        Method::Get { target, .. } => ("Get", format!("get {}", short_id(*target))),
        Method::Put(put) => ("Put", format!("put {}", short_id(put.target()))),
    }
}

fn describe_reply(
    reply: &Reply<'_>,
    name_of: &dyn Fn(Endpoint) -> String,
) -> (&'static str, String) {
    let nodes: Vec<String> =
        Contact::parse_list(reply.nodes).map(|node| name_of(node.endpoint)).collect();
    let value = if reply.value.is_some() { reply.sequence } else { None };
    let kind = match (value, nodes.is_empty()) {
        (Some(_), _) => "Value",
        (None, false) => "Nodes",
        (None, true) => "Yes",
    };
    let value = value.map_or_else(String::new, |value| format!("value {value} "));
    (kind, format!("{value}{}", nodes.join(" ")).trim_end().to_owned())
}
