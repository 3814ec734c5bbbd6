//! `CLIENT`: names, lists, disconnects, pauses and unblocks the clients of this node.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use store::Reply;
use tokio::time::Instant;

use super::{
    Server,
    client::NextStep,
    clients::{ClientEntry, Unblock},
    connection::{self, equals_ignoring_case, unknown_subcommand},
    info::parse_integer,
    session::Session,
    supervision::Pause,
    tracking::Tracking,
};

pub(super) const SYNTAX: &[u8] = b"ERR syntax error";

/// Which clients `CLIENT KILL` and `CLIENT LIST` select. A client must match everything that is given.
#[derive(Debug, Default)]
struct ClientSelection {
    ids: Option<BTreeSet<u64>>,
    kind: Option<String>,
    address: Option<String>,
    local: Option<String>,
    user: Option<String>,
    /// `MAXAGE`: younger connections are spared.
    age_s_min: u64,
    /// Excludes the calling client.
    skips_asker: bool,
}

impl ClientSelection {
    fn includes(&self, number: u64, entry: &ClientEntry, asker: u64) -> bool {
        let matches = |wanted: &Option<String>, value: &str| {
            wanted.as_deref().is_none_or(|wanted| wanted == value)
        };
        self.ids.as_ref().is_none_or(|ids| ids.contains(&number))
            && matches(&self.kind, entry.kind())
            && matches(&self.address, &entry.address)
            && matches(&self.local, &entry.local)
            && matches(&self.user, entry.user())
            && entry.since.elapsed().as_secs() >= self.age_s_min
            && !(self.skips_asker && number == asker)
    }
}

/// Parses a type of client. This store has no clients that are replicas or masters.
fn client_type(arg: &[u8]) -> Result<String, Vec<u8>> {
    let name = String::from_utf8_lossy(arg).to_lowercase();
    match name.as_str() {
        "slave" => Ok("replica".to_owned()),
        "normal" | "pubsub" | "replica" | "master" => Ok(name),
        _ => {
            Err(format!("ERR Unknown client type '{}'", String::from_utf8_lossy(arg)).into_bytes())
        }
    }
}

fn client_id(arg: &[u8], error: &str) -> Result<u64, Vec<u8>> {
    let id = std::str::from_utf8(arg).ok().and_then(|text| text.parse().ok());
    id.filter(|id| *id > 0).ok_or_else(|| error.as_bytes().to_vec())
}

/// Parses `on` and `off`, or `yes` and `no`.
pub(super) fn switch(arg: &[u8], on: &str, off: &str) -> Result<bool, Vec<u8>> {
    match () {
        () if equals_ignoring_case(arg, on) => Ok(true),
        () if equals_ignoring_case(arg, off) => Ok(false),
        () => Err(SYNTAX.to_vec()),
    }
}

/// Subcommands that read or set one property of this client.
pub(super) fn client_property(
    session: &Session,
    tracking: &mut Tracking,
    reply: &mut Reply,
    args: &[Bytes],
) {
    match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
        (b"id", []) => reply.length(session.number),
        (b"getname", []) => {
            let name =
                session.server.clients().get(&session.number).map(|entry| entry.name.clone());
            reply.bulk_or_null(name.as_deref().filter(|name| !name.is_empty()).map(str::as_bytes));
        }
        (b"setname", [name]) => {
            if connection::set_name(session, reply, name) {
                reply.ok();
            }
        }
        (b"setinfo", [what, value]) => set_library(session, reply, what, value),
        (b"info", []) => {
            let line = session
                .server
                .clients()
                .get(&session.number)
                .map(|entry| entry.line(session.number));
            reply.verbatim(&line.unwrap_or_default());
        }
        (b"caching", [value]) => tracking.caching(reply, value),
        (b"getredir", []) if tracking.is_on() => {
            reply.length(tracking.redirect().unwrap_or_default());
        }
        (b"getredir", []) => reply.integer(-1),
        (b"trackinginfo", []) => tracking.write_info(reply),
        (b"unpause", []) => {
            session.server.supervision.pause(None);
            reply.ok();
        }
        _ => unknown_subcommand(reply, "CLIENT", &args[1]),
    }
}

fn set_library(session: &Session, reply: &mut Reply, what: &[u8], value: &[u8]) {
    let is_plain = value.iter().all(|byte| (b'!'..=b'~').contains(byte));
    let text = String::from_utf8_lossy(value).into_owned();
    if !is_plain {
        let what = String::from_utf8_lossy(what).to_lowercase();
        let text = format!("ERR {what} cannot contain spaces, newlines or special characters.");
        return reply.error(text.as_bytes());
    }
    match () {
        () if equals_ignoring_case(what, "lib-name") => {
            session.update_entry(|entry| entry.library.0 = text);
        }
        () if equals_ignoring_case(what, "lib-ver") => {
            session.update_entry(|entry| entry.library.1 = text);
        }
        () => {
            let what = String::from_utf8_lossy(what);
            return reply.error(format!("ERR Unrecognized option '{what}'").as_bytes());
        }
    }
    reply.ok();
}

