//! [`ClientConfig`]: the table `[client]`, which says how to send requests and what the responses mean.

use std::collections::BTreeMap;

use toml::{Spanned, Value};

use super::{
    Checked, Mistake, check_placeholders, choose,
    file::{Any, Client, Text},
    mistake_at, words,
};
use crate::{template, workloads::WorkloadKind};

/// The placeholders that every request may use.
const REQUEST_PLACEHOLDERS: &[&str] = &["request", "name", "port"];
/// The response fields that `[client.fields]` can rename.
const FIELDS: [&str; 5] = ["value", "task", "number", "text", "balance"];
/// The Redis errors that guarantee that the command was not executed.
const REFUSED_BY_REDIS: [&str; 8] = [
    "READONLY",
    "LOADING",
    "MASTERDOWN",
    "MOVED",
    "CLUSTERDOWN",
    "NOREPLICAS",
    "TRYAGAIN",
    "NOAUTH",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Http,
    Redis,
    Etcd,
    WebSocket,
    Lines,
    Adapter,
}

impl Protocol {
    /// True if the protocol defines its own requests and responses, so no templates or patterns are needed.
    pub(crate) const fn has_fixed_meanings(self) -> bool {
        matches!(self, Self::Etcd | Self::Adapter)
    }
}

/// The meaning of a response that matches a pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// The request succeeded, even if the response looks like an error.
    Done,
    NotDone,
    Unknown,
    /// The key has no value, or the queue is empty.
    Missing,
    Mismatch,
    Declined,
}

/// Matches a response by its status code, by a substring of its body, or by both.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pattern {
    pub(crate) status: Option<u16>,
    pub(crate) text: String,
}

#[derive(Clone, Debug)]
pub(crate) struct ClientConfig {
    pub(crate) protocol: Protocol,
    /// The template for each request type. Templates are empty for protocols with built-in requests.
    pub(crate) requests: BTreeMap<&'static str, String>,
    pub(crate) meanings: Vec<(Pattern, Meaning)>,
    fields: BTreeMap<String, String>,
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) path: String,
    pub(crate) hello: Vec<String>,
    /// The Redis command `WAIT` or `WAITAOF` to send after each write, split into words.
    pub(crate) confirm: Vec<String>,
    pub(crate) reply: Vec<Pattern>,
    pub(crate) is_serializable: bool,
    pub(crate) adapter: Vec<String>,
}

impl ClientConfig {
    /// Validates the `[client]` table. `questions` holds the requests from `[ready]` and `[leader]`.
    pub(super) fn of(
        table: &Spanned<Client>,
        workload: WorkloadKind,
        questions: &[(&'static str, &Text)],
    ) -> Checked<Self> {
        let client = table.get_ref();
        let protocols = [
            ("http", Protocol::Http),
            ("redis", Protocol::Redis),
            ("etcd", Protocol::Etcd),
            ("websocket", Protocol::WebSocket),
            ("lines", Protocol::Lines),
            ("adapter", Protocol::Adapter),
        ];
        let protocol = choose(client.protocol.as_ref(), &protocols)?;
        if protocol == Protocol::Etcd && workload != WorkloadKind::Registers {
            return Err(mistake_at(
                table,
                "The etcd protocol supports only the workload \"registers\".",
            ));
        }

        let adapter = match (&client.command, protocol == Protocol::Adapter) {
            (Some(command), true) => words(command, &["name", "number", "index", "port"])?,
            (None, false) => Vec::new(),
            (Some(command), false) => {
                return Err(mistake_at(
                    command,
                    "In [client], only protocol = \"adapter\" takes a `command`.",
                ));
            }
            (None, true) => {
                return Err(mistake_at(table, "Add the `command` that starts the adapter."));
            }
        };

        let mut fields = BTreeMap::new();
        for (name, own) in &client.fields {
            fields.insert(
                choose(Some(name), &FIELDS.map(|field| (field, field)))?.to_owned(),
                own.clone(),
            );
        }
        for text in client.hello.iter().chain(&client.path).chain(client.headers.values()) {
            check_request_placeholders(client, text, &[])?;
        }
        check_hello(client, protocol)?;

        let mut requests = read_requests(table, workload, protocol)?;
        for &(kind, text) in questions {
            let syntax = if protocol == Protocol::Etcd { Protocol::Http } else { protocol };
            check_template(client, syntax, kind, text, &[], &[])?;
            requests.insert(kind, text.get_ref().clone());
        }

        let plain = |text: &Text| text.get_ref().clone();
        Ok(Self {
            protocol,
            requests,
            meanings: read_meanings(client, protocol)?,
            fields,
            headers: client
                .headers
                .iter()
                .map(|(name, text)| (name.clone(), plain(text)))
                .collect(),
            path: client.path.as_ref().map_or_else(|| "/".to_owned(), plain),
            hello: client.hello.iter().map(plain).collect(),
            confirm: client.confirm.as_ref().map_or_else(|| Ok(Vec::new()), read_confirm)?,
            reply: client.reply.as_ref().map_or_else(|| Ok(Vec::new()), patterns)?,
            is_serializable: client.serializable.as_ref().is_some_and(|flag| *flag.get_ref()),
            adapter,
        })
    }

    /// Returns the server's name for a response field.
    pub(crate) fn field<'a>(&'a self, name: &'a str) -> &'a str {
        self.fields.get(name).map_or(name, String::as_str)
    }
}

fn check_hello(client: &Client, protocol: Protocol) -> Checked<()> {
    if protocol == Protocol::Redis {
        return client
            .hello
            .iter()
            .try_for_each(|hello| check_template(client, protocol, "hello", hello, &[], &[]));
    }
    if let Some(hello) = client.hello.first()
        && client.reply.is_none()
    {
        let advice = "`hello` is set, so add a `reply` pattern that distinguishes responses from other messages.";
        return Err(mistake_at(hello, advice));
    }
    Ok(())
}

fn read_confirm(text: &Text) -> Checked<Vec<String>> {
    let words: Vec<String> = text.get_ref().split_whitespace().map(str::to_uppercase).collect();
    let is_wait = matches!(
        (words.first().map(String::as_str), words.len()),
        (Some("WAIT"), 3) | (Some("WAITAOF"), 4)
    );
    if is_wait && words[1..].iter().all(|word| word.parse::<u32>().is_ok()) {
        return Ok(words);
    }
    Err(mistake_at(
        text,
        "`confirm` must be WAIT or WAITAOF with numeric arguments, as in \"WAIT 1 1000\".",
    ))
}

/// A type of request, with the placeholders that its template must use and may use.
pub(super) struct RequestType {
    kind: &'static str,
    pub(super) needed: &'static [&'static str],
    pub(super) optional: &'static [&'static str],
}

