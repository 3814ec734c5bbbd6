//! Turns the end of a trial into its verdict and its report.

use std::collections::BTreeSet;

use node_tester::language::Language;

use super::{Step, Stop, Testbed, Trial, fault_log::FailedRestart};
use crate::{
    Effect, FaultKind, OmittedFault, Operation, Scenario, ScenarioReport, ScenarioVerdict,
    Violation, config::node_name, sentences,
};

/// # Errors
/// If the trial has shown that the configuration is wrong.
pub(super) fn judge(trial: &Trial<'_>, played: Step) -> Result<ScenarioVerdict, String> {
    let bed = &trial.bed;
    // An inconsistent history is a violation even if the trial stopped early for another reason.
    let checked = match played {
        Err(Stop::Undecided(_) | Stop::OutOfTime) => match (bed.check(None), bed.watch.violation())
        {
            (Err(stop @ (Stop::Violated(_) | Stop::Misconfigured(_))), _) => Err(stop),
            (_, Some(earlier)) => Err(Stop::Violated(earlier.clone())),
            (_, None) => played,
        },
        _ => played,
    };

    let restarts: String = bed
        .all_nodes()
        .into_iter()
        .filter_map(|node| describe_failed_restart(trial, node))
        .collect();
    Ok(match checked {
        Ok(()) => ScenarioVerdict::Passed,
        Err(Stop::Violated(mut violation)) => {
            let restart =
                violation.crash.and_then(|(node, _)| describe_failed_restart(trial, node));
            violation.summary.extend(restart);
            ScenarioVerdict::Violated(with_doubt(bed, violation))
        }
        Err(Stop::Undecided(reason)) => ScenarioVerdict::Undecided(reason + &restarts),
        Err(Stop::Skipped(reason)) => ScenarioVerdict::Skipped(reason),
        Err(Stop::OutOfTime) => ScenarioVerdict::Undecided(explain_lack_of_time(trial) + &restarts),
        Err(Stop::Misconfigured(message)) => return Err(message),
    })
}

fn explain_lack_of_time(trial: &Trial<'_>) -> String {
    let last = trial.takeovers.faults.last().filter(|fault| fault.ended.is_none());
    match last.map(|fault| fault.effect) {
        Some(Effect::Interrupted) => "Time ran out before another node took over. Raise --time, or run without it. \
            If this cluster never fails over, add failover = false."
            .to_owned(),
        Some(Effect::Unaffected) if trial.agenda.scenario == Scenario::LeaderCutOff => {
            "Time ran out before the partition had outlasted the nodes' failure detectors. Raise --time, run without \
             it, or lower `failover` to a little more than their longest timeout."
                .to_owned()
        }
        _ if trial.agenda.unplayed.is_empty() => "Time ran out. Raise --time.".to_owned(),
        _ => {
            let names: Vec<&str> = trial.agenda.unplayed.iter().map(|kind| kind.name()).collect();
            format!("Time ran out before these faults were tested: {}. Raise --time.", names.join(", "))
        }
    }
}

fn failed_restart(trial: &Trial<'_>, node: usize) -> Option<FailedRestart> {
    trial.bed.faults.failed_restart(node, trial.recovered_at)
}

/// If the cluster has not recovered from this node's last power cut, describes that power cut and the files it damaged.
fn describe_failed_restart(trial: &Trial<'_>, node: usize) -> Option<String> {
    let FailedRestart { cut_at, losses, .. } = failed_restart(trial, node)?;
    let damage = if losses.is_empty() {
        ", which changed none of its files.".to_owned()
    } else {
        format!(":\n  {}", sentences::losses(&losses, Language::English).join("\n  "))
    };
    let name = node_name(node);
    Some(format!(
        "\n{name} was restarting after the power cut at {:.3}{damage}",
        cut_at.as_secs_f64()
    ))
}

