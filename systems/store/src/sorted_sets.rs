//! Sorted sets as two trees: scores by member, and members ordered by score.
//!
//! The member tree is authoritative. Up to format 5, a range removal that removed nothing could damage the score tree.
//! So the score tree can be rebuilt from the member tree: when a command finds it damaged, and by
//! [`repair`](crate::repair) for all sets.

use alloc::vec::Vec;
use core::ops::{ControlFlow, Range};

use bytes::Bytes;
use kernel::{FatalError, tables::pair_hash};

use crate::{
    slots::{member, with_hash_prefix},
    tables::StoreTables,
    tree::{CHANGES_WITH_ONE_SEARCH, Direction, NewItem, Position, Tree, TreeError},
    value::SortedSet,
};

/// How many members are added to a new tree at once.
const ITEMS_PER_SPLICE: usize = 512;

pub(crate) fn decode_score(bytes: &[u8]) -> f64 {
    f64::from_bits(u64::from_be_bytes(*bytes.first_chunk().expect("a score has eight bytes")))
}

/// Encodes a score so that byte order matches numeric order.
pub(crate) fn encode_ordered(score: f64) -> [u8; 8] {
    let bits = score.to_bits();
    let flipped = if bits >> 63 == 0 { bits | 1 << 63 } else { !bits };
    flipped.to_be_bytes()
}

/// Decodes a key of the score tree: a score, then the member.
pub(crate) fn decode_ordered(key: &[u8]) -> (f64, &[u8]) {
    let (score, member) =
        key.split_first_chunk().expect("a key of the second tree begins with a score");
    let flipped = u64::from_be_bytes(*score);
    let bits = if flipped >> 63 == 1 { flipped & !(1 << 63) } else { !flipped };
    (f64::from_bits(bits), member)
}

/// The position of a member in the member tree, whether or not the member exists.
pub(crate) struct MemberEntry {
    /// Its tree key.
    name: Vec<u8>,
    position: Position,
    /// `None` if the set does not have this member.
    pub(crate) score: Option<f64>,
}

impl SortedSet {
    pub(crate) fn score(
        &self,
        tables: &StoreTables<'_>,
        member: &[u8],
    ) -> Result<Option<f64>, TreeError> {
        Ok(self.find(tables, member)?.score)
    }

    /// Finds a member, or where it would be.
    pub(crate) fn find(
        &self,
        tables: &StoreTables<'_>,
        member: &[u8],
    ) -> Result<MemberEntry, TreeError> {
        let name = with_hash_prefix(member);
        let (position, score) =
            self.members.find_with(tables, &name, |_, score| decode_score(score))?;
        Ok(MemberEntry { name, position, score })
    }

    /// Adds a member, or changes its score.
    pub(crate) fn put(
        &mut self,
        tables: &mut StoreTables<'_>,
        member: &[u8],
        score: f64,
    ) -> Result<(), TreeError> {
        let entry = self.find(tables, member)?;
        self.put_at(tables, entry, member, score)
    }

    /// Like [`SortedSet::put`], but reuses the result of [`SortedSet::find`].
    pub(crate) fn put_at(
        &mut self,
        tables: &mut StoreTables<'_>,
        entry: MemberEntry,
        member: &[u8],
        score: f64,
    ) -> Result<(), TreeError> {
        // `-0` becomes `0`.
        let score = if score == 0.0 { 0.0 } else { score };
        let value = score.to_bits().to_be_bytes();
        let key = [&encode_ordered(score), member].concat();
        if !tables.writes_format(CHANGES_WITH_ONE_SEARCH) {
            let name = entry.name.clone();
            let index = entry.position.index;
            self.remove_at(tables, entry, member)?;
            self.members.splice(tables, index..index, &[(&name, &value)])?;
            return self.change_order(tables, |order, tables| {
                let (index, _) = order.seek(tables, &key)?;
                order.splice(tables, index..index, &[(&key, &[])])
            });
        }
        self.members.change_at(tables, entry.position, Some((&entry.name, &value)))?;
        self.change_order(tables, |order, tables| {
            if let Some(old) = entry.score {
                remove_from_order(order, tables, old, member)?;
            }
            if order.insert(tables, &key)? { Ok(()) } else { Err(TreeError::Damaged) }
        })
    }

    /// Removes a member; false if it did not exist.
    pub(crate) fn remove(
        &mut self,
        tables: &mut StoreTables<'_>,
        member: &[u8],
    ) -> Result<bool, TreeError> {
        let entry = self.find(tables, member)?;
        self.remove_at(tables, entry, member)
    }

    fn remove_at(
        &mut self,
        tables: &mut StoreTables<'_>,
        entry: MemberEntry,
        member: &[u8],
    ) -> Result<bool, TreeError> {
        let Some(score) = entry.score else {
            return Ok(false);
        };
        self.members.change_at(tables, entry.position, None)?;
        self.change_order(tables, |order, tables| remove_from_order(order, tables, score, member))?;
        Ok(true)
    }

