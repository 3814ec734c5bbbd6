//! Prefetches the keys of pipelined commands, as Redis and Valkey do. Prefetching changes no result and does not count
//! as work.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::tables::{KeyGroup, PREFETCHED_KEYS_MAX};

use crate::{
    command::{Batch, CommandArgs},
    commands::{CommandSpec, lookup_command},
    keyspace::{Keyspace, push_row_key},
    tables::KEYS,
};

/// The fewest keys that are prefetched. With fewer, too few cache misses overlap to pay for a second search.
const KEYS_MIN: usize = 4;

/// The longest key that is prefetched. Hashing a longer key twice costs more than its cache misses.
const KEY_BYTES_MAX: usize = 128;

const USUAL_ROW_KEY_BYTES: usize = 32;

impl Keyspace<'_> {
    /// Called before command `next` of a pipeline. If that command begins a group, prefetches the first key of each
    /// command in the group.
    pub(crate) fn prefetch(&self, calls: &[CommandArgs], next: usize) {
        if next.is_multiple_of(PREFETCHED_KEYS_MAX) && calls.len() - next >= KEYS_MIN {
            self.prefetch_keys(
                &mut calls[next..].iter().take(PREFETCHED_KEYS_MAX).filter_map(first_key),
            );
        }
    }

    /// Like [`Keyspace::prefetch`], but across the batches of one entry whose pipelines are too short to be prefetched
    /// on their own.
    pub(crate) fn prefetch_batches(&self, batches: &[Batch], next: usize) {
        if next.is_multiple_of(PREFETCHED_KEYS_MAX) && batches.len() - next >= KEYS_MIN {
            let group = batches[next..].iter().take(PREFETCHED_KEYS_MAX);
            let short = group.filter(|batch| batch.commands.len() < KEYS_MIN);
            self.prefetch_keys(&mut short.filter_map(|batch| first_key(batch.commands.first()?)));
        }
    }

    /// Called before a command in which every `step`th argument is a key. Prefetches the first group of these keys.
    pub(crate) fn prefetch_args(&self, args: &[Bytes], step: usize) {
        if args.len() >= KEYS_MIN * step {
            self.prefetch_keys(&mut args.iter().step_by(step).map(|key| &key[..]));
        }
    }

    fn prefetch_keys(&self, keys: &mut dyn Iterator<Item = &[u8]>) {
        let mut rows = Vec::with_capacity(PREFETCHED_KEYS_MAX * USUAL_ROW_KEY_BYTES);
        let mut ends = [0; 1 + PREFETCHED_KEYS_MAX];
        let mut count = 0;
        let mut previous = None;
        for key in keys.take(PREFETCHED_KEYS_MAX) {
            if key.len() <= KEY_BYTES_MAX && previous.replace(key) != Some(key) {
                rows.push(KEYS.0);
                push_row_key(&mut rows, self.namespace(), key);
                count += 1;
                ends[count] = rows.len();
            }
        }
        let full_keys = ends[..=count].windows(2).map(|ends| &rows[ends[0]..ends[1]]);
        self.tables.prefetch(&mut KeyGroup::new(full_keys));
    }
}

/// The argument that is usually the first key. A wrong guess only wastes time.
fn first_key(CommandArgs(args): &CommandArgs) -> Option<&[u8]> {
    let is_script = args.len() > 3 && lookup_command(&args[0])?.has(CommandSpec::RUNS_SCRIPT);
    args.get(if is_script { 3 } else { 1 }).map(|key| &key[..])
}