/// Every workload allows a `setup` request.
const SETUP: RequestType = RequestType { kind: "setup", needed: &[], optional: &[] };

pub(super) const fn request_types(workload: WorkloadKind) -> &'static [RequestType] {
    match workload {
        WorkloadKind::Registers => &[
            RequestType { kind: "write", needed: &["key", "value"], optional: &[] },
            RequestType { kind: "read", needed: &["key"], optional: &[] },
            RequestType { kind: "cas", needed: &["key", "from", "to"], optional: &[] },
        ],
        WorkloadKind::Queue => &[
            RequestType { kind: "put", needed: &["task"], optional: &[] },
            RequestType { kind: "take", needed: &[], optional: &[] },
            RequestType { kind: "complete", needed: &[], optional: &[] },
        ],
        WorkloadKind::Room => &[
            RequestType { kind: "post", needed: &["text"], optional: &["id"] },
            RequestType { kind: "read", needed: &[], optional: &["after"] },
            RequestType { kind: "join", needed: &[], optional: &["after"] },
        ],
        WorkloadKind::Payments => &[
            RequestType { kind: "pay", needed: &["amount"], optional: &["payment"] },
            RequestType { kind: "read", needed: &[], optional: &[] },
        ],
    }
}

fn read_requests(
    table: &Spanned<Client>,
    workload: WorkloadKind,
    protocol: Protocol,
) -> Checked<BTreeMap<&'static str, String>> {
    let client = table.get_ref();
    let cas = client
        .cas
        .as_ref()
        .and_then(|cas| Some(Text::new(cas.span(), cas.get_ref().as_str()?.to_owned())));
    let written = [
        ("setup", &client.setup),
        ("read", &client.read),
        ("write", &client.write),
        ("cas", &cas),
        ("put", &client.put),
        ("take", &client.take),
        ("complete", &client.complete),
        ("post", &client.post),
        ("join", &client.join),
        ("pay", &client.pay),
    ];
    let has_templates = !protocol.has_fixed_meanings();
    let types = request_types(workload);
    let mut requests = BTreeMap::new();
    for (kind, text) in written {
        let Some(text) = text else { continue };
        let is_possible = has_templates && (kind != "join" || protocol == Protocol::WebSocket);
        let known = if is_possible {
            types.iter().chain([&SETUP]).find(|known| known.kind == kind)
        } else {
            None
        };
        let Some(RequestType { needed, optional, .. }) = known else {
            return Err(mistake_at(
                text,
                format!(
                    "This `workload` and `protocol` do not use the request `{kind}`. Remove it."
                ),
            ));
        };
        check_template(client, protocol, kind, text, needed, optional)?;
        requests.insert(kind, text.get_ref().clone());
    }

    // Requests that the file omits get a default, if the protocol has one.
    let has_cas = client
        .cas
        .as_ref()
        .and_then(|cas| cas.get_ref().as_bool())
        .unwrap_or(protocol == Protocol::Etcd);
    for RequestType { kind, .. } in types {
        let is_optional =
            matches!(*kind, "cas" | "join") || (*kind == "read" && requests.contains_key("join"));
        let default = match (protocol, workload, *kind) {
            (Protocol::Redis, WorkloadKind::Registers, "read") => "GET {key}",
            (Protocol::Redis, WorkloadKind::Registers, "write") => "SET {key} {value}",
            _ if !has_templates && (!is_optional || (*kind == "cas" && has_cas)) => "",
            _ if is_optional || requests.contains_key(kind) => continue,
            _ => {
                return Err(mistake_at(
                    table,
                    format!("[client] is missing the request `{kind}`."),
                ));
            }
        };
        requests.entry(*kind).or_insert_with(|| default.to_owned());
    }
    Ok(requests)
}