    /// The members of a range of ranks, with their scores.
    pub(crate) fn read(
        &self,
        tables: &StoreTables<'_>,
        range: Range<u64>,
        direction: Direction,
    ) -> Result<Vec<(Bytes, f64)>, TreeError> {
        let mut found = Vec::new();
        self.order.walk_copying(tables, range, direction, |item| {
            let (score, member) = decode_ordered(item.key);
            found.push((Bytes::copy_from_slice(member), score));
            ControlFlow::Continue(())
        })?;
        Ok(found)
    }

    /// Removes the members of a range of ranks. Returns how many.
    pub(crate) fn remove_range(
        &mut self,
        tables: &mut StoreTables<'_>,
        range: Range<u64>,
    ) -> Result<u64, TreeError> {
        let found = self.read(tables, range.clone(), Direction::Forward)?;
        if !tables.has_repaired_all() {
            self.check_members(tables, &found)?;
        }
        for (member, _) in found {
            let was_there = self.members.remove(tables, &with_hash_prefix(&member))?;
            assert!(was_there, "both trees have the same members");
        }
        self.change_order(tables, |order, tables| order.splice(tables, range.clone(), &[]))?;
        Ok(range.end - range.start)
    }

    /// Checks, before a removal changes anything, that each member exists exactly once in the member tree.
    fn check_members(
        &self,
        tables: &StoreTables<'_>,
        found: &[(Bytes, f64)],
    ) -> Result<(), TreeError> {
        let mut names: Vec<&Bytes> = found.iter().map(|(member, _)| member).collect();
        names.sort_unstable();
        let is_repeated = names.windows(2).any(|pair| pair[0] == pair[1]);
        for name in names {
            if is_repeated || !self.members.seek(tables, &with_hash_prefix(name))?.1 {
                return Err(TreeError::Damaged);
            }
        }
        Ok(())
    }

    /// Updates the score tree after the member tree has changed. If the score tree is damaged, it is rebuilt instead.
    fn change_order(
        &mut self,
        tables: &mut StoreTables<'_>,
        change: impl FnOnce(&mut Tree, &mut StoreTables<'_>) -> Result<(), TreeError>,
    ) -> Result<(), TreeError> {
        let before = self.order.object;
        match change(&mut self.order, tables) {
            Err(TreeError::Damaged) => {
                tables.mark_garbage(before)?;
                self.rebuild_order(tables)?;
            }
            result => result?,
        }
        if tables.has_repaired_all() {
            assert_eq!(self.order.len(), self.members.len(), "both trees have the same members");
        }
        Ok(())
    }

    /// Rebuilds the score tree from the member tree.
    pub(crate) fn rebuild_order(&mut self, tables: &mut StoreTables<'_>) -> Result<(), TreeError> {
        tables.mark_garbage(self.order.object)?;
        self.order = build_order(&self.members, tables)?;
        Ok(())
    }

    /// True if both trees contain the same members and scores. Reads both trees in full.
    pub(crate) fn is_intact(&self, tables: &StoreTables<'_>) -> Result<bool, FatalError> {
        let mut members = 0_u128;
        let mut ordered = 0_u128;
        self.members.verify(tables, |item| {
            members = members.wrapping_add(pair_hash(member(item.key), item.value));
        })?;
        let examined = self.order.verify(tables, |item| {
            let (score, member) = decode_ordered(item.key);
            let score = score.to_bits().to_be_bytes();
            ordered = ordered.wrapping_add(pair_hash(member, &score));
        });
        match examined {
            Ok(()) => Ok(members == ordered),
            Err(TreeError::Damaged) => Ok(false),
            Err(TreeError::Tables(error)) => Err(error),
        }
    }
}

fn remove_from_order(
    order: &mut Tree,
    tables: &mut StoreTables<'_>,
    score: f64,
    member: &[u8],
) -> Result<(), TreeError> {
    let was_there = order.remove(tables, &[&encode_ordered(score), member].concat())?;
    if was_there { Ok(()) } else { Err(TreeError::Damaged) }
}

/// Builds the score tree from the member tree.
pub(crate) fn build_order(members: &Tree, tables: &mut StoreTables<'_>) -> Result<Tree, TreeError> {
    let mut names = Vec::new();
    members.walk(tables, 0..members.len(), Direction::Forward, |item| {
        names.push([&encode_ordered(decode_score(item.value)), member(item.key)].concat());
        ControlFlow::Continue(())
    })?;
    names.sort_unstable();
    let mut order = Tree::default();
    for chunk in names.chunks(ITEMS_PER_SPLICE) {
        let items: Vec<NewItem<'_>> = chunk.iter().map(|name| (&name[..], &[][..])).collect();
        let end = order.len();
        order.splice(tables, end..end, &items)?;
    }
    Ok(order)
}
