//! Applies the source's replication stream, which follows the snapshot, to the store.
//!
//! The stream contains the clients' commands in a deterministic form: Redis replaces relative times by absolute times,
//! and a script by the writes that it made. Each transaction on the store also saves the replication position after its
//! last command.
//!
//! A stale key is one that must be copied again in full. It is read from the source together with the current
//! replication offset, and written when the stream reaches exactly that offset. The copy thus supersedes all earlier
//! changes, and later changes apply on top of it.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeSet, VecDeque},
    io,
};

use bytes::{Buf, Bytes, BytesMut};
use command::exit::{CommandError, CommandResult, Exit};
use resp::{Reply, parse_number, take_line, take_string};
use store::VALUE_BYTES_MAX;
use tokio::{
    sync::{Mutex, Notify},
    time::Instant,
};

use crate::{
    change::Change,
    feed::Feed,
    ledger::Key,
    replica::Position,
    report::Report,
    shards,
    source::SourceInfo,
    stale::{self, StaleKeys},
    target::{Args, Target, args, select},
    translation::Translation,
    value::require_database,
    writer::{Loss, Writer},
};

/// The size limits of a transaction on the store. They may be exceeded, because a transaction of the source is never
/// split.
const TRANSACTION_BYTES_MAX: usize = 1 << 20;
const TRANSACTION_CHANGES_MAX: usize = 1000;

/// How many stale keys are read at once. Their copies stay in memory until the replication stream reaches the offsets
/// at which they were read.
const STALE_KEYS_MAX: usize = 50;

/// Applies the replication stream to the store, and tracks the position that it has reached.
pub(crate) struct ChangeCopy<'i> {
    pub(crate) feed: &'i Feed,
    pub(crate) report: &'i Report,
    pub(crate) stale: &'i StaleKeys,
    pub(crate) only_database: Option<u64>,
    /// The position just after the last copied change.
    pub(crate) position: RefCell<Position>,
    /// When the last write was copied. The source's pings do not count.
    pub(crate) last_change: &'i Cell<Instant>,
    /// Notified whenever the position advances.
    pub(crate) copied: Notify,
    /// True if the source replicates how many entries a consumer group has read.
    pub(crate) has_read_counters: bool,
    /// True if this import also copies the other shards of the source's cluster.
    pub(crate) has_other_shards: bool,
}

/// Changes for one transaction.
#[derive(Debug, Default)]
struct Transaction {
    changes: Vec<Change>,
    bytes: usize,
    /// How many changes came from the replication stream.
    received: u64,
    /// The stale keys that this transaction overwrites with fresh copies.
    replaced: Vec<Key>,
}

/// A fresh copy of a stale key, waiting to be written.
struct KeyCopy {
    /// The source's replication offset at the moment when the key was read.
    offset: u64,
    key: Key,
    change: Change,
}

type Copies = VecDeque<KeyCopy>;

