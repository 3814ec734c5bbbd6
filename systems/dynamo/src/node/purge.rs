//! Removes tombstones that nobody needs any more.
//!
//! A tombstone keeps a deleted value deleted, as long as any node may still have the value. So it goes only when all
//! members have confirmed that they have no other version of the key, neither on their disks nor on the way:
//!
//! ```text
//!   the first replica           all members
//!   Review ─────────────────▶   no other version here?  ─▶ Reviewed     from now on, they watch these keys
//!   waits until all messages that were sent before have arrived or are lost
//!   Review, second round ───▶   nothing else came?      ─▶ Reviewed
//!   Purge ──────────────────▶   the tombstone is removed
//! ```
//! A member that is away for weeks only delays that. One that was removed can bring nothing back, because nobody
//! accepts its objects. Neither can an old copy of a member's disk: each member raises its checkpoint in the first
//! round, and responds in the second one only once all others have stored it (`checkpoint.rs`).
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
    query::Query,
    store,
};

/// How often a node looks for tombstones, unless it is removing some.
const PURGE_EVERY: Duration = Duration::from_secs(5);

/// How often a question is repeated, because it may be lost.
const REPEAT_EVERY: Duration = Duration::from_secs(1);

/// Tombstones that this node wants to remove from all members.
#[derive(Clone, Debug)]
pub(super) struct Purge {
    id: OperationId,
    /// The first round, during the second one.
    first: Option<OperationId>,
    /// Those that all members so far have confirmed.
    tombstones: BTreeMap<Key, u128>,
    /// The last write of this node before the first round. It must be durable, or a crash would bring back an earlier
    /// version.
    written: PersistNumber,
    waits_for: BTreeSet<NodeId>,
    /// When the round fails.
    deadline: Instant,
    /// When the questions are repeated, or the second round begins.
    next_at: Instant,
}

/// Tombstones that another node wants to remove. Those of which another version arrives are taken out.
#[derive(Clone, Debug)]
pub(super) struct Review {
    id: OperationId,
    tombstones: BTreeMap<Key, u128>,
    /// The checkpoint of this node from the first round. Earlier copies of its disk may have other versions.
    checkpoint: u64,
}

impl Dynamo {
    /// Looks for tombstones, repeats a question, or begins the second round.
    pub(super) fn run_purge(&mut self, now: Instant, effects: &mut Effects<Message>) {
        let is_stable = self.members.state().layout.stage == Stage::Stable;
        let is_possible = is_stable && self.members.behind().next().is_none();
        let Some(purge) = &mut self.purge else {
            if is_possible && self.purge_at <= now {
                self.purge_at = now.after(PURGE_EVERY);
                let placement = self.members.placement();
                let is_first =
                    |it: &Partition| placement.read_replicas(*it).first() == Some(&self.me.node);
                let own = Partition::all().filter(is_first).collect();
                self.ask(&Query::Purgeable(own), Question::Tombstones, effects);
            }
            return;
        };
        let is_durable = purge.first.is_none() || self.log.is_durable(purge.written);
        if !is_possible || !is_durable || purge.deadline <= now {
            self.purge = None;
        } else if purge.next_at <= now {
            purge.next_at = now.after(REPEAT_EVERY);
            if purge.waits_for.is_empty() {
                // All members have responded in the first round, and what was sent before that has arrived.
                purge.first = Some(purge.id);
                self.start_round(now, effects);
            } else {
                self.ask_for_review(effects);
            }
        }
    }

    /// Begins to remove the tombstones that were found.
    pub(super) fn start_purge(
        &mut self,
        now: Instant,
        tombstones: Vec<(Key, u128)>,
        effects: &mut Effects<Message>,
    ) {
        if self.purge.is_some() || tombstones.is_empty() {
            return;
        }
        self.purge = Some(Purge {
            id: OperationId::default(),
            first: None,
            tombstones: tombstones.into_iter().collect(),
            written: self.log.last_write(),
            waits_for: BTreeSet::new(),
            deadline: now,
            next_at: now,
        });
        self.start_round(now, effects);
    }

    fn start_round(&mut self, now: Instant, effects: &mut Effects<Message>) {
        let id = OperationId(self.round_numbers.next());
        let purge = self.purge.as_mut().expect("it has begun");
        purge.id = id;
        purge.waits_for = self.members.nodes().collect();
        purge.deadline = now.after(PURGE_EVERY);
        purge.next_at = now.after(REPEAT_EVERY);
        self.ask_for_review(effects);
    }

