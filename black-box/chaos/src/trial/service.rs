//! Waits until a cluster is serving: it acknowledges a write, and every node shows signs of participating.

use std::time::{Duration, Instant};

use node_tester::language::Language;

use super::{Step, Stop, Testbed};
use crate::{
    BrokenRule, Operation, Outcome, Violation,
    config::{Protocol, Proxy, node_name},
    sentences::list_nodes,
};

/// The default time that a cluster gets to start serving. It is generous, because the failover time may not be known
/// yet.
const SERVICE_TIME: Duration = Duration::from_secs(30);
/// The longest time between two retransmissions of TCP on Linux.
const BACKOFF_MAX: Duration = Duration::from_secs(120);
/// Looking at the kernel's timers takes tens of milliseconds, during which no request is sent.
const BACKOFF_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The time that a retransmission gets to arrive.
const RETRANSMISSION_SLACK: Duration = Duration::from_millis(50);
/// How many of a node's latest responses determine its [`Health`].
const RECENT_RESPONSES: usize = 5;

/// What a node does with requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Health {
    Serves,
    /// The node refuses or redirects requests, which is normal for a follower.
    Refuses,
    /// All recent outcomes are unknown. The responses may be refusals that `not-done` does not list.
    Fails,
    Silent,
}

/// How long the cluster may take to serve again after a repair.
pub(super) fn limit(bed: &Testbed<'_>) -> Duration {
    let default = if bed.config.is_recovery_written { bed.config.recovery } else { SERVICE_TIME };
    default.max(3 * bed.schedule.pace.takeover())
}

/// Waits until TCP has retransmitted what the restored links had dropped. Until then the nodes may still be unable to
/// reach each other, which must count neither as slow recovery nor as the effect of the next fault.
pub(super) fn wait_for_retransmissions(bed: &mut Testbed<'_>) -> Step {
    let until = Instant::now() + BACKOFF_MAX;
    while let Some(time) = bed.cluster.network.time_until_retransmission() {
        bed.announce(&format!("waiting for TCP to retransmit ({} s)", time.as_secs() + 1));
        // The node may close its connection in the meantime, so a long wait is interrupted for another look.
        let wait = (time + RETRANSMISSION_SLACK).min(BACKOFF_POLL_INTERVAL);
        bed.wait_until(Instant::now() + wait, |_| false)?;
        if wait < BACKOFF_POLL_INTERVAL || Instant::now() > until {
            break;
        }
    }
    Ok(())
}

/// Waits until the operations from index `first` onward show that the cluster is serving. `since` is the beginning
/// of the timeout message, such as "After the repair".
pub(super) fn wait_for_service(
    bed: &mut Testbed<'_>,
    since: &str,
    first: usize,
    limit: Duration,
) -> Step {
    let until = Instant::now() + limit;
    let fair_end = bed.cluster.fair_time() + limit;
    while let Some(problem) = find_problem(bed, first) {
        // A timeout is a violation here, so it is measured on the fair clock, which allows for a busy machine.
        if bed.config.is_trusted && bed.cluster.fair_time() >= fair_end {
            return Err(unavailable(bed, first));
        }
        if !bed.config.is_trusted && Instant::now() >= until {
            return Err(undecided(bed, &format!("{since}, {problem}"), limit, first));
        }
        bed.wait(30)?;
    }
    Ok(())
}

pub(super) fn health(bed: &Testbed<'_>, node: usize, first: usize) -> Health {
    let responses = bed.recorder.operations[first..].iter().rev();
    let responses = responses
        .filter(|operation| operation.asked == node && operation.is_answered)
        .take(RECENT_RESPONSES);
    let responses: Vec<&Operation> = responses.collect();
    if responses.iter().any(|operation| operation.node == node && operation.result().is_some()) {
        return Health::Serves;
    }
    // An adapter responds even if its node does not, so also check that the node is listening.
    let is_adapter = bed.config.client.protocol == Protocol::Adapter;
    if responses.is_empty() || (is_adapter && !bed.cluster.is_listening(node)) {
        return Health::Silent;
    }
    let is_refused =
        |operation: &&Operation| operation.node != node || operation.outcome == Outcome::NotDone;
    if responses.iter().any(is_refused) { Health::Refuses } else { Health::Fails }
}

