//! The steps of merges. Each is one transaction, which moves the smallest keys of the inputs to the target.

use std::ops::{Bound, ControlFlow};

use kernel::{
    FatalError,
    tables::{Flush, pair_bytes, prefix_end},
};
use redb::{AccessGuard, Range, ReadableTable, ReadableTableMetadata};

use super::{
    FlushWriter, Manifest, Space, for_each_version,
    manifest::{Run, Target},
    merged::Version,
    writer::Tree,
};
use crate::{PAIRS, Slice, fatal_error, pair_list::PairList};

/// With a small cache, more steps after one flush would mostly wait for the disk.
const STEPS_MAX: u64 = 16;

/// The main tree is rewritten if it has at most this many keys per key of the inputs. Nearly all its pages change in
/// that case, and insertions would leave them half full.
const KEYS_PER_INPUT_MAX: u64 = 4;

/// The bytes of the main tree that are rewritten at a time: few enough to stay in the processor's cache.
const REWRITTEN_BYTES: u64 = 1 << 20;

/// What one transaction does for a merge.
#[derive(Clone, Copy)]
pub(crate) struct MergeStep {
    pub(crate) target: Target,
    /// About the size of the pairs that it writes.
    bytes: u64,
}

/// A range of keys.
type Span = (Bound<Vec<u8>>, Bound<Vec<u8>>);

impl Space {
    /// The steps that follow a flush. The pages of each should fit into redb's write buffer, which has half of its
    /// cache. redb would read an evicted page again to compute its checksum, and then write it a second time.
    pub(crate) fn merge_steps(self, flush: &Flush, manifest: &Manifest) -> Vec<MergeStep> {
        if !self.allows_runs(flush) {
            return Vec::new();
        }
        let steps_of = |target| {
            let bytes = self.merge_policy().merged_bytes(target, flush.changes.pair_bytes());
            let count = bytes.div_ceil(1 + self.cache as u64 / 4).clamp(1, STEPS_MAX);
            (0..count).map(move |_| MergeStep { target, bytes: bytes / count })
        };
        manifest.targets().into_iter().flat_map(steps_of).collect()
    }
}

