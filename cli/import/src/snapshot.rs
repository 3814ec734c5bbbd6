//! Copies a snapshot, from a server or a file.
//!
//! The snapshot is read twice. The first pass writes nothing: it detects corruption and reports the keys that cannot be
//! copied. The second pass writes the keys.

use bytes::Bytes;
use command::exit::{CommandError, CommandResult, Exit};
use rdb::snapshot::{Record, module_name};
use resp::Reply;
use tokio::sync::Mutex;

use crate::{
    change::Change,
    options::{Existing, RedisImportOptions},
    records::{Records, Snapshot},
    report::Report,
    target::{Args, args},
    value::{PART_BYTES, SourceValue, command, require_database},
    writer::Writer,
};

/// The maximum number of commands in a batch.
const COMMANDS_MAX: usize = 2000;

/// The placeholder for the position in the bookmark while the snapshot is still being copied.
pub(crate) const IN_SNAPSHOT: &str = "snapshot";

/// Copies a snapshot.
pub(crate) struct SnapshotCopy<'i, 'w> {
    pub(crate) snapshot: Snapshot<'i>,
    pub(crate) options: &'i RedisImportOptions,
    pub(crate) report: &'i Report,
    pub(crate) writer: &'i Mutex<Writer<'w>>,
    /// The only database to copy.
    pub(crate) only_database: Option<u64>,
    /// Keys that expired before this time are skipped. For a live source it is 0, because a later change may extend a
    /// key's lifetime.
    pub(crate) expired_before_ms: u64,
}

/// Commands that are sent together.
#[derive(Debug, Default)]
struct Batch {
    database: u64,
    commands: Vec<Args>,
    bytes: usize,
}

impl Batch {
    /// Adds a command, and returns true if the batch is now full.
    fn push(&mut self, command: Args) -> bool {
        self.bytes += command.iter().map(Bytes::len).sum::<usize>();
        self.commands.push(command);
        self.bytes >= PART_BYTES || self.commands.len() >= COMMANDS_MAX
    }

    fn take(&mut self) -> Vec<Args> {
        self.bytes = 0;
        std::mem::take(&mut self.commands)
    }
}

