//! [`Command`]: the commands of the state machine, as they are in the log.
//!
//! ```text
//! 1 u8 | batch           commands of one client, executed in one step
//! 2    | setting         a setting of the whole store
//! 3    | wall_ms u64     the wall clock
//! 4    | object u64 | number u32 | bytes    a chunk of an argument that a later batch uses
//! 5                      starts recording changed keys: changes.rs
//! 6    | batch *         batches of one or several clients, in their order; the reply is a list as well
//! 7    | report          address and subscriptions of a node: node_reports/, since format 7
//! 8    | ceiling         the memory that a node can spare for an entry: memory_meter.rs, since format 21
//!
//! batch    1 for RESP3 u8 | database u8 | flags u8: 1 transaction, 2 has permissions, 4 has a writer,
//!          8 traces its scripts
//!          { database u8 | revision u64 | key } *    watched keys; + 128 for a database: the key did not exist,
//!                                                    and revision is the last deletion in its bucket
//!          { argument * } *                          commands
//!          { command u32 | argument u32 | object u64 | chunks u32 } *    arguments that were sent in chunks;
//!                                                    argument 2^32 - 1: all commands, encoded as above
//!          { pattern } * | { pattern } *             what scripts can read and write, with flag 2, since format 6
//!          writer u64                                with flag 4, since format 7
//! ```

use alloc::vec::Vec;
use core::borrow::Borrow;

use bytes::Bytes;
use kernel::{DecodeError, MemoryCeiling, Reader, Wire, Writer};

use crate::{
    metadata::Setting, node_reports::NodeReport, permissions::Permissions, reply::ProtocolVersion,
};

/// The flags of a batch.
const IS_TRANSACTION: u8 = 1;
const HAS_PERMISSIONS: u8 = 1 << 1;
const HAS_WRITER: u8 = 1 << 2;
const TRACES_SCRIPTS: u8 = 1 << 3;

/// A log entry of the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Commands of one client, executed in one step.
    Batch(Batch),
    /// Changes a setting of the whole store.
    Configure(Setting),
    /// Sets the wall clock.
    Clock {
        /// Milliseconds since 1970.
        wall_ms: u64,
    },
    /// A chunk of an argument that is too long for one entry. It has no effect before a batch uses it.
    Chunk {
        /// The object id returned for the first chunk; 0 in the first chunk itself.
        object: u64,
        /// Its number, from 0.
        number: u32,
        /// Its bytes.
        bytes: Bytes,
    },
    /// A node has clients that cache values: changed keys are recorded for a while. The reply is the number of the
    /// first change that is recorded without a gap.
    Track,
    /// Batches of one or several clients. The reply is a list of their replies.
    Batches(Vec<Batch>),
    /// The address and the subscriptions of a node. The reply is 1 if the node has reported before, and 0 if it has to
    /// report all its subscriptions again. Allowed once the group writes [`NODES_REPORT`](crate::NODES_REPORT).
    Report(NodeReport),
    /// The memory that a node can spare for an entry. Allowed once the group writes
    /// [`CEILINGS`](crate::CEILINGS).
    Ceiling(MemoryCeiling),
}

/// Commands of one client, executed in one step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// The version of the protocol for the replies.
    pub version: ProtocolVersion,
    /// The database that is selected when the batch begins.
    pub database: u8,
    /// `MULTI` and `EXEC`: the replies are one list, or null if a watched key has changed.
    pub is_transaction: bool,
    /// `WATCH`: the keys that must not have changed.
    pub watched: Vec<WatchedKey>,
    /// The commands. If all of them were sent in chunks, this holds a single unnamed placeholder.
    pub commands: Vec<CommandArgs>,
    /// Arguments that were sent in chunks and are empty in `commands`.
    pub chunked_args: Vec<ChunkedArg>,
    /// What the scripts among the commands may access; everything if `None`. Allowed once the group writes
    /// [`CARRIES_PERMISSIONS`](crate::CARRIES_PERMISSIONS).
    pub permissions: Option<Permissions>,
    /// A number that identifies the client if it needs no invalidations for its own writes; 0 otherwise. Allowed once
    /// the group writes [`NODES_REPORT`](crate::NODES_REPORT).
    pub writer: u64,
    /// True if a [`ScriptTrace`](crate::ScriptTrace) precedes the replies. Allowed once the group writes
    /// [`NODES_REPORT`](crate::NODES_REPORT).
    pub traces_scripts: bool,
}

