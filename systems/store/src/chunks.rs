//! Long arguments are sent in chunks, each as an entry of its own, before the batch that uses them. Chunks that no
//! batch uses are deleted after a while.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Reader};

use crate::{
    command::{ChunkedArg, CommandArgs},
    tables::{NODES, StoreTables},
    timers::{self, add_ms},
};

/// For how long chunks wait for their batch.
const CHUNK_TIMEOUT_MS: i64 = 60_000;

/// Stores a chunk, and returns the object to which the next chunks of the argument belong. `None` if the earlier chunks
/// are already deleted.
pub(crate) fn store_chunk(
    tables: &mut StoreTables<'_>,
    now: ClusterTime,
    (object, number): (u64, u32),
    bytes: &[u8],
) -> Result<Option<u64>, FatalError> {
    let object = if object == 0 { tables.new_object() } else { object };
    let deadline = add_ms(now, CHUNK_TIMEOUT_MS).expect("a minute from now is a valid time");
    if number == 0 {
        timers::add_chunk_timer(tables, deadline, object)?;
    } else if tables.get(NODES, &crate::tables::node_key(object, number - 1))?.is_none() {
        // They have expired.
        return Ok(None);
    }
    tables.put_part(object, number, bytes)?;
    Ok(Some(object))
}

/// Puts the arguments that were sent in chunks into their commands. `None` if chunks are missing.
pub(crate) fn reassemble(
    tables: &mut StoreTables<'_>,
    calls: &[CommandArgs],
    chunked_args: &[ChunkedArg],
) -> Result<Option<Vec<CommandArgs>>, FatalError> {
    let mut calls = calls.to_vec();
    for chunked in chunked_args {
        let mut bytes = Vec::new();
        for number in 0..chunked.chunks {
            match tables.get(NODES, &crate::tables::node_key(chunked.object, number))? {
                Some(chunk) => bytes.extend_from_slice(&chunk),
                None => return Ok(None),
            }
        }
        tables.mark_garbage(chunked.object)?;
        if chunked.argument == ChunkedArg::ALL {
            tables.budget().reserve(kernel::tables::coding_cost(bytes.len()))?;
            match Reader::new(Bytes::from(bytes)).take_list() {
                Ok(all) => calls = all,
                Err(_) => return Ok(None),
            }
            continue;
        }
        let call = usize::try_from(chunked.command).ok().and_then(|call| calls.get_mut(call));
        let arg = usize::try_from(chunked.argument)
            .ok()
            .zip(call)
            .and_then(|(chunked, call)| call.0.get_mut(chunked));
        match arg {
            Some(arg) => *arg = Bytes::from(bytes),
            None => return Ok(None),
        }
    }
    Ok(Some(calls))
}
