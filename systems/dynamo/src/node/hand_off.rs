//! Hinted handoff (Dynamo §4.6), and the move of keys to new replicas.
//!
//! A fallback node stores objects in partitions that it does not own. So does a node that was a replica before the ring
//! changed. Both send these objects to the replicas, and remove them once all replicas have stored them on disk. The
//! misplaced object is itself the hint, so a restart loses no hints.
//!
//! Before the ring changes, all old replicas of a partition copy it to the new replicas in the same way, but keep their
//! own copies. Every old replica must do so, because each may store changes that a strict quorum acknowledged but that
//! the others lack.
//!
//! ```text
//!   Offer    keys and hashes of a batch ─▶  Lacking   those that the receiver does not have
//!   Store    only these objects ─────────▶  Stored    they are on its disk
//! ```
//! A node that has handed off and removed its object accepts changes to the key again, however large the key is on the
//! replicas. To keep the key from growing without bound, replicas respond to an offer of an overgrown key with `Keep`.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use kernel::{Effect, Effects, Instant, NodeId};

use super::{Dynamo, Question, send};
use crate::{
    command::Command,
    key::{Key, Partition},
    layout::Stage,
    message::{Message, OperationId},
    object::Object,
    query::Query,
    store,
    value::FORMAT_10,
};

/// After this time without progress, a handoff begins again.
const TIMEOUT: Duration = Duration::from_secs(3);

/// After this time, a node asks again whether a key is still overgrown.
const KEEP_FOR: Duration = Duration::from_secs(10);

/// A partition that is being sent to its replicas, a batch of objects at a time.
#[derive(Clone, Debug)]
pub(super) struct HandOff {
    partition: Partition,
    /// True if this node is a replica and remains one until the ring has changed.
    is_copy: bool,
    /// The hash of the partition at the beginning.
    hash: u128,
    /// The receivers: the reachable replicas for a handoff, or the new replicas for a copy.
    to: Vec<NodeId>,
    /// The current batch: its id, its objects, and the receivers that have not confirmed it yet.
    id: OperationId,
    batch: Vec<(Key, Object)>,
    waits_for: BTreeSet<NodeId>,
    /// The keys that are overgrown on a replica. Their objects stay here.
    overgrown: BTreeSet<Key>,
    deadline: Instant,
}

impl HandOff {
    pub(super) const fn deadline(&self) -> Instant {
        self.deadline
    }
}

impl Dynamo {
    /// Looks for partitions to copy, and for objects that belong to other nodes.
    pub(super) fn look_for_misplaced(&mut self, effects: &mut Effects<Message>) {
        if self.hand_off.is_none() {
            self.ask(&Query::Partitions, Question::Misplaced, effects);
        }
    }

    /// Starts to hand off a partition, unless its replicas have already received all of this node's objects in it.
    pub(super) fn start_hand_off(
        &mut self,
        now: Instant,
        own: &[(u8, u128)],
        effects: &mut Effects<Message>,
    ) {
        if self.hand_off.is_some() {
            return;
        }
        if own.is_empty() {
            self.finish_leaving(now, effects);
        }
        let own: BTreeMap<Partition, u128> =
            own.iter().map(|(partition, hash)| (Partition(*partition), *hash)).collect();
        for (partition, _) in self.kept.extract_if(.., |_, until| *until <= now) {
            self.handed_off.remove(&partition);
        }
        self.handed_off.retain(|partition, (hash, _)| own.get(partition) == Some(hash));
        let copy = self.next_copy(now, &own).map(|next| (true, next));
        let Some((is_copy, (partition, hash, to))) =
            copy.or_else(|| self.next_misplaced(now, &own).map(|next| (false, next)))
        else {
            return;
        };
        self.hand_off = Some(HandOff {
            partition,
            is_copy,
            hash,
            to,
            id: OperationId::default(),
            batch: Vec::new(),
            waits_for: BTreeSet::new(),
            overgrown: BTreeSet::new(),
            deadline: now.after(TIMEOUT),
        });
        self.ask(&Query::ObjectsAfter(partition, None), Question::HandOff, effects);
    }

