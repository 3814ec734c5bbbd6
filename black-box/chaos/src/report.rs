//! [`ScenarioReport`]: what has happened in a scenario, and the story of a violation.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use history_checker::History;
use node_tester::{
    language::{Language, Translated},
    translate,
};

use crate::{BrokenRule, LeaderFault, Loss, Operation, Outcome, Scenario, sentences};

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// Kills one node, which starts again later.
    Kill,
    /// Kills a majority of the nodes, or all.
    KillAll,
    /// Stops a node for a while, without its noticing.
    Pause,
    /// Holds back what some nodes send to each other.
    Partition,
    /// Delays that.
    Delay,
    /// Lets a request arrive, but not its response.
    LoseResponse,
    /// Kills some nodes or all, and undoes the writes that they have not flushed.
    PowerCut,
}

impl FaultKind {
    /// All of them.
    pub const ALL: [Self; 7] = [
        Self::Kill,
        Self::KillAll,
        Self::Pause,
        Self::Partition,
        Self::Delay,
        Self::LoseResponse,
        Self::PowerCut,
    ];

    /// Its name in the configuration.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::KillAll => "kill-all",
            Self::Pause => "pause",
            Self::Partition => "partition",
            Self::Delay => "delay",
            Self::LoseResponse => "lose-response",
            Self::PowerCut => "power-cut",
        }
    }
}

/// A fault that was injected.
#[derive(Clone, Debug)]
pub struct Fault {
    /// Its kind.
    pub kind: FaultKind,
    /// The indexes of the nodes that it has hit.
    pub nodes: Vec<usize>,
    /// What was done, as in "n1 is killed".
    pub text: Translated,
    /// When that was done, from the start of the scenario.
    pub began: Duration,
    /// When it was repaired.
    pub ended: Option<Duration>,
    /// False until there is evidence that it has affected a node, such as data that a partition has stopped.
    pub has_effect: bool,
    /// How much impact the faults of its kind had had when it began.
    pub(crate) earlier_impact: u64,
    /// For a power cut, the files that have lost bytes, each with the index of its node.
    pub losses: Vec<(usize, Loss)>,
}

/// A broken guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// Its kind.
    pub rule: BrokenRule,
    /// What is wrong, in a sentence or two.
    pub summary: String,
    /// The indexes of the few operations that contradict each other.
    pub evidence: Vec<usize>,
    /// A node that has ended by itself, and when.
    pub crash: Option<(usize, Duration)>,
}

/// The result of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScenarioVerdict {
    /// The faults have taken effect, the cluster has served requests after each, and the responses agree.
    Passed,
    /// They do not, or a node has crashed.
    Violated(Violation),
    /// Too little has succeeded to tell, or a fault has missed, for this reason.
    Undecided(String),
    /// Its faults cannot be injected, for this reason.
    Skipped(String),
}

/// A scenario that has ended.
#[derive(Debug)]
pub struct ScenarioReport {
    /// Which one.
    pub scenario: Scenario,
    /// Its result.
    pub verdict: ScenarioVerdict,
    /// How long it took.
    pub time: Duration,
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// All requests, in the order in which they began.
    pub operations: Vec<Operation>,
    /// All faults, in the same order.
    pub faults: Vec<Fault>,
    /// Those that were aimed at the leader, with their effects.
    pub leader_faults: Vec<LeaderFault>,
    /// False if the file says that no node ever takes over.
    pub expects_failover: bool,
    /// True if partitions found no message to stop, and UDP is not the reason.
    pub has_missed_connections: bool,
    /// What is worth knowing whatever the verdict is, such as a fault that cannot be injected.
    pub notes: Vec<String>,
    /// For registers, the operations as the checker has got them.
    pub history: Option<History>,
    /// The folder with the nodes' logs.
    pub folder: PathBuf,
}

/// An event in the story of a violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoryLine {
    /// When it began.
    pub time: Duration,
    /// The index of its operation. A fault has none.
    pub operation: Option<usize>,
    /// What happened. It is not escaped.
    pub text: String,
}

/// The most faults that a story tells before its first request, and in all.
const EARLIER_FAULTS_MAX: usize = 2;
const FAULTS_MAX: usize = 6;
/// How long before its first request a fault may have ended, and still be told.
const RECENT: Duration = Duration::from_secs(2);

impl ScenarioReport {
    /// The numbers of requests that were done, that were not done, and whose outcome is unknown.
    #[must_use]
    pub fn outcomes(&self) -> [usize; 3] {
        let count = |outcome| {
            self.operations.iter().filter(|operation| operation.outcome == outcome).count()
        };
        let not_done = count(Outcome::NotDone);
        let unknown = count(Outcome::Unknown);
        [self.operations.len() - not_done - unknown, not_done, unknown]
    }

    /// The time from the first to the last event of a violation.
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

    /// Tells the story of a violation: its operations, interleaved with the faults and repairs around them.
    #[must_use]
    pub fn story(&self, violation: &Violation, language: Language) -> Vec<StoryLine> {
        let (first, last) = self.span(violation);
        let mut faults = self.faults_around(first, last);
        let line = |time, text| StoryLine { time, operation: None, text };
        let mut lines = Vec::new();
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

            // One partition may take the place of another.
            let is_replaced = |end: &Duration| {
                let mut partitions =
                    self.faults.iter().filter(|other| other.kind == FaultKind::Partition);
                fault.kind == FaultKind::Partition
                    && partitions.any(|other| other.began.abs_diff(*end).as_millis() < 2)
            };
            if let Some(end) = fault.ended
                && end <= last
                && !is_replaced(&end)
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
        lines.dedup_by(|one, other| one.operation.is_none() && one.text == other.text);
        lines
    }
}
