//! [`Exchange`]: a request of one node to another with its response, and which exchanges a story shows.

use std::{cmp::Reverse, collections::BTreeMap, time::Duration};

use chaos::node_name;
use node_tester::{blame::shorten, language::Language, translate};

use super::Fault;

/// How much of a request or a response is kept.
pub(super) const MESSAGE_BYTES_MAX: usize = 4096;
const SHOWN_CHARACTERS_MAX: usize = 160;
/// A story has so many exchanges of each kind: errors, those with a fault, those with a body, and the rest.
const SHOWN_PER_KIND_MAX: usize = 3;
/// The kind of an exchange without a fault, an error or a body.
const PLAIN_KIND: usize = 3;
const SHOWN_MESSAGES_MAX: usize = 16;
const SHOWN_HEADERS: [&str; 3] = ["if-match:", "if-none-match:", "transfer-encoding:"];

/// The bytes of an exchange.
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

/// A request between nodes, and its response. What is not HTTP has only bodies. Long bodies are cut.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// The node that has opened the connection.
    pub from: usize,
    /// The other node.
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
    /// What a trap has done to it.
    pub fault: Option<Fault>,
    /// True for a message on a WebSocket, which `from` has sent. It has only a body.
    pub is_one_way: bool,
}

impl Recording {
    pub(super) fn new(from: usize, to: usize, time: Duration) -> Self {
        Self { from, to, time, ..Self::default() }
    }

    /// Returns how many bytes the message had before.
    pub(super) fn add(&mut self, piece: &[u8], is_response: bool, now: Duration) -> usize {
        self.answered_at = self.answered_at.or_else(|| is_response.then_some(now));
        let message = if is_response { &mut self.response } else { &mut self.request };
        let earlier = message.len();
        message.extend(&piece[..piece.len().min(MESSAGE_BYTES_MAX - earlier)]);
        earlier
    }

    pub(super) fn parse(&self) -> Exchange {
        let Self { from, to, time, answered_at, fault, is_one_way, .. } = *self;
        let (start, headers, body) = split_message(&self.request);
        let (status, _, response) = split_message(&self.response);
        let request = start.rsplit_once(' ').unwrap_or_default().0.to_owned();
        let status = status.split(' ').nth(1).and_then(|code| code.parse().ok());
        Exchange {
            from,
            to,
            time,
            answered_at,
            request,
            headers,
            body,
            status,
            response,
            fault,
            is_one_way,
        }
    }
}

/// The first line, the headers and the body of a message, which may be incomplete.
fn split_message(bytes: &[u8]) -> (String, Vec<String>, String) {
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    let (head, body) = split_at(bytes, b"\r\n\r\n").unwrap_or((bytes, &[]));
    let mut lines: Vec<String> = text(head).lines().map(str::to_owned).collect();
    if !lines.first().is_some_and(|line| line.contains("HTTP/1.")) {
        return (String::new(), Vec::new(), text(bytes));
    }
    let is_chunked = lines.iter().any(|it| it.eq_ignore_ascii_case("transfer-encoding: chunked"));
    (lines.remove(0), lines, if is_chunked { join_chunks(body) } else { text(body) })
}

pub(super) fn split_at<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = bytes.windows(separator.len()).position(|it| it == separator)?;
    Some((&bytes[..at], &bytes[at + separator.len()..]))
}

fn join_chunks(mut rest: &[u8]) -> String {
    let mut body = Vec::new();
    while let Some((size, after)) = split_at(rest, b"\r\n") {
        // The end of a chunk reads as an empty size.
        let size = usize::from_str_radix(&String::from_utf8_lossy(size), 16).unwrap_or(0);
        let (chunk, after) = after.split_at(size.min(after.len()));
        body.extend(chunk);
        rest = after;
    }
    String::from_utf8_lossy(&body).into_owned()
}

