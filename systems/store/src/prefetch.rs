//! Prefetches the keys of pipelined commands, as Redis and Valkey do. It changes no result and counts as no work.

use bytes::Bytes;
use kernel::tables::{KeyStart, PREFETCHED_KEYS_MAX};

use crate::{
    command::{Batch, CommandArgs},
    commands::{CommandSpec, lookup_command},
    keyspace::Keyspace,
    slots::scan_position,
    tables::KEYS,
};

/// With fewer keys, too few cache misses overlap to pay for a second search.
const KEYS_MIN: usize = 4;

/// Hashing a longer key twice costs more than its cache misses.
const KEY_BYTES_MAX: usize = 128;

impl Keyspace<'_> {
    /// Precedes the command `next` of a pipeline. If it begins a group, prefetches the first key of each command there.
    pub(crate) fn prefetch(&self, calls: &[CommandArgs], next: usize) {
        if next.is_multiple_of(PREFETCHED_KEYS_MAX) && calls.len() - next >= KEYS_MIN {
            self.prefetch_keys(
                &mut calls[next..].iter().take(PREFETCHED_KEYS_MAX).filter_map(first_key),
            );
        }
    }

    /// As [`Keyspace::prefetch`], for the clients of one entry whose pipelines are too short for that.
    pub(crate) fn prefetch_batches(&self, batches: &[Batch], next: usize) {
        if next.is_multiple_of(PREFETCHED_KEYS_MAX) && batches.len() - next >= KEYS_MIN {
            let group = batches[next..].iter().take(PREFETCHED_KEYS_MAX);
            let short = group.filter(|batch| batch.commands.len() < KEYS_MIN);
            self.prefetch_keys(&mut short.filter_map(|batch| first_key(batch.commands.first()?)));
        }
    }

    /// Precedes a command that has a key in each `step` of these arguments, and prefetches the first group of them.
    pub(crate) fn prefetch_args(&self, args: &[Bytes], step: usize) {
        if args.len() >= KEYS_MIN * step {
            self.prefetch_keys(&mut args.iter().step_by(step).map(|key| &key[..]));
        }
    }

    fn prefetch_keys(&self, keys: &mut dyn Iterator<Item = &[u8]>) {
        let (mut starts, mut count) = ([KeyStart::default(); PREFETCHED_KEYS_MAX], 0);
        let mut previous = None;
        for key in keys.take(PREFETCHED_KEYS_MAX) {
            if key.len() <= KEY_BYTES_MAX && previous.replace(key) != Some(key) {
                starts[count] = key_start(self.namespace(), key);
                count += 1;
            }
        }
        self.tables.prefetch(&starts[..count]);
    }
}

/// The argument that is usually the first key. A wrong guess only wastes time.
fn first_key(CommandArgs(args): &CommandArgs) -> Option<&[u8]> {
    let is_script = args.len() > 3 && lookup_command(&args[0])?.has(CommandSpec::RUNS_SCRIPT);
    args.get(if is_script { 3 } else { 1 }).map(|key| &key[..])
}

fn key_start(namespace: u8, key: &[u8]) -> KeyStart {
    let mut start = KeyStart::default();
    start[..2].copy_from_slice(&[KEYS.0, namespace]);
    start[2..10].copy_from_slice(&scan_position(key).to_be_bytes());
    start[10..].iter_mut().zip(key).for_each(|(target, byte)| *target = *byte);
    start
}

#[cfg(test)]
mod tests {
    use kernel::tables::full_key;

    use super::{KEYS, key_start};
    use crate::keyspace::row_key;

    #[test]
    fn the_prefetched_key_is_the_start_of_the_stored_one() {
        for key in [&b""[..], b"abc", b"a rather long key"] {
            let mut stored = full_key(KEYS, &row_key(3, key)).to_vec();
            stored.resize(16, 0);
            assert_eq!(key_start(3, key)[..], stored);
        }
    }
}
