//! [`LeafIndex`]: finds a key with one read of the file, without redb's page cache.
//!
//! Keys in the order of a hash have no locality. Once they far exceed the page cache, nearly every leaf that a lookup
//! puts there is evicted unused, and pushes out the branches that the next lookup needs. Here the branches are fence
//! pointers in memory, 16 bytes for each leaf, and a leaf is read into a buffer on the stack.
//!
//! ```text
//!   catalog ─▶ root ─▶ fences ─▶ ... ─▶ fences ─▶ the offset of a leaf ─▶ the file
//! ```
//! An index belongs to one read transaction, which keeps redb from reusing its pages. So nothing is ever invalidated.
//! Each branch is read when a lookup first needs it. Every case that is rare is left to redb.

use std::sync::{
    OnceLock,
    atomic::{AtomicUsize, Ordering},
};

use bytes::Bytes;
use kernel::{FatalError, tables::head_of};

use crate::{
    StorageBackend,
    checked_file::CheckedFile,
    fatal_error,
    page_format::{Layout, Node, PAGE_BYTES, Page},
};

/// The result of a lookup.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Lookup<T> {
    Found(T),
    Absent,
    /// redb has to search: the page is large, the fences are ambiguous, or there is no memory for them.
    Unknown,
}

/// The fences of some B-trees at one commit.
pub(crate) struct LeafIndex {
    file: CheckedFile,
    layout: Layout,
    catalog: Subtree,
    /// The name of each B-tree, and its root once the catalog was searched for it.
    trees: Vec<(String, OnceLock<Option<Subtree>>)>,
    /// The memory that further fences may take.
    free_bytes: AtomicUsize,
}

/// A page, and its children once it is known to be a branch.
struct Subtree {
    page: Page,
    children: OnceLock<Children>,
}

/// The children of a branch.
enum Children {
    Leaves(Fences<Page>),
    Branches(Fences<Subtree>),
}

/// The keys of a branch as numbers in the same order.
struct Fences<T> {
    /// To convert a key, subtract `base` from its first 16 bytes, and shift the result so that all fences fit.
    base: u128,
    shift: u32,
    /// The usual distance between two fences.
    step: u64,
    /// Each child holds the keys up to its fence. The fence of the last child is the greatest possible number.
    children: Box<[(u64, T)]>,
}

impl LeafIndex {
    /// An index of the B-trees with these names at the last commit of `file`, in at most about `bytes_max` of memory.
    /// The caller must have a read transaction of that commit, or of an earlier one, for as long as it uses the index.
    pub(crate) fn new(
        file: &CheckedFile,
        names: impl Iterator<Item = String>,
        bytes_max: usize,
    ) -> Option<Self> {
        let header = file.header()?;
        Some(Self {
            file: file.clone(),
            layout: Layout::read(&header).ok()?,
            catalog: Subtree::new(Page::of_catalog(&header)?),
            trees: names.map(|name| (name, OnceLock::new())).collect(),
            free_bytes: AtomicUsize::new(bytes_max),
        })
    }

    /// Looks up a key in the B-tree whose name is at this position.
    pub(crate) fn get(&self, tree: usize, key: &[u8]) -> Result<Lookup<Bytes>, FatalError> {
        let (name, root) = &self.trees[tree];
        let root = if let Some(root) = root.get() {
            root
        } else {
            let page = match self.search(&self.catalog, name.as_bytes(), Page::of_root)? {
                Lookup::Found(page) => page,
                Lookup::Absent | Lookup::Unknown => return Ok(Lookup::Unknown),
            };
            root.get_or_init(|| page.map(Subtree::new))
        };
        match root {
            Some(root) => self.search(root, key, Bytes::copy_from_slice),
            None => Ok(Lookup::Absent),
        }
    }