/// An argument that was sent in chunks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChunkedArg {
    /// The index of its command in the batch.
    pub command: u32,
    /// Its index in the command.
    pub argument: u32,
    /// The object id returned for the first chunk.
    pub object: u64,
    /// The number of chunks.
    pub chunks: u32,
}

impl ChunkedArg {
    /// The `command` that stands for all commands of the batch.
    pub const ALL: u32 = u32::MAX;
}

/// A command: its name, then its arguments.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandArgs(pub Vec<Bytes>);

/// The state of a key when a client began to watch it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchedKey {
    /// The key's database, plus [`WatchedKey::ABSENT`] if the key did not exist. In that case `revision` is the last
    /// entry that had removed a key from the same bucket.
    pub database: u8,
    /// Its name.
    pub key: Bytes,
    /// The log entry that last wrote the key; 0 if the key did not exist.
    pub revision: u64,
}

impl WatchedKey {
    /// Added to the database of a key that did not exist, since format 6.
    pub const ABSENT: u8 = 1 << 7;
}

impl Command {
    /// Encodes batches of several clients as one command, without copying them.
    #[must_use]
    pub fn encode_batches(batches: &[impl Borrow<Batch>]) -> Bytes {
        // The buffer is preallocated; otherwise the arguments would be copied each time it grows.
        const HEAD_BYTES: usize = 24;
        let bytes_of = |batch: &Batch| {
            HEAD_BYTES + size_of::<u32>() * batch.commands.len() + batch.args_bytes()
        };
        let bytes = batches.iter().map(Borrow::borrow).map(bytes_of).sum();
        let mut writer = Writer::with_capacity(bytes);
        match batches {
            [single] => {
                writer.put_u8(1);
                single.borrow().encode(&mut writer);
            }
            _ => {
                writer.put_u8(6);
                writer.put_count(batches.len());
                batches.iter().for_each(|batch| batch.borrow().encode(&mut writer));
            }
        }
        writer.into_bytes()
    }
}

impl Wire for Command {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Batch(batch) => {
                writer.put_u8(1);
                batch.encode(writer);
            }
            Self::Configure(setting) => {
                writer.put_u8(2);
                setting.encode(writer);
            }
            Self::Clock { wall_ms } => {
                writer.put_u8(3);
                writer.put_u64(*wall_ms);
            }
            Self::Chunk { object, number, bytes } => {
                writer.put_u8(4);
                writer.put_u64(*object);
                writer.put_u32(*number);
                writer.put_raw(bytes);
            }
            Self::Track => writer.put_u8(5),
            Self::Batches(batches) => {
                writer.put_u8(6);
                writer.put_list(batches);
            }
            Self::Report(report) => {
                writer.put_u8(7);
                report.encode(writer);
            }
            Self::Ceiling(ceiling) => {
                writer.put_u8(8);
                ceiling.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Batch(Batch::decode(reader)?)),
            2 => Ok(Self::Configure(Setting::decode(reader)?)),
            3 => Ok(Self::Clock { wall_ms: reader.take_u64()? }),
            4 => Ok(Self::Chunk {
                object: reader.take_u64()?,
                number: reader.take_u32()?,
                bytes: reader.take_rest(),
            }),
            5 => Ok(Self::Track),
            6 => Ok(Self::Batches(reader.take_list()?)),
            7 => Ok(Self::Report(NodeReport::decode(reader)?)),
            8 => Ok(Self::Ceiling(MemoryCeiling::decode(reader)?)),
            _ => Err(DecodeError("a known kind of command")),
        }
    }
}