pub(super) fn list_clients(
    session: &Session,
    reply: &mut Reply,
    options: &[Bytes],
) -> Result<(), Vec<u8>> {
    let mut selection = ClientSelection::default();
    match options {
        [] => {}
        [option, kind] if equals_ignoring_case(option, "type") => {
            selection.kind = Some(client_type(kind)?);
        }
        [option, ids @ ..] if equals_ignoring_case(option, "id") && !ids.is_empty() => {
            let ids = ids.iter().map(|id| parse_integer(id)).collect::<Option<Vec<_>>>();
            let ids = ids.ok_or_else(|| b"ERR Invalid client ID".to_vec())?;
            selection.ids = Some(ids.into_iter().map(i64::cast_unsigned).collect());
        }
        _ => return Err(SYNTAX.to_vec()),
    }
    let clients = session.server.clients();
    let lines = clients
        .iter()
        .filter(|(number, entry)| {
            session.may_see(entry) && selection.includes(**number, entry, session.number)
        })
        .map(|(number, entry)| entry.line(*number));
    let lines: String = lines.collect();
    drop(clients);
    reply.verbatim(&lines);
    Ok(())
}

/// `CLIENT KILL`, with an address or with options.
pub(super) fn kill_clients(
    session: &Session,
    reply: &mut Reply,
    options: &[Bytes],
) -> Result<NextStep, Vec<u8>> {
    let (selection, is_old_form) = match options {
        [address] => {
            let address = Some(String::from_utf8_lossy(address).into_owned());
            (ClientSelection { address, ..ClientSelection::default() }, true)
        }
        options => (parse_kill_options(&session.server, options)?, false),
    };
    let mut clients = session.server.clients();
    let selected: Vec<_> = clients
        .iter()
        .filter(|(number, entry)| {
            session.may_see(entry) && selection.includes(**number, entry, session.number)
        })
        .map(|(number, entry)| (*number, std::sync::Arc::clone(&entry.control)))
        .collect();
    // The killed clients count as disconnected from now on.
    for (number, _) in selected.iter().filter(|(number, _)| *number != session.number) {
        clients.remove(number);
    }
    drop(clients);
    let mut next_step = NextStep::Continue;
    for (number, control) in &selected {
        if *number == session.number {
            // A client that kills itself still gets the reply before its connection closes.
            next_step = NextStep::Close;
        } else {
            control.kill();
        }
    }
    match (is_old_form, selected.len()) {
        (true, 0) => return Err(b"ERR No such client".to_vec()),
        (true, _) => reply.ok(),
        (false, count) => reply.length(count as u64),
    }
    Ok(next_step)
}

fn parse_kill_options(server: &Server, options: &[Bytes]) -> Result<ClientSelection, Vec<u8>> {
    let mut selection = ClientSelection { skips_asker: true, ..ClientSelection::default() };
    for pair in options.chunks(2) {
        let [option, value] = pair else {
            return Err(SYNTAX.to_vec());
        };
        let text = || Some(String::from_utf8_lossy(value).into_owned());
        match option.to_ascii_lowercase().as_slice() {
            b"id" => {
                let id = client_id(value, "ERR client-id should be greater than 0")?;
                selection.ids = Some([id].into());
            }
            b"type" => selection.kind = Some(client_type(value)?),
            b"addr" => selection.address = text(),
            b"laddr" => selection.local = text(),
            b"user" => {
                selection.user = text();
                let user = selection.user.clone().unwrap_or_default();
                if !server.has_user(&user) {
                    return Err(format!("ERR No such user '{user}'").into_bytes());
                }
            }
            b"maxage" => match parse_integer(value) {
                Some(seconds @ 1..) => selection.age_s_min = seconds.unsigned_abs(),
                Some(_) => return Err(b"ERR maxage should be greater than 0".to_vec()),
                None => return Err(b"ERR maxage is not an integer or out of range".to_vec()),
            },
            b"skipme" => selection.skips_asker = switch(value, "yes", "no")?,
            _ => return Err(SYNTAX.to_vec()),
        }
    }
    Ok(selection)
}

pub(super) fn pause_clients(
    server: &Server,
    reply: &mut Reply,
    ms: &[u8],
    mode: &[Bytes],
) -> Result<(), Vec<u8>> {
    let only_writes = match mode {
        [] => false,
        [mode] if equals_ignoring_case(mode, "all") => false,
        [mode] if equals_ignoring_case(mode, "write") => true,
        _ => return Err(b"ERR CLIENT PAUSE mode must be WRITE or ALL".to_vec()),
    };
    let number = std::str::from_utf8(ms).ok().and_then(|text| text.parse::<i64>().ok());
    let number = number.ok_or_else(|| b"ERR timeout is not an integer or out of range".to_vec())?;
    let ms = u64::try_from(number).map_err(|_| b"ERR timeout is negative".to_vec())?;
    let until = Instant::now().checked_add(Duration::from_millis(ms));
    let until = until.ok_or_else(|| b"ERR timeout is out of range".to_vec())?;
    server.supervision.pause(Some(Pause { until, only_writes }));
    reply.ok();
    Ok(())
}

pub(super) fn unblock_client(
    session: &Session,
    reply: &mut Reply,
    id: &[u8],
    how: &[Bytes],
) -> Result<(), Vec<u8>> {
    let how = match how {
        [] => Unblock::Timeout,
        [how] if equals_ignoring_case(how, "timeout") => Unblock::Timeout,
        [how] if equals_ignoring_case(how, "error") => Unblock::Error,
        _ => return Err(b"ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR".to_vec()),
    };
    let id = std::str::from_utf8(id).ok().and_then(|text| text.parse::<i64>().ok());
    let id = id.ok_or_else(|| b"ERR value is not an integer or out of range".to_vec())?;
    let clients = session.server.clients();
    let entry = u64::try_from(id).ok().and_then(|id| clients.get(&id));
    let is_unblocked =
        entry.is_some_and(|entry| session.may_see(entry) && entry.control.unblock(how));
    drop(clients);
    reply.flag(is_unblocked);
    Ok(())
}