impl Exchange {
    /// A line for the request, and one for the response if it can have one.
    pub(super) fn describe(&self, characters_max: usize, language: Language) -> Vec<String> {
        let from = node_name(self.from);
        let to = node_name(self.to);
        let time = self.time.as_secs_f64();
        let is_shown =
            |line: &&String| SHOWN_HEADERS.iter().any(|it| line.to_lowercase().starts_with(it));
        let headers: Vec<_> =
            self.headers.iter().filter(is_shown).map(|it| format!(" [{it}]")).collect();
        let [body, response] = [&self.body, &self.response]
            .map(|it| shorten(it.trim_end().as_bytes(), characters_max));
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
        let status = self.status.map(|it| it.to_string()).unwrap_or_default();
        let request = shorten(self.request.as_bytes(), characters_max) + &headers.concat();
        vec![
            format!("{time:7.3}  {from} → {to}  {}", format!("{request} {body}").trim()),
            format!("{:7}  {from} ← {to}  {}", "", format!("{status} {response} {remark}").trim()),
        ]
    }

    /// Polls and heartbeats are far more frequent than the other kinds, and would crowd them out.
    fn kind(&self) -> usize {
        let is_error = self.answered_at.is_none() || self.status >= Some(400);
        let kinds = [self.fault.is_some(), is_error, !self.body.is_empty()];
        kinds.iter().take_while(|is_of_kind| !**is_of_kind).count()
    }
}

/// The latest exchanges of each kind. One stands for all on its link with the same path and status.
pub(super) fn summarize(exchanges: &[Exchange], language: Language) -> Vec<String> {
    if exchanges.iter().any(|it| it.is_one_way) {
        return summarize_messages(exchanges, language);
    }
    let mut groups = BTreeMap::new();
    for it in exchanges {
        let key = (it.kind(), it.from, it.to, &it.request, it.status);
        let group = groups.entry(key).or_insert((it, 0));
        *group = (it, group.1 + 1);
    }
    let mut shown = Vec::from_iter(groups.into_values());
    let mut counts = [0; 4];
    shown.sort_by_key(|(it, _)| Reverse(it.time));
    let mut latest_requests = Vec::new();
    let mut other_count = 0;
    shown.retain(|&(exchange, _)| {
        let kind = exchange.kind();
        counts[kind] += 1;
        if counts[kind] <= SHOWN_PER_KIND_MAX {
            latest_requests.push((kind, &exchange.request));
            return true;
        }
        // Polls go on until the end, and would hide a rare request of their kind, such as one for a snapshot.
        let is_other = kind == PLAIN_KIND && !latest_requests.contains(&(kind, &exchange.request));
        other_count += usize::from(is_other);
        is_other && other_count <= SHOWN_PER_KIND_MAX
    });
    let describe = |(exchange, count): (&Exchange, usize)| {
        let mut lines = exchange.describe(SHOWN_CHARACTERS_MAX, language);
        if count > 1 {
            lines[0] +=
                &translate!(language, "  (the last of {count})", "  (la dernière de {count})");
        }
        lines
    };
    shown.into_iter().rev().flat_map(describe).collect()
}

/// The latest messages on a WebSocket, with only a few of each sender and `type`.
fn summarize_messages(exchanges: &[Exchange], language: Language) -> Vec<String> {
    let mut counts = BTreeMap::new();
    let is_shown = |it: &&Exchange| {
        let body: serde_json::Value = serde_json::from_str(&it.body).unwrap_or_default();
        let count = counts.entry((it.from, body["type"].to_string())).or_insert(0);
        *count += 1;
        *count <= SHOWN_PER_KIND_MAX
    };
    let latest = exchanges.iter().rev().filter(|it| it.is_one_way).filter(is_shown);
    let shown: Vec<_> = latest.take(SHOWN_MESSAGES_MAX).collect();
    shown.iter().rev().flat_map(|it| it.describe(SHOWN_CHARACTERS_MAX, language)).collect()
}
