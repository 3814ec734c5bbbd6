//! Copies a source that accepts no replicas, key by key: `--method scan`.
//!
//! ```text
//!   SCAN ─▶ names ──────────┬▶ DUMP, PEXPIRETIME ─▶ RESTORE, or DEL if the key is gone
//!   keyspace events ─▶ set ─┘
//! ```
//! A key that changes is copied again in full, so copying it twice is harmless. Redis publishes no events for functions
//! or for the reads and acknowledgements of consumer groups, so the import polls for those changes.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    io,
    time::Duration,
};

use bytes::Bytes;
use command::exit::{CommandError, CommandResult, Exit};
use resp::Reply;
use tokio::{
    sync::Mutex,
    time::{Instant, sleep},
};

use crate::{
    change::Change,
    connection::Connection,
    ledger::Key,
    libraries::{self, Libraries},
    replica::unreachable,
    report::Report,
    server::Server,
    stale::{self, StaleKeys},
    target::{Args, KEYS_PER_STEP, Target, args, select},
    value::{SourceValue, command, require_database},
    writer::Writer,
};

/// How long events are batched, so that a hot key is not copied after every write.
const COLLECT_TIME: Duration = Duration::from_millis(50);

/// The pause between two polls of consumer groups and functions.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A transaction is sent once it reaches this size.
const TRANSACTION_BYTES: usize = 1 << 20;

/// The placeholder for the position in the bookmark. An import by scanning cannot be resumed.
const POSITION: &str = "scan";

/// Copies keys one by one.
pub(crate) struct ScanCopy<'i, 'w> {
    pub(crate) source: Server,
    pub(crate) writer: &'i Mutex<Writer<'w>>,
    pub(crate) report: &'i Report,
    pub(crate) only_database: Option<u64>,
    /// Changed keys that are not copied yet.
    pub(crate) stale: &'i StaleKeys,
    pub(crate) last_change: &'i Cell<Instant>,
    /// The source's libraries as of the last copy.
    pub(crate) libraries: Mutex<Libraries>,
    /// The keys that were reported as not copied.
    pub(crate) uncopied: RefCell<BTreeSet<Key>>,
}

