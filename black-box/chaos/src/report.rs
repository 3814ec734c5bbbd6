//! [`ScenarioReport`]: what has happened in a scenario, and the story of a violation.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use history_checker::History;
use node_tester::{
    language::{Language, Translated},
    translate,
};

use crate::{
    BrokenRule, FaultKind, LeaderFault, Loss, OmittedFault, Operation, Outcome, Scenario,
    node_name, sentences,
};

/// A fault that was injected.
#[derive(Clone, Debug)]
pub struct Fault {
    /// The kind of fault.
    pub kind: FaultKind,
    /// The indexes of the affected nodes.
    pub nodes: Vec<usize>,
    /// A description, such as "n1 is killed".
    pub text: Translated,
    /// When the fault was injected, relative to the start of the scenario.
    pub began: Duration,
    /// When the fault was repaired.
    pub ended: Option<Duration>,
    /// True once there is evidence that the fault affected a node, such as data that a partition blocked.
    pub has_effect: bool,
    /// How often faults of this kind had affected traffic when this fault was injected. If the count rises afterwards,
    /// the fault took effect.
    pub(crate) earlier_impact: u64,
    /// True for a partition that separates `nodes` from all other nodes, as opposed to the cut of a single link.
    pub(crate) is_isolation: bool,
    /// For a power cut, the files that have lost bytes, each with the index of its node.
    pub losses: Vec<(usize, Loss)>,
}

#[cfg(test)]
impl Fault {
    pub(crate) fn example(kind: FaultKind, nodes: &[usize], began_s: u64) -> Self {
        Self {
            kind,
            nodes: nodes.to_vec(),
            text: sentences::killed(nodes),
            began: Duration::from_secs(began_s),
            ended: None,
            has_effect: true,
            earlier_impact: 0,
            is_isolation: false,
            losses: Vec::new(),
        }
    }
}

/// A broken guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The rule that was broken.
    pub rule: BrokenRule,
    /// What is wrong, in a sentence or two.
    pub summary: String,
    /// The indexes of the few operations that contradict each other.
    pub evidence: Vec<usize>,
    /// For a crash, the node that exited and the time of its exit.
    pub crash: Option<(usize, Duration)>,
}

/// The result of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScenarioVerdict {
    /// The faults took effect, the cluster served requests after each fault, and the responses are consistent.
    Passed,
    /// The cluster broke a guarantee, or a node crashed.
    Violated(Violation),
    /// Too few requests succeeded to decide, or a fault had no effect. The string gives the reason.
    Undecided(String),
    /// The scenario's faults cannot be injected, or the run ended before its turn. The string gives the reason.
    Skipped(String),
}

/// The record of a finished scenario.
#[derive(Debug)]
pub struct ScenarioReport {
    /// The scenario that ran.
    pub scenario: Scenario,
    /// The scenario's result.
    pub verdict: ScenarioVerdict,
    /// How long the scenario took.
    pub time: Duration,
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// All requests, in the order in which they began.
    pub operations: Vec<Operation>,
    /// All faults, in the order in which they were injected.
    pub faults: Vec<Fault>,
    /// The kinds of faults that the scenario had to leave out.
    pub(crate) omitted: Vec<OmittedFault>,
    /// The faults that targeted the leader, with their effects.
    pub leader_faults: Vec<LeaderFault>,
    /// False if the configuration says that the cluster never fails over.
    pub expects_failover: bool,
    /// True if the nodes' connections seem to bypass the proxies: partitions had no traffic to block, and the reason is
    /// not that the nodes use UDP.
    pub has_missed_connections: bool,
    /// True if a node did not come back from its first power cut, which damaged a file that was never flushed.
    pub(crate) has_lost_first_files: bool,
    /// What the scenario's partitions could not test on this system, which makes a pass less meaningful.
    pub caveat: Option<&'static str>,
    /// Remarks that apply regardless of the verdict, such as a fault that could not be injected.
    pub notes: Vec<String>,
    /// The history that was given to the checker. Only the registers workload sets this field.
    pub history: Option<History>,
    /// The folder with the nodes' logs.
    pub folder: PathBuf,
}

/// An event in the story of a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoryLine {
    /// When the event began.
    pub time: Duration,
    /// The index of the event's operation, or `None` for a fault or a repair.
    pub operation: Option<usize>,
    /// A description of the event, unescaped.
    pub text: String,
}

/// How many faults a story may show that had already ended before its first request.
const EARLIER_FAULTS_MAX: usize = 2;
/// The maximum total number of faults in a story.
const FAULTS_MAX: usize = 6;
/// A story omits faults that ended more than this long before its first request.
const RECENT: Duration = Duration::from_secs(2);