/// Stops the nodes, and collects what the trial has recorded.
pub(super) fn report(trial: Trial<'_>, verdict: ScenarioVerdict) -> ScenarioReport {
    let suspects = match &verdict {
        ScenarioVerdict::Violated(violation) => {
            violation.crash.iter().map(|(node, _)| *node).collect()
        }
        ScenarioVerdict::Undecided(_) => trial.bed.all_nodes(),
        ScenarioVerdict::Passed | ScenarioVerdict::Skipped(_) => Vec::new(),
    };
    let mut restarts = suspects.into_iter().filter_map(|node| failed_restart(&trial, node));
    let has_lost_first_files = restarts.any(|restart| restart.has_lost_first_files);

    let Trial { bed, takeovers, mut agenda, mut notes, .. } = trial;
    notes.extend(describe_doubts(&bed));
    notes.extend(bed.load.excess_note);
    notes.extend(bed.faults.notes);
    let partitions = bed.faults.all.iter().filter(|fault| fault.kind == FaultKind::Partition);
    let has_cut_nothing = partitions.map(|fault| fault.has_effect).max() == Some(false);
    let has_missed_connections =
        (agenda.lacks_traffic || has_cut_nothing) && !bed.cluster.has_uncut_udp();
    let blind_spot = bed.config.cluster.blind_spot_of_partitions();

    // Stop the nodes, so that their logs are complete when the report is read.
    drop(bed.cluster);
    let mut report = ScenarioReport {
        expects_failover: agenda.scenario.expects_failover(bed.config),
        scenario: agenda.scenario,
        verdict,
        time: bed.began.elapsed(),
        nodes: (0..bed.config.node_count()).map(node_name).collect(),
        history: bed.workload.history(&bed.recorder.operations),
        operations: bed.recorder.operations,
        faults: bed.faults.all,
        omitted: Vec::new(),
        leader_faults: takeovers.faults,
        has_missed_connections,
        has_lost_first_files,
        caveat: None,
        notes: notes.into_iter().collect(),
        folder: bed.folder.to_owned(),
    };
    if report.has_injected(FaultKind::Partition) {
        report.caveat = blind_spot;
    }

    agenda.omitted.retain(|fault| !report.has_injected(fault.kind));
    // The other scenarios have a single episode, and the reason for a skip already names the omitted kinds.
    if report.scenario == Scenario::Random && !matches!(report.verdict, ScenarioVerdict::Skipped(_))
    {
        report.notes.extend(agenda.omitted.iter().map(OmittedFault::to_string));
    }
    report.omitted = agenda.omitted;
    report
}

/// Returns a note for each request type with responses that were not understood, with one example response.
fn describe_doubts(bed: &Testbed<'_>) -> Vec<String> {
    let doubtful = || bed.recorder.operations.iter().filter(|operation| operation.doubt.is_some());
    let describe = |kind| {
        let example = doubtful().rfind(|operation| operation.kind() == kind)?;
        Some(format!(
            "A response to `{kind}` was not understood ({} in total), so its outcome is unknown: {}\n{}",
            doubtful().filter(|operation| operation.kind() == kind).count(),
            example.response.split_whitespace().collect::<Vec<_>>().join(" "),
            example.doubt?.advice()
        ))
    };
    let kinds: BTreeSet<&str> = doubtful().map(Operation::kind).collect();
    kinds.into_iter().filter_map(describe).collect()
}

/// Adds advice if a write that counts as acknowledged looks like a refusal.
fn with_doubt(bed: &Testbed<'_>, mut violation: Violation) -> Violation {
    let is_doubtful = |operation: &Operation| {
        let response = operation.response.to_lowercase();
        operation.is_acknowledged_write()
            && ["error", "false", "fail", "not "].iter().any(|sign| response.contains(sign))
    };
    if violation.evidence.iter().any(|index| is_doubtful(&bed.recorder.operations[*index])) {
        violation.summary +=
            " If an acknowledgement below is really a refusal, add its text to `not-done`.";
    }
    violation
}