/// Explains why the cluster does not count as serving yet, or returns `None` if it does.
fn find_problem(bed: &Testbed<'_>, first: usize) -> Option<String> {
    let health: Vec<Health> =
        bed.all_nodes().into_iter().map(|node| health(bed, node, first)).collect();
    let names = |is_chosen: &dyn Fn(usize) -> bool| {
        let nodes: Vec<usize> = (0..health.len()).filter(|node| is_chosen(*node)).collect();
        (!nodes.is_empty()).then(|| list_nodes(&nodes, Language::English))
    };
    if let Some(silent) = names(&|node| health[node] == Health::Silent) {
        return Some(format!("no response came from {silent}"));
    }
    if !bed.has_write_since(first) {
        return Some("no write was acknowledged".to_owned());
    }
    // If all followers return errors, that is probably their way of refusing requests. If only some do, those
    // followers are broken.
    let has_working_follower = health.iter().filter(|state| **state != Health::Fails).count() > 1;
    if let Some(failing) = names(&|node| health[node] == Health::Fails && has_working_follower) {
        return Some(format!(
            "{failing} neither served a request nor sent a refusal that `not-done` lists"
        ));
    }

    // A node that refuses every request must at least talk to its peers, or it may never have joined the cluster.
    let has_traffic = |node| bed.cluster.network.passed_bytes(node) > 0;
    let is_traffic_known =
        (0..health.len()).any(has_traffic) && bed.config.cluster.can_tell_senders();
    let absent =
        names(&|node| health[node] != Health::Serves && is_traffic_known && !has_traffic(node))?;
    Some(format!("{absent} neither served a request nor exchanged data with the other nodes"))
}

/// Builds the violation for a cluster that does not serve. The evidence is each node's latest failed operation from
/// index `first` onward.
fn unavailable(bed: &Testbed<'_>, first: usize) -> Stop {
    let operations = &bed.recorder.operations;
    let latest = |node: usize| {
        let has_failed = |operation: &Operation| {
            operation.asked == node && operation.ended.is_some() && operation.result().is_none()
        };
        (first..operations.len()).rfind(|index| has_failed(&operations[*index]))
    };
    // Including the last successful write makes the story show all faults since that write.
    let success = operations[..first].iter().rposition(Operation::is_acknowledged_write);
    let evidence = (0..bed.config.node_count()).filter_map(latest).chain(success).collect();
    let summary = "The cluster does not serve requests, although no fault is active.".to_owned();
    Stop::Violated(Violation { rule: BrokenRule::Unavailable, summary, evidence, crash: None })
}

/// Builds an undecided verdict for a timeout. The message shows a recent response from each node, from operation
/// `first` onward.
pub(super) fn undecided(bed: &Testbed<'_>, what: &str, limit: Duration, first: usize) -> Stop {
    let ended = || {
        bed.recorder.operations[first..].iter().rev().filter(|operation| operation.ended.is_some())
    };
    let latest = |node: usize| {
        let failed = ended()
            .filter(|operation| operation.node == node)
            .take(10)
            .find(|operation| !matches!(operation.outcome, Outcome::Done(_)));
        let operation = failed.or_else(|| ended().find(|operation| operation.node == node))?;
        let advice =
            operation.doubt.map(|doubt| format!("\n      {}", doubt.advice())).unwrap_or_default();
        Some(format!(
            "\n  {}: {} ({}){advice}",
            node_name(node),
            operation.describe(),
            operation.response
        ))
    };
    let mut responses: String = (0..bed.config.node_count()).filter_map(latest).collect();
    if !bed.is_warm
        && bed.config.node_count() > 1
        && bed.config.cluster.layout() != Proxy::Redirected
    {
        responses += "\nIf the nodes talk over UDP, waiting will not help: without interception, the addresses \
                      that they are given carry only TCP.";
    }
    Stop::Undecided(format!(
        "{what} within {:.0} s. If the cluster or this machine is just slow, raise `recovery` and `timeout`. The \
         latest responses:{responses}",
        limit.as_secs_f64()
    ))
}
