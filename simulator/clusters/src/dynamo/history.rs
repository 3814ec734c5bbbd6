//! [`History`]: what the clients of the store did, and what must follow from it.
//!
//! Every written value, inserted element and added number is unique, so a value says which change made it.

use std::collections::{BTreeMap, BTreeSet};

use dynamo::{Field, Key, Object, Value};
use engine::Finding;
use kernel::NodeId;

use super::{SECOND, shopper};

/// The number of a change. It is also the value that the change writes.
pub(super) type ChangeId = u64;

/// A change that a client has sent.
#[derive(Clone, Debug)]
pub(super) struct SentChange {
    pub(super) key: Key,
    /// The changes that this change replaces or removes, because its client has seen them.
    pub(super) replaced: BTreeSet<ChangeId>,
    /// True if the change adds a value, rather than only removing values.
    pub(super) adds: bool,
    /// When it was sent, in nanoseconds.
    pub(super) sent_ns: u64,
    pub(super) acknowledged: Option<Acknowledgement>,
}

/// What the client was told about a change.
#[derive(Clone, Debug)]
pub(super) struct Acknowledgement {
    /// When the response came, in nanoseconds.
    pub(super) at_ns: u64,
    /// True if a strict quorum with R + W > N stored the change.
    pub(super) is_strict: bool,
    /// W: the change may be lost if this many of `nodes` lose their disks.
    pub(super) needed: usize,
    /// The nodes that had the change on their disks.
    pub(super) nodes: Vec<NodeId>,
}

impl SentChange {
    /// The acknowledgement, if it still guarantees the change: that is, unless W of the nodes that stored it have lost
    /// their disks.
    fn binding<'a>(&'a self, lost: &BTreeSet<NodeId>) -> Option<&'a Acknowledgement> {
        let is_binding = |acknowledgement: &&Acknowledgement| {
            acknowledgement.nodes.iter().filter(|node| lost.contains(node)).count()
                < acknowledgement.needed
        };
        self.acknowledged.as_ref().filter(is_binding)
    }
}

/// All changes of a run.
#[derive(Debug, Default)]
pub(super) struct History {
    changes: BTreeMap<ChangeId, SentChange>,
    /// The changes that others have replaced.
    replaced: BTreeSet<ChangeId>,
    /// The changes that were refused. They must not have any effect.
    refused: BTreeSet<ChangeId>,
}

impl History {
    /// Records a change that is being sent, and returns its number.
    pub(super) fn send(&mut self, change: SentChange) -> ChangeId {
        let id = self.changes.len() as ChangeId + 1;
        self.send_as(id, change);
        id
    }

    /// Records a change under an explicit id, outside the range that [`History::send`] assigns.
    pub(super) fn send_as(&mut self, id: ChangeId, change: SentChange) {
        self.replaced.extend(&change.replaced);
        self.changes.insert(id, change);
    }

    /// Records that a change was acknowledged.
    pub(super) fn acknowledge(&mut self, id: ChangeId, acknowledgement: Acknowledgement) {
        self.changes.get_mut(&id).expect("it was sent").acknowledged = Some(acknowledgement);
    }

    /// Records that a change was refused.
    pub(super) fn refuse(&mut self, id: ChangeId) {
        self.refused.insert(id);
    }

    /// The changes that an object shows.
    pub(super) fn seen(object: &Object) -> BTreeSet<ChangeId> {
        Self::seen_in(&object.value)
    }

    fn seen_in(value: &Value) -> BTreeSet<ChangeId> {
        let number = |bytes: &[u8]| {
            u64::from_le_bytes(
                *bytes.first_chunk().expect("all values in this run begin with a number"),
            )
        };
        match value {
            Value::Register(siblings) => siblings.values().map(|value| number(value)).collect(),
            Value::Set(elements) => elements.keys().map(|element| number(element)).collect(),
            Value::Map(fields) => {
                let of_field = |(field, value): (&Field, &Value)| match value {
                    Value::Counter(_) => shopper::additions_in(field, value.sum()).collect(),
                    _ => Self::seen_in(value),
                };
                fields.iter().flat_map(of_field).collect()
            }
            Value::Counter(_) => BTreeSet::new(),
        }
    }