impl ChangeCopy<'_> {
    /// Copies changes until there is an error. Changes up to the offset `expired_before` may refer to keys that have
    /// expired on the store.
    pub(crate) async fn run(
        &self,
        source: &mut Target,
        writer: &Mutex<Writer<'_>>,
        expired_before: u64,
    ) -> CommandResult<()> {
        let mut copies = Copies::new();
        let mut transaction = Transaction::default();
        let mut position = self.position.borrow().clone();
        let mut buffer = BytesMut::new();

        // The first transaction is empty, and only stores the position.
        loop {
            let losses = {
                let mut writer = writer.lock().await;
                writer.is_catching_up = self.position.borrow().offset < expired_before;
                let losses = writer.write(&transaction.changes, &position.to_text()).await?;
                writer.is_catching_up = position.offset < expired_before;
                losses
            };
            self.handle_losses(
                &transaction.changes,
                losses,
                self.position.borrow().offset < expired_before,
            );
            for key in &transaction.replaced {
                self.stale.remove(key);
            }

            self.report.numbers.borrow_mut().changes += transaction.received;
            if transaction.received > 0 {
                self.last_change.set(Instant::now());
            }
            self.report.show("keys are copied", self.feed.waiting());
            self.position.replace(position.clone());
            self.copied.notify_waiters();

            while copies.is_empty() && !self.stale.is_empty() {
                copies = self.read_stale_keys(source).await?;
            }
            transaction = self.next_transaction(&mut buffer, &mut position, &mut copies).await?;
        }
    }

    /// Reports the changes that were not copied. If the store rejected a command, for example for an unsupported
    /// option, the command's keys are marked as stale instead, so that they are copied again. So are the keys of any
    /// later change that used one of those keys.
    fn handle_losses(&self, changes: &[Change], losses: Vec<Option<Loss>>, is_catching_up: bool) {
        let mut wrong = BTreeSet::new();
        let has_expiring_fields = self.report.numbers.borrow().has_expiring_fields;
        for (change, loss) in changes.iter().zip(losses) {
            match loss {
                // The hash field may have expired on the store while the import was interrupted, so copy the key again.
                None if is_catching_up && change.is(&["hpexpireat", "hpersist"]) => {
                    wrong.extend(change.keys());
                }

                // The change succeeded, but it used a key whose value is wrong, so all its keys must be copied again.
                None if !wrong.is_empty()
                    && change.keys().iter().any(|key| wrong.contains(key)) =>
                {
                    wrong.extend(change.keys());
                }
                None => {}
                // This `HDEL` may just be the expiry of a hash field, so it is not reported as a loss.
                Some(Loss::WrittenByClient) if has_expiring_fields && change.is(&["hdel"]) => {}
                Some(Loss::Rejected(reason))
                    if reason.starts_with("ERR")
                        && !change.is(&["restore"])
                        && !change.keys().is_empty() =>
                {
                    wrong.extend(change.keys());
                }
                Some(loss) => self.skip(change, &loss.to_string()),
            }
        }
        for key in wrong {
            self.stale.add(key);
        }
    }

    /// Reads the next stale keys from the source. Each key gets its own transaction, because a transaction in a Redis
    /// Cluster cannot span hash slots.
    async fn read_stale_keys(&self, source: &mut Target) -> CommandResult<Copies> {
        let keys = self.stale.next(STALE_KEYS_MAX);
        let mut copies = Copies::new();
        let Some((_, first)) = keys.first() else {
            return Ok(copies);
        };
        // Redis 6 lacks `PEXPIRETIME`, and would abort a transaction that contains the command.
        let probe = source.call(vec!["pexpiretime".into(), first.clone()]).await?;
        let has_dates = probe.error().is_none();

        let mut commands = Vec::new();
        for (database, name) in &keys {
            let [payload, date, ttl] = stale::reads(name);
            commands.extend([
                select(*database),
                args(&["multi"]),
                payload,
                if has_dates { date } else { ttl },
            ]);
            commands.extend([args(&["info", "replication"]), args(&["exec"])]);
        }

        let replies = source.call_all(&commands).await?;
        for (key, replies) in keys.into_iter().zip(replies.as_chunks::<6>().0) {
            // The last of each key's six commands is `EXEC`, whose reply contains the results.
            let copy = match &replies[5] {
                Reply::List(items) if items.len() == 3 => {
                    let offset = SourceInfo::parse(&items[2].text()).offset;
                    let date = if has_dates { &items[1] } else { &probe };
                    let state = [&items[0], date, &items[1]].map(Reply::clone);
                    stale::copy_of(&key, &state).map(|change| (offset, change))
                }
                _ => Err(replies
                    .iter()
                    .find_map(Reply::error)
                    .unwrap_or("an unexpected reply")
                    .to_owned()),
            };
            match copy {
                Ok((offset, change)) => copies.push_back(KeyCopy { offset, key, change }),
                Err(reason) => {
                    self.report.skip(key.0, &key.1, reason);
                    self.stale.remove(&key);
                }
            }
        }
        Ok(copies)
    }

    /// Waits until all changes up to an offset are copied.
    pub(crate) async fn wait_for(&self, offset: u64) {
        loop {
            let copied = self.copied.notified();
            if self.position.borrow().offset >= offset {
                return;
            }
            copied.await;
        }
    }

    /// Builds a transaction from the commands that have arrived. Waits if none has arrived yet.
    async fn next_transaction(
        &self,
        buffer: &mut BytesMut,
        position: &mut Position,
        copies: &mut Copies,
    ) -> CommandResult<Transaction> {
        let mut transaction = Transaction::default();

        // True between the source's `MULTI` and `EXEC`, where the transaction must not be split.
        let mut is_open = false;
        let mut has_read = false;
        loop {
            // Insert the copies of stale keys whose offsets the stream has reached.
            while !is_open
                && !transaction.is_full()
                && copies.front().is_some_and(|copy| copy.offset <= position.offset)
                && let Some(KeyCopy { key, change, .. }) = copies.pop_front()
            {
                transaction.push(change);
                transaction.replaced.push(key);
            }
            if !is_open && (transaction.is_full() || !transaction.replaced.is_empty()) {
                return Ok(transaction);
            }

            match next_command(buffer).map_err(|error| malformed(&error))? {
                Some((command, length)) => {
                    has_read = true;
                    position.offset += length;
                    match command[0].to_ascii_lowercase().as_slice() {
                        b"multi" => is_open = true,
                        b"exec" => is_open = false,
                        b"select" => position.database = database(&command)?,
                        b"ping" | b"replconf" => {}
                        _ => {
                            let change = Change { database: position.database, command };
                            if self.has_other_shards && change.is_resharding() {
                                return Err(shards::resharding());
                            }
                            self.add(&mut transaction, change);
                        }
                    }
                }
                // Commit the commands read so far instead of waiting for more.
                None if has_read && !is_open => {
                    if !self.feed.read_now(buffer)? {
                        return Ok(transaction);
                    }
                }
                None => tokio::select! {
                    read = self.feed.read(buffer) => read?,
                    () = self.stale.wait_for_any(), if !is_open && copies.is_empty() => return Ok(transaction),
                },
            }
        }
    }

    /// Translates a change and adds it to the transaction, or reports why it cannot be copied.
    fn add(&self, transaction: &mut Transaction, change: Change) {
        let Some(mut change) = self.restrict(change) else {
            return;
        };

        // These commands ignore the selected database, which may not exist in the store.
        if change.is(&["flushall", "swapdb", "function"]) {
            change.database = 0;
        }

        match require_database(change.database).and_then(|()| change.translate(self.report)) {
            Ok(Translation::Send) => {}
            Ok(Translation::Drop) => return,
            Ok(Translation::CopyKey(index)) => {
                transaction.received += 1;
                return self.stale.add((change.database, change.command[index].clone()));
            }
            Err(reason) => return self.skip(&change, &reason),
        }
        if change.command.iter().any(|arg| arg.len() as u64 > VALUE_BYTES_MAX) {
            let reason = format!("it contains a value larger than {} MiB", VALUE_BYTES_MAX >> 20);
            return self.skip(&change, &reason);
        }

        let reset = if self.has_read_counters { None } else { change.read_counter_reset() };
        transaction.received += 1;
        transaction.push(change);
        if let Some(reset) = reset {
            transaction.push(reset);
        }
    }

    /// If only one database is imported, reduces a change to its effect on that database.
    fn restrict(&self, change: Change) -> Option<Change> {
        let Some(only) = self.only_database else {
            return Some(change);
        };
        // Functions belong to the whole server, not to a database.
        if change.is(&["function"]) {
            return Some(change);
        }
        if change.is(&["flushall"]) {
            return Some(Change { database: only, command: args(&["flushdb"]) });
        }
        if change.is(&["swapdb"]) {
            if change.whole_databases().contains(&only) {
                self.skip(&change, "it swaps in a database that is not being imported");
            }
            return None;
        }
        let (inside, outside): (Vec<Key>, Vec<Key>) =
            change.keys().into_iter().partition(|key| key.0 == only);
        if outside.is_empty() {
            return (change.database == only).then_some(change);
        }
        // A `MOVE` or `COPY` across databases cannot be replayed, so the affected key is copied again.
        for key in inside {
            self.stale.add(key);
        }
        None
    }

    /// Reports a change that cannot be copied, with the first key that it affects.
    fn skip(&self, change: &Change, reason: &str) {
        let key = change.keys().into_iter().next().map(|(_, name)| name);
        let key = key.or_else(|| change.command.get(1).cloned()).unwrap_or_default();
        let name = String::from_utf8_lossy(&change.command[0]).to_uppercase();
        self.report.skip(change.database, &key, format!("{name} was not copied: {reason}"));
    }
}

