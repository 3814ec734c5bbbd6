//! Copies the snapshot that the source sends at the beginning.
//!
//! A key is copied as its payload, without decoding it (`RESTORE`). A large collection is copied in parts, so that no
//! single step takes long.

use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use rdb::{
    Value,
    snapshot::{self, CHECKSUM_BYTES, HEADER_BYTES, Record},
};
use store::{DATABASES, VALUE_BYTES_MAX};
use tokio::{sync::Mutex, time::timeout};

use super::{
    change::Change,
    feed::Feed,
    libraries::first_line,
    reply::Reply,
    report::Report,
    target::{Args, args},
    writer::Writer,
};
use crate::exit::{CommandError, CommandResult, Exit};

/// How many bytes are copied in one step, and how many keys.
const BATCH_MAX: (usize, usize) = (1 << 20, 2000);

/// Larger objects are copied in parts.
const OBJECT_BYTES_MAX: usize = 1 << 20;

/// While an object arrives slowly, it is measured again after such a pause.
const PAUSE: Duration = Duration::from_millis(50);

/// The position of an import that has not copied the whole snapshot.
pub(super) const IN_SNAPSHOT: &str = "snapshot";

/// Copies a snapshot.
pub(super) struct SnapshotCopy<'i, 'w> {
    pub(super) feed: &'i Feed,
    pub(super) report: &'i Report,
    /// `None` for a dry run.
    writer: Option<&'i Mutex<Writer<'w>>>,
    /// The only database to copy.
    pub(super) only_database: Option<u64>,
    /// Replaces libraries of functions that exist already.
    pub(super) replaces_functions: bool,
    buffer: BytesMut,
    checksum: u64,
    database: u64,
    batch: Batch,
}

/// Commands that are sent together, and the key to which each belongs.
#[derive(Debug, Default)]
struct Batch {
    commands: Vec<Args>,
    names: Vec<Bytes>,
    bytes: usize,
}

impl<'i, 'w> SnapshotCopy<'i, 'w> {
    pub(super) fn new(
        feed: &'i Feed,
        report: &'i Report,
        writer: Option<&'i Mutex<Writer<'w>>>,
    ) -> Self {
        Self {
            feed,
            report,
            writer,
            only_database: None,
            replaces_functions: false,
            buffer: BytesMut::new(),
            checksum: 0,
            database: 0,
            batch: Batch::default(),
        }
    }

    /// Waits for the beginning of the snapshot, and checks that its version can be read.
    pub(super) async fn read_header(&mut self) -> CommandResult<()> {
        let header = self.take(HEADER_BYTES).await?;
        let header = header.first_chunk().expect("so many bytes were taken");
        snapshot::check_header(header).map_err(malformed)
    }

    /// Copies everything behind the header. Returns what has arrived behind the snapshot.
    pub(super) async fn run(mut self) -> CommandResult<BytesMut> {
        loop {
            let (record, bytes) = self.next_record().await?;
            match record {
                Record::Database(number) => {
                    self.flush().await?;
                    self.database = number;
                }
                Record::Sizes { keys } if self.is_wanted() => {
                    self.report.numbers.borrow_mut().keys_total += keys;
                }
                Record::Function(code) => self.copy_function(code).await?,
                Record::Key { name, expires_ms, object, kind } if self.is_wanted() => {
                    self.copy_key(name, expires_ms, (kind, bytes.slice(object))).await?;
                }
                Record::End => break,
                Record::Sizes { .. } | Record::Key { .. } | Record::Other => {}
            }
        }
        self.flush().await?;
        let expected = self.checksum;
        let checksum = self.take(CHECKSUM_BYTES).await?.get_u64_le();
        if checksum != 0 && checksum != expected {
            return Err(malformed(rdb::Error::Malformed("the checksum is that of the content")));
        }
        Ok(self.buffer)
    }

    fn is_wanted(&self) -> bool {
        self.only_database.is_none_or(|only| only == self.database)
    }

