//! Removes tombstones that nobody needs any more.
//!
//! A tombstone keeps a value deleted for as long as any node may still store the value. So it is removed only when all
//! members have confirmed that they hold no other version of the key, either on disk or in flight:
//!
//! ```text
//!   the first replica           all members
//!   Review ─────────────────▶   no other version here?  ─▶ Reviewed     from now on, they watch these keys
//!   waits until all messages that were sent before have arrived or are lost
//!   Review, second round ───▶   nothing else came?      ─▶ Reviewed
//!   Purge ──────────────────▶   the tombstone is removed
//! ```
//! A member that is away for weeks only delays the purge. A removed member cannot resurrect values, because nobody
//! accepts its objects. Neither can an old copy of a member's disk: each member raises its checkpoint in the first
//! round, and responds in the second round only once all other members have stored that checkpoint (`checkpoint.rs`).
//!
//! The wait makes a purge last over half a minute, and its keys must fit into a message. So purges of different
//! partitions overlap while more tombstones are waiting, or a steady load of deletions would fill the disks.
//!
//! The same rounds prune the version vectors of keys that are not deleted. Members then compare only what would be
//! removed (`prune.rs`).

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use kernel::{Effect, Effects, Instant, NodeId, PersistNumber};

use super::{Dynamo, MESSAGE_LIFETIME, Question, TIMEOUT, send};
use crate::{
    command::Command,
    key::{Key, Partition},
    layout::Stage,
    message::{Message, OperationId},
    object::Object,
    query::{self, Query},
    store,
};

/// How often a node looks for tombstones, unless it is removing some.
const PURGE_EVERY: Duration = Duration::from_secs(5);

/// The interval at which a review request is resent, because it may be lost.
const REPEAT_EVERY: Duration = Duration::from_secs(1);

/// How long a node watches tombstones for another node's purge. By then the purge has ended, and no duplicate of its
/// requests can still arrive.
const REVIEW_LIFETIME: Duration = MESSAGE_LIFETIME.saturating_mul(3);

/// Tombstones that this node wants to remove from all members.
#[derive(Clone, Debug)]
pub(super) struct Purge {
    id: OperationId,
    /// During the second round, the id of the first round.
    first: Option<OperationId>,
    /// The tombstones that every member that has responded so far has confirmed.
    tombstones: BTreeMap<Key, u128>,
    /// The partitions of the tombstones. No other purge works on them meanwhile.
    partitions: BTreeSet<Partition>,
    /// True if more tombstones may have been waiting than fit into a message.
    is_full: bool,
    /// The last write of this node before the first round. It must be durable, or a crash would bring back an earlier
    /// version.
    written: PersistNumber,
    waits_for: BTreeSet<NodeId>,
    /// When the round fails.
    deadline: Instant,
    /// When the review requests are resent, or the second round begins.
    next_at: Instant,
}

/// Tombstones that another node wants to remove. A tombstone is dropped from the review if another version of its key
/// arrives.
#[derive(Clone, Debug)]
pub(super) struct Review {
    id: OperationId,
    tombstones: BTreeMap<Key, u128>,
    /// The partitions of the tombstones, so that a write need not search every review.
    partitions: BTreeSet<Partition>,
    /// The checkpoint of this node from the first round. Earlier copies of its disk may have other versions.
    checkpoint: u64,
    expires_at: Instant,
}