impl SnapshotCopy<'_, '_> {
    /// The first pass: validates the snapshot without writing anything.
    pub(crate) async fn check(&self) -> CommandResult<()> {
        let mut records = Records::open(self.snapshot).await?;
        let mut database = 0;
        while let Some((record, bytes)) = records.next().await? {
            match record {
                Record::Database(number) => database = number,
                Record::Function(code) => self.report.check_library(&code),
                Record::Module(id) => {
                    self.report.note(&format!(
                        "The data of the module {} is not copied.",
                        module_name(id)
                    ));
                }
                Record::Key { expires_ms, .. } if self.has_expired(expires_ms) => {
                    self.report.numbers.borrow_mut().expired += 1;
                }
                Record::Key { name, object, kind, .. } if self.is_wanted(database) => {
                    let value = decode(&records, database, kind, &bytes[object]);
                    let value = value.inspect(|value| self.report.observe(value));
                    let commands = value.and_then(|value| value.into_commands(&name, None));
                    self.report.record_check(database, &name, commands.err());
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// The second pass: writes the snapshot's keys and functions to the store.
    pub(crate) async fn copy(&self) -> CommandResult<()> {
        let mut records = Records::open(self.snapshot).await?;
        let mut batch = Batch::default();
        while let Some((record, bytes)) = records.next().await? {
            match record {
                Record::Database(number) => {
                    self.flush(&mut batch).await?;
                    batch.database = number;
                }
                Record::Function(code) => self.copy_function(code).await?,
                Record::Key { name, expires_ms, object, kind }
                    if self.is_wanted(batch.database) && !self.has_expired(expires_ms) =>
                {
                    let value = decode(&records, batch.database, kind, &bytes[object]);
                    // Skip a value that cannot be copied. The first pass has already reported it.
                    let Ok(commands) =
                        value.and_then(|value| value.into_commands(&name, expires_ms))
                    else {
                        continue;
                    };

                    // A small value needs a single `RESTORE`, which can be batched. A large value needs several
                    // commands.
                    match <[Args; 1]>::try_from(commands) {
                        Ok([restore]) => {
                            if batch.push(restore) {
                                self.flush(&mut batch).await?;
                            }
                        }
                        Err(parts) => self.copy_parts(batch.database, &name, parts).await?,
                    }
                }
                _ => {}
            }
        }
        self.flush(&mut batch).await
    }

    fn is_wanted(&self, database: u64) -> bool {
        self.only_database.is_none_or(|only| only == database)
    }

    fn has_expired(&self, expires_ms: Option<u64>) -> bool {
        expires_ms.is_some_and(|ms| ms < self.expired_before_ms)
    }

    async fn copy_function(&self, code: Bytes) -> CommandResult<()> {
        let mut command = args(&["function", "load"]);
        if self.options.existing == Existing::Replace {
            command.extend(args(&["replace"]));
        }
        command.push(code.clone());
        if let Some(text) = self.write(0, vec![command]).await? {
            self.report.skip_library(&code, text);
        }
        Ok(())
    }

    /// Sends the batched `RESTORE` commands, and reports the keys that the store rejects.
    async fn flush(&self, batch: &mut Batch) -> CommandResult<()> {
        if batch.commands.is_empty() {
            return Ok(());
        }
        let names: Vec<Bytes> = batch.commands.iter().map(|command| command[1].clone()).collect();
        let replies = self.writer.lock().await.restore(batch.database, batch.take()).await?;
        for (name, reply) in names.iter().zip(replies) {
            match reply {
                Reply::Error(text) => {
                    check_has_room(&text)?;
                    self.report.skip(batch.database, name, text);
                }
                _ => self.report.numbers.borrow_mut().keys += 1,
            }
        }
        self.report.show("keys are copied", 0);
        Ok(())
    }

    /// Copies a large value in parts. If a part fails, the incomplete key is deleted.
    async fn copy_parts(&self, database: u64, name: &Bytes, parts: Vec<Args>) -> CommandResult<()> {
        let mut batch = Batch::default();
        let count = parts.len();
        for (index, part) in parts.into_iter().enumerate() {
            if (batch.push(part) || index + 1 == count)
                && let Some(text) = self.write(database, batch.take()).await?
            {
                self.report.skip(database, name, text);
                return self.write(database, vec![command("del", name, [])]).await.map(drop);
            }
        }
        self.report.numbers.borrow_mut().keys += 1;
        self.report.show("keys are copied", 0);
        Ok(())
    }

    /// Executes commands exactly once. Returns the first error.
    async fn write(&self, database: u64, commands: Vec<Args>) -> CommandResult<Option<String>> {
        let changes: Vec<Change> =
            commands.into_iter().map(|command| Change { database, command }).collect();
        let losses = self.writer.lock().await.write(&changes, IN_SNAPSHOT).await?;
        Ok(losses.iter().flatten().next().map(ToString::to_string))
    }
}

fn decode(
    records: &Records<'_>,
    database: u64,
    kind: u8,
    object: &[u8],
) -> Result<SourceValue, String> {
    require_database(database)?;
    SourceValue::decode([&[kind], object].concat().into(), records.header.dialect())
}

/// Fails if an error reply means that the store is full. Continuing would only skip every remaining key.
pub(crate) fn check_has_room(text: &str) -> CommandResult<()> {
    let message = match text.split(' ').next() {
        Some("OOM") => format!(
            "The Redis-compatible store has reached its memory limit: {text} Raise it with CONFIG SET maxmemory, and \
             start the import again."
        ),
        Some("MISCONF") => format!(
            "The Redis-compatible store has no disk space left: {text} Free some space, and start the import again."
        ),
        _ => return Ok(()),
    };
    Err(CommandError::new(Exit::Refused, message))
}
