//! [`Records`]: reads a snapshot that has arrived completely, record by record, and verifies its checksum.

use std::ops::Range;

use bytes::{Buf, Bytes, BytesMut};
use command::exit::{CommandError, CommandResult, Exit};
use rdb::snapshot::{self, CHECKSUM_BYTES, HEADER_BYTES, Header, Record};
use tokio::task::yield_now;

use crate::{connection::MARK_BYTES, feed::Feed};

/// A snapshot at the beginning of a feed.
#[derive(Clone, Copy)]
pub(crate) struct Snapshot<'s> {
    pub(crate) feed: &'s Feed,
    pub(crate) bytes: u64,
    /// The name of the file, or the address of the server.
    pub(crate) name: &'s str,
    pub(crate) is_file: bool,
}

/// One pass over a snapshot.
pub(crate) struct Records<'s> {
    snapshot: Snapshot<'s>,
    pub(crate) header: Header,
    /// The byte range of the snapshot that has not been loaded into the buffer yet.
    unread: Range<u64>,
    buffer: BytesMut,
    checksum: u64,
}

impl<'s> Records<'s> {
    pub(crate) async fn open(snapshot: Snapshot<'s>) -> CommandResult<Self> {
        let unread = 0..snapshot.bytes;
        let mut records = Self {
            snapshot,
            header: Header::REDIS_5,
            unread,
            buffer: BytesMut::new(),
            checksum: 0,
        };
        let header = Header::parse(&records.take(HEADER_BYTES).await?);
        records.header = header
            .ok_or_else(|| records.error("does not begin with REDIS or VALKEY and a version."))?;
        Ok(records)
    }

    /// How many bytes were read.
    pub(crate) fn offset(&self) -> u64 {
        self.unread.start - self.buffer.len() as u64
    }

    /// The next record with its bytes; `None` at the end of an intact snapshot.
    pub(crate) async fn next(&mut self) -> CommandResult<Option<(Record, Bytes)>> {
        loop {
            match snapshot::next_record(&self.buffer, self.header.dialect()) {
                Ok((record, length)) => {
                    let bytes = self.take(length).await?;
                    if record == Record::End {
                        return self.check_end().await.map(|()| None);
                    }
                    return Ok(Some((record, bytes)));
                }
                // Parsing restarts at the beginning of the record, so doubling the buffer keeps the total work linear.
                Err(rdb::Error::Incomplete) if !self.unread.is_empty() => {
                    self.fill(self.buffer.len() * 2 + 1).await?;
                }
                Err(error) => return Err(self.unreadable(error)),
            }
        }
    }

    async fn check_end(&mut self) -> CommandResult<()> {
        let expected = self.checksum;
        // With `rdbchecksum no`, the checksum is 0.
        if self.header.has_checksum()
            && ![0, expected].contains(&self.take(CHECKSUM_BYTES).await?.get_u64_le())
        {
            return Err(self.error("is damaged: its checksum does not match its content."));
        }

        // Accept an EOF marker after the snapshot, because `redis-cli --rdb -` includes the marker in its output.
        self.fill(MARK_BYTES + 1).await?;
        let is_mark =
            self.buffer.len() == MARK_BYTES && self.buffer.iter().all(u8::is_ascii_hexdigit);
        if self.buffer.is_empty() || is_mark {
            return Ok(());
        }
        Err(self.error(&format!(
            "has more data after the snapshot, which ends at byte {}. If it is an append-only file, load it into \
             Redis and import that server.",
            self.offset()
        )))
    }

    /// Reads until the buffer holds `length` bytes or the snapshot ends.
    async fn fill(&mut self, length: usize) -> CommandResult<()> {
        while self.buffer.len() < length && !self.unread.is_empty() {
            self.unread.start += self.snapshot.feed.peek(self.unread.clone(), &mut self.buffer)?;
            // Let the tasks that receive changes and signals run.
            yield_now().await;
        }
        Ok(())
    }

    async fn take(&mut self, length: usize) -> CommandResult<Bytes> {
        self.fill(length).await?;
        if self.buffer.len() < length {
            return Err(self.unreadable(rdb::Error::Incomplete));
        }
        let bytes = self.buffer.split_to(length).freeze();
        self.checksum = rdb::crc64(self.checksum, &bytes);
        Ok(bytes)
    }

    fn unreadable(&self, error: rdb::Error) -> CommandError {
        let offset = self.offset();
        let version = self.header.version;
        self.error(&match error {
            rdb::Error::Incomplete => format!("is truncated or damaged: the record at byte {offset} is incomplete."),
            rdb::Error::Unsupported(_) => format!(
                "(RDB version {version}) cannot be read from byte {offset} on: {error}. If the snapshot is not \
                 damaged, use --method scan to copy the other keys from the running server."
            ),
            _ => format!("is damaged at byte {offset}: {error}."),
        })
    }

    fn error(&self, predicate: &str) -> CommandError {
        let Snapshot { name, is_file, .. } = self.snapshot;
        if is_file {
            CommandError::usage(format!("{name} {predicate}"))
        } else {
            CommandError::new(Exit::Refused, format!("The snapshot of {name} {predicate}"))
        }
    }
}
