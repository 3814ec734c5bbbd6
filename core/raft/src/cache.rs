//! The log entries in memory, oldest first, in chunks that clones share.
//!
//! ```text
//!   chunk        chunk        chunk
//!   ░░░░▒▒▒▒     ▒▒▒▒▒▒▒▒     ▒▒▒
//!   dropped │    full         open: the next entry is appended here, unless a clone shares the chunk
//!           front
//! ```
//! The thread that runs a replica clones it from time to time (see [`kernel::Image`]). That costs a reference count for
//! each chunk, not for each entry.

use alloc::{collections::VecDeque, sync::Arc, vec::Vec};

use kernel::{DecodeError, Entry, Index, Reader, Wire, Writer};

use crate::image::ImageField;

/// A chunk is full when it has this many entries or bytes. Its memory is freed when all of its entries have been
/// dropped; the byte limit bounds the memory that dropped entries hold until then.
const CHUNK_ENTRIES_MAX: usize = 256;
const CHUNK_BYTES_MAX: u64 = 64 * 1024;

/// Consecutive entries.
#[derive(Clone, Debug, Default)]
pub(crate) struct EntryCache {
    chunks: VecDeque<Arc<Chunk>>,
    /// The number of entries that were dropped from the first chunk.
    dropped: usize,
}

/// Consecutive entries, at least one.
#[derive(Clone, Debug)]
struct Chunk {
    entries: Vec<Entry>,
    bytes: u64,
}

impl Chunk {
    const fn has_room(&self) -> bool {
        self.entries.len() < CHUNK_ENTRIES_MAX && self.bytes < CHUNK_BYTES_MAX
    }

    fn push(&mut self, entry: Entry) {
        self.bytes += entry.size();
        self.entries.push(entry);
    }
}

impl EntryCache {
    pub(crate) fn front(&self) -> Option<&Entry> {
        self.chunks.front().map(|chunk| &chunk.entries[self.dropped])
    }

    pub(crate) fn back(&self) -> Option<&Entry> {
        self.chunks.back().and_then(|chunk| chunk.entries.last())
    }

    /// The number of entries in memory.
    pub(crate) fn len(&self) -> u64 {
        let all: usize = self.chunks.iter().map(|chunk| chunk.entries.len()).sum();
        (all - self.dropped) as u64
    }

    /// The entries from `first` on, or all if `first` is before them.
    pub(crate) fn iter_from(&self, first: Index) -> impl Iterator<Item = &Entry> {
        let ends_before =
            |chunk: &Arc<Chunk>| chunk.entries.last().is_some_and(|last| last.index() < first);
        let chunk = self.chunks.partition_point(ends_before);
        let dropped = if chunk == 0 { self.dropped } else { 0 };
        let entries = self.chunks.range(chunk..).flat_map(|chunk| &chunk.entries);
        let first_index =
            self.chunks.get(chunk).map_or(first, |chunk| chunk.entries[dropped].index());
        let skipped = first.0.saturating_sub(first_index.0);
        let skipped = usize::try_from(skipped).expect("a position in a chunk fits in usize");
        entries.skip(dropped + skipped)
    }

    pub(crate) fn push_back(&mut self, entry: Entry) {
        let last = self.chunks.back_mut().and_then(Arc::get_mut);
        match last.filter(|chunk| chunk.has_room()) {
            Some(chunk) => chunk.push(entry),
            None => {
                let mut chunk = Chunk { entries: Vec::new(), bytes: 0 };
                chunk.push(entry);
                self.chunks.push_back(Arc::new(chunk));
            }
        }
    }

    /// Removes the last entry if `predicate` holds for it.
    pub(crate) fn pop_back_if(&mut self, predicate: impl Fn(&Entry) -> bool) -> Option<Entry> {
        if !predicate(self.back()?) {
            return None;
        }
        let chunk = Arc::make_mut(self.chunks.back_mut()?);
        let entry = chunk.entries.pop()?;
        chunk.bytes -= entry.size();
        let is_only_chunk = self.chunks.len() == 1;
        let remaining = self.chunks.back().map_or(0, |chunk| chunk.entries.len());
        if remaining == if is_only_chunk { self.dropped } else { 0 } {
            self.chunks.pop_back();
            self.dropped = if is_only_chunk { 0 } else { self.dropped };
        }
        Some(entry)
    }

    /// Removes the first entry, if there is one.
    pub(crate) fn drop_front(&mut self) {
        let Some(chunk) = self.chunks.front() else {
            return;
        };
        self.dropped += 1;
        if self.dropped == chunk.entries.len() {
            self.dropped = 0;
            self.chunks.pop_front();
        }
    }
}

impl ImageField for EntryCache {
    fn put(&self, writer: &mut Writer) {
        writer.put_u64(self.len());
        for entry in self.iter_from(Index(0)) {
            entry.encode(writer);
        }
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut cache = Self::default();
        for _ in 0..reader.take_u64()? {
            cache.push_back(Entry::decode(reader)?);
        }
        Ok(cache)
    }
}

#[cfg(test)]
mod tests {
    use super::EntryCache;
    use alloc::{collections::VecDeque, vec};
    use kernel::{ClusterTime, Entry, EntryHead, EntryId, EntryKind, Index, Rng, Term};

    fn entry(index: u64, term: u64, size: usize) -> Entry {
        let head = EntryHead {
            id: EntryId::new(Term(term), Index(index)),
            kind: EntryKind::Command,
            cluster_time: ClusterTime(0),
            wall_ms: 0,
            origin: None,
            session: None,
        };
        Entry::new(head, &vec![0; size])
    }

    fn assert_same(cache: &EntryCache, queue: &VecDeque<Entry>, first: Index) {
        assert_eq!((cache.front(), cache.back()), (queue.front(), queue.back()));
        assert_eq!(cache.len(), queue.len() as u64);
        let expected = queue.iter().filter(|entry| entry.index() >= first);
        assert!(cache.iter_from(first).eq(expected), "from {first}");
    }

    /// Compares the cache with a plain queue, and an earlier clone with the queue of that moment.
    #[test]
    fn the_cache_and_its_copies_behave_like_queues() {
        let mut rng = Rng::new(1);
        let mut cache = EntryCache::default();
        let mut queue = VecDeque::new();
        let mut copy = (cache.clone(), queue.clone());
        let mut next = 1;
        for step in 0..100_000_u64 {
            // The cache grows and shrinks in turns, so that it is sometimes long and sometimes empty.
            let grows = step / 2_000 % 2 == 0;
            match rng.below(10) {
                0..6 if grows => {
                    let size = if rng.ratio(1, 500) { 70_000 } else { 10 };
                    let entry = entry(next, step, size);
                    cache.push_back(entry.clone());
                    queue.push_back(entry);
                    next += 1;
                }
                0..4 => {
                    cache.drop_front();
                    queue.pop_front();
                }
                4..8 => {
                    let from = Index(next.saturating_sub(rng.below(3)));
                    while let Some(entry) = queue.pop_back_if(|entry| entry.index() >= from) {
                        assert_eq!(cache.pop_back_if(|entry| entry.index() >= from), Some(entry));
                        next -= 1;
                    }
                    assert_eq!(cache.pop_back_if(|entry| entry.index() >= from), None);
                }
                _ if rng.ratio(1, 20) => copy = (cache.clone(), queue.clone()),
                _ => {}
            }
            if rng.ratio(1, 50) {
                let first = Index(rng.below(next + 10));
                assert_same(&cache, &queue, first);
                assert_same(&copy.0, &copy.1, first);
            }
        }
    }
}
