//! [`ScriptTrace`]: the commands that scripts execute, for `MONITOR` and for clients that cache what scripts have read.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::command::CommandArgs;

/// The limits of a trace: the number of commands, and the bytes of their arguments. Commands beyond these limits are
/// omitted.
const TRACE_MAX: (usize, usize) = (10_000, 1 << 20);

/// The commands that the scripts of a batch have executed.
///
/// ```text
/// bytes u32 | revision u64 | { database u8 | argument * } *
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScriptTrace {
    /// The log entry of the batch.
    pub revision: u64,
    /// The commands in their order, each with its database.
    pub calls: Vec<(u8, CommandArgs)>,
    bytes: usize,
}

impl ScriptTrace {
    pub(crate) fn new(revision: u64) -> Self {
        Self { revision, ..Self::default() }
    }

    pub(crate) fn add(&mut self, database: u8, args: &[Bytes]) {
        self.bytes = args.iter().fold(self.bytes, |sum, arg| sum.saturating_add(arg.len()));
        if self.calls.len() < TRACE_MAX.0 && self.bytes <= TRACE_MAX.1 {
            self.calls.push((database, CommandArgs(args.to_vec())));
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut trace = Writer::default();
        let mut writer = Writer::default();
        trace.put_u64(self.revision);
        for (database, call) in &self.calls {
            trace.put_u8(*database);
            call.encode(&mut trace);
        }
        writer.put_bytes(&trace.into_vec());
        writer.into_vec()
    }

    /// Splits the response to a batch with [`Batch::traces_scripts`](crate::Batch::traces_scripts) into the trace and
    /// the replies.
    ///
    /// # Errors
    /// If the response does not begin with a trace.
    pub fn split(response: Bytes) -> Result<(Self, Bytes), DecodeError> {
        let mut reader = Reader::new(response);
        let mut encoded = Reader::new(reader.take_bytes()?);
        let mut trace = Self::new(encoded.take_u64()?);
        while encoded.remaining() > 0 {
            trace.calls.push((encoded.take_u8()?, CommandArgs::decode(&mut encoded)?));
        }
        Ok((trace, reader.take_rest()))
    }
}
