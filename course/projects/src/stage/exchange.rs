//! [`Exchange`]: a request between two nodes and its response. This module also selects the exchanges for a story.

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use chaos::node_name;
use node_tester::{blame::shorten, language::Language, translate};

use super::Fault;

/// Recorded requests and responses are truncated to this length.
pub(super) const MESSAGE_BYTES_MAX: usize = 4096;
const SHOWN_CHARACTERS_MAX: usize = 160;
/// How many exchanges of each [`Kind`] a story shows.
const SHOWN_PER_KIND_MAX: usize = 3;
const SHOWN_MESSAGES_MAX: usize = 16;
const SHOWN_HEADERS: [&str; 3] = ["if-match:", "if-none-match:", "transfer-encoding:"];

/// The categories that a story draws from separately, so that frequent polls do not crowd out the other exchanges.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    InjectedFault,
    Error,
    WithBody,
    Plain,
}

/// Exchanges on one link with the same kind, path and status.
struct Group<'a> {
    latest: &'a Exchange,
    count: usize,
}

/// The parts of an HTTP request or response.
#[derive(Default)]
struct HttpMessage {
    start_line: String,
    headers: Vec<String>,
    body: String,
}

/// The raw bytes of an exchange, as the proxy has seen them so far.
#[derive(Debug, Default)]
pub(super) struct Recording {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) time: Duration,
    pub(super) answered_at: Option<Duration>,
    pub(super) request: Vec<u8>,
    pub(super) response: Vec<u8>,
    pub(super) fault: Option<Fault>,
    pub(super) is_one_way: bool,
}

/// A request between nodes, and its response. For protocols other than HTTP, all bytes count as the body. Long bodies
/// are truncated.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// The node that has opened the connection.
    pub from: usize,
    /// The node that received the request.
    pub to: usize,
    /// When the request began, from the start of the cluster.
    pub time: Duration,
    /// When the response began.
    pub answered_at: Option<Duration>,
    /// The method and the path, such as `POST /payments`.
    pub request: String,
    /// The header lines of the request.
    pub headers: Vec<String>,
    /// The body of the request.
    pub body: String,
    /// The status of the response.
    pub status: Option<u16>,
    /// The body of the response.
    pub response: String,
    /// The fault that a trap injected into this exchange, if any.
    pub fault: Option<Fault>,
    /// True for a WebSocket message. Such a message was sent by `from`, and consists only of `body`.
    pub is_one_way: bool,
}

impl Recording {
    pub(super) fn new(from: usize, to: usize, time: Duration) -> Self {
        Self { from, to, time, ..Self::default() }
    }

    /// Appends bytes to the request or the response, and returns the length that this message had before.
    pub(super) fn add(&mut self, piece: &[u8], is_response: bool, now: Duration) -> usize {
        if is_response && self.answered_at.is_none() {
            self.answered_at = Some(now);
        }

        let message = if is_response { &mut self.response } else { &mut self.request };
        let earlier = message.len();
        message.extend(&piece[..piece.len().min(MESSAGE_BYTES_MAX - earlier)]);
        earlier
    }

    pub(super) fn parse(&self) -> Exchange {
        let Self { from, to, time, answered_at, fault, is_one_way, .. } = *self;
        let HttpMessage { start_line, headers, body } = split_message(&self.request);
        let (method_and_path, _version) = start_line.rsplit_once(' ').unwrap_or_default();
        let response = split_message(&self.response);
        let status = response.start_line.split(' ').nth(1).and_then(|code| code.parse().ok());
        Exchange {
            from,
            to,
            time,
            answered_at,
            request: method_and_path.to_owned(),
            headers,
            body,
            status,
            response: response.body,
            fault,
            is_one_way,
        }
    }
}

/// Parses a possibly incomplete HTTP message. Bytes of any other protocol are returned as the body.
fn split_message(bytes: &[u8]) -> HttpMessage {
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    let (head, body) = split_at(bytes, b"\r\n\r\n").unwrap_or((bytes, &[]));
    let mut lines: Vec<String> = text(head).lines().map(str::to_owned).collect();
    if !lines.first().is_some_and(|line| line.contains("HTTP/1.")) {
        return HttpMessage { body: text(bytes), ..HttpMessage::default() };
    }

    let is_chunked =
        lines.iter().any(|line| line.eq_ignore_ascii_case("transfer-encoding: chunked"));
    let body = if is_chunked { join_chunks(body) } else { text(body) };
    let start_line = lines.remove(0);
    HttpMessage { start_line, headers: lines, body }
}

pub(super) fn split_at<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = bytes.windows(separator.len()).position(|window| window == separator)?;
    Some((&bytes[..at], &bytes[at + separator.len()..]))
}

/// Decodes a body that was sent with `Transfer-Encoding: chunked`.
fn join_chunks(mut rest: &[u8]) -> String {
    let mut body = Vec::new();
    while let Some((size, after)) = split_at(rest, b"\r\n") {
        // The line break after a chunk's data shows up here as an empty size line, which is skipped.
        let size = usize::from_str_radix(&String::from_utf8_lossy(size), 16).unwrap_or(0);
        let (chunk, after) = after.split_at(size.min(after.len()));
        body.extend(chunk);
        rest = after;
    }
    String::from_utf8_lossy(&body).into_owned()
}