impl FlushWriter<'_> {
    /// Writes a step of a merge. Returns the new manifest.
    pub(crate) fn merge(
        &self,
        mut manifest: Manifest,
        MergeStep { target, bytes }: MergeStep,
    ) -> Result<Option<Manifest>, FatalError> {
        let inputs: Vec<Run> = manifest.inputs(target).cloned().collect();
        let mut tree = self.transaction.open_table(PAIRS).map_err(fatal_error)?;
        let input_keys: u64 = inputs.iter().map(|run| run.keys_max).sum();
        match target {
            Target::Run(number) => self.merge_into_run(&mut manifest, &inputs, number, bytes)?,
            Target::MainTree
                if tree.len().map_err(fatal_error)? > KEYS_PER_INPUT_MAX * input_keys =>
            {
                self.insert_into_tree(&mut manifest, &inputs, &mut tree, bytes)?;
            }
            Target::MainTree => {
                let parts = bytes.div_ceil(REWRITTEN_BYTES).max(1);
                for _ in 0..parts {
                    self.rewrite_tree(&mut manifest, &inputs, &mut tree, bytes / parts)?;
                }
            }
        }
        self.finish(manifest)
    }

    fn merge_into_run(
        &self,
        manifest: &mut Manifest,
        inputs: &[Run],
        number: u64,
        bytes: u64,
    ) -> Result<(), FatalError> {
        let run = manifest.runs.iter().find(|run| run.number == number);
        let run = run.expect("a target outlives its inputs").clone();
        let appended_bytes = self.append(&run, |append| {
            let append_newest = |_: &mut Manifest, pair: Version<'_>| {
                if pair.is_newest { append(pair.key, pair.value) } else { Ok(()) }
            };
            self.take_first_pairs(manifest, inputs, None, bytes, append_newest).map(drop)
        })?;
        manifest.stored_bytes += appended_bytes;
        Ok(())
    }

    /// Writes only the pages of the main tree in which the inputs have a key.
    fn insert_into_tree(
        &self,
        manifest: &mut Manifest,
        inputs: &[Run],
        tree: &mut Tree<'_>,
        bytes: u64,
    ) -> Result<(), FatalError> {
        let insert = |manifest: &mut Manifest,
                      Version { key, value, is_newest, .. }: Version<'_>| {
            if is_newest {
                let old = tree.insert(key, value).map_err(fatal_error)?;
                manifest.count_in_tree(key, Some(value), old.as_ref().map(AccessGuard::value));
            }
            Ok(())
        };
        self.take_first_pairs(manifest, inputs, None, bytes, insert).map(drop)
    }

    /// Rewrites a range of the main tree as full pages, and merges the pairs of the inputs into it.
    fn rewrite_tree(
        &self,
        manifest: &mut Manifest,
        inputs: &[Run],
        tree: &mut Tree<'_>,
        bytes: u64,
    ) -> Result<(), FatalError> {
        let mut pairs = PairList::default();
        let collect = |manifest: &mut Manifest, pair: Version<'_>| {
            match (pair.is_newest, pair.source == inputs.len()) {
                (true, false) => manifest.count_in_tree(pair.key, Some(pair.value), None),
                (false, true) => manifest.count_in_tree(pair.key, None, Some(pair.value)),
                (true, true) | (false, false) => {}
            }
            if pair.is_newest {
                pairs.push(pair.key, pair.value);
            }
            Ok(())
        };
        match self.take_first_pairs(manifest, inputs, Some(tree), bytes, collect)? {
            Some(span) => pairs.replace(tree, borrow(&span)),
            None => Ok(()),
        }
    }

    /// Visits all versions of the smallest keys of `inputs`, and removes them from the inputs. Stops once the newest
    /// versions add up to about `bytes`. If `tree` is given, its pairs in the same range are visited too, as the last
    /// source. Returns the visited range, or `None` if the inputs are empty.
    fn take_first_pairs(
        &self,
        manifest: &mut Manifest,
        inputs: &[Run],
        tree: Option<&Tree<'_>>,
        bytes: u64,
        mut visit: impl FnMut(&mut Manifest, Version<'_>) -> Result<(), FatalError>,
    ) -> Result<Option<Span>, FatalError> {
        let mut runs = self.open_all(inputs)?;
        let Some(first) = first_key(&runs)? else { return Ok(None) };
        let table_end = prefix_end(&[manifest.table.0]).map_or(Bound::Unbounded, Bound::Excluded);
        let mut span = (Bound::Included(first), table_end);
        let range = |tree| range_of(tree, &span);
        let mut sources = runs.iter().map(range).collect::<Result<Vec<_>, _>>()?;
        sources.extend(tree.map(|tree| range_of(tree, &span)).transpose()?);
        let mut newest_bytes = 0;
        for_each_version(sources, |pair| {
            if pair.is_newest {
                if newest_bytes > bytes {
                    span.1 = Bound::Excluded(pair.key.to_vec());
                    return Ok(ControlFlow::Break(()));
                }
                newest_bytes += pair_bytes(pair.key, pair.value);
            }
            (self.yield_if_due)();
            visit(manifest, pair)?;
            if let Some(run) = inputs.get(pair.source) {
                run.filter.keep_removed(pair.key);
                manifest.stored_bytes =
                    manifest.stored_bytes.saturating_sub(pair_bytes(pair.key, pair.value));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        for run in &mut runs {
            (self.yield_if_due)();
            run.retain_in::<&[u8], _>(borrow(&span), |_, _| false).map_err(fatal_error)?;
        }
        Ok(Some(span))
    }
}

fn first_key(runs: &[Tree<'_>]) -> Result<Option<Vec<u8>>, FatalError> {
    let firsts = runs.iter().filter_map(|run| run.first().map_err(fatal_error).transpose());
    let keys = firsts.map(|first| Ok(first?.0.value().to_vec()));
    Ok(keys.collect::<Result<Vec<_>, FatalError>>()?.into_iter().min())
}

fn range_of<'a>(tree: &'a Tree<'_>, span: &Span) -> Result<Range<'a, Slice, Slice>, FatalError> {
    tree.range::<&[u8]>(borrow(span)).map_err(fatal_error)
}

fn borrow((start, end): &Span) -> (Bound<&[u8]>, Bound<&[u8]>) {
    (start.as_ref().map(Vec::as_slice), end.as_ref().map(Vec::as_slice))
}
