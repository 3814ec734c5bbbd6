//! `CLIENT`: names, lists, disconnects, pauses and unblocks the clients of this node.

use std::{collections::BTreeSet, io, sync::atomic::Ordering, time::Duration};

use bytes::Bytes;
use store::{ProtocolVersion, SubscriptionKind};
use tokio::time::Instant;

use super::{
    client::{Client, NextStep, ReplyMode},
    clients::{ClientEntry, ClientState, Unblock},
    connection::equals_ignoring_case,
    info::parse_integer,
    supervision::Pause,
};

const SYNTAX: &[u8] = b"ERR syntax error";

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
    /// Excludes the client that asks.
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
fn switch(arg: &[u8], (on, off): (&str, &str)) -> Result<bool, Vec<u8>> {
    match () {
        () if equals_ignoring_case(arg, on) => Ok(true),
        () if equals_ignoring_case(arg, off) => Ok(false),
        () => Err(SYNTAX.to_vec()),
    }
}

impl Client {
    /// What `CLIENT LIST` shows of this connection.
    pub(super) fn state(&self) -> ClientState {
        let count = |kind| self.filters.iter().filter(|filter| filter.kind() == kind).count();
        let kinds = [SubscriptionKind::Channel, SubscriptionKind::Pattern, SubscriptionKind::Shard];
        let tracking = self.tracking.as_ref();
        ClientState {
            database: self.database,
            version: if self.reply.version == ProtocolVersion::Resp2 { 2 } else { 3 },
            subscriptions: kinds.map(count),
            queued: self.transaction.as_ref().map(|transaction| transaction.len()),
            watched: self.watched.len(),
            is_monitor: self.is_monitor,
            is_protected: self.is_protected,
            is_tracking: tracking.is_some(),
            is_broadcast: tracking.is_some_and(|tracking| !tracking.prefixes.is_empty()),
            redirect: tracking.and_then(|tracking| tracking.redirect),
        }
    }

    pub(super) async fn client(&mut self, args: &[Bytes]) -> io::Result<NextStep> {
        let rest = &args[2..];
        let result = match (args[1].to_ascii_lowercase().as_slice(), rest) {
            (b"tracking", rest) => return self.track(rest).await.map(|()| NextStep::Continue),
            (b"kill", rest) => match self.kill_clients(rest) {
                Ok(next_step) => return Ok(next_step),
                Err(text) => Err(text),
            },
            (b"list", rest) => self.list_clients(rest),
            (b"pause", [ms, mode @ ..]) => self.pause_clients(ms, mode),
            (b"unblock", [id, how @ ..]) => self.unblock_client(id, how),
            (b"no-evict" | b"no-touch", [value]) => {
                switch(value, ("on", "off")).map(|is_on| {
                    // Clients are never disconnected to free memory for keys.
                    if equals_ignoring_case(&args[1], "no-evict") {
                        self.is_protected = is_on;
                    }
                    self.reply.ok();
                })
            }
            _ => {
                self.client_property(args);
                Ok(())
            }
        };
        if let Err(text) = result {
            self.reply.error(&text);
        }
        Ok(NextStep::Continue)
    }