fn check_template(
    client: &Client,
    protocol: Protocol,
    kind: &str,
    text: &Text,
    needed: &[&str],
    optional: &[&str],
) -> Checked<()> {
    let mut words = text.get_ref().split_whitespace();
    let is_http =
        words.next().is_some_and(|method| method.chars().all(|letter| letter.is_ascii_uppercase()))
            && words.next().is_some_and(|path| path.starts_with('/'));
    if protocol == Protocol::Http && !is_http {
        return Err(mistake_at(
            text,
            "This is not a valid HTTP request. Write a method and a path without a host, as in \"PUT /kv/{key} \
             {value}\".",
        ));
    }
    if protocol == Protocol::Redis
        && template::split_words(text.get_ref()).is_none_or(|words| words.is_empty())
    {
        return Err(mistake_at(
            text,
            "The command is empty or has an unclosed quote. Write a command such as \"SET {key} {value}\".",
        ));
    }
    // The placeholders of `complete` cannot be checked, because they may name any field of the response to `take`.
    if kind != "complete" {
        check_request_placeholders(client, text, &[needed, optional].concat())?;
    }

    // A required placeholder may appear in a header instead of the request itself.
    let texts = client.headers.values().chain([text]);
    let used: Vec<&str> = texts.flat_map(|text| template::placeholders(text.get_ref())).collect();
    match needed.iter().find(|name| !used.contains(name)) {
        Some(name) => {
            Err(mistake_at(text, format!("The request `{kind}` must contain {{{name}}}.")))
        }
        None => Ok(()),
    }
}

/// Rejects unknown placeholders. The check is skipped if there is a `setup` request, because any field of its response
/// may be a placeholder. Headers are not checked either, because a header is left out of any request that has no value
/// for its placeholders.
fn check_request_placeholders(client: &Client, text: &Text, own: &[&str]) -> Checked<()> {
    if client.setup.is_some() || client.headers.values().any(|header| header.span() == text.span())
    {
        return Ok(());
    }
    check_placeholders(text.get_ref(), text.span(), &[own, REQUEST_PLACEHOLDERS].concat())
}

fn read_meanings(client: &Client, protocol: Protocol) -> Checked<Vec<(Pattern, Meaning)>> {
    let status = |status| Pattern { status: Some(status), text: String::new() };
    let text = |text: &str| Pattern { status: None, text: text.to_owned() };
    let refused =
        if protocol == Protocol::Redis { REFUSED_BY_REDIS.map(text).to_vec() } else { Vec::new() };
    let mut meanings = Vec::new();
    for (meaning, written, default) in [
        (Meaning::NotDone, &client.not_done, refused),
        (Meaning::Unknown, &client.unknown, Vec::new()),
        (Meaning::Done, &client.done, Vec::new()),
        (Meaning::Missing, &client.missing, vec![status(404)]),
        (Meaning::Mismatch, &client.mismatch, vec![status(409), status(412)]),
        (Meaning::Declined, &client.declined, vec![status(402)]),
    ] {
        let patterns = written.as_ref().map_or(Ok(default), patterns)?;
        // Defaults go first, so that a pattern from the file wins over an equally specific default.
        let at = if written.is_some() { meanings.len() } else { 0 };
        meanings.splice(at..at, patterns.into_iter().map(|pattern| (pattern, meaning)));
    }
    Ok(meanings)
}

/// Parses a single pattern or a list of patterns.
pub(super) fn patterns(written: &Any) -> Checked<Vec<Pattern>> {
    let status = |text: &str| text.parse().ok().filter(|status| (100..600).contains(status));
    let read = |item: &Value| match item {
        Value::Integer(number) => {
            Some(Pattern { status: Some(status(&number.to_string())?), text: String::new() })
        }
        Value::String(text) if !text.trim().is_empty() => {
            let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
            let text = if status(first).is_some() { rest } else { text };
            Some(Pattern { status: status(first), text: text.to_owned() })
        }
        _ => None,
    };
    let items = match written.get_ref() {
        Value::Array(items) => items.as_slice(),
        single => std::slice::from_ref(single),
    };
    items.iter().map(read).collect::<Option<_>>().ok_or_else(|| {
        let advice = "This is not a valid pattern. Each pattern must be a status code, a string, or both, as in \
                      [503, \"no leader\", \"500 not the leader\"].";
        Mistake(written.span(), advice.to_owned())
    })
}
