//! Copies a source that accepts no replicas, key by key: `--method scan`.
//!
//! ```text
//!   SCAN ─▶ names ──────────┬▶ DUMP, PEXPIRETIME ─▶ RESTORE, or DEL if the key is gone
//!   keyspace events ─▶ set ─┘
//! ```
//! A key that changes is copied again as a whole, so it does not matter how often.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    io,
    time::Duration,
};

use bytes::Bytes;
use store::{DATABASES, VALUE_BYTES_MAX};
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};

use super::{
    replica::unreachable,
    reply::Reply,
    report::Report,
    resp::Connection,
    server::Server,
    snapshot::out_of_memory,
    target::{Args, KEYS_PER_STEP, Target, args},
};
use crate::exit::{CommandError, CommandResult, Exit};

/// How long changes are collected, so that a key that changes all the time is not copied each time.
const COLLECT_TIME: Duration = Duration::from_millis(50);

/// Copies keys one by one.
pub(super) struct ScanCopy<'i> {
    pub(super) source: Server,
    pub(super) report: &'i Report,
    pub(super) only_database: Option<u64>,
    /// Changed keys that are not copied yet.
    changed: RefCell<BTreeSet<(u64, Bytes)>>,
    has_changed: Notify,
    pub(super) last_change: Cell<Instant>,
    /// True while keys are being copied.
    is_copying: Cell<bool>,
}

impl<'i> ScanCopy<'i> {
    pub(super) fn new(source: Server, report: &'i Report, only_database: Option<u64>) -> Self {
        Self {
            source,
            report,
            only_database,
            changed: RefCell::default(),
            has_changed: Notify::new(),
            last_change: Cell::new(Instant::now()),
            is_copying: Cell::new(false),
        }
    }

    /// Subscribes to the events of all keys.
    pub(super) async fn subscribe(&self) -> CommandResult<Connection> {
        let failed = |error: io::Error| unreachable(&self.source, &error);
        let connection = Connection::open(&self.source).await.map_err(failed)?;
        let mut connection = connection.map_err(refused)?;
        let setting = connection.call(&["config", "get", "notify-keyspace-events"]).await;
        let setting = setting.map_err(failed)?;
        // A service may forbid CONFIG. Then the events are checked by nobody.
        if setting.error().is_none() {
            let flags = setting.items().get(1).map(Reply::text).unwrap_or_default();
            if !flags.contains('E') || !flags.contains('A') {
                return Err(CommandError::usage(format!(
                    "The source does not publish which keys change: its notify-keyspace-events is {flags:?}. Set it to \
                     AE, for example with `redis-cli config set notify-keyspace-events AE`."
                )));
            }
        }
        let reply = connection.call(&["psubscribe", "__keyevent@*__:*"]).await.map_err(failed)?;
        match reply {
            Reply::Error(text) => Err(refused(text)),
            _ => Ok(connection),
        }
    }

    /// Collects the keys that change. Never ends without an error.
    pub(super) async fn collect(&self, mut events: Connection) -> CommandResult<()> {
        loop {
            let message = loop {
                match events.reply().await {
                    // There may be no changes for a long time.
                    Err(error) if error.kind() == io::ErrorKind::TimedOut => {}
                    message => break message,
                }
            };
            let message = message.map_err(|error| {
                let message = format!(
                    "The connection to the source broke, and changes may be missing: {}. Start the import again with \
                     --existing replace.",
                    client::said(&error)
                );
                CommandError::new(Exit::Unavailable, message)
            })?;
            let message = message.items();
            let [_, _, channel, Reply::Bytes(key)] = &message[..] else { continue };
            let channel = channel.text();
            let database =
                channel.strip_prefix("__keyevent@").and_then(|rest| rest.split("__").next());
            let Some(database) = database.and_then(|number| number.parse().ok()) else { continue };
            if self.only_database.is_none_or(|only| only == database) {
                self.changed.borrow_mut().insert((database, key.clone()));
                self.last_change.set(Instant::now());
                self.has_changed.notify_one();
            }
        }
    }

