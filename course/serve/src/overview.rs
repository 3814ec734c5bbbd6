//! [`Overview`]: what a node has learned about all nodes, for its page and its log.
//!
//! Each node sends its peers a report twice a second, with the state that its program shows and the nodes that it
//! reaches. The report goes to `lab`, so no program receives it.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use labs::Witness;
use serde_json::{Map, Value, json};
use tester::{message::Message, rulebook::RuleViolation};

pub(crate) const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// A peer whose last report is older counts as silent.
const SILENCE: Duration = Duration::from_secs(3);
/// A larger state is left out of a report.
pub(crate) const STATE_BYTES_MAX: usize = 16 << 10;

/// The peers' last reports, and the rules that nodes have broken.
#[derive(Debug, Default)]
pub(crate) struct Overview {
    reports: BTreeMap<String, (Instant, Value)>,
    witness: Option<Witness>,
    /// For a node and a rule: the first violation, and the number of all.
    violations: BTreeMap<(String, &'static str), (String, u64)>,
}

impl Overview {
    pub(crate) fn new(witness: Option<Witness>) -> Self {
        Self { witness, ..Self::default() }
    }

    pub(crate) fn record_report(&mut self, peer: &str, report: Value) {
        self.reports.insert(peer.to_owned(), (Instant::now(), report));
    }

    /// Judges a message that the node `from` has sent to another. False if it is malformed.
    pub(crate) fn judge(&mut self, from: &str, message: &Message) -> bool {
        let Some(Err(violation)) =
            self.witness.as_mut().map(|witness| witness.observe(from, message))
        else {
            return true;
        };
        self.record_violation(from, &violation);
        !violation.is_malformed
    }

    /// Logs the 1st, 10th, 100th and so on of a node's violations of a rule.
    fn record_violation(&mut self, node: &str, violation: &RuleViolation) {
        let RuleViolation { rule, sentence, is_malformed, .. } = violation;
        let rule = rule.name;
        let sentence = format!("{node} breaks the rule `{rule}`. To its author: {sentence}");
        let (_, count) =
            self.violations.entry((node.to_owned(), rule)).or_insert_with(|| (sentence.clone(), 0));
        *count += 1;
        if 10_u64.pow(count.ilog10()) == *count {
            let dropped = if *is_malformed { " Its receiver drops the message." } else { "" };
            let times = if *count > 1 {
                format!(" This has happened {count} times.")
            } else {
                String::new()
            };
            tracing::warn!("{sentence}{dropped}{times}");
        }
    }

    /// What `GET /status` says about a peer.
    pub(crate) fn describe(&self, peer: &str, is_connected: bool) -> Value {
        let mut fields = Map::from_iter([("connected".to_owned(), is_connected.into())]);
        if let Some((received, report)) = self.reports.get(peer) {
            fields.insert("heard".to_owned(), (received.elapsed() < SILENCE).into());
            fields.extend(["state", "hears"].map(|name| (name.to_owned(), report[name].clone())));
        }
        fields.into()
    }

    /// The peers whose reports arrive.
    pub(crate) fn heard(&self) -> Vec<&String> {
        let recent = self.reports.iter().filter(|(_, (received, _))| received.elapsed() < SILENCE);
        recent.map(|(peer, _)| peer).collect()
    }

    pub(crate) fn violations(&self) -> Vec<Value> {
        let violations = self.violations.iter();
        violations
            .map(|((node, rule), (text, count))| json!({ "node": node, "rule": rule, "text": text, "count": count }))
            .collect()
    }
}