impl Exchange {
    /// Formats one line for the request and, except for WebSocket messages, one line for the response.
    pub(super) fn describe(&self, characters_max: usize, language: Language) -> Vec<String> {
        let from = node_name(self.from);
        let to = node_name(self.to);
        let time = self.time.as_secs_f64();
        let is_shown =
            |line: &&String| SHOWN_HEADERS.iter().any(|name| line.to_lowercase().starts_with(name));
        let headers: Vec<_> =
            self.headers.iter().filter(is_shown).map(|header| format!(" [{header}]")).collect();
        let [body, response] = [&self.body, &self.response]
            .map(|text| shorten(text.trim_end().as_bytes(), characters_max));
        if self.is_one_way {
            return vec![format!("{time:7.3}  {from} → {to}  {body}")];
        }

        let remark = language.choose(match self.fault {
            Some(Fault::RejectRequest | Fault::LoseRequest) => {
                ["(the check drops the request)", "(la vérification supprime la requête)"]
            }
            Some(Fault::LoseResponse) => {
                ["(the check drops this response)", "(la vérification supprime cette réponse)"]
            }
            Some(_) => ["(delayed by the check)", "(retardé par la vérification)"],
            None if self.answered_at.is_none() => ["(no response)", "(pas de réponse)"],
            None => ["", ""],
        });
        let status = self.status.map(|status| status.to_string()).unwrap_or_default();
        let request = shorten(self.request.as_bytes(), characters_max) + &headers.concat();
        vec![
            format!("{time:7.3}  {from} → {to}  {}", format!("{request} {body}").trim()),
            format!("{:7}  {from} ← {to}  {}", "", format!("{status} {response} {remark}").trim()),
        ]
    }

    fn kind(&self) -> Kind {
        if self.fault.is_some() {
            Kind::InjectedFault
        } else if self.answered_at.is_none() || self.status >= Some(400) {
            Kind::Error
        } else if self.body.is_empty() {
            Kind::Plain
        } else {
            Kind::WithBody
        }
    }
}

/// Describes the latest exchanges of each kind. Similar exchanges are shown once, with their count.
pub(super) fn summarize(exchanges: &[Exchange], language: Language) -> Vec<String> {
    if exchanges.iter().any(|exchange| exchange.is_one_way) {
        return summarize_messages(exchanges, language);
    }

    let mut lines = Vec::new();
    for Group { latest, count } in select_groups(group_similar(exchanges)).into_iter().rev() {
        let mut description = latest.describe(SHOWN_CHARACTERS_MAX, language);
        if count > 1 {
            description[0] +=
                &translate!(language, "  (the last of {count})", "  (la dernière de {count})");
        }
        lines.extend(description);
    }
    lines
}

/// Groups the exchanges, and returns the most recent group first.
fn group_similar(exchanges: &[Exchange]) -> Vec<Group<'_>> {
    let mut groups = BTreeMap::new();
    for exchange in exchanges {
        let key = (exchange.kind(), exchange.from, exchange.to, &exchange.request, exchange.status);
        let group = groups.entry(key).or_insert(Group { latest: exchange, count: 0 });
        group.latest = exchange;
        group.count += 1;
    }

    let mut groups = Vec::from_iter(groups.into_values());
    groups.sort_by_key(|group| Reverse(group.latest.time));
    groups
}

/// Keeps the first few groups of each kind.
fn select_groups(mut groups: Vec<Group<'_>>) -> Vec<Group<'_>> {
    let mut counts = BTreeMap::new();
    let mut shown_requests = Vec::new();
    let mut rare_count = 0;
    groups.retain(|&Group { latest, .. }| {
        let kind = latest.kind();
        let count = counts.entry(kind).or_insert(0);
        *count += 1;
        if *count <= SHOWN_PER_KIND_MAX {
            shown_requests.push((kind, &latest.request));
            return true;
        }

        // Keep a few extra plain requests. Polls continue until the end, and would otherwise hide a rare request such
        // as `GET /snapshot`.
        if kind != Kind::Plain || shown_requests.contains(&(kind, &latest.request)) {
            return false;
        }
        rare_count += 1;
        rare_count <= SHOWN_PER_KIND_MAX
    });
    groups
}

/// Describes the latest WebSocket messages, but only a few for each combination of sender and `type`.
fn summarize_messages(exchanges: &[Exchange], language: Language) -> Vec<String> {
    let mut counts = BTreeMap::new();
    let is_shown = |message: &&Exchange| {
        let body: serde_json::Value = serde_json::from_str(&message.body).unwrap_or_default();
        let count = counts.entry((message.from, body["type"].to_string())).or_insert(0);
        *count += 1;
        *count <= SHOWN_PER_KIND_MAX
    };

    let latest = exchanges.iter().rev().filter(|exchange| exchange.is_one_way).filter(is_shown);
    let shown: Vec<_> = latest.take(SHOWN_MESSAGES_MAX).collect();
    shown
        .iter()
        .rev()
        .flat_map(|message| message.describe(SHOWN_CHARACTERS_MAX, language))
        .collect()
}
