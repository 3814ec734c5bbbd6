//! `raft`: the clients of `lin-kv`, for nodes that speak the five messages of the Raft labs.
//!
//! A history reveals a mistake only if a client happens to observe it. Messages reveal the mistake as soon as it is
//! made, so [`Invariants`] checks every message. After the faults, the nodes must elect a leader and serve requests
//! again.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use kernel::Rng;
use node_tester::{
    SECOND_NS,
    explain::format_time,
    history::Operation,
    language::Language,
    message::Message,
    options::Options,
    rulebook::Rule,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        lin_kv::{self, LinKv},
        replies::{ReplyFields, reply},
    },
};
use serde_json::{Value, json};

use super::{invariants::Invariants, rules};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&WORKLOAD);
pub(crate) const WORKLOAD: CustomWorkload = CustomWorkload {
    name: "raft",
    create: |options| Ok(Box::new(Raft::new(options))),
    invariants: Some(|_| Some(Box::new(Invariants::default()))),
    reply_fields: ReplyFields::Only(&[]),
    has_refusals: true,
};

/// The time after the last fault within which a majority must follow one leader.
const ELECTION_NS_MAX: u64 = 2 * SECOND_NS;
/// The final requests of one client. A follower may refuse them all; then the leader's clients succeed.
const FINAL_REQUESTS_MAX: usize = 8;

struct Raft {
    store: LinKv,
    language: Language,
    node_count: usize,
    time_limit_ns: u64,
    started: BTreeSet<usize>,
    /// When all faults end. It is known when all nodes have answered `init`.
    healed_ns: Option<u64>,
    /// For each term, the nodes that sent `append` or `appended` in the two seconds after the faults ended.
    active: BTreeMap<u64, BTreeSet<usize>>,
    /// The terms of those `append` messages.
    led_terms: BTreeSet<u64>,
    has_clients: bool,
    /// One final request of each kind that has not succeeded yet.
    unanswered: Vec<Value>,
    final_request_counts: BTreeMap<usize, usize>,
}

impl Raft {
    fn new(options: &Options) -> Self {
        Self {
            store: LinKv::new(options),
            language: options.language,
            node_count: options.node_count,
            time_limit_ns: options.time_limit_ns,
            started: BTreeSet::new(),
            healed_ns: None,
            active: BTreeMap::new(),
            led_terms: BTreeSet::new(),
            has_clients: false,
            unanswered: vec![
                json!({ "type": "read", "key": 0 }),
                json!({ "type": "write", "key": 0, "value": 1 }),
                json!({ "type": "cas", "key": 0, "from": 1, "to": 2 }),
            ],
            final_request_counts: BTreeMap::new(),
        }
    }

    fn broken(&self, rule: Rule, summary: String) -> Violation {
        let guarantee = self.language.choose(rule.text).to_owned();
        Violation { rule: rule.name, guarantee, summary, ..Violation::default() }
    }

    /// Checks that a leader was elected after the faults. A single node is exempt, because it sends no message that
    /// reveals its role.
    fn check_election(&self) -> Option<Violation> {
        if self.node_count <= 1 {
            return None;
        }
        let time = format_time(self.healed_ns?);
        let is_settled = |(term, nodes): (&u64, &BTreeSet<usize>)| {
            nodes.len() > self.node_count / 2 && self.led_terms.contains(term)
        };
        if self.active.iter().any(is_settled) {
            return None;
        }
        let summary = translate!(
            self.language,
            "From {time} on, all nodes ran and every message arrived. Two seconds later, no majority had answered \
             the `append` of one leader. Does every node that does not lead have a running election timer?",
            "À partir de {time}, tous les nœuds tournaient et chaque message arrivait. Deux secondes plus tard, \
             aucune majorité n'avait répondu à l'`append` d'un même leader. Chaque nœud qui n'est pas leader a-t-il \
             un minuteur d'élection en cours ?"
        );
        Some(self.broken(rules::ELECT, summary))
    }

    fn check_final_requests(&self, history: &[Operation]) -> Option<Violation> {
        let request = self.unanswered.first()?;
        let index = history
            .iter()
            .rposition(|operation| operation.is_final && operation.request == *request)?;
        let kind = history[index].kind();
        let summary = translate!(
            self.language,
            "All faults had ended, but no node answered a `{kind}` with its result.",
            "Toutes les pannes étaient terminées, mais aucun nœud n'a répondu à un `{kind}` par son résultat."
        );
        let evidence = vec![(index, String::new())];
        Some(Violation { evidence, ..self.broken(rules::SERVE, summary) })
    }
}

impl Workload for Raft {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        self.has_clients = true;
        self.store.request(number, client, rng)
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let is_answered = reply(KIND, operation).is_some() || lin_kv::is_refusal(operation);
        if operation.is_final && is_answered {
            self.unanswered.retain(|request| *request != operation.request);
        }
        None
    }

    fn observe(&mut self, node: usize, now_ns: u64, message: &Message) {
        if message.kind() == "init_ok"
            && self.started.insert(node)
            && self.started.len() == self.node_count
        {
            self.healed_ns = Some(now_ns + self.time_limit_ns);
        }
        let is_after_faults = self
            .healed_ns
            .is_some_and(|healed_ns| (healed_ns..=healed_ns + ELECTION_NS_MAX).contains(&now_ns));
        if let Some(term) = message.body["term"].as_u64()
            && is_after_faults
            && message.dest.starts_with('n')
            && matches!(message.kind(), "append" | "appended")
        {
            self.active.entry(term).or_default().insert(node);
            self.led_terms.extend((message.kind() == "append").then_some(term));
        }
    }

    /// A client's request arrives at most once, even if a follower forwards it unchanged. Duplicates arrive only
    /// through `forward`, in the lab that teaches deduplication.
    fn may_copy(&self, message: &Message) -> bool {
        !matches!(message.kind(), "read" | "write" | "cas")
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn settling_ns(&self) -> u64 {
        ELECTION_NS_MAX
    }

    /// A run without requests tests only elections.
    fn final_request(&mut self, client: usize) -> Option<Value> {
        let count = self.final_request_counts.entry(client).or_default();
        *count += 1;
        if !self.has_clients || *count > FINAL_REQUESTS_MAX {
            return None;
        }
        self.unanswered.first().cloned()
    }

    fn timeout_ns(&self) -> u64 {
        self.store.timeout_ns()
    }

    fn check(&self, history: &[Operation], server_messages: u64) -> Verdict {
        let mut verdict = self.store.check(history, server_messages);
        verdict.violation = verdict
            .violation
            .or_else(|| self.check_election())
            .or_else(|| self.check_final_requests(history));
        verdict
    }
}
