//! `agree`: clients propose values for topics, and the nodes decide one value for each topic.
//!
//! The invariants check that decisions are correct; this checker checks liveness. If the only faults are actions that
//! stop or isolate a minority, every proposal to a node outside that minority must get a decision.

use std::collections::{BTreeMap, BTreeSet};

use kernel::Rng;
use node_tester::{
    SECOND_NS,
    action::{ActionKind, Links},
    history::Operation,
    options::{Options, REQUESTS_PER_RACE},
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{FieldType, ReplyFields, reply, show},
        shared_rules::violation,
    },
};
use serde_json::{Value, json};

use super::{MAJORITY_DECIDES, invariants::Decisions};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "agree",
    create: |options| Ok(Box::new(Agree::new(options))),
    invariants: Some(|_| Some(Box::new(Decisions::default()))),
    reply_fields: ReplyFields::Only(&[("propose", "decided", FieldType::Any)]),
    has_refusals: false,
});

/// The number of consecutive requests that compete for the same topic.
const REQUESTS_PER_TOPIC: u64 = 4;
/// How many topics each node is asked about in the end.
const FINAL_TOPICS: usize = 5;
/// One proposal in this many has the empty value, which a truthiness check mistakes for a missing vote.
const EMPTY_VALUE_PERIOD: u64 = 13;
const DISHES: [&str; 4] = ["pizza", "sushi", "curry", "tacos"];

struct Agree {
    options: Options,
    /// The topics of the final requests: first those for which a proposal has failed.
    final_topics: Vec<Value>,
    final_counts: BTreeMap<usize, usize>,
}

impl Agree {
    fn new(options: &Options) -> Self {
        let final_topics = vec![json!("dinner-0"), json!("last-dinner")];
        Self { options: options.clone(), final_topics, final_counts: BTreeMap::new() }
    }

    /// The nodes that actions stop or isolate, if they are a minority and nothing else goes wrong.
    fn absent_minority(&self) -> Option<BTreeSet<usize>> {
        let absent = self.options.actions.iter().map(|action| match action.kind {
            ActionKind::Node(_, node) | ActionKind::Links(_, Links::Of(node)) => Some(node),
            ActionKind::Links(..) | ActionKind::Drop(_) => None,
        });
        let absent: BTreeSet<usize> = absent.collect::<Option<_>>()?;
        (self.options.nemeses.is_empty() && 2 * absent.len() < self.options.node_count)
            .then_some(absent)
    }

    fn check_progress(&self, history: &[Operation]) -> Option<Violation> {
        let absent = self.absent_minority();
        let is_present = |node| absent.as_ref().is_some_and(|absent| !absent.contains(&node));
        let failures = history.iter().enumerate().filter(|(_, operation)| {
            (operation.is_final || is_present(operation.node)) && decision(operation).is_none()
        });
        // Prefer a proposal that began after the faults, because its story is simpler.
        let faults_ns = self.options.actions.iter().map(|action| action.at_ns).max().unwrap_or(0);
        let (index, _) = failures.min_by_key(|(_, operation)| operation.start.ns <= faults_ns)?;
        let language = self.options.language;
        let failed = &history[index];
        let node = failed.node;
        let topic = show(topic(failed));
        let rivals = proposals_for(history, failed)
            .filter(|(other, rival)| *other != index && rival.start < failed.end);
        let rivals: Vec<usize> = rivals.map(|(other, _)| other).collect();
        let decides_others = if failed.is_final {
            decisions(history).next().is_some()
        } else {
            decides_new_topic(history, failed.start.ns.max(faults_ns), failed.end.ns)
        };
        let is_split = decides_others && !rivals.is_empty();
        let cause = if is_split {
            translate!(
                language,
                "Other topics were decided, but this one had rival proposals. If votes split or get lost, \
                 nodes must be able to vote again.",
                "D'autres sujets ont été décidés, mais celui-ci avait des propositions rivales. Si les \
                 voix se partagent ou se perdent, il faut pouvoir revoter."
            )
        } else {
            translate!(
                language,
                "Does the node wait for one particular node, or for all of them, or give up after one attempt? In \
                 Raft, any majority can elect a new leader and continue.",
                "Attend-il un nœud en particulier, ou tous les nœuds, ou renonce-t-il après un essai ? Dans Raft, \
                 toute majorité peut élire un nouveau leader et continuer."
            )
        };
        let cited = rivals.into_iter().take(if is_split { 2 } else { 0 }).chain([index]);
        let summary = translate!(
            language,
            "n{node} gave no decision for {topic}, although it could reach a majority. {cause}",
            "n{node} n'a donné aucune décision pour {topic}, alors qu'il pouvait joindre une majorité. {cause}"
        );
        Some(*violation(MAJORITY_DECIDES, language, summary, &cited.collect::<Vec<_>>()))
    }
}

impl Workload for Agree {
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        // Some requests return to a recent topic, which a node may have missed or forgotten.
        let age = if rng.ratio(1, 4) { rng.between(1, 8) } else { 0 };
        let topic = if number < self.options.races * REQUESTS_PER_RACE {
            format!("lunch-{}", number / REQUESTS_PER_RACE)
        } else {
            format!("dinner-{}", (number / REQUESTS_PER_TOPIC).saturating_sub(age))
        };
        let dish = DISHES[(number % DISHES.len() as u64) as usize];
        let is_empty = (number + 1).is_multiple_of(EMPTY_VALUE_PERIOD);
        let value = if is_empty { String::new() } else { format!("{dish}-{number}") };
        json!({ "type": "propose", "topic": topic, "value": value })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let is_new = !self.final_topics.contains(topic(operation));
        let has_room = self.final_topics.len() < FINAL_TOPICS;
        if is_new && has_room && !operation.is_final && decision(operation).is_none() {
            self.final_topics.insert(0, topic(operation).clone());
        }
        None
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn settling_ns(&self) -> u64 {
        3 * SECOND_NS
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        let count = self.final_counts.entry(client).or_default();
        if client >= self.options.node_count {
            return None;
        }
        let topic = self.final_topics.get(*count)?;
        *count += 1;
        Some(json!({ "type": "propose", "topic": topic, "value": format!("soup-{client}") }))
    }

    fn timeout_ns(&self) -> u64 {
        3 * SECOND_NS
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        Verdict { violation: self.check_progress(history), ..Verdict::default() }
    }
}

fn topic(operation: &Operation) -> &Value {
    &operation.request["topic"]
}

fn decision(operation: &Operation) -> Option<&Value> {
    reply(KIND, operation).map(|body| &body["decided"])
}

/// The operations that got a decision, as their indexes and the decided values.
fn decisions(history: &[Operation]) -> impl Iterator<Item = (usize, &Value)> {
    history.iter().enumerate().filter_map(|(index, operation)| Some((index, decision(operation)?)))
}

/// All operations on the same topic as this operation, with their indexes.
fn proposals_for<'a>(
    history: &'a [Operation],
    operation: &'a Operation,
) -> impl Iterator<Item = (usize, &'a Operation)> {
    history.iter().enumerate().filter(move |(_, other)| topic(other) == topic(operation))
}

/// True if some topic was first proposed, and decided, between these times.
fn decides_new_topic(history: &[Operation], from_ns: u64, until_ns: u64) -> bool {
    decisions(history).map(|(index, _)| &history[index]).any(|decided| {
        decided.end.ns < until_ns
            && proposals_for(history, decided).all(|(_, other)| other.start.ns > from_ns)
    })
}
