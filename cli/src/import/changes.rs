//! Copies the changes that follow the snapshot.
//!
//! They arrive as commands: those of clients, made deterministic, so that a relative time has become a date, and a
//! script has become the writes that it made. Each transaction on the target stores the position behind its last
//! command.

use std::{
    cell::{Cell, RefCell},
    io,
};

use bytes::{Buf, Bytes, BytesMut};
use store::{DATABASES, VALUE_BYTES_MAX, commands::lookup_command};
use tokio::{sync::Notify, time::Instant};

use super::{
    feed::Feed,
    replica::Position,
    reply::{Reply, parse_number, take_line, take_string},
    report::Report,
    snapshot::out_of_memory,
    target::{Args, Target, args},
};
use crate::exit::{CommandError, CommandResult, Exit};

/// How many bytes and commands a transaction has at most, unless the source has sent more as one transaction.
const TRANSACTION_MAX: (usize, usize) = (1 << 20, 1000);

/// Copies changes, and says how far.
pub(super) struct ChangeCopy<'i> {
    pub(super) feed: &'i Feed,
    pub(super) report: &'i Report,
    pub(super) only_database: Option<u64>,
    /// Behind the last change that was copied.
    pub(super) position: RefCell<Position>,
    /// When the last change was copied that was no sign of life.
    pub(super) last_change: Cell<Instant>,
    /// Wakes those who wait for a position.
    pub(super) copied: Notify,
}

/// Commands for one transaction.
#[derive(Debug, Default)]
struct Transaction {
    commands: Vec<Args>,
    bytes: usize,
    /// The database that its last command selected.
    selected: Option<u64>,
    /// Changes of the source, without the commands that select a database.
    changes: u64,
}

