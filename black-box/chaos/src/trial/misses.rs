//! Detects faults that had no effect. A scenario with such a fault cannot pass, because it did not test what it was
//! meant to test.

use std::{collections::BTreeSet, time::Duration};

use node_tester::language::Language;

use super::{
    Step, Stop, Testbed, Trial, crossings,
    service::{self, Health},
};
use crate::{
    Consistency, Effect, Fault, FaultKind, LeaderFault, Operation, Outcome, Scenario,
    config::{Protocol, Proxy, node_name},
    fault_kind::Evidence,
    sentences::list_nodes,
    workloads::WorkloadKind,
};

const ADAPTER_ADVICE: &str = " An adapter must send each request only to its own node.";

/// Ends the trial as undecided unless there is evidence that its faults took effect.
pub(super) fn require_effects(trial: &mut Trial<'_>) -> Step {
    let Trial { bed, takeovers, agenda, notes, .. } = trial;
    let miss = find_bypassed_cut(bed, &mut takeovers.faults, &agenda.scenario)
        .or_else(|| find_missed_pause(bed))
        .or_else(|| find_uncut_traffic(bed))
        .or_else(|| find_ineffective_faults(bed, notes))
        .or_else(|| bed.faults.reach.doubt())
        .or_else(|| find_idle_follower(bed, &takeovers.faults))
        .or_else(|| find_unread_copy(bed))
        .or_else(|| find_missing_takeover(bed, &takeovers.faults, &agenda.scenario));
    match miss {
        Some(reason) => Err(Stop::Undecided(reason)),
        None => Ok(()),
    }
}

/// Returns advice for the user when partitions do not affect the traffic between the nodes.
pub(super) fn advice_on_links(bed: &Testbed<'_>) -> String {
    let advice = match bed.config.cluster.layout() {
        Proxy::Redirected => {
            "The nodes must talk to each other directly, and not through Unix sockets, shared files or another \
             program. If they connect through io_uring or from a sandbox, add intercept = false."
        }
        Proxy::PerLink => {
            "The nodes must reach each other only at the addresses that they are given. If the nodes share \
             addresses with each other, use proxy = \"node\", and make each node advertise its {address}."
        }
        Proxy::PerNode => {
            "The nodes must reach each other only at the addresses that they are given. Make each node \
             advertise its {address}, and list further ports under `ports`."
        }
    };
    format!("{advice} To test the other faults, leave \"partition\" and \"delay\" out of `faults`.")
}

fn find_uncut_traffic(bed: &Testbed<'_>) -> Option<String> {
    if !bed.faults.all.iter().any(|fault| fault.kind == FaultKind::Partition) {
        return None;
    }
    describe_bypass(bed)
}

pub(super) fn describe_bypass(bed: &Testbed<'_>) -> Option<String> {
    let bypass = bed.cluster.bypass()?;
    Some(format!(
        "The links cannot be cut completely: {bypass}. Leave \"partition\" out of `faults`, or see \
         `archipel docs chaos-network`."
    ))
}

/// Returns a reason for an undecided verdict if partitions blocked nothing, or if no fault had any effect. Other
/// ineffective faults only add a note, because some faults cannot affect some servers: a one-way stream has no
/// responses to lose.
fn find_ineffective_faults(bed: &Testbed<'_>, notes: &mut BTreeSet<String>) -> Option<String> {
    if bed.config.is_trusted {
        return None;
    }
    let has_any_effect = bed.faults.all.iter().any(|fault| fault.has_effect);
    for kind in FaultKind::ALL {
        let effects =
            bed.faults.all.iter().filter(|fault| fault.kind == kind).map(|fault| fault.has_effect);

        // Skip a kind that was never injected, or that took effect at least once.
        if effects.max() != Some(false) {
            continue;
        }
        let text = format!(
            "The fault `{}` did not affect any message, so it tested nothing.",
            kind.name()
        );
        if kind == FaultKind::Partition {
            return Some(format!("{text} {}", advice_on_links(bed)));
        }
        if !has_any_effect {
            return Some(text);
        }
        notes.insert(text);
    }
    None
}

fn is_adapter(bed: &Testbed<'_>) -> bool {
    bed.config.client.protocol == Protocol::Adapter
}

/// If data got past a partition, marks it as bypassed, and returns an explanation with the requests that prove it.
fn find_bypassed_cut(
    bed: &Testbed<'_>,
    aimed: &mut [LeaderFault],
    scenario: &Scenario,
) -> Option<String> {
    let has_takeover_after_cut =
        aimed.iter().any(|fault| fault.kind == FaultKind::Partition && fault.has_takeover());
    for cut in bed.faults.all.iter().filter(|fault| fault.is_isolation) {
        let own = aimed.iter_mut().find(|fault| fault.began == cut.began);
        let effect = match &own {
            Some(fault) => fault.effect,
            // A script chooses its partitions, so each of them must hold.
            None if matches!(scenario, Scenario::Scripted(_)) => Effect::Unaffected,
            None => continue,
        };
        let is_proof = |write: &Operation| match effect {
            // An adapter may find the new leader on its own, which only looks as if data crossed the partition. The
            // old leader may forward requests to its successor's client port, so only its earlier writes count.
            Effect::Takeover { after, .. } => {
                !is_adapter(bed)
                    && cut.nodes.contains(&write.node)
                    && write.ended < Some(cut.began + after)
            }
            // Without interception, a follower may forward requests to the leader's client port, which no partition
            // blocks. So this is a bypass only if no partition has led to a takeover.
            Effect::Unaffected => !has_takeover_after_cut,
            Effect::NoTakeover | Effect::Bypassed | Effect::Interrupted => true,
        };
        if let Some(crossing) = crossings::find(&bed.recorder.operations, cut, is_proof) {
            if let Some(fault) = own {
                fault.effect = Effect::Bypassed;
            }
            return Some(describe_crossing(bed, cut, crossing));
        }
    }
    None
}