    async fn take(&mut self, length: usize) -> CommandResult<Bytes> {
        while self.buffer.len() < length {
            self.feed.read(&mut self.buffer).await?;
        }
        let bytes = self.buffer.split_to(length).freeze();
        self.checksum = rdb::crc64(self.checksum, &bytes);
        Ok(bytes)
    }

    /// The next record with its bytes.
    async fn next_record(&mut self) -> CommandResult<(Record, Bytes)> {
        loop {
            match snapshot::next_record(&self.buffer) {
                Ok((record, length)) => return Ok((record, self.take(length).await?)),
                Err(rdb::Error::Incomplete) => {}
                Err(error) => return Err(malformed(error)),
            }
            // An object is measured from its beginning. Waiting for twice the bytes keeps the work linear.
            let enough = self.buffer.len() * 2;
            self.feed.read(&mut self.buffer).await?;
            while self.buffer.len() < enough {
                match timeout(PAUSE, self.feed.read(&mut self.buffer)).await {
                    Ok(read) => read?,
                    Err(_) => break,
                }
            }
        }
    }

    async fn copy_function(&mut self, code: Bytes) -> CommandResult<()> {
        self.report.numbers.borrow_mut().functions += 1;
        let Some(writer) = self.writer else {
            return Ok(());
        };
        let mut command = args(&["function", "load"]);
        if self.replaces_functions {
            command.extend(args(&["replace"]));
        }
        command.push(code.clone());
        let change = Change { database: 0, command };
        if let Some(text) = writer.lock().await.write(&[change], IN_SNAPSHOT).await?.remove(0) {
            self.report.numbers.borrow_mut().functions -= 1;
            self.report.skip(0, first_line(&code), text);
        }
        Ok(())
    }

    async fn copy_key(
        &mut self,
        name: Bytes,
        expires_ms: Option<u64>,
        (kind, object): (u8, Bytes),
    ) -> CommandResult<()> {
        if self.database >= u64::from(DATABASES) {
            let reason = format!("the replicated store has the databases 0 to {}", DATABASES - 1);
            self.report.skip(self.database, &name, reason);
            return Ok(());
        }
        if self.writer.is_none() || object.len() > OBJECT_BYTES_MAX {
            return self.copy_decoded(name, expires_ms, (kind, object)).await;
        }
        let expires = expires_ms.unwrap_or(0).to_string();
        let payload = Bytes::from(snapshot::payload(kind, &object));
        let mut command = args(&["restore"]);
        command.extend([name.clone(), expires.into(), payload]);
        command.extend(args(&["replace", "absttl"]));
        self.batch.bytes += command.iter().map(Bytes::len).sum::<usize>();
        self.batch.commands.push(command);
        self.batch.names.push(name);
        if self.batch.bytes >= BATCH_MAX.0 || self.batch.commands.len() >= BATCH_MAX.1 {
            self.flush().await?;
        }
        Ok(())
    }

    /// Sends the keys that wait.
    async fn flush(&mut self) -> CommandResult<()> {
        let Batch { commands, names, .. } = std::mem::take(&mut self.batch);
        let Some(writer) = self.writer.filter(|_| !commands.is_empty()) else {
            return Ok(());
        };
        let replies = writer.lock().await.restore(self.database, commands).await?;
        for (name, reply) in names.iter().zip(replies) {
            match reply {
                Reply::Error(text) if text.starts_with("OOM") => return Err(out_of_memory(&text)),
                Reply::Error(text) => self.report.skip(self.database, name, text),
                _ => self.report.numbers.borrow_mut().keys += 1,
            }
        }
        self.report.show("keys are copied", self.feed.waiting());
        Ok(())
    }