    fn search<T>(
        &self,
        mut subtree: &Subtree,
        key: &[u8],
        read_value: impl FnOnce(&[u8]) -> T,
    ) -> Result<Lookup<T>, FatalError> {
        let head = head_of(key);
        let mut is_ambiguous = false;
        let leaf = loop {
            match self.children_of(subtree)? {
                Some(Children::Branches(fences)) => subtree = fences.find(head, &mut is_ambiguous),
                Some(Children::Leaves(fences)) => break *fences.find(head, &mut is_ambiguous),
                None => break subtree.page,
            }
        };
        let mut buffer = [0; PAGE_BYTES];
        let Some(leaf) = self.read(leaf, &mut buffer)?.filter(Node::is_leaf) else {
            return Ok(Lookup::Unknown);
        };
        Ok(match leaf.value_of(key) {
            Some(value) => Lookup::Found(read_value(value)),
            None if is_ambiguous => Lookup::Unknown,
            None => Lookup::Absent,
        })
    }

    /// `None` if the page is not a branch of the usual size, or there is no memory for its fences.
    fn children_of<'s>(&self, subtree: &'s Subtree) -> Result<Option<&'s Children>, FatalError> {
        if subtree.children.get().is_none()
            && self.free_bytes.load(Ordering::Relaxed) > 0
            && let Some(children) = self.read_children(subtree.page)?
        {
            let bytes = match &children {
                Children::Leaves(fences) => size_of_val(&*fences.children),
                Children::Branches(fences) => size_of_val(&*fences.children),
            };
            let spend = |free: usize| Some(free.saturating_sub(bytes));
            let _ = self.free_bytes.try_update(Ordering::Relaxed, Ordering::Relaxed, spend);
            // Another thread may have been faster.
            let _ = subtree.children.set(children);
        }
        Ok(subtree.children.get())
    }

    fn read_children(&self, page: Page) -> Result<Option<Children>, FatalError> {
        let mut buffer = [0; PAGE_BYTES];
        let mut child_buffer = [0; PAGE_BYTES];
        let Some(branch) = self.read(page, &mut buffer)?.filter(|node| !node.is_leaf()) else {
            return Ok(None);
        };
        // All leaves are at the same depth.
        let first_child = self.read(branch.child(0), &mut child_buffer)?;
        Ok(Some(if first_child.is_none_or(|child| child.is_leaf()) {
            Children::Leaves(Fences::new(&branch, |page| page))
        } else {
            Children::Branches(Fences::new(&branch, Subtree::new))
        }))
    }

    /// `None` if the page is larger than the buffer.
    fn read<'b>(
        &self,
        page: Page,
        buffer: &'b mut [u8; PAGE_BYTES],
    ) -> Result<Option<Node<'b>>, FatalError> {
        if page.is_large() {
            return Ok(None);
        }
        let Some(offset) = self.layout.offset(page) else {
            return Ok(None);
        };
        self.file.read(offset, buffer).map_err(fatal_error)?;
        Ok(Node::new(buffer))
    }
}

impl Subtree {
    const fn new(page: Page) -> Self {
        Self { page, children: OnceLock::new() }
    }
}

impl<T> Fences<T> {
    fn new(branch: &Node<'_>, child_at: impl Fn(Page) -> T) -> Self {
        let heads: Vec<_> = (0..branch.keys()).map(|index| head_of(branch.key(index))).collect();
        let [base, last] = [heads.first(), heads.last()].map(|head| head.copied().unwrap_or(0));
        // The fences leave room for a smaller and for a greater number.
        let shift = (u128::BITS - (last - base).leading_zeros()).saturating_sub(u64::BITS - 1);
        let mut fences = Self { base, shift, step: 1, children: Box::default() };
        fences.step += fences.number_of(last) / heads.len().max(1) as u64;
        let numbers = heads.iter().map(|head| fences.number_of(*head)).chain([u64::MAX]);
        let children = (0..=heads.len()).map(|index| child_at(branch.child(index)));
        fences.children = numbers.zip(children).collect();
        fences
    }

    fn number_of(&self, head: u128) -> u64 {
        let above = head.checked_sub(self.base).map(|above| u64::try_from(above >> self.shift));
        above.map_or(0, |above| above.unwrap_or(u64::MAX).saturating_add(1))
    }

