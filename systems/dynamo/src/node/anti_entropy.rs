//! Anti-entropy: two replicas compare their Merkle trees and exchange the objects that differ (Dynamo §4.7).
//!
//! ```text
//!   one node                                     another one
//!   Partitions  hashes of the shared partitions ─▶  those that differ
//!               those that differ ◀─ hashes of their leaves  Leaves
//!   Keys        keys in the leaves that differ ──▶  what differs
//!               ◀─ the own objects, and the wanted keys  Store, Want
//! ```
//! Any message may be lost, because each comparison starts from scratch. While differences remain, the next comparison
//! follows at once.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use kernel::{Effects, Instant, NodeId};

use super::{Dynamo, Question, send};
use crate::{
    key::{Key, Leaf, Partition},
    message::Message,
    query::Query,
};

/// The most partitions and leaves that are compared in a round.
const PARTITIONS_MAX: usize = 8;
const LEAVES_MAX: usize = 64;

/// How soon the next round follows one that has found differences.
const NEXT_ROUND: Duration = Duration::from_millis(50);

impl Dynamo {
    /// Begins a round with another node.
    pub(super) fn start_comparison(&mut self, now: Instant, effects: &mut Effects<Message>) {
        let other = self.members.pick_other(&mut self.rng);
        if let Some(other) = other.filter(|other| !self.members.is_suspected(now, *other)) {
            self.ask(&Query::Partitions, Question::Partitions(other, None), effects);
        }
    }

    /// Sends this node's partition hashes, or compares them with `theirs`.
    pub(super) fn compare_partitions(
        &mut self,
        now: Instant,
        with: NodeId,
        theirs: Option<Vec<(Partition, u128)>>,
        own: &[(u8, u128)],
        effects: &mut Effects<Message>,
    ) {
        let own: BTreeMap<u8, u128> = own.iter().copied().collect();
        let hash = |partition: &Partition| own.get(&partition.0).copied().unwrap_or_default();
        let Some(theirs) = theirs else {
            // New replicas are excluded until reads use them, because the old replicas copy everything to them in
            // order.
            let placement = self.members.placement();
            let is_shared = |partition: &Partition| {
                let replicas = placement.read_replicas(*partition);
                replicas.contains(&self.me.node) && replicas.contains(&with)
            };
            let shared = Partition::all().filter(is_shared);
            let hashes: Vec<_> = shared.map(|partition| (partition, hash(&partition))).collect();
            if !hashes.is_empty() {
                send(effects, with, Message::Partitions(hashes));
            }
            return;
        };
        let differ = theirs.into_iter().filter(|(partition, theirs)| hash(partition) != *theirs);
        let mut differ: Vec<Partition> = differ.map(|(partition, _)| partition).collect();
        self.repairs.comparisons += 1;
        self.repairs.differing_partitions += differ.len() as u64;
        if differ.len() > PARTITIONS_MAX {
            let skipped = self.rng.below(differ.len() as u64);
            differ.rotate_left(usize::try_from(skipped).expect("it is below a length"));
        }
        if !differ.is_empty() {
            self.compare_at = self.compare_at.min(now.after(NEXT_ROUND));
        }
        for partition in differ.into_iter().take(PARTITIONS_MAX) {
            let question = Question::Leaves(with, partition, None);
            self.ask(&Query::Leaves(partition), question, effects);
        }
    }

    /// Sends this node's leaf hashes, or compares them with `theirs`.
    pub(super) fn compare_leaves(
        &mut self,
        with: NodeId,
        partition: Partition,
        theirs: Option<Vec<(u8, u128)>>,
        own: Vec<(u8, u128)>,
        effects: &mut Effects<Message>,
    ) {
        let Some(theirs) = theirs else {
            send(effects, with, Message::Leaves(partition, own));
            return;
        };
        let leaves = differing_leaves(own, theirs).into_iter().take(LEAVES_MAX).map(Leaf);
        let leaves: Vec<Leaf> = leaves.collect();
        if !leaves.is_empty() {
            let question = Question::Keys(with, partition, leaves.clone(), None);
            self.ask(&Query::Keys(partition, leaves), question, effects);
        }
    }

    /// Sends this node's keys, or exchanges the objects that differ from `theirs`.
    pub(super) fn compare_keys(
        &mut self,
        with: NodeId,
        partition: Partition,
        leaves: Vec<Leaf>,
        theirs: Option<Vec<(Key, u128)>>,
        own: Vec<(Key, u128)>,
        effects: &mut Effects<Message>,
    ) {
        let Some(theirs) = theirs else {
            send(effects, with, Message::Keys(partition, leaves, own));
            return;
        };
        let own: BTreeSet<_> = own.into_iter().collect();
        let theirs: BTreeSet<_> = theirs.into_iter().collect();
        let without_hash = |(key, _): &(Key, u128)| key.clone();
        let wanted: Vec<Key> = theirs.difference(&own).map(without_hash).collect();
        let own: Vec<Key> = own.difference(&theirs).map(without_hash).collect();
        if !own.is_empty() {
            self.ask(&Query::Objects(own), Question::Send(with), effects);
        }
        if !wanted.is_empty() {
            send(effects, with, Message::Want(wanted));
        }
    }
}

/// The leaves that only one side has, or that have different hashes.
fn differing_leaves(own: Vec<(u8, u128)>, theirs: Vec<(u8, u128)>) -> BTreeSet<u8> {
    let own: BTreeSet<_> = own.into_iter().collect();
    let theirs: BTreeSet<_> = theirs.into_iter().collect();
    own.symmetric_difference(&theirs).map(|(leaf, _)| *leaf).collect()
}