    /// The next partition to copy to its new replicas. Copying begins when all members have the new layout: from then
    /// on, every change that a strict quorum acknowledges is on the new replicas too.
    fn next_copy(
        &mut self,
        now: Instant,
        own: &BTreeMap<Partition, u128>,
    ) -> Option<(Partition, u128, Vec<NodeId>)> {
        let is_copying = matches!(self.members.state().layout.stage, Stage::Copying { .. });
        if !is_copying || self.members.behind().next().is_some() {
            return None;
        }
        let moves = self.members.placement().moves().iter();
        for next in moves.filter(|movement| movement.from.contains(&self.me.node)) {
            if self.copied.contains(&next.partition) {
                continue;
            }
            let Some(hash) = own.get(&next.partition) else {
                self.copied.insert(next.partition);
                continue;
            };
            if next.to.iter().all(|node| self.can_store(now, *node)) {
                return Some((next.partition, *hash, next.to.clone()));
            }
        }
        None
    }

    /// The next partition that this node stores for other nodes, and that the reachable replicas have not received yet.
    fn next_misplaced(
        &self,
        now: Instant,
        own: &BTreeMap<Partition, u128>,
    ) -> Option<(Partition, u128, Vec<NodeId>)> {
        own.iter().find_map(|(partition, hash)| {
            let mut to = self.members.placement().replicas(*partition);
            if to.contains(&self.me.node) {
                return None;
            }
            to.retain(|node| self.can_store(now, *node));
            let had = self.handed_off.get(partition).map_or(&[][..], |(_, nodes)| nodes);
            (!to.iter().all(|node| had.contains(node))).then_some((*partition, *hash, to))
        })
    }

    /// Offers the next batch, or ends the handoff if there is none.
    pub(super) fn continue_hand_off(
        &mut self,
        now: Instant,
        objects: Vec<(Key, Object)>,
        effects: &mut Effects<Message>,
    ) {
        let id = self.next_operation();
        let Some(hand_off) = &mut self.hand_off else { return };
        if objects.is_empty() {
            if hand_off.is_copy {
                self.copied.insert(hand_off.partition);
            } else {
                // If a replica is unreachable, the objects stay here until that replica has received them too.
                self.handed_off.insert(hand_off.partition, (hand_off.hash, hand_off.to.clone()));
            }
            if !hand_off.overgrown.is_empty() {
                self.kept.insert(hand_off.partition, now.after(KEEP_FOR));
            }
            self.hand_off = None;
            self.look_for_misplaced(effects);
            return;
        }
        hand_off.id = id;
        hand_off.batch = objects;
        hand_off.waits_for = hand_off.to.iter().copied().collect();
        hand_off.deadline = now.after(TIMEOUT);
        let hashes = hashes(&hand_off.batch);
        for to in &hand_off.to {
            send(effects, *to, Message::Offer(id, hashes.clone()));
        }
    }

    /// Handles an offer: looks up the offered keys in this node's tables.
    pub(super) fn take_offer(
        &mut self,
        from: NodeId,
        id: OperationId,
        offered: Vec<(Key, u128)>,
        effects: &mut Effects<Message>,
    ) {
        let keys: Vec<Key> = offered.iter().map(|(key, _)| key.clone()).collect();
        if self.common_format() >= FORMAT_10 {
            self.ask(&Query::Overgrown(keys.clone()), Question::Overgrown(from, id), effects);
        }
        self.ask(&Query::Hashes(keys), Question::Offer(from, id, offered), effects);
    }

