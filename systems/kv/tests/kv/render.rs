//! Responses as text for the golden scripts.

use std::fmt::Write as _;

use kv::{
    Access, Alarm, Item, KeyRange, OpResultKind, Permission, RangeResult, Response, TxnResult,
};

/// Longer keys and values are shortened to their first byte and their length.
const FULL_BYTES_MAX: usize = 40;

/// A response, in one or several lines.
pub(crate) fn render(response: &Response) -> String {
    match response {
        Response::Put { revision, version, previous_revision } => {
            let before = previous_revision
                .map_or_else(|| "new".to_owned(), |before| format!("before at revision {before}"));
            format!("put at revision {revision}, version {version}, {before}")
        }
        Response::Deleted { was_there: true, revision } => {
            format!("deleted at revision {revision}")
        }
        Response::Deleted { was_there: false, revision } => {
            format!("did not exist, revision stays {revision}")
        }
        Response::Mismatch { current: Some(revision) } => {
            format!("mismatch, last changed at revision {revision}")
        }
        Response::Mismatch { current: None } => "mismatch, the key does not exist".to_owned(),
        Response::Found(item) => render_item(item),
        Response::Missing => "missing".to_owned(),
        Response::Page { items, more } => {
            let plural = if items.len() == 1 { "" } else { "s" };
            let mut text = format!("{} item{plural}", items.len());
            for item in items {
                let _ = write!(text, "\n  {}", render_item(item));
            }
            if *more {
                text += "\n  and more";
            }
            text
        }
        Response::Invalid(invalid) => format!("invalid: {invalid}"),
        Response::Failed(failure) => format!("failed: {failure}"),
        Response::Txn { revision, result } => {
            format!("revision {revision}, {}", render_replies(result, 1))
        }
        Response::Range { found, .. } => render_found(found, 1),
        Response::Revision(revision) => format!("done, revision {revision}"),
        Response::Granted { lease, seconds, .. } => format!("lease {} for {seconds} s", lease.0),
        Response::KeptAlive { seconds, .. } => format!("kept for {seconds:?} s"),
        Response::TimeLeft { seconds, granted, keys, .. } => {
            let keys: Vec<String> = keys.iter().map(|key| render_bytes(key)).collect();
            format!("{seconds} s of {granted} left, keys: {}", keys.join(" "))
        }
        Response::Leases { leases, .. } => {
            let leases: Vec<String> = leases.iter().map(|lease| lease.0.to_string()).collect();
            format!("leases: {}", leases.join(" "))
        }
        Response::Names { names, .. } => format!("names: {}", names.join(" ")),
        Response::Permissions { permissions, .. } => {
            let permissions: Vec<String> = permissions.iter().map(render_permission).collect();
            format!("may {}", permissions.join(", "))
        }
        Response::AuthStatus { is_on, auth_revision, .. } => {
            format!(
                "authentication {}, revision {auth_revision}",
                if *is_on { "on" } else { "off" }
            )
        }
        Response::Alarms { alarms, .. } => {
            let render = |alarm: &Alarm| format!("{:?} of {}", alarm.kind, alarm.member);
            let alarms: Vec<String> = alarms.iter().map(render).collect();
            format!("alarms: {}", alarms.join(", "))
        }
    }
}

fn render_permission(permission: &Permission) -> String {
    let access = match permission.access {
        Access::Read => "read",
        Access::Write => "write",
        Access::ReadWrite => "read and write",
    };
    let keys = match &permission.keys {
        KeyRange::One(key) => render_bytes(key),
        KeyRange::Range(first, end) => format!("{}..{}", render_bytes(first), render_bytes(end)),
        KeyRange::From(first) => format!("{}..", render_bytes(first)),
    };
    format!("{access} {keys}")
}

fn render_replies(replies: &TxnResult, depth: usize) -> String {
    let mut text = String::from(if replies.succeeded { "succeeded" } else { "failed" });
    for reply in &replies.results {
        let kind = match &reply.kind {
            OpResultKind::Range(found) => render_found(found, depth + 1),
            OpResultKind::Put(None) => "put".to_owned(),
            OpResultKind::Put(Some(previous)) => format!("put, before {}", render_item(previous)),
            OpResultKind::Deleted { count, previous } => {
                let previous: Vec<String> = previous.iter().map(render_item).collect();
                format!("deleted {count} {}", previous.join(", "))
            }
            OpResultKind::Transaction(inner) => render_replies(inner, depth + 1),
        };
        let _ = write!(text, "\n{}@{} {}", "  ".repeat(depth), reply.revision, kind.trim_end());
    }
    text
}

fn render_found(found: &RangeResult, depth: usize) -> String {
    let more = if found.more { ", and more" } else { "" };
    let mut text = format!("{} of {}{more}", found.items.len(), found.count);
    for item in &found.items {
        let _ = write!(text, "\n{}{}", "  ".repeat(depth), render_item(item));
    }
    text
}

fn render_item(item: &Item) -> String {
    let Item { key, value, create_revision, mod_revision, version, lease } = item;
    let key = render_bytes(key);
    let value = render_bytes(value);
    let lease = if lease.is_some() { format!(", lease {}", lease.0) } else { String::new() };
    format!(
        "{key} = {value}  created {create_revision}, modified {mod_revision}, version {version}{lease}"
    )
}

fn render_bytes(bytes: &[u8]) -> String {
    match bytes {
        [first, ..] if bytes.len() > FULL_BYTES_MAX => {
            format!("{}... of {} bytes", first.escape_ascii(), bytes.len())
        }
        _ => format!("\"{}\"", bytes.escape_ascii()),
    }
}
