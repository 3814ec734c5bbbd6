//! [`Overview`]: what a node has learned about all nodes, for its page and its log.
//!
//! Each node sends its peers a report twice a second, with the state that its program shows and the nodes that it
//! reaches. The report goes to `lab`, so no program receives it.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use labs::Witness;
use node_tester::{language::Language, message::Message, rulebook::RuleViolation, translate};
use serde_json::{Map, Value, json};

pub(crate) const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// A peer whose last report is older counts as silent.
const SILENCE: Duration = Duration::from_secs(3);
/// A larger state is left out of a report.
pub(crate) const STATE_BYTES_MAX: usize = 16 << 10;

/// The peers' last reports, and the rules that nodes have broken.
#[derive(Debug, Default)]
pub(crate) struct Overview {
    language: Language,
    /// The last report of each peer, and the time after which that peer counts as silent.
    reports: BTreeMap<String, (Instant, Value)>,
    witness: Option<Witness>,
    /// For each node and rule: the first violation, and the total number of violations.
    violations: BTreeMap<(String, &'static str), (String, u64)>,
}

impl Overview {
    pub(crate) fn new(witness: Option<Witness>, language: Language) -> Self {
        Self { language, witness, ..Self::default() }
    }

    pub(crate) fn record_report(&mut self, peer: &str, report: Value) {
        self.reports.insert(peer.to_owned(), (Instant::now() + SILENCE, report));
    }

    /// A peer whose connection has ended is silent at once, so a killed leader is not shown beside its successor.
    pub(crate) fn record_disconnection(&mut self, peer: &str) {
        if let Some((until, _)) = self.reports.get_mut(peer) {
            *until = Instant::now();
        }
    }

    /// The node that shows the role `leader` in the highest term or epoch, among this node and the peers whose reports
    /// arrive.
    pub(crate) fn leader(&self, own_name: &str, own_state: &Value) -> Option<String> {
        let peers =
            self.heard().into_iter().map(|peer| (peer.as_str(), &self.reports[peer].1["state"]));
        let is_leader = |state: &Value| state["role"] == "leader";
        let term = |state: &Value| state["term"].as_u64().or_else(|| state["epoch"].as_u64());
        let (name, state) = peers
            .chain([(own_name, own_state)])
            .max_by_key(|(_, state)| (term(state), is_leader(state)))?;
        is_leader(state).then(|| name.to_owned())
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
        let language = self.language;
        let sentence = translate!(
            language,
            "{node} breaks the rule `{rule}`. To its author: {sentence}",
            "{node} viole la règle `{rule}`. À son auteur : {sentence}"
        );
        let (_, count) =
            self.violations.entry((node.to_owned(), rule)).or_insert_with(|| (sentence.clone(), 0));
        *count += 1;
        if 10_u64.pow(count.ilog10()) == *count {
            let dropped = if *is_malformed {
                language.choose([
                    " Its receiver drops the message.",
                    " Son destinataire écarte le message.",
                ])
            } else {
                ""
            };
            let times = if *count > 1 {
                translate!(
                    language,
                    " This has happened {count} times.",
                    " C'est arrivé {count} fois."
                )
            } else {
                String::new()
            };
            tracing::warn!("{sentence}{dropped}{times}");
        }
    }

    /// What `GET /status` says about a peer.
    pub(crate) fn describe(&self, peer: &str, is_connected: bool) -> Value {
        let mut fields = Map::from_iter([("connected".to_owned(), is_connected.into())]);
        if let Some((until, report)) = self.reports.get(peer) {
            fields.insert("heard".to_owned(), (Instant::now() < *until).into());
            fields.extend(["state", "hears"].map(|name| (name.to_owned(), report[name].clone())));
        }
        fields.into()
    }

    /// The peers whose reports are still arriving.
    pub(crate) fn heard(&self) -> Vec<&String> {
        let recent = self.reports.iter().filter(|(_, (until, _))| Instant::now() < *until);
        recent.map(|(peer, _)| peer).collect()
    }

    pub(crate) fn violations(&self) -> Vec<Value> {
        let violations = self.violations.iter();
        violations
            .map(|((node, rule), (text, count))| json!({ "node": node, "rule": rule, "text": text, "count": count }))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Instant, Overview, json};

    #[test]
    fn the_connected_node_that_leads_the_highest_term_or_epoch_counts_as_the_leader() {
        for term in ["term", "epoch"] {
            let mut overview = Overview::default();
            let report = json!({ "state": { "role": "leader", term: 2 } });
            let until = Instant::now() + Duration::from_secs(3600);
            overview.reports.insert("n1".to_owned(), (until, report));
            let own = |role: &str, number: u64| json!({ "role": role, term: number });
            assert_eq!(overview.leader("n0", &own("follower", 2)).unwrap(), "n1");
            assert_eq!(overview.leader("n0", &own("leader", 1)).unwrap(), "n1");
            assert_eq!(overview.leader("n0", &own("leader", 3)).unwrap(), "n0");
            assert_eq!(overview.leader("n0", &own("candidate", 3)), None);
            overview.record_disconnection("n1");
            assert_eq!(overview.leader("n0", &own("follower", 2)), None);
        }
    }
}
