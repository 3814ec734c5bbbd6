//! [`Manifest`]: the list of the runs, and the rules that start merges.
//!
//! ```text
//! manifest   table u8 | digest u128 | digest of the main tree u128 | stored bytes u64 | count u32 | run * | XXH3 u64
//! run        number u64 | level u8 | keys u64 | target u64: 0 for none, 2^64 - 1 for the main tree, or a run
//! ```

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use bytes::Bytes;
use kernel::{
    DecodeError, Reader, TableId, Writer,
    tables::{pair_bytes, pair_hash},
};
use xxhash_rust::xxh3::xxh3_64;

use crate::key_filter::{BloomFilter, KEYS_PER_WORD};

/// This many runs of one level are merged into one run of the next level. A pair is written once for each level.
pub(super) const FANOUT: usize = 16;

/// After a flush, a merge usually writes this percentage of the flush's size. It then ends before the next merge of its
/// kind is due.
const MERGE_PERCENT: u64 = 200;

/// When merges begin, and how fast they proceed. Merging later writes less, but takes more space, and a scan has to
/// search more runs.
#[derive(Clone, Copy)]
pub(super) struct MergePolicy {
    /// A full merge begins once hidden pairs exceed this many quarters of the size of the others.
    garbage_quarters_max: u64,
    /// Levels are merged only once there are this many runs that are not part of a merge.
    runs_min: usize,
    /// After a flush, a full merge writes this percentage of the flush's size.
    full_merge_percent: u64,
}

impl MergePolicy {
    /// For data that is looked up in the file.
    pub(super) const EAGER: Self =
        Self { garbage_quarters_max: 3, runs_min: FANOUT, full_merge_percent: MERGE_PERCENT };
    /// For data that is looked up in memory. Usually a full merge is due before any level is merged. It reads three
    /// bytes for each that it writes, so it is spread over many flushes. It still frees space faster than they take it.
    pub(super) const LAZY: Self =
        Self { garbage_quarters_max: 8, runs_min: 5 * FANOUT, full_merge_percent: 60 };

    /// The bytes that the merge into `target` writes after a flush of `flushed_bytes`.
    pub(super) const fn merged_bytes(self, target: Target, flushed_bytes: u64) -> u64 {
        let percent = match target {
            Target::Run(_) => MERGE_PERCENT,
            Target::MainTree => self.full_merge_percent,
        };
        flushed_bytes * percent / 100
    }
}

/// The runs of a generation. A generation without runs has no manifest.
///
/// Invariant: the inputs of a merge are adjacent. They follow their target, or are the oldest runs if that is the main
/// tree. So moving a key never changes which of its values is the newest.
#[derive(Clone, Debug)]
pub(crate) struct Manifest {
    /// The table whose pairs are in the runs.
    pub(crate) table: TableId,
    /// The digest of the tables.
    pub(crate) digest: u128,
    /// The digest of the main tree alone. Versions without runs verify it before they read the format of the group.
    pub(crate) tree_digest: u128,
    /// The size of all pairs in the main tree and the runs, including those that newer versions hide.
    pub(crate) stored_bytes: u64,
    /// The newest first.
    pub(crate) runs: Vec<Run>,
}

#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(super) number: u64,
    pub(super) level: u8,
    /// An upper bound on the number of keys that the run will ever hold.
    pub(super) keys_max: u64,
    /// What it is being merged into.
    pub(super) target: Option<Target>,
    pub(crate) filter: Arc<RunFilter>,
}

/// The output of a merge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Run(u64),
    MainTree,
}

/// Contains every key that has been in the run since the generation was opened, so it is valid for all read
/// transactions.
#[derive(Debug)]
pub(crate) struct RunFilter {
    pub(crate) keys: BloomFilter,
    /// False until the keys that were in the run when it was opened have been added.
    is_complete: AtomicBool,
}

impl Manifest {
    /// Adds an empty run before the one at `position`. Its filter gets at most its share of `filter_bytes`.
    pub(super) fn insert_run(
        &mut self,
        position: usize,
        level: u8,
        keys_max: u64,
        filter_bytes: usize,
    ) -> &Run {
        let number = 1 + self.runs.iter().map(|run| run.number).max().unwrap_or(0);
        // The keys of a merge are already counted in its inputs.
        let all_keys = self.keys_max() + if level == 0 { keys_max } else { 0 };
        let filter = RunFilter::new(keys_max, all_keys, filter_bytes);
        filter.set_complete();
        self.runs.insert(position, Run { number, level, keys_max, target: None, filter });
        &self.runs[position]
    }

    /// Updates the totals after the value of a key in the main tree has changed.
    pub(super) fn count_in_tree(&mut self, key: &[u8], new: Option<&[u8]>, old: Option<&[u8]>) {
        let totals = |value| (pair_hash(key, value), pair_bytes(key, value));
        let [new, old] = [new, old].map(|value| value.map_or((0, 0), totals));
        self.tree_digest = self.tree_digest.wrapping_add(new.0).wrapping_sub(old.0);
        self.stored_bytes = (self.stored_bytes + new.1).saturating_sub(old.1);
    }

    /// The most keys that all runs together may have.
    pub(super) fn keys_max(&self) -> u64 {
        self.runs.iter().map(|run| run.keys_max).sum()
    }

    /// True if hidden pairs take so much space that a full merge is due.
    pub(super) const fn has_much_garbage(&self, live_bytes: u64, policy: MergePolicy) -> bool {
        self.stored_bytes > live_bytes + live_bytes / 4 * policy.garbage_quarters_max
    }

    /// Starts to merge all runs into the main tree, unless some are on their way there.
    pub(super) fn start_full_merge(&mut self) {
        if !self.is_merging_into(Target::MainTree) {
            self.runs.iter_mut().for_each(|run| run.target = Some(Target::MainTree));
        }
    }