impl Transaction {
    const fn is_full(&self) -> bool {
        self.bytes >= TRANSACTION_BYTES_MAX || self.changes.len() >= TRANSACTION_CHANGES_MAX
    }

    fn push(&mut self, change: Change) {
        self.bytes += change.bytes();
        self.changes.push(change);
    }
}

fn database(command: &Args) -> CommandResult<u64> {
    let number = command.get(1).and_then(|arg| parse_number(arg).ok());
    let number = number.and_then(|number| u64::try_from(number).ok());
    number.ok_or_else(|| malformed(&io::Error::other("SELECT without a number")))
}

/// Takes the next command from the buffer, and returns it with its length in bytes.
fn next_command(buffer: &mut BytesMut) -> io::Result<Option<(Args, u64)>> {
    let mut rest = &buffer[..];
    let Some(command) = parse_command(&mut rest)? else {
        return Ok(None);
    };
    let length = buffer.len() - rest.len();
    buffer.advance(length);
    Ok(Some((command, length as u64)))
}

/// Parses a RESP array of bulk strings. Returns `None` if the command is still incomplete.
fn parse_command(rest: &mut &[u8]) -> io::Result<Option<Args>> {
    let number = |rest: &mut &[u8], kind: u8| -> io::Result<Option<usize>> {
        let Ok(line) = take_line(rest) else {
            return Ok(None);
        };
        let number = line.strip_prefix(&[kind]).map(parse_number).transpose()?;
        let number = number.and_then(|number| usize::try_from(number).ok());
        number.map(Some).ok_or_else(|| io::Error::other("a change is not a valid command"))
    };

    let Some(count) = number(rest, b'*')? else {
        return Ok(None);
    };
    let mut command = Args::new();
    for _ in 0..count {
        let Some(length) = number(rest, b'$')? else {
            return Ok(None);
        };
        let Ok(arg) = take_string(rest, length) else {
            return Ok(None);
        };
        command.push(Bytes::copy_from_slice(arg));
    }
    if command.is_empty() {
        return Err(io::Error::other("a change is an empty command"));
    }
    Ok(Some(command))
}