    /// Keeps the objects of overgrown keys after their handoff, unless this node has left the ring and is about to
    /// stop.
    pub(super) fn keep_overgrown(&mut self, id: OperationId, keys: Vec<Key>) {
        let is_in_ring = self.layout().nodes.contains(&self.me.node);
        if let Some(hand_off) =
            self.hand_off.as_mut().filter(|hand_off| hand_off.id == id && is_in_ring)
        {
            hand_off.overgrown.extend(keys);
        }
    }

    /// Compares the offered objects with this node's objects.
    pub(super) fn respond_to_offer(
        &self,
        to: NodeId,
        id: OperationId,
        offered: Vec<(Key, u128)>,
        own: &[(Key, u128)],
        effects: &mut Effects<Message>,
    ) {
        let own: BTreeMap<&Key, u128> = own.iter().map(|(key, hash)| (key, *hash)).collect();
        let lacking = offered.into_iter().filter(|(key, hash)| own.get(key) != Some(hash));
        let message = Message::Lacking(id, lacking.map(|(key, _)| key).collect());
        // The sender may delete the objects that this node confirms, so they must be on disk first.
        effects.push(Effect::Send { to, message, after: self.log.last_write() });
    }

    /// Sends the objects of a batch that a replica lacks.
    pub(super) fn send_lacking(
        &mut self,
        now: Instant,
        id: OperationId,
        from: NodeId,
        lacking: &[Key],
        effects: &mut Effects<Message>,
    ) {
        let Some(hand_off) = self.hand_off.as_ref().filter(|hand_off| hand_off.id == id) else {
            return;
        };
        if lacking.is_empty() {
            self.take_hand_off(now, id, from, effects);
            return;
        }
        let lacking: BTreeSet<&Key> = lacking.iter().collect();
        let objects = hand_off.batch.iter().filter(|(key, _)| lacking.contains(key));
        send(effects, from, Message::Store(id, objects.cloned().collect()));
    }

    /// Handles a replica's confirmation that a batch is on its disk.
    pub(super) fn take_hand_off(
        &mut self,
        now: Instant,
        id: OperationId,
        from: NodeId,
        effects: &mut Effects<Message>,
    ) {
        let Some(hand_off) = self.hand_off.as_mut().filter(|hand_off| hand_off.id == id) else {
            return;
        };
        if !hand_off.waits_for.remove(&from) || !hand_off.waits_for.is_empty() {
            return;
        }
        hand_off.deadline = now.after(TIMEOUT);
        let mut batch = core::mem::take(&mut hand_off.batch);
        if hand_off.is_copy {
            self.repairs.copied_objects += batch.len() as u64;
        } else {
            self.repairs.handed_off_objects += batch.len() as u64;
        }
        let partition = hand_off.partition;
        let to = hand_off.to.clone();
        let last = batch.last().map(|(key, _)| key.clone());
        batch.retain(|(key, _)| !hand_off.overgrown.contains(key));
        let replicas = self.members.placement().replicas(partition);
        if replicas.iter().all(|replica| to.contains(replica)) && !replicas.contains(&self.me.node)
        {
            self.log.append(&Command::Remove(hashes(&batch)), 0, effects);
        }
        self.ask(&Query::ObjectsAfter(partition, last), Question::HandOff, effects);
    }

    /// Gives up a handoff whose receivers do not respond.
    pub(super) fn end_silent_hand_off(&mut self, now: Instant) {
        self.hand_off.take_if(|hand_off| hand_off.deadline <= now);
    }
}

/// Tells the node that has made an offer which of its keys are overgrown, if any are.
pub(super) fn ask_to_keep(
    to: NodeId,
    id: OperationId,
    overgrown: Vec<(Key, u128)>,
    effects: &mut Effects<Message>,
) {
    if !overgrown.is_empty() {
        send(effects, to, Message::Keep(id, overgrown.into_iter().map(|(key, _)| key).collect()));
    }
}

fn hashes(objects: &[(Key, Object)]) -> Vec<(Key, u128)> {
    objects.iter().map(|(key, object)| (key.clone(), store::hash(key, object))).collect()
}
