//! [`ScenarioReport`]: what has happened in a scenario, and the story of a violation.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use checker::History;
use serde_json::Value;

use crate::{Operation, Outcome, Scenario, config::node_name};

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
}

impl FaultKind {
    /// All of them.
    pub const ALL: [Self; 6] =
        [Self::Kill, Self::KillAll, Self::Pause, Self::Partition, Self::Delay, Self::LoseResponse];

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
    pub text: String,
    /// When that was done, from the start of the scenario.
    pub began: Duration,
    /// When it was repaired.
    pub ended: Option<Duration>,
}

/// A broken guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// A short name for programs, such as `stale-read`.
    pub rule: &'static str,
    /// What is wrong, in a sentence or two.
    pub summary: String,
    /// The indexes of the few operations that contradict each other.
    pub evidence: Vec<usize>,
    /// A node that has ended by itself, and when.
    pub crash: Option<(usize, Duration)>,
}

/// The result of a scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The cluster has served requests after each fault, and the responses agree.
    Passed,
    /// They do not, or a node has crashed.
    Violated(Violation),
    /// Too little has succeeded to tell, for this reason.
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
    pub verdict: Verdict,
    /// How long it took.
    pub time: Duration,
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// All requests, in the order in which they began.
    pub operations: Vec<Operation>,
    /// All faults, in the same order.
    pub faults: Vec<Fault>,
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
        let count = |outcome| self.operations.iter().filter(|it| it.outcome == outcome).count();
        let (not_done, unknown) = (count(Outcome::NotDone), count(Outcome::Unknown));
        [self.operations.len() - not_done - unknown, not_done, unknown]
    }

    /// The time from the first to the last event of a violation.
    #[must_use]
    pub fn span(&self, violation: &Violation) -> (Duration, Duration) {
        let operations = violation.evidence.iter().map(|index| &self.operations[*index]);
        let times = operations.flat_map(|it| [it.began, it.ended.unwrap_or(it.began)]);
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

    /// The operations of a violation, and the faults and repairs at their time.
    #[must_use]
    pub fn story(&self, violation: &Violation) -> Vec<StoryLine> {
        let (first, last) = self.span(violation);
        let is_told = |fault: &&Fault| {
            fault.began <= last && fault.ended.is_none_or(|end| end + RECENT >= first)
        };
        let mut faults: Vec<&Fault> = self.faults.iter().filter(is_told).collect();
        let mut earlier =
            faults.iter().filter(|it| it.ended.is_some_and(|end| end < first)).count();
        faults.retain(|fault| {
            let is_dropped =
                earlier > EARLIER_FAULTS_MAX && fault.ended.is_some_and(|end| end < first);
            earlier -= usize::from(is_dropped);
            !is_dropped
        });
        let line = |time, text| StoryLine { time, operation: None, text };
        let mut lines = Vec::new();
        if faults.len() > FAULTS_MAX {
            let hidden: Vec<&Fault> =
                faults.drain(FAULTS_MAX / 2..faults.len() - FAULTS_MAX / 2).collect();
            lines.push(line(
                hidden[0].began,
                format!("… {} more faults, which the timeline shows", hidden.len()),
            ));
        }
        for fault in faults {
            lines.push(line(fault.began, fault.text.clone()));
            // One partition may take the place of another.
            let is_replaced = |end: &Duration| {
                let mut partitions =
                    self.faults.iter().filter(|it| it.kind == FaultKind::Partition);
                fault.kind == FaultKind::Partition
                    && partitions.any(|it| it.began.abs_diff(*end).as_millis() < 2)
            };
            let ended = fault.ended.filter(|end| *end <= last && !is_replaced(end));
            lines.extend(ended.map(|end| line(end, fault.repair())));
        }
        lines.extend(violation.evidence.iter().map(|&index| {
            let operation = &self.operations[index];
            StoryLine { time: operation.began, operation: Some(index), text: operation.describe() }
        }));
        lines.sort_by_key(|line| line.time);
        lines.dedup_by(|one, other| one.operation.is_none() && one.text == other.text);
        lines
    }
}

impl Fault {
    fn repair(&self) -> String {
        let (names, is_one) = (list_nodes(&self.nodes), self.nodes.len() == 1);
        match self.kind {
            FaultKind::Kill | FaultKind::KillAll if is_one => format!("{names} is started again"),
            FaultKind::Kill | FaultKind::KillAll => format!("{names} are started again"),
            FaultKind::Pause => format!("{names} continues"),
            _ => "the network is repaired".to_owned(),
        }
    }
}

/// Such as "n1, n2 and n3".
pub(crate) fn list_nodes(nodes: &[usize]) -> String {
    let names: Vec<String> =
        nodes.iter().copied().collect::<BTreeSet<_>>().into_iter().map(node_name).collect();
    match names.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

impl Operation {
    /// The request and its result in a few words, such as "read a: 7". It is not escaped.
    #[must_use]
    pub fn describe(&self) -> String {
        let show = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let field = |name: &str| show(&self.request[name]);
        let request = match self.kind() {
            "read" if self.request["key"].is_string() => format!("read {}", field("key")),
            "read" if self.request["after"].is_number() => {
                format!("read the messages after {}", field("after"))
            }
            "read" => "read the balance".to_owned(),
            "write" => format!("write {} = {}", field("key"), field("value")),
            "cas" => format!("set {} from {} to {}", field("key"), field("from"), field("to")),
            "put" | "complete" => format!("{} {}", self.kind(), field("task")),
            "post" => format!("post {}", field("text")),
            "pay" => format!("pay {} as {}", field("amount"), field("payment")),
            other => other.to_owned(),
        };
        let result = match &self.outcome {
            Outcome::NotDone => "not done".to_owned(),
            Outcome::Unknown => "outcome unknown".to_owned(),
            Outcome::Done(result) if result["refused"] == true => {
                if self.kind() == "pay" { "declined" } else { "found another value" }.to_owned()
            }
            Outcome::Done(result) => {
                match result.as_object().and_then(|fields| fields.iter().next()) {
                    None => "acknowledged".to_owned(),
                    Some((_, Value::Null)) => "got nothing".to_owned(),
                    Some((_, Value::Array(messages))) => describe_messages(messages),
                    Some((name, number)) if name == "number" => {
                        format!("acknowledged as number {number}")
                    }
                    Some((_, value)) => format!("got {}", show(value)),
                }
            }
        };
        format!("{request}: {result}")
    }
}

fn describe_messages(messages: &[Value]) -> String {
    let show =
        |it: &Value| format!("{} ({})", it["number"], it["text"].as_str().unwrap_or_default());
    match messages {
        [] => "got none".to_owned(),
        [first, _, _, .., last] => {
            format!("got {} messages, from {} to {}", messages.len(), show(first), show(last))
        }
        _ => format!("got {}", messages.iter().map(show).collect::<Vec<_>>().join(", ")),
    }
}