    /// Starts a merge wherever a level has enough runs that are not part of one.
    pub(super) fn start_level_merges(&mut self, filter_bytes: usize, policy: MergePolicy) {
        if self.runs.iter().filter(|run| run.target.is_none()).count() < policy.runs_min {
            return;
        }
        while let Some(first) = self.runs.windows(FANOUT).rposition(|runs| self.can_merge(runs)) {
            let keys_max = self.runs[first..][..FANOUT].iter().map(|run| run.keys_max).sum();
            let level = self.runs[first].level + 1;
            let target = Target::Run(self.insert_run(first, level, keys_max, filter_bytes).number);
            self.runs[first + 1..][..FANOUT].iter_mut().for_each(|run| run.target = Some(target));
        }
    }

    fn can_merge(&self, runs: &[Run]) -> bool {
        runs.iter()
            .all(|run| run.level == runs[0].level && run.target.is_none() && !self.is_target(run))
    }

    /// True while a merge fills this run.
    pub(super) fn is_target(&self, run: &Run) -> bool {
        self.is_merging_into(Target::Run(run.number))
    }

    pub(crate) fn is_merging_into(&self, target: Target) -> bool {
        self.inputs(target).next().is_some()
    }

    /// The targets of all merges in progress.
    pub(super) fn targets(&self) -> Vec<Target> {
        let mut targets: Vec<_> = self.runs.iter().filter_map(|run| run.target).collect();
        targets.dedup();
        targets
    }

    pub(super) fn inputs(&self, target: Target) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(move |run| run.target == Some(target))
    }

    /// Asserts the invariant.
    pub(super) fn check(&self) {
        for (newer, older) in self.runs.iter().zip(self.runs.iter().skip(1)) {
            let is_in_order = match (newer.target, older.target) {
                (newer, older) if newer == older => true,
                (Some(Target::MainTree), _) => false,
                (_, Some(Target::Run(number))) => number == newer.number,
                _ => true,
            };
            assert!(is_in_order, "the inputs of a merge are adjacent to its target");
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut writer = Writer::default();
        writer.put_u8(self.table.0);
        writer.put_u128(self.digest);
        writer.put_u128(self.tree_digest);
        writer.put_u64(self.stored_bytes);
        writer.put_count(self.runs.len());
        for run in &self.runs {
            writer.put_u64(run.number);
            writer.put_u8(run.level);
            writer.put_u64(run.keys_max);
            writer.put_u64(match run.target {
                None => 0,
                Some(Target::Run(number)) => number,
                Some(Target::MainTree) => u64::MAX,
            });
        }
        writer.put_u64(xxh3_64(writer.as_slice()));
        writer.into_vec()
    }

    /// Decodes a manifest. Its filters are incomplete, and share `filter_bytes`.
    pub(crate) fn decode(row: &[u8], filter_bytes: usize) -> Result<Self, DecodeError> {
        let (content, _) = row
            .split_last_chunk()
            .filter(|(content, checksum)| xxh3_64(content).to_le_bytes() == **checksum)
            .ok_or(DecodeError("a list of runs with its checksum"))?;
        let mut reader = Reader::new(Bytes::copy_from_slice(content));
        let table = TableId(reader.take_u8()?);
        let digest = reader.take_u128()?;
        let tree_digest = reader.take_u128()?;
        let stored_bytes = reader.take_u64()?;
        let mut fields = Vec::new();
        for _ in 0..reader.take_u32()? {
            fields.push((
                reader.take_u64()?,
                reader.take_u8()?,
                reader.take_u64()?,
                reader.take_u64()?,
            ));
        }
        reader.finish()?;
        let all_keys = fields.iter().map(|(_, _, keys_max, _)| keys_max).sum();
        let runs = fields.into_iter().map(|(number, level, keys_max, target)| {
            let target = match target {
                0 => None,
                u64::MAX => Some(Target::MainTree),
                number => Some(Target::Run(number)),
            };
            Run {
                number,
                level,
                keys_max,
                target,
                filter: RunFilter::new(keys_max, all_keys, filter_bytes),
            }
        });
        Ok(Self { table, digest, tree_digest, stored_bytes, runs: runs.collect() })
    }
}

impl Run {
    /// True if a merge is taking its smallest keys.
    pub(crate) const fn is_merge_input(&self) -> bool {
        self.target.is_some()
    }

    /// The name of its B-tree in the file.
    pub(crate) fn name(&self) -> String {
        format!("run {}", self.number)
    }
}

impl RunFilter {
    /// An incomplete filter for `keys`, with at most their share of the memory for `all_keys`.
    fn new(keys: u64, all_keys: u64, all_bytes: usize) -> Arc<Self> {
        let share =
            (all_bytes / size_of::<u64>()) as u128 * u128::from(keys) / u128::from(all_keys.max(1));
        let words = share.min(u128::from(keys) / KEYS_PER_WORD as u128);
        let keys =
            BloomFilter::new(1 + usize::try_from(words).expect("a share is at most the whole"));
        Arc::new(Self { keys, is_complete: AtomicBool::new(false) })
    }

    pub(crate) fn set_complete(&self) {
        self.is_complete.store(true, Ordering::Release);
    }

    /// True only if the run has no key with this hash.
    pub(crate) fn excludes(&self, hash: u64) -> bool {
        self.is_complete.load(Ordering::Acquire) && !self.keys.contains(hash)
    }

    /// Keeps a key that leaves the run in the filter. Earlier read transactions still see the key, and a verification
    /// would not add it.
    pub(super) fn keep_removed(&self, key: &[u8]) {
        if !self.is_complete.load(Ordering::Acquire) {
            self.keys.add(xxh3_64(key));
        }
    }
}