    /// Checks a strict-quorum read that began at `began_ns`. For each change that a strict quorum had acknowledged
    /// earlier, the read must show that change or a change that replaces it.
    pub(super) fn check_strict_read(
        &self,
        key: &Key,
        began_ns: u64,
        shown: &BTreeSet<ChangeId>,
        lost: &BTreeSet<NodeId>,
    ) -> Result<(), Finding> {
        let expected = self.changes.iter().filter(|(_, change)| {
            let is_earlier = |ack: &Acknowledgement| ack.is_strict && ack.at_ns < began_ns;
            change.key == *key && change.adds && change.binding(lost).is_some_and(is_earlier)
        });
        for (id, _) in expected {
            if !shown.contains(id) && !self.is_replaced(*id) {
                return Err(Finding::safety(format!(
                    "a strict read of {key:?} lacks change {id}, which was acknowledged before"
                )));
            }
        }
        Ok(())
    }

    /// Checks a key in a last-write-wins bucket. Returns how many acknowledged writes are missing because they were
    /// discarded.
    pub(super) fn check_last_write(
        &self,
        key: &Key,
        object: Option<&Object>,
        lost: &BTreeSet<NodeId>,
        has_absurd_clocks: bool,
    ) -> Result<u64, Finding> {
        // Clients never see more than one value. The losing writes remain until the next read or write, and are counted
        // then.
        let mut object = object.cloned();
        let hidden = object.as_mut().map_or(0, |object| object.keep_last_write());
        let shown = object.as_ref().map(Self::seen).unwrap_or_default();
        let won = shown.first().and_then(|id| self.changes[id].acknowledged.as_ref());
        // If the key was ever deleted, any write may remain: a discarded write does not come back when the winner is
        // deleted, and an earlier write can still arrive afterwards.
        let has_deletion = self.changes.values().any(|change| change.key == *key && !change.adds);
        let mut discarded = 0;
        for (id, change) in self.changes.iter().filter(|(_, change)| change.key == *key) {
            let is_missing = change.adds && !shown.contains(id) && !self.is_replaced(*id);
            if !is_missing || change.binding(lost).is_none() {
                continue;
            }
            discarded += 1;
            // Allow one second, because an update's number can be a little ahead of the clock. With absurd clocks, any
            // write may win.
            let is_later =
                !has_absurd_clocks && won.is_some_and(|won| won.at_ns + SECOND < change.sent_ns);
            if !has_deletion && (shown.is_empty() || is_later) {
                let text =
                    format!("write {id} of {key:?} was the last write, but {shown:?} has won");
                return Err(Finding::safety(text));
            }
        }
        Ok(u64::saturating_sub(discarded, hidden))
    }

    /// Checks a session whose logout was sent after the login, but without the login's context. If the logout failed or
    /// overtook the login, the session may or may not exist.
    pub(super) fn check_session(
        &self,
        key: &Key,
        mut object: Option<Object>,
        lost: &BTreeSet<NodeId>,
    ) -> Result<(), Finding> {
        object.as_mut().map(Object::keep_last_write);
        if object.as_ref().is_some_and(|object| self.is_login_overtaken(key, object)) {
            return Ok(());
        }
        self.check_end(key, object.as_ref(), lost)
    }

    /// True if the login was still in flight when the logout was sent, and was applied after the logout. A change gets
    /// a later timestamp than everything on its replica, so the login is then the last write.
    fn is_login_overtaken(&self, key: &Key, object: &Object) -> bool {
        let mut changes = self.changes.values().filter(|change| change.key == *key);
        let (Some(login), Some(logout), Value::Register(writes)) =
            (changes.next(), changes.next(), &object.value)
        else {
            return false;
        };
        let is_concurrent =
            login.acknowledged.as_ref().is_none_or(|ack| ack.at_ns > logout.sent_ns);
        // The object's timestamp is the time when the later request, the logout, was received.
        is_concurrent && writes.keys().any(|write| write.counter > object.changed_ms)
    }