    /// Decodes an object, and copies it by ordinary commands. In a dry run it is only checked.
    async fn copy_decoded(
        &mut self,
        name: Bytes,
        expires_ms: Option<u64>,
        (kind, object): (u8, Bytes),
    ) -> CommandResult<()> {
        let content = Bytes::from([&[kind][..], &object].concat());
        let commands = match rdb::decode(&content, usize::MAX) {
            Ok(value) => commands_for(&name, expires_ms, &value, (kind, &object)),
            Err(error) => Err(error.to_string()),
        };
        let commands = match commands {
            Ok(commands) => commands,
            Err(reason) => {
                self.report.skip(self.database, &name, reason);
                return Ok(());
            }
        };
        self.flush().await?;
        if let Some(writer) = self.writer {
            let (mut writer, database) = (writer.lock().await, self.database);
            for command in commands {
                if let Some(text) =
                    writer.write(&[Change { database, command }], IN_SNAPSHOT).await?.remove(0)
                {
                    self.report.skip(database, &name, text);
                    let command = vec!["del".into(), name];
                    return writer
                        .write(&[Change { database, command }], IN_SNAPSHOT)
                        .await
                        .map(drop);
                }
            }
        }
        self.report.numbers.borrow_mut().keys += 1;
        self.report.show("keys are copied", self.feed.waiting());
        Ok(())
    }
}

/// The commands that create a value. The error is why the store cannot have it.
fn commands_for(
    name: &Bytes,
    expires_ms: Option<u64>,
    value: &Value,
    (kind, object): (u8, &Bytes),
) -> Result<Vec<Args>, String> {
    let (command, items): (&str, Vec<Bytes>) = match value {
        Value::String(text) => ("set", vec![text.clone()]),
        Value::List(items) => ("rpush", items.clone()),
        Value::Set(members) => ("sadd", members.clone()),
        Value::Hash(pairs) => (
            "hset",
            pairs.iter().flat_map(|(field, value)| [field.clone(), value.clone()]).collect(),
        ),
        Value::SortedSet(members) => {
            let pair = |(member, score): &(Bytes, f64)| {
                [Bytes::from(store::reply::float(*score)), member.clone()]
            };
            ("zadd", members.iter().flat_map(pair).collect())
        }
        Value::Stream(_) => ("restore", Vec::new()),
    };
    let limit = |length: usize, what: &str| {
        if length as u64 <= VALUE_BYTES_MAX {
            return Ok(());
        }
        let (mib, most) = (length >> 20, VALUE_BYTES_MAX >> 20);
        Err(format!("{what} of {mib} MiB, and the replicated store accepts up to {most} MiB"))
    };
    if let Value::Stream(_) = value {
        limit(object.len(), "a stream")?;
        let payload = Bytes::from(snapshot::payload(kind, object));
        let expires = Bytes::from(expires_ms.unwrap_or(0).to_string());
        let mut restore = vec!["restore".into(), name.clone(), expires, payload];
        restore.extend(args(&["replace", "absttl"]));
        return Ok(vec![restore]);
    }
    items.iter().try_for_each(|item| limit(item.len(), "a value"))?;
    let mut commands = vec![vec!["del".into(), name.clone()]];
    let (mut part, mut bytes) = (Vec::new(), 0);
    // Fields and scores are in front of what belongs to them, so a part has an even number of items.
    for pair in items.chunks(2) {
        bytes += pair.iter().map(Bytes::len).sum::<usize>() + 16;
        part.extend_from_slice(pair);
        if bytes >= OBJECT_BYTES_MAX {
            commands.push(with_items(command, name, &mut part));
            bytes = 0;
        }
    }
    if !part.is_empty() {
        commands.push(with_items(command, name, &mut part));
    }
    if let Some(ms) = expires_ms {
        commands.push(vec!["pexpireat".into(), name.clone(), ms.to_string().into()]);
    }
    Ok(commands)
}

fn with_items(command: &str, name: &Bytes, items: &mut Vec<Bytes>) -> Args {
    let mut all = vec![Bytes::copy_from_slice(command.as_bytes()), name.clone()];
    all.append(items);
    all
}

fn malformed(error: rdb::Error) -> CommandError {
    let message =
        format!("The snapshot of the source cannot be read: {error}. Start the import again.");
    CommandError::new(Exit::Refused, message)
}

pub(super) fn out_of_memory(text: &str) -> CommandError {
    let message = format!(
        "The replicated store has reached its memory limit: {text} Raise it with CONFIG SET maxmemory, and start the \
         import again."
    );
    CommandError::new(Exit::Refused, message)
}