    /// Copies all keys, and then those that change. Never ends without an error.
    pub(super) async fn run(
        &self,
        target: &mut Target,
        databases: &[u64],
        copied_all: &Notify,
    ) -> CommandResult<()> {
        let mut source = Target::new(vec![self.source.clone()]);
        self.copy_functions(&mut source, target).await?;
        let wanted = databases
            .iter()
            .filter(|number| self.only_database.is_none_or(|only| only == **number));
        for database in wanted {
            let mut cursor = "0".to_owned();
            loop {
                let (next, names) = source.scan(*database, &cursor).await?;
                let copied = self.copy_keys(&mut source, target, *database, &names).await?;
                self.report.numbers.borrow_mut().keys += copied;
                self.report.show("keys are copied", 0);
                if next == "0" {
                    break;
                }
                cursor = next;
            }
        }
        copied_all.notify_one();
        loop {
            let changed = std::mem::take(&mut *self.changed.borrow_mut());
            if changed.is_empty() {
                self.is_copying.set(false);
                self.has_changed.notified().await;
                self.is_copying.set(true);
                sleep(COLLECT_TIME).await;
                continue;
            }
            self.is_copying.set(true);
            let changed: Vec<(u64, Bytes)> = changed.into_iter().collect();
            for keys in changed.chunk_by(|one, other| one.0 == other.0) {
                for keys in keys.chunks(KEYS_PER_STEP) {
                    let names: Vec<Bytes> = keys.iter().map(|(_, name)| name.clone()).collect();
                    self.copy_keys(&mut source, target, keys[0].0, &names).await?;
                    self.report.numbers.borrow_mut().changes += names.len() as u64;
                }
            }
            self.report.show("keys are copied", 0);
        }
    }

    /// Waits until all changes are copied of which the source has told.
    pub(super) async fn wait_until_idle(&self, idle_time: Duration) {
        let is_idle = || {
            !self.is_copying.get()
                && self.changed.borrow().is_empty()
                && self.last_change.get().elapsed() >= idle_time
        };
        while !is_idle() {
            sleep(COLLECT_TIME).await;
        }
    }

    async fn copy_functions(&self, source: &mut Target, target: &mut Target) -> CommandResult<()> {
        // Redis 6 has no functions.
        if let Reply::Bytes(payload) = source.call(args(&["function", "dump"])).await? {
            let restore = vec!["function".into(), "restore".into(), payload, "replace".into()];
            if let Reply::Error(text) = target.call(restore).await? {
                self.report.skip(0, b"functions", text);
            }
        }
        Ok(())
    }

    /// Copies the present state of some keys. Returns how many exist.
    async fn copy_keys(
        &self,
        source: &mut Target,
        target: &mut Target,
        database: u64,
        names: &[Bytes],
    ) -> CommandResult<u64> {
        if database >= u64::from(DATABASES) {
            let reason = format!("the replicated store has the databases 0 to {}", DATABASES - 1);
            names.iter().for_each(|name| self.report.skip(database, name, &reason));
            return Ok(0);
        }
        let select = args(&["select", &database.to_string()]);
        let mut reads: Vec<Args> = vec![select.clone()];
        for name in names {
            for command in ["dump", "pexpiretime", "pttl"] {
                reads.push(vec![command.into(), name.clone()]);
            }
        }
        let replies = source.call_all(&reads).await?;
        let (found, _) = replies[1..].as_chunks::<3>();
        let (mut writes, mut written) = (vec![select], Vec::new());
        for (name, [payload, date, ttl]) in names.iter().zip(found) {
            match payload {
                Reply::Bytes(payload) if payload.len() as u64 > VALUE_BYTES_MAX => {
                    let reason = format!(
                        "a value of {} MiB; try without --method scan",
                        payload.len() >> 20
                    );
                    self.report.skip(database, name, reason);
                    continue;
                }
                Reply::Bytes(payload) => writes.push(restore(name, payload, (date, ttl))),
                Reply::Error(text) => {
                    self.report.skip(database, name, text);
                    continue;
                }
                _ => writes.push(vec!["del".into(), name.clone()]),
            }
            written.push((name, matches!(payload, Reply::Bytes(_))));
        }
        let mut copied = 0;
        for ((name, exists), reply) in
            written.into_iter().zip(target.call_all(&writes).await?.into_iter().skip(1))
        {
            match reply {
                Reply::Error(text) if text.starts_with("OOM") => return Err(out_of_memory(&text)),
                Reply::Error(text) => self.report.skip(database, name, text),
                _ => copied += u64::from(exists),
            }
        }
        Ok(copied)
    }
}

/// The command that stores a payload with its time of expiry.
fn restore(name: &Bytes, payload: &Bytes, (date, ttl): (&Reply, &Reply)) -> Args {
    // Redis 6 tells only how long a key lives.
    let (time, is_date) = match (date, ttl) {
        (Reply::Integer(date), _) => (*date, true),
        (_, Reply::Integer(ttl)) => (*ttl, false),
        _ => (0, false),
    };
    let time = Bytes::from(time.max(0).to_string());
    let mut restore = vec!["restore".into(), name.clone(), time, payload.clone(), "replace".into()];
    restore.extend(is_date.then(|| Bytes::from("absttl")));
    restore
}

fn refused(reason: String) -> CommandError {
    CommandError::new(
        Exit::Refused,
        format!("The source refuses to tell which keys change: {reason}."),
    )
}