    /// Checks the final state.
    pub(super) fn check_end(
        &self,
        key: &Key,
        object: Option<&Object>,
        lost: &BTreeSet<NodeId>,
    ) -> Result<(), Finding> {
        let shown = object.map(Self::seen).unwrap_or_default();
        if let Some(id) = shown.iter().find(|id| !self.changes.contains_key(id)) {
            return Err(Finding::safety(format!("{key:?} has change {id}, which nobody has sent")));
        }
        if let Some(id) = shown.intersection(&self.refused).next() {
            return Err(Finding::safety(format!(
                "change {id} of {key:?} was refused, but has taken effect"
            )));
        }
        let changes = self.changes.iter().filter(|(_, change)| change.key == *key);
        for (id, change) in changes {
            let is_acknowledged = change.binding(lost).is_some();
            if is_acknowledged && change.adds && !shown.contains(id) && !self.is_replaced(*id) {
                let text = format!("change {id} of {key:?} was acknowledged, but is lost");
                return Err(Finding::safety(text));
            }
            if let Some(returned) = change.replaced.iter().find(|old| shown.contains(old))
                && is_acknowledged
            {
                return Err(Finding::safety(format!(
                    "change {returned} of {key:?} was replaced by change {id}, but has reappeared"
                )));
            }
        }
        Ok(())
    }

    /// Checks the sum of a counter, to which each change has added its number.
    pub(super) fn check_sum(
        &self,
        key: &Key,
        object: Option<&Object>,
        lost: &BTreeSet<NodeId>,
    ) -> Result<(), Finding> {
        let sum = object.map_or(0, |object| object.value.sum().cast_unsigned());
        let changes = || self.changes.iter().filter(|(_, change)| change.key == *key);
        let least: u64 =
            changes().filter(|(_, change)| change.binding(lost).is_some()).map(|(id, _)| *id).sum();
        let most: u64 = changes().map(|(id, _)| *id).sum();
        if (least..=most).contains(&sum) {
            return Ok(());
        }
        Err(Finding::safety(format!("{key:?} is {sum}, but must be between {least} and {most}")))
    }

    fn is_replaced(&self, id: ChangeId) -> bool {
        self.replaced.contains(&id)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use dynamo::{Actor, Change, Context, Key, Kind, Object, RowNumber, Rules};
    use kernel::{Bytes, NodeId};

    use super::{Acknowledgement, History, SECOND, SentChange};

    const KEY: Key = Key { kind: Kind::Register, name: Bytes::from_static(b"latest/session") };

    /// The changes of a session, each with the time of its request in milliseconds.
    const LOGIN: (Change, u64) =
        (Change::Write(Bytes::from_static(&[1, 0, 0, 0, 0, 0, 0, 0])), 1_000);
    const LOGOUT: (Change, u64) = (Change::Delete, 3_000);

    /// True if the check accepts a replica that has made `changes` in this order.
    fn is_accepted(login_ack_ns: Option<u64>, changes: [(Change, u64); 2], rules: Rules) -> bool {
        let mut history = History::default();
        let sent = [(vec![], SECOND, login_ack_ns), (vec![1], 3 * SECOND, Some(3 * SECOND))];
        for (replaced, sent_ns, ack_ns) in sent {
            let nodes = vec![NodeId(1)];
            let acknowledged =
                ack_ns.map(|at_ns| Acknowledgement { at_ns, is_strict: false, needed: 1, nodes });
            let adds = replaced.is_empty();
            let replaced = replaced.into_iter().collect();
            history.send(SentChange { key: KEY, replaced, adds, sent_ns, acknowledged });
        }
        let mut object = Object::new(KEY.kind);
        let actor = Actor { node: NodeId(1), row: RowNumber(1) };
        for (change, now_ms) in changes {
            object.change(&change, Some(&Context::default()), actor, now_ms, rules);
        }
        history.check_session(&KEY, Some(object), &BTreeSet::new()).is_ok()
    }

    #[test]
    fn a_login_survives_its_logout_only_if_it_was_still_in_flight() {
        let rules = Rules { is_last_write_wins: true, is_format_10: true };
        assert!(is_accepted(None, [LOGOUT, LOGIN], rules));
        assert!(is_accepted(Some(4 * SECOND), [LOGOUT, LOGIN], rules));
        assert!(!is_accepted(Some(2 * SECOND), [LOGOUT, LOGIN], rules));
    }

    #[test]
    fn an_earlier_login_must_lose_to_a_later_logout_even_if_it_was_not_acknowledged() {
        let rules = Rules { is_last_write_wins: true, is_format_10: true };
        assert!(is_accepted(None, [LOGIN, LOGOUT], rules));
        // Before format 10, a deletion stores no timestamp.
        assert!(!is_accepted(None, [LOGIN, LOGOUT], Rules { is_format_10: false, ..rules }));
    }
}