impl Dynamo {
    /// Looks for tombstones, resends review requests, and begins second rounds.
    pub(super) fn run_purges(&mut self, now: Instant, effects: &mut Effects<Message>) {
        self.reviews.retain(|_, review| now < review.expires_at);
        let is_stable = self.members.state().layout.stage == Stage::Stable;
        if !is_stable || self.members.behind().next().is_some() {
            self.purges.clear();
            return;
        }
        if self.may_start_purge() && self.purge_at <= now {
            self.purge_at = now.after(PURGE_EVERY);
            let placement = self.members.placement();
            let is_first = |partition: &Partition| {
                placement.read_replicas(*partition).first() == Some(&self.me.node)
            };
            let own =
                Partition::all().filter(is_first).filter(|partition| !self.is_purging(*partition));
            self.ask(&Query::Purgeable(own.collect()), Question::Tombstones, effects);
        }
        self.purges.retain(|purge| {
            (purge.first.is_none() || self.log.is_durable(purge.written)) && now < purge.deadline
        });
        for index in 0..self.purges.len() {
            let purge = &mut self.purges[index];
            if now < purge.next_at {
                continue;
            }
            purge.next_at = now.after(REPEAT_EVERY);
            if purge.waits_for.is_empty() {
                // All members have responded in the first round, and what was sent before that has arrived.
                purge.first = Some(purge.id);
                self.start_round(now, index, effects);
            } else {
                self.ask_for_review(index, effects);
            }
        }
    }

    /// Purges overlap only while there is a backlog. At most one purge is in its first round, because that round fails
    /// while a member is away.
    fn may_start_purge(&self) -> bool {
        let is_past_first_round =
            |purge: &Purge| purge.first.is_some() || purge.waits_for.is_empty();
        self.purges.is_empty()
            || self.purges.iter().any(|purge| purge.is_full)
                && self.purges.iter().all(is_past_first_round)
    }

    fn is_purging(&self, partition: Partition) -> bool {
        self.purges.iter().any(|purge| purge.partitions.contains(&partition))
    }

    /// Begins to remove the tombstones that were found.
    pub(super) fn start_purge(
        &mut self,
        now: Instant,
        tombstones: Vec<(Key, u128)>,
        effects: &mut Effects<Message>,
    ) {
        let partitions: BTreeSet<_> = tombstones.iter().map(|(key, _)| key.partition()).collect();
        let is_taken = partitions.iter().any(|partition| self.is_purging(*partition));
        if !self.may_start_purge() || tombstones.is_empty() || is_taken {
            return;
        }
        let is_full = query::is_full_batch(&tombstones);
        if is_full {
            self.purge_at = now;
        }
        self.purges.push(Purge {
            id: OperationId::default(),
            first: None,
            tombstones: tombstones.into_iter().collect(),
            partitions,
            is_full,
            written: self.log.last_write(),
            waits_for: BTreeSet::new(),
            deadline: now,
            next_at: now,
        });
        self.start_round(now, self.purges.len() - 1, effects);
    }

    fn start_round(&mut self, now: Instant, index: usize, effects: &mut Effects<Message>) {
        let id = OperationId(self.round_numbers.next());
        let purge = &mut self.purges[index];
        purge.id = id;
        purge.waits_for = self.members.nodes().collect();
        purge.deadline = now.after(PURGE_EVERY);
        purge.next_at = now.after(REPEAT_EVERY);
        self.ask_for_review(index, effects);
    }

    fn ask_for_review(&mut self, index: usize, effects: &mut Effects<Message>) {
        let purge = &self.purges[index];
        let tombstones: Vec<_> =
            purge.tombstones.iter().map(|(key, hash)| (key.clone(), *hash)).collect();
        let id = purge.id;
        let first = purge.first;
        for node in purge.waits_for.clone() {
            if node == self.me.node {
                self.review(node, id, first, tombstones.clone(), effects);
            } else {
                send(effects, node, Message::Review(id, first, tombstones.clone()));
            }
        }
    }

