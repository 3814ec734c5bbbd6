//! [`Values`]: which values a node may report for a key. Writes that overlap may take effect in any order.

use std::collections::BTreeMap;

use node_tester::{
    rulebook::{Moment, Rule, RuleViolation},
    violation,
    workloads::replies::show,
};
use serde_json::Value;

use super::ring::Items;

struct Write {
    value: Value,
    arrived: usize,
    /// The event by which the write has certainly taken effect.
    confirmed: Option<usize>,
}

#[derive(Default)]
pub(super) struct Values {
    /// The values that the node received when it joined, and the event in which they arrived.
    inherited: (Items, usize),
    writes: BTreeMap<u64, Vec<Write>>,
}

impl Values {
    pub(super) fn inherit(&mut self, at: &Moment, items: Items) {
        self.inherited = (items, at.event);
    }

    pub(super) fn begin_write(&mut self, at: &Moment, key: u64, value: Value) {
        self.writes.entry(key).or_default().push(Write {
            value,
            arrived: at.event,
            confirmed: None,
        });
    }

    pub(super) fn confirm_write(&mut self, key: u64, arrived: usize, event: usize) {
        let mut writes = self.writes.get_mut(&key).into_iter().flatten();
        if let Some(write) = writes.find(|write| write.arrived == arrived) {
            write.confirmed = Some(event);
        }
    }

    pub(super) fn refuse_write(&mut self, key: u64, arrived: usize) {
        self.writes.entry(key).or_default().retain(|write| write.arrived != arrived);
    }

    /// The keys that may have a value. Some may come twice.
    pub(super) fn keys(&self) -> impl Iterator<Item = u64> {
        self.inherited.0.keys().chain(self.writes.keys()).copied()
    }

    /// Checks that the key could have held this value, or been absent, at some time since the event `since`.
    pub(super) fn check(
        &self,
        at: &Moment,
        rule: Rule,
        key: u64,
        found: Option<&Value>,
        since: usize,
    ) -> Result<(), RuleViolation> {
        let writes = || self.writes.get(&key).into_iter().flatten();
        let precedes = |write: &Write, event: usize| {
            write.confirmed.is_some_and(|confirmed| confirmed <= event)
        };
        let latest = writes().rfind(|write| precedes(write, since));
        let mut current =
            writes().filter(|write| latest.is_none_or(|latest| !precedes(write, latest.arrived)));
        let inherited = self.inherited.0.get(&key);
        if current.any(|write| Some(&write.value) == found)
            || (latest.is_none() && inherited == found)
        {
            return Ok(());
        }
        Err(if let Some(write) = latest {
            let value = show(&write.value);
            violation!(
                at,
                rule,
                "But the key {key} had the value {value}, from a write that you had confirmed.",
                "Or la clé {key} valait {value}, depuis une écriture que vous aviez confirmée."
            )
            .citing([write.arrived])
            .citing(write.confirmed)
        } else if let Some(value) = inherited.map(show) {
            violation!(
                at,
                rule,
                "But the key {key} had the value {value}, which was handed over to you when you joined.",
                "Or la clé {key} valait {value}, valeur qui vous a été transférée à votre arrivée."
            )
            .citing([self.inherited.1])
        } else {
            violation!(
                at,
                rule,
                "But neither a handover nor a write that you accepted gave the key {key} this value.",
                "Or ni un transfert ni une écriture que vous avez acceptée n'a donné cette valeur à la clé {key}."
            )
        })
    }
}