fn describe_crossing(bed: &Testbed<'_>, cut: &Fault, crossing: [&Operation; 2]) -> String {
    let mut text = format!(
        "The partition did not isolate {}, so it tested nothing. These requests were on different sides of it:",
        list_nodes(&cut.nodes, Language::English)
    );
    for operation in crossing {
        let time = operation.began.as_secs_f64();
        let node = node_name(operation.node);
        text += &format!("\n  {time:7.3}    at {node}, {}", operation.describe());
    }
    text += "\n";
    text += &describe_bypass(bed).unwrap_or_else(|| advice_on_links(bed));
    if is_adapter(bed) {
        text += ADAPTER_ADVICE;
    }
    text
}

/// Reports a takeover that was expected and never came. Without one, the scenario has not tested a failover.
fn find_missing_takeover(
    bed: &Testbed<'_>,
    aimed: &[LeaderFault],
    scenario: &Scenario,
) -> Option<String> {
    if !scenario.expects_failover(bed.config) || bed.config.is_trusted {
        return None;
    }
    let last = aimed.last()?;
    let name = node_name(last.node);
    let has_failed_over_before = bed.schedule.pace.has_takeover();
    let is_missing = match scenario {
        Scenario::Scripted(_) if aimed.iter().any(LeaderFault::has_takeover) => false,
        Scenario::Scripted(script) => {
            return Some(format!(
                "No node took over from {name}. Let the fault last longer, or name the leader with a table [leader]. \
                 If no takeover is intended, add failover = false to [scenario.{}].",
                script.name
            ));
        }
        // Some of the random combinations leave no node that can take over, so a single takeover is enough.
        Scenario::Random => {
            !has_failed_over_before && aimed.iter().all(|fault| fault.effect != Effect::Unaffected)
        }
        _ => last.effect == Effect::NoTakeover,
    };
    if !is_missing {
        return None;
    }

    Some(if has_failed_over_before {
        format!(
            "No node took over from {name}, although failover worked in an earlier scenario. If failover needs more \
             time, raise `failover`. If the nodes only detect a failure when a connection closes, leave \
             \"partition\" out of `faults`."
        )
    } else {
        format!(
            "No node took over from {name}, so no failover was tested. If that takes longer, raise `failover`. If \
             this cluster never fails over, add failover = false."
        )
    })
}

fn find_missed_pause(bed: &Testbed<'_>) -> Option<String> {
    // A signal takes a moment to stop all threads.
    let grace = Duration::from_millis(100);
    // Reads of a chat room prove nothing, because they may return messages that were pushed before the pause.
    let needs_node =
        |operation: &&Operation| bed.config.workload != WorkloadKind::Room || operation.is_write();
    let is_pause =
        |fault: &&Fault| matches!(fault.kind.definition().evidence, Evidence::UnservedRequest);
    bed.faults.all.iter().filter(is_pause).find_map(|pause| {
        let during = crossings::between(&bed.recorder.operations, pause.began + grace, pause.ended);
        let served = during
            .filter(needs_node)
            .find(|operation| pause.nodes.contains(&operation.node) && operation.result().is_some())?;
        Some(format!(
            "{} served a request while it was paused ({}), so the pause tested nothing. The server must run in \
             the process that `command` starts, or in a descendant of that process.{}",
            node_name(served.node),
            served.describe(),
            if is_adapter(bed) { ADAPTER_ADVICE } else { "" }
        ))
    })
}

/// Under eventual consistency, reports a node that never served a read. The replicas would seem to agree even if
/// that node's replica were broken.
fn find_unread_copy(bed: &Testbed<'_>) -> Option<String> {
    if bed.config.model != Consistency::Eventual || bed.config.is_trusted {
        return None;
    }
    for node in 0..bed.config.node_count() {
        let mut reads = bed
            .recorder
            .operations
            .iter()
            .filter(|read| read.asked == node && read.kind() == "read");
        let Some(last) = reads.clone().next_back() else { continue };
        if last.outcome == Outcome::Unknown && reads.all(|read| read.result().is_none()) {
            return Some(format!(
                "{} has served no read, so there is no evidence that its replica converges. If this response is a \
                 refusal, list it under `not-done`:\n  {}",
                node_name(node),
                last.response
            ));
        }
    }
    None
}

/// Reports a follower whose requests all failed, if no failover has shown that the followers work.
fn find_idle_follower(bed: &Testbed<'_>, aimed: &[LeaderFault]) -> Option<String> {
    let has_waited = aimed.iter().any(|fault| fault.effect == Effect::NoTakeover);
    if !has_waited
        || bed.schedule.pace.has_takeover()
        || aimed.iter().any(LeaderFault::has_takeover)
        || bed.config.is_trusted
    {
        return None;
    }
    let operations = &bed.recorder.operations;
    let has_served = |node| {
        operations.iter().any(|operation| operation.node == node && operation.result().is_some())
    };
    let node = bed
        .all_nodes()
        .into_iter()
        .find(|node| !has_served(*node) && service::health(bed, *node, 0) == Health::Fails)?;
    let last =
        operations.iter().rfind(|operation| operation.asked == node && operation.is_answered)?;
    Some(format!(
        "{} has served no request and has not taken over, so there is no evidence that it works. If this \
         response is a refusal, list it under `not-done`:\n  {}",
        node_name(node),
        last.response
    ))
}