impl ChangeCopy<'_> {
    /// Copies changes until there is an error. `buffer` has what was read already.
    pub(super) async fn run(&self, target: &mut Target, mut buffer: BytesMut) -> CommandResult<()> {
        loop {
            let mut position = self.position.borrow().clone();
            let transaction = self.next_transaction(&mut buffer, &mut position).await?;
            let replies = target.transact(&transaction.commands, &position.to_text()).await?;
            for (command, reply) in transaction.commands.iter().zip(replies) {
                match reply {
                    Reply::Error(text) if text.starts_with("OOM") => {
                        return Err(out_of_memory(&text));
                    }
                    Reply::Error(text) => self.skip(position.database, command, &text),
                    _ => {}
                }
            }
            self.report.numbers.borrow_mut().changes += transaction.changes;
            if transaction.changes > 0 {
                self.last_change.set(Instant::now());
            }
            self.report.show("keys are copied", self.feed.waiting());
            self.position.replace(position);
            self.copied.notify_waiters();
        }
    }

    /// Waits until all changes up to an offset are copied.
    pub(super) async fn wait_for(&self, offset: u64) {
        loop {
            let copied = self.copied.notified();
            if self.position.borrow().offset >= offset {
                return;
            }
            copied.await;
        }
    }

    /// Collects the commands that have arrived, and waits for the first one.
    async fn next_transaction(
        &self,
        buffer: &mut BytesMut,
        position: &mut Position,
    ) -> CommandResult<Transaction> {
        let (mut transaction, mut is_open, mut has_read) = (Transaction::default(), false, false);
        loop {
            let is_full = transaction.bytes >= TRANSACTION_MAX.0
                || transaction.commands.len() >= TRANSACTION_MAX.1;
            if is_full && !is_open {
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
                        _ => self.add(&mut transaction, position.database, command),
                    }
                }
                // What has arrived is copied, unless the source's transaction is not complete.
                None if has_read && !is_open => {
                    if !self.feed.read_now(buffer)? {
                        return Ok(transaction);
                    }
                }
                None => self.feed.read(buffer).await?,
            }
        }
    }

    fn add(&self, transaction: &mut Transaction, database: u64, mut command: Args) {
        if self.only_database.is_some_and(|only| only != database) {
            // Everything includes the database that is copied.
            if !command[0].eq_ignore_ascii_case(b"flushall") {
                return;
            }
        }
        let database = self.only_database.unwrap_or(database);
        if self.only_database.is_some() && command[0].eq_ignore_ascii_case(b"flushall") {
            command[0] = Bytes::from("flushdb");
        }
        if database >= u64::from(DATABASES) {
            let reason = format!("the replicated store has the databases 0 to {}", DATABASES - 1);
            return self.skip(database, &command, &reason);
        }
        if command.iter().any(|arg| arg.len() as u64 > VALUE_BYTES_MAX) {
            let reason = format!("it has a value of more than {} MiB", VALUE_BYTES_MAX >> 20);
            return self.skip(database, &command, &reason);
        }
        if transaction.selected != Some(database) {
            transaction.selected = Some(database);
            transaction.commands.push(args(&["select", &database.to_string()]));
        }
        transaction.bytes += command.iter().map(Bytes::len).sum::<usize>();
        transaction.changes += 1;
        transaction.commands.push(command);
    }

    /// Reports a change that cannot be copied, with the first key that it affects.
    fn skip(&self, database: u64, command: &Args, reason: &str) {
        let keys = lookup_command(&command[0]).map(|spec| spec.keys_in(command));
        let key = keys.unwrap_or_default().first().copied().or_else(|| command.get(1));
        let name = String::from_utf8_lossy(&command[0]).to_uppercase();
        let key = key.cloned().unwrap_or_default();
        self.report.skip(database, &key, format!("{name} was not copied: {reason}"));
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

fn parse_command(rest: &mut &[u8]) -> io::Result<Option<Args>> {
    let number = |rest: &mut &[u8], kind: u8| -> io::Result<Option<usize>> {
        let Ok(line) = take_line(rest) else {
            return Ok(None);
        };
        let number = line.strip_prefix(&[kind]).map(parse_number).transpose()?;
        let number = number.and_then(|number| usize::try_from(number).ok());
        number.map(Some).ok_or_else(|| io::Error::other("a change is no command"))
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
        format!("The changes of the source cannot be read: {error}. Start the import again.");
    CommandError::new(Exit::Refused, message)
}

#[cfg(test)]
mod tests {
    use std::cell::{Cell, RefCell};

    use bytes::BytesMut;
    use tokio::{sync::Notify, time::Instant};

    use super::{ChangeCopy, Transaction};
    use crate::import::{feed::Feed, replica::Position, report::Report, target::args};

    fn stream(commands: &[&str]) -> Vec<u8> {
        let mut bytes = Vec::new();
        for command in commands {
            let args: Vec<&str> = command.split(' ').collect();
            bytes.extend(format!("*{}\r\n", args.len()).into_bytes());
            args.iter()
                .for_each(|arg| bytes.extend(format!("${}\r\n{arg}\r\n", arg.len()).into_bytes()));
        }
        bytes
    }

    /// The next transaction, if what has arrived is complete.
    fn next(copy: &ChangeCopy<'_>, buffer: &mut BytesMut) -> Option<(Transaction, Position)> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let mut position = copy.position.borrow().clone();
        let next = async {
            let next = copy.next_transaction(buffer, &mut position);
            tokio::time::timeout(std::time::Duration::from_millis(20), next).await
        };
        let transaction = runtime.block_on(next).ok()?.unwrap();
        Some((transaction, position))
    }

    #[test]
    fn a_transaction_of_the_source_stays_whole() {
        let (feed, report) = (Feed::new(&std::env::temp_dir()), Report::new(true));
        let copy = |only_database| ChangeCopy {
            feed: &feed,
            report: &report,
            only_database,
            position: RefCell::default(),
            last_change: Cell::new(Instant::now()),
            copied: Notify::new(),
        };
        let all = ["select 2", "incr a", "ping", "multi", "select 3", "incr b", "flushall", "exec"];
        let whole = stream(&all);
        feed.push(&whole[..whole.len() - 1]).unwrap();
        assert!(next(&copy(None), &mut BytesMut::new()).is_none(), "the last byte is missing");
        feed.push(&whole).unwrap();
        let (transaction, position) = next(&copy(None), &mut BytesMut::new()).unwrap();
        let expected = ["select 2", "incr a", "select 3", "incr b", "flushall"];
        let split = |line: &&str| args(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(transaction.commands, expected.iter().map(split).collect::<Vec<_>>());
        assert_eq!((position.offset, position.database), (whole.len() as u64, 3));
        feed.push(&whole).unwrap();
        let (transaction, _) = next(&copy(Some(2)), &mut BytesMut::new()).unwrap();
        let expected = ["select 2", "incr a", "flushdb"];
        assert_eq!(transaction.commands, expected.iter().map(split).collect::<Vec<_>>());
    }
}
