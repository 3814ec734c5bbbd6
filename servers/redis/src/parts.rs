//! [`Pipeline`]: the requests of a client that have arrived together and have no reply yet.
//!
//! ```text
//!   SET a 1, LRANGE b 0 9    MULTI, INCR c     EXEC           SELECT 1    INFO             GET d
//!   Commands                 Replies           Transaction    Replies     ServerCommand    Commands
//!   first batch              +OK +QUEUED       second batch   +OK         after the entry  third batch
//! ```

use std::{collections::VecDeque, time::Instant};

use bytes::Bytes;
use host_io::RequestError;
use kernel::ReadView;
use store::{
    CommandArgs,
    commands::{COMMAND_TABLE, CommandSpec},
};

use super::{stats::short_index_of, transaction::Transaction};

/// The maximum number of requests in a pipeline, and their maximum total size in bytes.
const PIPELINE_MAX: (usize, usize) = (1024, 512 << 10);

/// Requests in the order of their arrival. They are executed in one step: in one log entry, or on one read view.
#[derive(Debug, Default)]
pub(super) struct Pipeline {
    pub(super) parts: VecDeque<Part>,
    requests: usize,
    pub(super) bytes: usize,
    pub(super) has_writes: bool,
    pub(super) is_long_running: bool,
    /// True if no further request may join.
    pub(super) is_closed: bool,
    /// True if the store has refused the whole pipeline as too much for one step, so that each part runs as a separate
    /// step.
    pub(super) is_split: bool,
    /// When the pipeline first waited for more bytes.
    pub(super) waits_since: Option<Instant>,
    /// The view of a pipeline without writes, from its first read on.
    pub(super) view: Option<Result<ReadView, RequestError>>,
}

/// Consecutive requests that are executed in the same way.
#[derive(Debug)]
pub(super) struct Part {
    pub(super) database: u8,
    /// True if the client wants no replies (`CLIENT REPLY`).
    pub(super) is_muted: bool,
    pub(super) content: Content,
}

#[derive(Debug)]
pub(super) enum Content {
    Commands(Commands),
    /// An `EXEC`.
    Transaction(Box<Transaction>),
    /// The replies to `count` requests that needed only the connection.
    Replies {
        bytes: Vec<u8>,
        count: usize,
    },
    /// A command that the server executes once the requests before it have their replies.
    ServerCommand(&'static CommandSpec, Vec<Bytes>),
}

/// Commands, each with its index in the table.
#[derive(Debug, Default)]
pub(super) struct Commands {
    pub(super) calls: Vec<CommandArgs>,
    pub(super) indexes: Vec<u16>,
}

impl Commands {
    pub(super) fn push(&mut self, spec: &'static CommandSpec, args: Vec<Bytes>) {
        self.indexes.push(short_index_of(spec));
        self.calls.push(CommandArgs(args));
    }

    pub(super) fn specs(&self) -> impl Iterator<Item = &'static CommandSpec> {
        self.indexes.iter().map(|index| &COMMAND_TABLE[usize::from(*index)])
    }

    pub(super) fn has(&self, flags: u32) -> bool {
        self.specs().any(|spec| spec.has(flags))
    }
}

/// The size of a command in a log entry.
pub(super) fn bytes_of(args: &[Bytes]) -> usize {
    args.iter().map(|arg| arg.len() + 4).sum()
}

impl Part {
    /// The number of its requests.
    pub(super) const fn requests(&self) -> usize {
        match &self.content {
            Content::Commands(commands) => commands.indexes.len(),
            Content::Replies { count, .. } => *count,
            Content::Transaction(_) | Content::ServerCommand(..) => 1,
        }
    }

    /// True if it needs a log entry.
    pub(super) fn has_writes(&self) -> bool {
        match &self.content {
            Content::Commands(commands) => commands.has(CommandSpec::WRITE),
            Content::Transaction(transaction) => transaction.needs_store(),
            Content::Replies { .. } | Content::ServerCommand(..) => false,
        }
    }
}

impl Pipeline {
    pub(super) fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// True if another request of size `bytes` can join the pipeline.
    pub(super) fn has_room_for(&self, bytes: usize) -> bool {
        self.is_empty() || self.requests < PIPELINE_MAX.0 && self.bytes + bytes <= PIPELINE_MAX.1
    }

    /// Adds a command of the store.
    pub(super) fn add_command(
        &mut self,
        database: u8,
        is_muted: bool,
        spec: &'static CommandSpec,
        args: Vec<Bytes>,
    ) {
        self.count_request(bytes_of(&args));
        self.has_writes |= spec.has(CommandSpec::WRITE);
        self.is_long_running |= spec.has(CommandSpec::LONG_RUNNING);
        if let Some(last) = self.parts.back_mut()
            && (last.database, last.is_muted) == (database, is_muted)
            && let Content::Commands(commands) = &mut last.content
        {
            return commands.push(spec, args);
        }
        let mut commands = Commands::default();
        commands.push(spec, args);
        self.parts.push_back(Part { database, is_muted, content: Content::Commands(commands) });
    }

    /// Adds a request of size `bytes` as a separate part.
    pub(super) fn add_part(&mut self, part: Part, bytes: usize) {
        self.count_request(bytes);
        self.has_writes |= part.has_writes();
        self.parts.push_back(part);
    }

    /// Adds the reply to a request.
    pub(super) fn add_reply(&mut self, reply: &[u8]) {
        self.count_request(0);
        if let Some(Part { content: Content::Replies { bytes, count }, .. }) = self.parts.back_mut()
        {
            bytes.extend_from_slice(reply);
            *count += 1;
        } else {
            let content = Content::Replies { bytes: reply.to_vec(), count: 1 };
            self.parts.push_back(Part { database: 0, is_muted: false, content });
        }
    }

    const fn count_request(&mut self, bytes: usize) {
        self.requests += 1;
        self.bytes += bytes;
        self.is_closed |= self.bytes > PIPELINE_MAX.1;
    }

    /// Puts back parts that the store has refused as a whole, split into one part per command.
    pub(super) fn split(&mut self, refused: VecDeque<Part>) {
        self.is_split = true;
        self.is_long_running = true;
        self.has_writes = false;
        for part in refused {
            let database = part.database;
            let is_muted = part.is_muted;
            let Content::Commands(Commands { calls, indexes }) = part.content else {
                self.parts.push_back(part);
                continue;
            };
            for (call, index) in calls.into_iter().zip(indexes) {
                let content =
                    Content::Commands(Commands { calls: vec![call], indexes: vec![index] });
                self.parts.push_back(Part { database, is_muted, content });
            }
        }
    }

    /// Frees the read view, on another thread if that takes long.
    pub(super) fn release_view(&mut self) {
        if let Some(Ok(view)) = self.view.take()
            && view.is_slow_to_drop()
        {
            tokio::task::spawn_blocking(move || drop(view));
        }
    }

    /// Drops the requests. Returns how many of them expect a reply.
    pub(super) fn clear(&mut self) -> usize {
        self.release_view();
        let mut parts = std::mem::take(self).parts;
        let unanswered =
            parts.drain(..).filter(|part| !part.is_muted).map(|part| part.requests()).sum();
        // Keep a small allocation for the next pipeline to reuse.
        parts.shrink_to(4);
        self.parts = parts;
        unanswered
    }
}
