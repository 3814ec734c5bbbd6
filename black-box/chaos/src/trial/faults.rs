//! Injects faults into a testbed and repairs them. Every injection and repair is recorded in its
//! [`FaultLog`](super::fault_log::FaultLog).

use std::time::Duration;

use node_tester::language::Translated;

use super::{Step, Stop, Testbed};
use crate::{
    Fault,
    FaultKind::{self, Delay, Kill, KillAll, LoseResponse, Partition, Pause, PowerCut},
    config::node_name,
    disk::Moment,
    fault_kind::{Evidence, Repair},
    sentences,
};

/// The fault `lose-response` drops one in this many responses between nodes.
const LOSS_INTERVAL: u64 = 5;
/// How long flushes stall before a power cut: long enough for a few writes, but shorter than most election timeouts.
const STALL_MS: u64 = 300;

pub(crate) fn kill(bed: &mut Testbed<'_>, nodes: &[usize]) -> Step {
    let kind = if nodes.len() == 1 { Kill } else { KillAll };
    stop_processes(bed, kind, nodes, sentences::killed(nodes));
    Ok(())
}

fn stop_processes(bed: &mut Testbed<'_>, kind: FaultKind, nodes: &[usize], text: Translated) {
    // A node that was paused is no longer paused when it starts again.
    end(bed, Repair::Resume, nodes);
    record(bed, kind, nodes, text);
    bed.cluster.kill(nodes);
    bed.recorder.interrupt(nodes);
}

/// Stalls the flushes of these nodes briefly, and then cuts their power. Without the stall, a node that acknowledges a
/// write just before flushing it would be caught only if the power cut fell in that millisecond.
pub(crate) fn cut_power(bed: &mut Testbed<'_>, nodes: &[usize]) -> Step {
    cut_power_at(bed, nodes, None)
}

pub(super) fn cut_power_at(bed: &mut Testbed<'_>, nodes: &[usize], moment: Option<Moment>) -> Step {
    nodes.iter().for_each(|node| bed.cluster.stall_flushes(*node));
    bed.wait(STALL_MS)?;
    stop_processes(bed, PowerCut, nodes, sentences::power_cut_at(nodes, moment));
    nodes.iter().try_for_each(|node| require_killed(bed, *node))?;

    for &node in nodes {
        let cut = bed.cluster.cut_power(node).map_err(Stop::Undecided)?;
        if !bed.config.is_trusted {
            bed.faults.inspect(&cut);
        }
        bed.faults.add_losses(node, cut);
    }
    Ok(())
}

pub(crate) fn pause(bed: &mut Testbed<'_>, nodes: &[usize]) -> Step {
    record(bed, Pause, nodes, sentences::paused(nodes));
    nodes.iter().for_each(|node| bed.cluster.set_paused(*node, true));
    Ok(())
}

/// Partitions these nodes from the others, replacing any earlier partition.
pub(crate) fn partition(bed: &mut Testbed<'_>, nodes: &[usize]) -> Step {
    note_effects(bed);
    let is_replacement = bed.faults.end(bed.began.elapsed(), |fault| fault.kind == Partition);
    let text = sentences::cut_off(nodes, &bed.all_but(nodes), is_replacement);
    record(bed, Partition, nodes, text).is_isolation = true;
    bed.cluster.network.partition(nodes);
    bed.drop_packets();
    Ok(())
}

/// Cuts all links of a node, in addition to the links that are cut already.
pub(super) fn isolate(bed: &mut Testbed<'_>, node: usize) {
    let text = sentences::cut_off(&[node], &bed.all_but(&[node]), false);
    record(bed, Partition, &[node], text).is_isolation = true;
    bed.cluster.network.cut_off(&[node]);
    bed.drop_packets();
}

pub(super) fn cut_link(bed: &mut Testbed<'_>, one: usize, other: usize) {
    record(bed, Partition, &[one, other], sentences::link_cut(one, other));
    bed.cluster.network.cut(one, other);
    bed.cluster.network.cut(other, one);
    bed.drop_packets();
}

