//! What the labs of the store share: the cluster of their scenes, final requests, and which nodes a run stops.

pub(crate) mod cluster;

use std::collections::BTreeSet;

use tester::{
    SECOND_NS,
    action::ActionKind,
    history::Operation,
    options::{Nemesis, Options},
    translate,
    verdict::Violation,
    workloads::{lin_kv, replies::reply},
};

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
    let (language, node, kind) = (options.language, history[index].node, history[index].kind());
    Some(Violation {
        rule: "no-final-answer",
        guarantee: translate!(
            language,
            "Ten seconds after the last fault, every request must succeed.",
            "Dix secondes après la dernière panne, toute requête doit réussir."
        ),
        summary: translate!(
            language,
            "A final `{kind}` at n{node} did not succeed.",
            "Un `{kind}` final sur n{node} n'a pas réussi."
        ),
        evidence: vec![(index, String::new())],
        ..Violation::default()
    })
}