    fn ask_for_review(&mut self, effects: &mut Effects<Message>) {
        let Some(purge) = &self.purge else { return };
        let tombstones: Vec<_> =
            purge.tombstones.iter().map(|(key, hash)| (key.clone(), *hash)).collect();
        let (id, first) = (purge.id, purge.first);
        for node in purge.waits_for.clone() {
            if node == self.me.node {
                self.review(node, (id, first), tombstones.clone(), effects);
            } else {
                send(effects, node, Message::Review(id, first, tombstones.clone()));
            }
        }
    }

    /// Watches tombstones for another node, and compares them with the own objects.
    pub(super) fn review(
        &mut self,
        from: NodeId,
        (id, first): (OperationId, Option<OperationId>),
        tombstones: Vec<(Key, u128)>,
        effects: &mut Effects<Message>,
    ) {
        let mut tombstones: BTreeMap<Key, u128> = tombstones.into_iter().collect();
        let checkpoint = match self.reviews.get(&from) {
            // A copy of an earlier question.
            Some(review) if review.id > id => return,
            Some(review) if review.id == id || Some(review.id) == first => {
                tombstones.retain(|key, hash| review.tombstones.get(key) == Some(hash));
                Some(review.checkpoint)
            }
            // This node has restarted since the first round, and may have received anything before.
            _ if first.is_some() => {
                tombstones.clear();
                Some(0)
            }
            _ => self.announce_checkpoint(),
        };
        // The question is repeated, so a response can wait for the gossip of the other members.
        let is_safe = |it: &u64| first.is_none() || self.is_stored_by_all(*it);
        let Some(checkpoint) = checkpoint.filter(is_safe) else { return };
        let keys = tombstones.keys().cloned().collect();
        self.reviews.insert(from, Review { id, tombstones, checkpoint });
        self.ask(&Query::ReviewHashes(keys), Question::Review(from, id), effects);
    }

    /// Ends the watch of keys for which this node receives something else than the tombstone.
    pub(super) fn end_reviews_of(&mut self, objects: &[(Key, Object)]) {
        for review in self.reviews.values_mut() {
            for (key, object) in objects {
                if review
                    .tombstones
                    .get(key)
                    .is_some_and(|it| *it != store::review_hash(key, object))
                {
                    review.tombstones.remove(key);
                }
            }
        }
    }

    /// Confirms the tombstones of which this node has no other version.
    pub(super) fn finish_review(
        &mut self,
        now: Instant,
        (to, id): (NodeId, OperationId),
        own: &[(Key, u128)],
        effects: &mut Effects<Message>,
    ) {
        let Some(review) = self.reviews.get_mut(&to).filter(|review| review.id == id) else {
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
        let (message, after) = (Message::Reviewed(id, keys), self.log.last_write());
        effects.push(Effect::Send { to, message, after });
    }

    /// A member has confirmed these tombstones. When all have, the next round begins, or they are removed.
    pub(super) fn take_review(
        &mut self,
        now: Instant,
        from: NodeId,
        id: OperationId,
        confirmed: &[Key],
        effects: &mut Effects<Message>,
    ) {
        let Some(purge) = self.purge.as_mut().filter(|purge| purge.id == id) else { return };
        if !purge.waits_for.remove(&from) {
            return;
        }
        let confirmed: BTreeSet<&Key> = confirmed.iter().collect();
        purge.tombstones.retain(|key, _| confirmed.contains(key));
        if purge.tombstones.is_empty() {
            self.purge = None;
        } else if purge.waits_for.is_empty() && purge.first.is_none() {
            // An operation may send what it read up to its end.
            purge.next_at = now.after(MESSAGE_LIFETIME).after(2 * TIMEOUT);
            purge.deadline = purge.next_at.after(PURGE_EVERY);
        } else if purge.waits_for.is_empty() {
            let tombstones: Vec<_> = core::mem::take(&mut purge.tombstones).into_iter().collect();
            self.purge = None;
            self.purge_at = now;
            for node in self.members.nodes().filter(|node| *node != self.me.node) {
                send(effects, node, Message::Purge(tombstones.clone()));
            }
            self.log.append(&Command::Remove(tombstones), 0, effects);
        }
    }
}