impl ScenarioReport {
    /// The report of a requested scenario that was never started.
    pub(crate) fn not_run(
        scenario: Scenario,
        reason: &str,
        node_count: usize,
        folder: PathBuf,
    ) -> Self {
        Self {
            scenario,
            verdict: ScenarioVerdict::Skipped(reason.to_owned()),
            time: Duration::ZERO,
            nodes: (0..node_count).map(node_name).collect(),
            operations: Vec::new(),
            faults: Vec::new(),
            omitted: Vec::new(),
            leader_faults: Vec::new(),
            expects_failover: false,
            has_missed_connections: false,
            has_lost_first_files: false,
            caveat: None,
            notes: Vec::new(),
            history: None,
            folder,
        }
    }

    /// Counts the requests that succeeded, that definitely failed, and whose outcome is unknown.
    #[must_use]
    pub fn outcomes(&self) -> [usize; 3] {
        let count = |outcome| {
            self.operations.iter().filter(|operation| operation.outcome == outcome).count()
        };
        let not_done = count(Outcome::NotDone);
        let unknown = count(Outcome::Unknown);
        [self.operations.len() - not_done - unknown, not_done, unknown]
    }

    /// Returns the times of the first and the last event of a violation.
    #[must_use]
    pub fn span(&self, violation: &Violation) -> (Duration, Duration) {
        let operations = violation.evidence.iter().map(|index| &self.operations[*index]);
        let times = operations
            .flat_map(|operation| [operation.began, operation.ended.unwrap_or(operation.began)]);
        let times: BTreeSet<Duration> =
            times.chain(violation.crash.map(|(_, time)| time)).collect();
        (times.first().copied().unwrap_or_default(), times.last().copied().unwrap_or_default())
    }

    /// The nodes that a violation involves.
    #[must_use]
    pub fn involved_nodes(&self, violation: &Violation) -> BTreeSet<usize> {
        let asked = violation.evidence.iter().map(|index| self.operations[*index].node);
        asked.chain(violation.crash.map(|(node, _)| node)).collect()
    }

    /// Selects the faults that were active between `first` and `last`, and the last few that ended shortly before.
    fn faults_around(&self, first: Duration, last: Duration) -> Vec<&Fault> {
        let is_told = |fault: &&Fault| {
            fault.began <= last && fault.ended.is_none_or(|end| end + RECENT >= first)
        };
        let mut faults: Vec<&Fault> = self.faults.iter().filter(is_told).collect();
        let mut earlier =
            faults.iter().filter(|fault| fault.ended.is_some_and(|end| end < first)).count();
        faults.retain(|fault| {
            let is_dropped =
                earlier > EARLIER_FAULTS_MAX && fault.ended.is_some_and(|end| end < first);
            earlier -= usize::from(is_dropped);
            !is_dropped
        });
        faults
    }

    /// True if the fault is a partition that ended because another one began.
    #[must_use]
    pub fn was_replaced(&self, fault: &Fault) -> bool {
        let Some(end) = fault.ended else { return false };
        let mut partitions = self.faults.iter().filter(|other| other.kind == FaultKind::Partition);
        fault.kind == FaultKind::Partition
            && partitions.any(|other| other.began.abs_diff(end).as_millis() < 2)
    }

    /// Tells the story of a violation: its operations, interleaved with the faults and repairs around them.
    #[must_use]
    pub fn story(&self, violation: &Violation, language: Language) -> Vec<StoryLine> {
        let (first, last) = self.span(violation);
        let mut faults = self.faults_around(first, last);
        let line = |time, text| StoryLine { time, operation: None, text };
        let mut lines = Vec::new();

        // Keep the first and last faults, and replace those in the middle with a single line.
        if faults.len() > FAULTS_MAX {
            let hidden: Vec<&Fault> =
                faults.drain(FAULTS_MAX / 2..faults.len() - FAULTS_MAX / 2).collect();
            let count = hidden.len();
            lines.push(line(
                hidden[0].began,
                translate!(
                    language,
                    "… {count} more faults, which the timeline shows",
                    "… {count} autres pannes"
                ),
            ));
        }

        for fault in faults {
            lines.push(line(fault.began, fault.text.get(language).to_owned()));
            for text in sentences::losses(&fault.losses, language) {
                lines.push(line(fault.began, text));
            }

            // If another partition immediately replaced this one, the story must not say that the network was repaired.
            if let Some(end) = fault.ended
                && end <= last
                && !self.was_replaced(fault)
            {
                let repair = sentences::repaired(fault.kind, &fault.nodes);
                lines.push(line(end, repair.get(language).to_owned()));
            }
        }

        lines.extend(violation.evidence.iter().map(|&index| {
            let operation = &self.operations[index];
            StoryLine {
                time: operation.began,
                operation: Some(index),
                text: operation.describe_in(language),
            }
        }));
        lines.sort_by_key(|line| line.time);

        // A fault that was split into several records would otherwise appear several times.
        lines.dedup_by(|one, other| one.operation.is_none() && one.text == other.text);
        lines
    }
}
