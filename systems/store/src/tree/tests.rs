//! Editing in place and rebuilding produce the same bytes, and trees stay shallow.

use alloc::vec::Vec;
use core::ops::Range;

use kernel::{Rng, Tables};

use super::{
    NewItem, Tree,
    node::{Cursor, is_leaf},
};
use crate::{
    tables::{NODES, StoreTables},
    testing::tables,
};

/// The same tree twice: one is edited in place if possible, the other one always rebuilt.
struct Both {
    edited: (Tree, Tables),
    rebuilt: (Tree, Tables),
}

impl Both {
    /// With a key, the edited tree searches for it instead of using `range`.
    fn change(&mut self, range: Range<u64>, items: &[NewItem<'_>], key: Option<&[u8]>) {
        let (tree, tables) = &mut self.edited;
        let mut tables = StoreTables::read_write(tables).unwrap();
        // Both trees use the same object ids.
        tables.metadata.last_object = tree.object;
        match key.map(|key| tree.find(&tables, key).unwrap()) {
            Some(position) => {
                tree.change_at(&mut tables, position, items.first().copied()).unwrap();
            }
            None => tree.splice(&mut tables, range.clone(), items).unwrap(),
        }
        tables.flush_dirty_nodes().unwrap();
        let (tree, tables) = &mut self.rebuilt;
        let mut tables = StoreTables::read_write(tables).unwrap();
        tables.metadata.last_object = tree.object;
        tree.count = tree.count - (range.end - range.start) + items.len() as u64;
        tree.rebuild(&mut tables, range, items).unwrap();
        tables.flush_dirty_nodes().unwrap();
    }

    fn assert_same(&self) {
        assert_eq!(self.edited.0, self.rebuilt.0);
        let nodes = |tables: &Tables| tables.scan(NODES, &[], None, usize::MAX).unwrap();
        assert_eq!(nodes(&self.edited.1), nodes(&self.rebuilt.1));
    }
}

#[test]
fn editing_in_place_leaves_the_same_bytes_as_rebuilding() {
    for seed in 0..12 {
        let rng = &mut Rng::new(seed);
        let mut both =
            Both { edited: (Tree::default(), tables()), rebuilt: (Tree::default(), tables()) };
        let is_list = seed % 2 == 0;
        let longest = [8, 60, 700][seed as usize % 3];
        let mut keys: Vec<Vec<u8>> = Vec::new();
        for step in 0..3_000_u32 {
            let inserts = rng.ratio(if step < 2_000 { 3 } else { 1 }, 4);
            let value = Vec::from_iter((0..rng.below(longest)).map(|_| 7));
            let number = rng.below(5_000);
            // Some keys are so long that no two of them fit into a node.
            let padding = if seed % 4 == 3 { 700 * (number as usize % 5) } else { 0 };
            let key = match is_list {
                true => Vec::new(),
                false => [&number.to_be_bytes()[..], &[0].repeat(padding)].concat(),
            };
            let (index, is_there) = match (is_list, keys.binary_search(&key)) {
                (true, _) => (usize::try_from(rng.below(keys.len() as u64 + 1)).unwrap(), false),
                (false, found) => (found.unwrap_or_else(|index| index), found.is_ok()),
            };
            let at = index as u64;
            let by_key = !is_list && rng.ratio(2, 3);
            if inserts {
                both.change(
                    at..at + u64::from(is_there),
                    &[(&key, &value)],
                    by_key.then_some(&key),
                );
                if !is_there {
                    keys.insert(index, key);
                }
            } else if index < keys.len() {
                both.change(at..at + 1, &[], by_key.then_some(&keys[index]));
                keys.remove(index);
            }
            if step % 100 == 0 {
                both.assert_same();
            }
        }
        both.assert_same();
        assert_eq!(both.edited.0.len(), keys.len() as u64);
    }
}

#[test]
fn a_list_that_is_never_empty_survives_running_out_of_node_numbers() {
    let mut tree = Tree::default();
    let mut tables = tables();
    let mut tables = StoreTables::read_write(&mut tables).unwrap();
    for number in 0..250_u8 {
        let end = tree.len();
        tree.splice(&mut tables, end..end, &[(&[], &[number; 1500])]).unwrap();
        if number == 50 {
            tree.next = u32::MAX - 20;
        } else if number > 50 {
            tree.splice(&mut tables, 0..1, &[]).unwrap();
        }
    }
    let mut numbers = Vec::new();
    tree.verify(&tables, |item| numbers.push(item.value[0])).unwrap();
    assert_eq!((tree.next, numbers), (u32::MAX, Vec::from_iter(199..250)));
}

/// The number of nodes from the root to a leaf.
fn height(tree: &Tree, tables: &StoreTables<'_>) -> usize {
    let mut node = tree.root();
    let mut height = 1;
    while !is_leaf(&node) {
        let child = Cursor::new(&node).child().expect("an inner node has children").node;
        node = tables.node(tree.object, child).unwrap();
        height += 1;
    }
    height
}

#[test]
fn a_tree_of_long_keys_stays_shallow() {
    for longest in [3, 300, 900, 1500, 5000] {
        let mut rng = Rng::new(longest);
        let mut key = |number: u32| {
            let length = usize::try_from(rng.below(longest)).unwrap();
            [&number.to_be_bytes()[..], &b"x".repeat(length)].concat()
        };
        let mut tree = Tree::default();
        let mut tables = tables();
        let mut tables = StoreTables::read_write(&mut tables).unwrap();
        // Appends hundreds of keys at a time. Then inserts keys one by one at the front, and in descending order at one
        // place in the middle.
        let mut keys: Vec<Vec<u8>> = (10_000..13_000).map(&mut key).collect();
        for chunk in keys.chunks(512) {
            let items: Vec<NewItem<'_>> = chunk.iter().map(|key| (&key[..], &[][..])).collect();
            let end = tree.len();
            tree.splice(&mut tables, end..end, &items).unwrap();
        }
        for number in (0..1000).rev() {
            let key = key(number);
            tree.splice(&mut tables, 0..0, &[(&key, &[])]).unwrap();
            keys.insert(0, key);
        }
        let last = keys.pop().unwrap();
        keys.push([&20_000_u32.to_be_bytes()[..], &last[4..]].concat());
        tree.splice(&mut tables, 3999..4000, &[(&keys[3999], &[])]).unwrap();
        for number in (13_000..14_000).rev() {
            let key = key(number);
            tree.splice(&mut tables, 3999..3999, &[(&key, &[])]).unwrap();
            keys.insert(3999, key);
        }
        tree.verify(&tables, |_| {}).unwrap();
        for (index, key) in (0..).zip(&keys) {
            assert_eq!(tree.seek(&tables, key).unwrap(), (index, true), "{longest}");
        }
        let height = height(&tree, &tables);
        assert!(height <= 16, "{height} levels with keys of up to {longest} bytes");
    }
}
