//! What the labs of the store share: two rules, the cluster of their scenes, and parts of their history checkers.

pub(crate) mod cluster;
pub(crate) mod promise;

use std::collections::BTreeSet;

use node_tester::{
    SECOND_NS,
    action::ActionKind,
    history::Operation,
    options::{Nemesis, Options},
    rulebook::Rule,
    rules, translate,
    verdict::Violation,
    workloads::{lin_kv, replies::reply},
};

rules! {
    FORMAT = "format":
        "Messages have the types and fields that the lab's page lists.",
        "Les messages ont les types et les champs indiqués sur la page du TP.";
    SERVE = "serve":
        "A node answers within a second, if the nodes that it needs are reachable.",
        "Un nœud répond en moins d'une seconde, si les nœuds dont il a besoin sont joignables.";
    FINAL_ANSWER = "no-final-answer":
        "Ten seconds after the last fault, every request must succeed.",
        "Dix secondes après la dernière panne, toute requête doit réussir.";
}

/// A rule that a history breaks, with the indexes of the operations that show it.
pub(crate) fn broken(
    options: &Options,
    rule: Rule,
    summary: String,
    operations: impl IntoIterator<Item = usize>,
) -> Violation {
    let guarantee = options.language.choose(rule.text).to_owned();
    let evidence = operations.into_iter().map(|index| (index, String::new())).collect();
    Violation { rule: rule.name, guarantee, summary, evidence, ..Violation::default() }
}

/// How long a client waits for a reply.
pub(crate) const fn timeout_ns(options: &Options) -> u64 {
    let round_trips_ns = options.latency_ns.saturating_mul(10);
    if round_trips_ns > SECOND_NS { round_trips_ns } else { SECOND_NS }
}

/// True if the reply is well formed, or an error that reports the state of the key.
pub(crate) fn is_answered(options: &Options, operation: &Operation) -> bool {
    reply(options.workload, operation).is_some() || lin_kv::is_refusal(operation)
}

/// The nodes that the actions of a run stop at some time. It is `None` if other faults can make requests fail.
pub(crate) fn stopped_nodes(options: &Options) -> Option<BTreeSet<usize>> {
    if options.nemeses.iter().any(|nemesis| *nemesis != Nemesis::Clock) {
        return None;
    }
    let stopped = options.actions.iter().map(|action| match action.kind {
        ActionKind::Node(_, node) => Some(node),
        ActionKind::Links(..) | ActionKind::Drop(_) => None,
    });
    stopped.collect()
}

/// Finds a final request that has failed.
pub(crate) fn check_final_requests(options: &Options, history: &[Operation]) -> Option<Violation> {
    let has_failed = |operation: &Operation| operation.is_final && !is_answered(options, operation);
    let index = history.iter().position(has_failed)?;
    let language = options.language;
    let node = history[index].node;
    let kind = history[index].kind();
    let summary = translate!(
        language,
        "A final `{kind}` at n{node} did not succeed.",
        "Un `{kind}` final sur n{node} n'a pas réussi."
    );
    Some(broken(options, FINAL_ANSWER, summary, [index]))
}