pub(crate) fn delay(bed: &mut Testbed<'_>, nodes: &[usize]) -> Step {
    let ms = bed.rng.between(40, 100);
    for &node in nodes {
        record(bed, Delay, &[node], sentences::slowed_down(node, ms.into()));
        bed.cluster.network.slow_down(node, Duration::from_millis(ms));
    }
    Ok(())
}

pub(crate) fn lose_responses(bed: &mut Testbed<'_>, nodes: &[usize]) -> Step {
    record(bed, LoseResponse, nodes, sentences::responses_lost());
    bed.cluster.network.lose_responses(LOSS_INTERVAL);
    Ok(())
}

/// Starts each of these nodes that is down.
pub(super) fn restart(bed: &mut Testbed<'_>, nodes: &[usize]) -> Step {
    end(bed, Repair::Restart, nodes);
    for &node in nodes {
        if !bed.cluster.is_up(node) {
            require_killed(bed, node)?;
            bed.cluster.start(node).map_err(Stop::Misconfigured)?;
        }
    }
    Ok(())
}

/// Resumes each of these nodes that is paused.
pub(super) fn resume(bed: &mut Testbed<'_>, nodes: &[usize]) {
    let paused = bed.faults.nodes_awaiting(Repair::Resume);
    end(bed, Repair::Resume, nodes);
    for &node in nodes.iter().filter(|node| paused.contains(node)) {
        bed.cluster.set_paused(node, false);
    }
}

/// Restores all links. Packets that were dropped arrive only with their next retransmission.
pub(super) fn heal(bed: &mut Testbed<'_>) {
    bed.drop_packets();
    end(bed, Repair::Heal, &bed.all_nodes());
    bed.cluster.network.heal();
}

fn require_killed(bed: &Testbed<'_>, node: usize) -> Step {
    if bed.is_warm && !bed.config.is_trusted && bed.cluster.has_survivor(node) {
        return Err(Stop::Undecided(format!(
            "{} was killed, but its port still accepts connections, so the kill tested nothing. The server must run \
             in the process that `command` starts, or in a descendant of that process.",
            node_name(node)
        )));
    }
    Ok(())
}

fn record<'a>(
    bed: &'a mut Testbed<'_>,
    kind: FaultKind,
    nodes: &[usize],
    text: Translated,
) -> &'a mut Fault {
    bed.announce(&text.english);
    let evidence = kind.definition().evidence;
    let fault = Fault {
        kind,
        nodes: nodes.to_vec(),
        text,
        began: bed.began.elapsed(),
        ended: None,
        has_effect: matches!(evidence, Evidence::Certain),
        earlier_impact: if let Evidence::Count(count) = evidence { count(bed) } else { 0 },
        is_isolation: false,
        losses: Vec::new(),
    };
    bed.faults.add(fault)
}

/// Records that the faults with this kind of repair have ended for these nodes.
fn end(bed: &mut Testbed<'_>, repair: Repair, nodes: &[usize]) {
    note_effects(bed);
    bed.faults.end_for(bed.began.elapsed(), repair, nodes);
}

/// Looks for evidence that the active faults have taken effect.
pub(super) fn note_effects(bed: &mut Testbed<'_>) {
    for index in 0..bed.faults.all.len() {
        let fault = &bed.faults.all[index];
        if fault.ended.is_none() && has_effect(bed, fault) {
            bed.faults.all[index].has_effect = true;
        }
    }
}

/// True if there is evidence that an active fault has taken effect.
pub(super) fn has_effect(bed: &Testbed<'_>, fault: &Fault) -> bool {
    match fault.kind.definition().evidence {
        Evidence::Certain => true,
        Evidence::UnservedRequest => {
            let newest_first = bed.recorder.operations.iter().rev();
            let mut during = newest_first.take_while(|request| request.began > fault.began);
            during.any(|request| fault.nodes.contains(&request.node) && request.result().is_none())
        }
        Evidence::Count(count) => count(bed) > fault.earlier_impact,
    }
}