impl Batch {
    /// The size of the arguments of all commands with their lengths, in bytes.
    #[must_use]
    pub fn args_bytes(&self) -> usize {
        self.commands.iter().flat_map(|command| &command.0).map(|arg| arg.len() + 4).sum()
    }
}

impl Wire for Batch {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(u8::from(self.version == ProtocolVersion::Resp3));
        writer.put_u8(self.database);
        let transaction = if self.is_transaction { IS_TRANSACTION } else { 0 };
        let permissions = if self.permissions.is_some() { HAS_PERMISSIONS } else { 0 };
        let client = if self.writer > 0 { HAS_WRITER } else { 0 };
        let trace = if self.traces_scripts { TRACES_SCRIPTS } else { 0 };
        writer.put_u8(transaction | permissions | client | trace);
        writer.put_list(&self.watched);
        writer.put_list(&self.commands);
        writer.put_list(&self.chunked_args);
        if let Some(permissions) = &self.permissions {
            permissions.encode(writer);
        }
        if self.writer > 0 {
            writer.put_u64(self.writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let version =
            if reader.take_u8()? == 0 { ProtocolVersion::Resp2 } else { ProtocolVersion::Resp3 };
        let database = reader.take_u8()?;
        let flags = reader.take_u8()?;
        Ok(Self {
            version,
            database,
            is_transaction: flags & IS_TRANSACTION != 0,
            watched: reader.take_list()?,
            commands: reader.take_list()?,
            chunked_args: reader.take_list()?,
            permissions: match flags & HAS_PERMISSIONS {
                0 => None,
                _ => Some(Permissions::decode(reader)?),
            },
            writer: if flags & HAS_WRITER == 0 { 0 } else { reader.take_u64()? },
            traces_scripts: flags & TRACES_SCRIPTS != 0,
        })
    }
}

impl Wire for ChunkedArg {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u32(self.command);
        writer.put_u32(self.argument);
        writer.put_u64(self.object);
        writer.put_u32(self.chunks);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            command: reader.take_u32()?,
            argument: reader.take_u32()?,
            object: reader.take_u64()?,
            chunks: reader.take_u32()?,
        })
    }
}

impl Wire for CommandArgs {
    fn encode(&self, writer: &mut Writer) {
        writer.put_count(self.0.len());
        self.0.iter().for_each(|arg| writer.put_bytes(arg));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let count = reader.take_u32()?;
        // Each argument has a four-byte length prefix, so the remaining bytes bound the allocation.
        let mut args = Vec::with_capacity((count as usize).min(reader.remaining() / 4));
        for _ in 0..count {
            args.push(reader.take_bytes()?);
        }
        if args.is_empty() {
            Err(DecodeError("at least the name of a command"))
        } else {
            Ok(Self(args))
        }
    }
}

impl Wire for WatchedKey {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.database);
        writer.put_u64(self.revision);
        writer.put_bytes(&self.key);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            database: reader.take_u8()?,
            revision: reader.take_u64()?,
            key: reader.take_bytes()?,
        })
    }
}

/// The first command of the first batch in an encoded [`Command`], without decoding the others.
pub(crate) fn first_command(data: &Bytes) -> Option<CommandArgs> {
    let mut reader = Reader::new(data.clone());
    match reader.take_u8().ok()? {
        1 => {}
        6 if reader.take_u32().ok()? > 0 => {}
        _ => return None,
    }
    reader.take(3, "the version, the database and the flags").ok()?;
    reader.take_list::<WatchedKey>().ok()?;
    reader.take_u32().ok().filter(|commands| *commands > 0)?;
    CommandArgs::decode(&mut reader).ok()
}

/// The kind of a command if this build does not know it.
pub(crate) fn unknown_kind(data: &Bytes) -> Option<u8> {
    data.first().copied().filter(|kind| !(1..=8).contains(kind))
}