impl ScanCopy<'_, '_> {
    /// Subscribes to the events of all keys.
    pub(crate) async fn subscribe(&self) -> CommandResult<Connection> {
        let failed = |error: io::Error| unreachable(&self.source, &error);
        let connection = Connection::open(&self.source).await.map_err(failed)?;
        let mut connection = connection.map_err(refused)?;
        let setting = connection.call(&["config", "get", "notify-keyspace-events"]).await;
        let setting = setting.map_err(failed)?;
        // A managed service may forbid `CONFIG`, in which case the setting cannot be checked.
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

    /// Marks keys as stale as their keyspace events arrive. Returns only on an error.
    pub(crate) async fn collect(&self, mut events: Connection) -> CommandResult<()> {
        loop {
            let message = loop {
                match events.reply().await {
                    // A timeout is not an error, because the source may have no changes for a long time.
                    Err(error) if error.kind() == io::ErrorKind::TimedOut => {}
                    message => break message,
                }
            };
            let message = message.map_err(|error| {
                let message = format!(
                    "The connection to the source broke, and changes may be missing: {}. Start the import again with \
                     --existing replace.",
                    client::describe_io_error(&error)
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
                self.stale.add((database, key.clone()));
                self.last_change.set(Instant::now());
            }
        }
    }

    /// Reads the functions and all keys of these databases, and reports any that cannot be copied.
    pub(crate) async fn check(&self, source: &mut Target, databases: &[u64]) -> CommandResult<()> {
        match libraries::read(source).await? {
            Ok(libraries) => libraries.iter().for_each(|code| self.report.check_library(code)),
            Err(reason) => self.report.skip(0, b"functions", reason),
        }

        self.each_page(source, databases, async |source, database, names| {
            let mut reads = vec![select(database)];
            reads.extend(names.iter().map(|name| command("dump", name, [])));
            for (name, reply) in names.into_iter().zip(&source.call_all(&reads).await?[1..]) {
                let value = match reply {
                    Reply::Bytes(payload) => {
                        require_database(database).and_then(|()| SourceValue::of_payload(payload))
                    }
                    Reply::Error(text) => Err(text.clone()),
                    _ => continue,
                };
                let payload = value
                    .inspect(|value| self.report.observe(value))
                    .and_then(|value| value.payload());
                if payload.is_err() {
                    self.uncopied.borrow_mut().insert((database, name.clone()));
                }
                self.report.record_check(database, &name, payload.err());
            }
            Ok(())
        })
        .await
    }

    /// Copies the functions, and all keys of these databases.
    pub(crate) async fn copy_all(
        &self,
        source: &mut Target,
        databases: &[u64],
    ) -> CommandResult<()> {
        self.copy_libraries(source).await?;
        self.each_page(source, databases, async |source, database, names| {
            let keys: Vec<Key> = names.into_iter().map(|name| (database, name)).collect();
            let copied = self.copy_keys(source, &keys).await?;
            self.report.numbers.borrow_mut().keys += copied;
            self.report.show("keys are copied", 0);
            Ok(())
        })
        .await
    }

    async fn each_page(
        &self,
        source: &mut Target,
        databases: &[u64],
        visit: impl AsyncFn(&mut Target, u64, Vec<Bytes>) -> CommandResult<()>,
    ) -> CommandResult<()> {
        let wanted = databases
            .iter()
            .filter(|number| self.only_database.is_none_or(|only| only == **number));
        for database in wanted {
            let mut cursor = "0".to_owned();
            loop {
                let (next, names) = source.scan(*database, &cursor).await?;
                visit(source, *database, names).await?;
                if next == "0" {
                    break;
                }
                cursor = next;
            }
        }
        Ok(())
    }

    /// Copies stale keys as they appear. Returns only on an error.
    pub(crate) async fn copy_changes(&self, source: &mut Target) -> CommandResult<()> {
        loop {
            if self.stale.is_between_rounds() {
                self.stale.wait_for_any().await;
                sleep(COLLECT_TIME).await;
            }
            let keys = self.stale.next(KEYS_PER_STEP);
            self.copy_keys(source, &keys).await?;
            keys.iter().for_each(|key| self.stale.remove(key));
            self.report.numbers.borrow_mut().changes += keys.len() as u64;
            self.report.show("keys are copied", 0);
        }
    }

    /// Polls functions and consumer groups, whose changes cause no keyspace events. Returns only on an error.
    pub(crate) async fn poll(&self) -> CommandResult<()> {
        let mut source = Target::new(vec![self.source.clone()]);
        let mut seen = BTreeMap::new();
        loop {
            sleep(POLL_INTERVAL).await;
            self.copy_libraries(&mut source).await?;

            let streams = self.writer.lock().await.ledger.groups();
            let before = std::mem::take(&mut seen);
            for streams in streams.chunks(KEYS_PER_STEP) {
                let read = |((database, name), _): &(Key, u64)| {
                    [select(*database), vec!["xinfo".into(), "groups".into(), name.clone()]]
                };
                let replies =
                    source.call_all(&streams.iter().flat_map(read).collect::<Vec<Args>>()).await?;
                let writer = self.writer.lock().await;

                // Skip every second reply, which answers a `SELECT`.
                for ((key, copied), reply) in
                    streams.iter().zip(replies.into_iter().skip(1).step_by(2))
                {
                    let Some(groups) = writer.ledger.hash_groups(reply) else { continue };
                    seen.insert(key.clone(), groups);
                    // Compare with the previous poll too, so that a stream that cannot be copied is retried only when
                    // it changes.
                    if groups != *copied && before.get(key) != Some(&groups) {
                        self.stale.add(key.clone());
                        self.last_change.set(Instant::now());
                    }
                }
            }
        }
    }

    /// Copies the libraries that have changed. If the source refuses to return them, nothing is reported here, because
    /// [`Self::check`] has already reported the refusal.
    pub(crate) async fn copy_libraries(&self, source: &mut Target) -> CommandResult<()> {
        let mut copied = self.libraries.lock().await;
        let current = match libraries::read(source).await? {
            Ok(current) if current != *copied => current,
            _ => return Ok(()),
        };

        let change = |words: &[&str], last| Change {
            database: 0,
            command: [args(words), vec![last]].concat(),
        };
        let removed = copied.difference(&current);
        let added = current.difference(&copied);
        let deletions =
            removed.clone().map(|code| change(&["function", "delete"], libraries::name(code)));
        let loads =
            added.clone().map(|code| change(&["function", "load", "replace"], code.clone()));
        let changes: Vec<Change> = deletions.chain(loads).collect();

        let losses = self.writer.lock().await.write(&changes, POSITION).await?;
        for (code, loss) in removed.chain(added).zip(losses) {
            if let Some(reason) = loss {
                self.report.skip_library(code, reason.to_string());
            }
        }
        *copied = current;
        Ok(())
    }

    /// Copies the current state of keys that share a database. Returns how many of the keys still exist.
    async fn copy_keys(&self, source: &mut Target, keys: &[Key]) -> CommandResult<u64> {
        let Some((database, _)) = keys.first() else {
            return Ok(0);
        };
        let mut reads = vec![select(*database)];
        reads.extend(keys.iter().flat_map(|(_, name)| stale::reads(name)));
        let replies = source.call_all(&reads).await?;

        let mut changes = Vec::new();
        let mut bytes = 0;
        let mut copied = 0;
        for (key, state) in keys.iter().zip(replies[1..].as_chunks::<3>().0) {
            match require_database(*database).and_then(|()| stale::copy_of(key, state)) {
                Ok(change) => {
                    bytes += change.bytes();
                    changes.push(change);
                }
                Err(reason) => {
                    if self.uncopied.borrow_mut().insert(key.clone()) {
                        self.report.skip(*database, &key.1, reason);
                    }
                }
            }
            if bytes >= TRANSACTION_BYTES {
                copied += self.write(&std::mem::take(&mut changes)).await?;
                bytes = 0;
            }
        }
        Ok(copied + self.write(&changes).await?)
    }

    /// Writes the copies of keys. Returns how many were written, not counting deletions.
    async fn write(&self, changes: &[Change]) -> CommandResult<u64> {
        if changes.is_empty() {
            return Ok(0);
        }
        let losses = self.writer.lock().await.write(changes, POSITION).await?;
        let mut copied = 0;
        for (change, loss) in changes.iter().zip(losses) {
            match loss {
                Some(loss) => {
                    self.report.skip(change.database, &change.command[1], loss.to_string());
                }
                None => copied += u64::from(!change.is_deletion()),
            }
        }
        Ok(copied)
    }
}

fn refused(reason: String) -> CommandError {
    CommandError::new(
        Exit::Refused,
        format!("The source refuses the subscription to keyspace events: {reason}."),
    )
}