fn malformed(error: &io::Error) -> CommandError {
    let message =
        format!("The source's replication stream cannot be read: {error}. Start the import again.");
    CommandError::new(Exit::Refused, message)
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use bytes::BytesMut;
    use tokio::{sync::Notify, time::Instant};

    use super::{Change, ChangeCopy, Copies, StaleKeys, Transaction};
    use crate::{feed::Feed, replica::Position, report::Report, target::args};

    fn stream(commands: &[&str]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for command in commands {
            let args: Vec<&str> = command.split(' ').collect();
            resp::encode_into(&args, &mut bytes);
        }
        bytes
    }

    /// Returns the next transaction, or `None` if its commands have not fully arrived.
    fn next(copy: &ChangeCopy<'_>, buffer: &mut BytesMut) -> Option<(Transaction, Position)> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let mut position = copy.position.borrow().clone();
        let next = async {
            let mut copies = Copies::new();
            let next = copy.next_transaction(buffer, &mut position, &mut copies);
            tokio::time::timeout(std::time::Duration::from_millis(20), next).await
        };
        let transaction = runtime.block_on(next).ok()?.unwrap();
        Some((transaction, position))
    }

    #[test]
    fn a_source_transaction_is_never_split() {
        let feed = Feed::new(&std::env::temp_dir());
        let report = Report::new(true);
        let stale = StaleKeys::default();
        let last_change = Cell::new(Instant::now());
        let copy = |only_database| ChangeCopy {
            stale: &stale,
            feed: &feed,
            report: &report,
            only_database,
            position: RefCell::default(),
            last_change: &last_change,
            copied: Notify::new(),
            has_read_counters: true,
            has_other_shards: false,
        };
        let all = ["select 2", "incr a", "ping", "multi", "select 3", "incr b", "flushall", "exec"];
        let whole = stream(&all);
        feed.push(&whole[..whole.len() - 1]).unwrap();
        assert!(next(&copy(None), &mut BytesMut::new()).is_none(), "the last byte is missing");

        feed.push(&whole).unwrap();
        let (transaction, position) = next(&copy(None), &mut BytesMut::new()).unwrap();
        let change = |(database, line): (u64, &str)| Change {
            database,
            command: args(&line.split(' ').collect::<Vec<_>>()),
        };
        assert_eq!(
            transaction.changes,
            [(2, "incr a"), (3, "incr b"), (0, "flushall")].map(change)
        );
        assert_eq!((position.offset, position.database), (whole.len() as u64, 3));

        feed.push(&whole).unwrap();
        let (transaction, _) = next(&copy(Some(2)), &mut BytesMut::new()).unwrap();
        assert_eq!(transaction.changes, [(2, "incr a"), (2, "flushdb")].map(change));
    }
}