    /// The first child that may contain a key. Sets `is_ambiguous` if a later child may contain it too.
    fn find(&self, head: u128, is_ambiguous: &mut bool) -> &T {
        let number = self.number_of(head);
        let last = self.children.len() - 1;
        // Interpolation search: hashes are spread evenly, so the guess usually lands in the right cache line.
        let mut index = usize::try_from(number / self.step).map_or(last, |guess| guess.min(last));
        while index > 0 && self.children[index - 1].0 >= number {
            index -= 1;
        }
        while self.children[index].0 < number {
            index += 1;
        }
        let (fence, child) = &self.children[index];
        *is_ambiguous |= *fence == number && index < last;
        child
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;
    use kernel::Rng;
    use redb::{Database, TableDefinition};

    use super::{LeafIndex, Lookup};
    use crate::{Slice, checked_file::CheckedFile, tests::Memory};

    /// Enough B-trees that the catalog needs a branch page.
    const TREES: usize = 100;

    /// Stores every second one of 20,000 keys in the last B-tree, and looks up all of them. Returns the share of
    /// lookups whose result is unknown.
    fn unknown_share(
        bytes_max: usize,
        mut pair: impl FnMut(&mut Rng) -> (Vec<u8>, Vec<u8>),
    ) -> f64 {
        let file = CheckedFile::created(Memory::default());
        let rng = &mut Rng::new(7);
        let database = Database::builder().create_with_backend(file.clone()).unwrap();
        let pairs: BTreeMap<_, _> = (0..20_000).map(|_| pair(rng)).collect();
        let names = || (0..TREES).map(|number| format!("run {number}"));
        let transaction = database.begin_write().unwrap();
        for (number, name) in names().enumerate() {
            let definition = TableDefinition::<Slice, Slice>::new(&name);
            let mut tree = transaction.open_table(definition).unwrap();
            if number == TREES - 1 {
                for (key, value) in pairs.iter().step_by(2) {
                    tree.insert(&key[..], &value[..]).unwrap();
                }
            }
        }
        transaction.commit().unwrap();

        let index = LeafIndex::new(&file, names(), bytes_max).unwrap();
        let mut unknown = 0_u32;
        for (position, (key, value)) in pairs.iter().enumerate() {
            match index.get(TREES - 1, key).unwrap() {
                Lookup::Found(found) if position % 2 == 0 => assert_eq!(found, value),
                Lookup::Absent if position % 2 == 1 => {}
                Lookup::Unknown => unknown += 1,
                wrong => panic!("{wrong:?} for the key at {position}"),
            }
        }
        assert!(!matches!(index.get(5, b"key").unwrap(), Lookup::<Bytes>::Found(_)));
        f64::from(unknown) / f64::from(u32::try_from(pairs.len()).unwrap())
    }

    fn hashed_pair(rng: &mut Rng) -> (Vec<u8>, Vec<u8>) {
        let hash = rng.next().to_be_bytes();
        ([&[50, 0], &hash[..], b"name"].concat(), hash.repeat(usize::from(hash[7] % 64)))
    }

    #[test]
    fn keys_that_begin_with_a_hash_need_no_search_by_redb() {
        let share = unknown_share(1 << 20, hashed_pair);
        assert!(share < 0.001, "{share}");
    }

    #[test]
    fn keys_with_equal_starts_and_large_values_are_found_or_left_to_redb() {
        let share = unknown_share(1 << 20, |rng| {
            let mut key = vec![u8::try_from(rng.below(3) * 127).unwrap(); 20];
            key.truncate(usize::try_from(rng.below(21)).unwrap());
            key.extend((0..rng.below(6)).map(|_| u8::try_from(rng.below(16) * 17).unwrap()));
            (key, vec![1; if rng.ratio(1, 50) { 9000 } else { 200 }])
        });
        assert!((0.02..0.9).contains(&share), "{share}");
    }

    #[test]
    fn lookups_fall_back_to_redb_when_the_fences_exceed_the_memory_limit() {
        let share = unknown_share(8000, hashed_pair);
        assert!((0.1..0.95).contains(&share), "{share}");
    }
}