    /// Watches tombstones for another node, and compares them with this node's objects.
    pub(super) fn review(
        &mut self,
        from: NodeId,
        id: OperationId,
        first: Option<OperationId>,
        tombstones: Vec<(Key, u128)>,
        effects: &mut Effects<Message>,
    ) {
        let purge = (from, first.unwrap_or(id));
        // Ignore a duplicate of a first-round request that arrives after its second round or a later purge has begun.
        let is_later = |(other, review): (&(NodeId, OperationId), &Review)| {
            other.0 == from && *other >= purge && review.id > id
        };
        if first.is_none() && self.reviews.iter().any(is_later) {
            return;
        }
        let mut tombstones: BTreeMap<Key, u128> = tombstones.into_iter().collect();
        let checkpoint = match self.reviews.get(&purge) {
            Some(review) => {
                tombstones.retain(|key, hash| review.tombstones.get(key) == Some(hash));
                Some(review.checkpoint)
            }
            // This node has restarted since the first round, and may have received any version before the restart. So
            // it confirms none of the tombstones.
            None if first.is_some() => {
                tombstones.clear();
                Some(0)
            }
            None => self.announce_checkpoint(),
        };
        // The request will be resent, so the response can wait for the gossip of the other members.
        let is_safe = |number: &u64| first.is_none() || self.is_stored_by_all(*number);
        let Some(checkpoint) = checkpoint.filter(is_safe) else { return };
        let keys = tombstones.keys().cloned().collect();
        let partitions = tombstones.keys().map(Key::partition).collect();
        let expires_at = self.last_input_at.after(REVIEW_LIFETIME);
        self.reviews.insert(purge, Review { id, tombstones, partitions, checkpoint, expires_at });
        self.ask(&Query::ReviewHashes(keys), Question::Review(from, id), effects);
    }

    /// Drops keys from all reviews when this node receives a version other than the tombstone.
    pub(super) fn end_reviews_of(&mut self, objects: &[(Key, Object)]) {
        if self.reviews.is_empty() {
            return;
        }
        for (key, object) in objects {
            let partition = key.partition();
            for review in
                self.reviews.values_mut().filter(|review| review.partitions.contains(&partition))
            {
                if review
                    .tombstones
                    .get(key)
                    .is_some_and(|hash| *hash != store::review_hash(key, object))
                {
                    review.tombstones.remove(key);
                }
            }
        }
    }

    /// Confirms the tombstones for whose keys this node stores no other version.
    pub(super) fn finish_review(
        &mut self,
        now: Instant,
        to: NodeId,
        id: OperationId,
        own: &[(Key, u128)],
        effects: &mut Effects<Message>,
    ) {
        let mut reviews = self.reviews.iter_mut();
        let Some((_, review)) = reviews.find(|((from, _), review)| *from == to && review.id == id)
        else {
            return;
        };
        for (key, hash) in own {
            if review.tombstones.get(key) != Some(hash) {
                review.tombstones.remove(key);
            }
        }
        let keys: Vec<Key> = review.tombstones.keys().cloned().collect();
        if to == self.me.node {
            self.take_review(now, to, id, &keys, effects);
            return;
        }
        // What the tables contain may not be on the disk yet, and a crash would bring back an earlier version.
        let message = Message::Reviewed(id, keys);
        let after = self.log.last_write();
        effects.push(Effect::Send { to, message, after });
    }

    /// Handles a member's confirmation of these tombstones. Once all members have confirmed, the next round begins, or
    /// the tombstones are removed.
    pub(super) fn take_review(
        &mut self,
        now: Instant,
        from: NodeId,
        id: OperationId,
        confirmed: &[Key],
        effects: &mut Effects<Message>,
    ) {
        let Some(index) = self.purges.iter().position(|purge| purge.id == id) else { return };
        let purge = &mut self.purges[index];
        if !purge.waits_for.remove(&from) {
            return;
        }
        let confirmed: BTreeSet<&Key> = confirmed.iter().collect();
        purge.tombstones.retain(|key, _| confirmed.contains(key));
        if purge.tombstones.is_empty() {
            self.purges.remove(index);
        } else if purge.waits_for.is_empty() && purge.first.is_none() {
            // An operation in progress may send the objects that it has read at any time until it ends.
            purge.next_at = now.after(MESSAGE_LIFETIME).after(2 * TIMEOUT);
            purge.deadline = purge.next_at.after(PURGE_EVERY);
        } else if purge.waits_for.is_empty() {
            let tombstones: Vec<_> = self.purges.remove(index).tombstones.into_iter().collect();
            self.purge_at = now;
            for node in self.members.nodes().filter(|node| *node != self.me.node) {
                send(effects, node, Message::Purge(tombstones.clone()));
            }
            self.log.append(&Command::Remove(tombstones), 0, effects);
        }
    }
}