    /// Subcommands that read or set one property of this client.
    fn client_property(&mut self, args: &[Bytes]) {
        match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
            (b"id", []) => self.reply.length(self.number),
            (b"getname", []) => {
                let name = self.server.clients().get(&self.number).map(|entry| entry.name.clone());
                self.reply.bulk_or_null(
                    name.as_deref().filter(|name| !name.is_empty()).map(str::as_bytes),
                );
            }
            (b"setname", [name]) => {
                if self.set_name(name) {
                    self.reply.ok();
                }
            }
            (b"setinfo", [what, value]) => self.set_library(what, value),
            (b"info", []) => {
                let line =
                    self.server.clients().get(&self.number).map(|entry| entry.line(self.number));
                self.reply.verbatim(&line.unwrap_or_default());
            }
            (b"caching", [value]) => self.caching(value),
            (b"getredir", []) => {
                let redirect = self.tracking.as_ref().map(|tracking| tracking.redirect);
                match redirect {
                    None => self.reply.integer(-1),
                    Some(redirect) => self.reply.length(redirect.unwrap_or_default()),
                }
            }
            (b"trackinginfo", []) => self.tracking_info(),
            (b"unpause", []) => {
                self.server.supervision.pause(None);
                self.reply.ok();
            }
            _ => self.unknown_subcommand("CLIENT", &args[1]),
        }
    }

    fn set_library(&mut self, what: &[u8], value: &[u8]) {
        let is_plain = value.iter().all(|byte| (b'!'..=b'~').contains(byte));
        let text = String::from_utf8_lossy(value).into_owned();
        if !is_plain {
            let what = String::from_utf8_lossy(what).to_lowercase();
            let text = format!("ERR {what} cannot contain spaces, newlines or special characters.");
            return self.reply.error(text.as_bytes());
        }
        match () {
            () if equals_ignoring_case(what, "lib-name") => {
                self.update_entry(|entry| entry.library.0 = text);
            }
            () if equals_ignoring_case(what, "lib-ver") => {
                self.update_entry(|entry| entry.library.1 = text);
            }
            () => {
                let what = String::from_utf8_lossy(what);
                return self.reply.error(format!("ERR Unrecognized option '{what}'").as_bytes());
            }
        }
        self.reply.ok();
    }

    pub(super) fn set_reply_mode(&mut self, value: &[u8]) -> Result<(), Vec<u8>> {
        match () {
            () if equals_ignoring_case(value, "on") => {
                self.reply_mode = ReplyMode::On;
                self.reply.ok();
            }
            () if equals_ignoring_case(value, "off") => self.reply_mode = ReplyMode::Off,
            // `CLIENT REPLY SKIP` has no reply itself.
            () if equals_ignoring_case(value, "skip") => {
                if self.reply_mode != ReplyMode::Off {
                    self.reply_mode = ReplyMode::SkipThisAndNext;
                }
            }
            () => return Err(SYNTAX.to_vec()),
        }
        Ok(())
    }

    fn list_clients(&mut self, options: &[Bytes]) -> Result<(), Vec<u8>> {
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
        self.publish_state();
        let clients = self.server.clients();
        let lines = clients
            .iter()
            .filter(|(number, entry)| {
                self.may_see(entry) && selection.includes(**number, entry, self.number)
            })
            .map(|(number, entry)| entry.line(*number));
        let lines: String = lines.collect();
        drop(clients);
        self.reply.verbatim(&lines);
        Ok(())
    }

    /// `CLIENT KILL`, with an address or with options.
    fn kill_clients(&mut self, options: &[Bytes]) -> Result<NextStep, Vec<u8>> {
        let (selection, is_old_form) = match options {
            [address] => {
                let address = Some(String::from_utf8_lossy(address).into_owned());
                (ClientSelection { address, ..ClientSelection::default() }, true)
            }
            options => (self.parse_kill_options(options)?, false),
        };
        let mut clients = self.server.clients();
        let selected: Vec<_> = clients
            .iter()
            .filter(|(number, entry)| {
                self.may_see(entry) && selection.includes(**number, entry, self.number)
            })
            .map(|(number, entry)| (*number, std::sync::Arc::clone(&entry.control)))
            .collect();
        // They count as disconnected from now on.
        for (number, _) in selected.iter().filter(|(number, _)| *number != self.number) {
            clients.remove(number);
        }
        drop(clients);
        let mut next_step = NextStep::Continue;
        for (number, control) in &selected {
            if *number == self.number {
                // The reply is sent first.
                next_step = NextStep::Close;
            } else {
                control.kill();
            }
        }
        match (is_old_form, selected.len()) {
            (true, 0) => return Err(b"ERR No such client".to_vec()),
            (true, _) => self.reply.ok(),
            (false, count) => self.reply.length(count as u64),
        }
        Ok(next_step)
    }

    fn parse_kill_options(&self, options: &[Bytes]) -> Result<ClientSelection, Vec<u8>> {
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
                    if !self.server.has_user(&user) {
                        return Err(format!("ERR No such user '{user}'").into_bytes());
                    }
                }
                b"maxage" => match parse_integer(value) {
                    Some(seconds @ 1..) => selection.age_s_min = seconds.unsigned_abs(),
                    Some(_) => return Err(b"ERR maxage should be greater than 0".to_vec()),
                    None => return Err(b"ERR maxage is not an integer or out of range".to_vec()),
                },
                b"skipme" => selection.skips_asker = switch(value, ("yes", "no"))?,
                _ => return Err(SYNTAX.to_vec()),
            }
        }
        Ok(selection)
    }

    fn pause_clients(&mut self, ms: &[u8], mode: &[Bytes]) -> Result<(), Vec<u8>> {
        let only_writes = match mode {
            [] => false,
            [mode] if equals_ignoring_case(mode, "all") => false,
            [mode] if equals_ignoring_case(mode, "write") => true,
            _ => return Err(b"ERR CLIENT PAUSE mode must be WRITE or ALL".to_vec()),
        };
        let number = std::str::from_utf8(ms).ok().and_then(|text| text.parse::<i64>().ok());
        let number =
            number.ok_or_else(|| b"ERR timeout is not an integer or out of range".to_vec())?;
        let ms = u64::try_from(number).map_err(|_| b"ERR timeout is negative".to_vec())?;
        let until = Instant::now().checked_add(Duration::from_millis(ms));
        let until = until.ok_or_else(|| b"ERR timeout is out of range".to_vec())?;
        self.server.supervision.pause(Some(Pause { until, only_writes }));
        self.reply.ok();
        Ok(())
    }

    fn unblock_client(&mut self, id: &[u8], how: &[Bytes]) -> Result<(), Vec<u8>> {
        let how = match how {
            [] => Unblock::Timeout,
            [how] if equals_ignoring_case(how, "timeout") => Unblock::Timeout,
            [how] if equals_ignoring_case(how, "error") => Unblock::Error,
            _ => return Err(b"ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR".to_vec()),
        };
        let id = std::str::from_utf8(id).ok().and_then(|text| text.parse::<i64>().ok());
        let id = id.ok_or_else(|| b"ERR value is not an integer or out of range".to_vec())?;
        let clients = self.server.clients();
        let entry = u64::try_from(id).ok().and_then(|id| clients.get(&id));
        let is_unblocked =
            entry.is_some_and(|entry| self.may_see(entry) && entry.control.unblock(how));
        drop(clients);
        self.reply.flag(is_unblocked);
        Ok(())
    }

    /// Begins or ends that other clients can unblock this one.
    pub(super) fn set_blocked(&self, is_blocked: bool) {
        self.control.is_blocked.store(is_blocked, Ordering::SeqCst);
        if is_blocked {
            self.control.take_unblock();
        }
    }
}
