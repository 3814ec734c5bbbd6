//! [`Step`]: something that can be removed from a scenario.

use std::ops::RangeInclusive;

use engine::Fault;

use crate::{RunOutcome, Scenario, SystemKind, dynamo};

/// A way to make a scenario smaller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Changes nothing.
    None,
    /// Ends the fault phase at the time when the bug was found.
    CutTimeLimit,
    /// Reduces a numeric setting to this percentage.
    Scale(&'static str, u64),
    /// Sets a number.
    Set(&'static str, u64),
    /// Injects only the first faults: this percentage of them.
    FirstFaults(u64),
    /// Skips a kind of fault.
    Without(Fault),
    /// Skips these faults.
    Skip(RangeInclusive<u64>),
}

/// The numeric settings of a simple scenario, most important first. Values that are already lower are kept.
const SIMPLE: &[(&str, u64)] = &[
    ("spares", 0),
    ("nodes", 1),
    ("nodes", 2),
    ("nodes", 3),
    ("clients", 1),
    ("clients", 2),
    ("clients", 4),
    ("keys", 1),
    ("loss-rate", 0),
    ("duplicate-rate", 0),
    ("delay-rate", 0),
    ("max-drift-ppm", 0),
    ("absurd-clocks", 0),
    ("max-apply-lag", 0),
    ("max-scheduling-lag", 0),
    ("corrupt-sector-one-in", 0),
    ("memory-flips-one-in", 0),
    ("majority-check", 0),
    ("sticky-percent", 0),
    ("encode-messages", 0),
    ("report-unreachable", 0),
    ("sessions-percent", 0),
    ("max-value-bytes", 0),
    ("max-value-bytes", 16),
    ("jitter", 100),
    ("jitter", 1_000),
    ("log-latency", 100),
    ("flush-latency", 1),
    ("max-fault-duration", 300),
];

impl Step {
    /// All steps to try, the largest ones first.
    pub(super) fn all(outcome: &RunOutcome) -> Vec<Self> {
        let mut steps = vec![Self::CutTimeLimit];
        steps.extend([0, 25, 50, 75, 95].map(Self::FirstFaults));
        steps.extend([25, 50, 75, 95].map(|percent| Self::Scale("time-limit", percent)));
        steps.extend(Fault::ALL.map(Self::Without));
        steps.extend(SIMPLE.iter().map(|(name, value)| Self::Set(name, *value)));
        steps.push(Self::Set("fifo", 1));
        steps.push(Self::Scale("clients", 75));
        let mut width = outcome.drawn_faults / 2;
        while width > 0 {
            let last = outcome.drawn_faults;
            let ranges = (1..=last).step_by(usize::try_from(width).unwrap_or(usize::MAX));
            steps.extend(ranges.map(|from| Self::Skip(from..=last.min(from + width - 1))));
            width /= 2;
        }
        steps
    }

    /// The scenario after the step. `None` if the step changes nothing or makes it larger.
    pub(super) fn apply(&self, scenario: &Scenario, outcome: &RunOutcome) -> Option<Scenario> {
        let mut stepped = scenario.clone();
        match self {
            Self::None => {}
            Self::CutTimeLimit => {
                let ended_ms = outcome.ended_ns / 1_000_000 + 1;
                stepped = with_smaller(scenario, "time-limit", ended_ms)?;
            }
            Self::Scale(name, percent) => {
                stepped =
                    with_smaller(scenario, name, scenario.override_value(name) * percent / 100)?;
            }
            Self::Set("fifo", value) => {
                let is_set = scenario.override_value("fifo") == *value;
                stepped = (!is_set).then(|| scenario.with_override("fifo", *value))?;
            }
            Self::Set(name, value) => stepped = with_smaller(scenario, name, *value)?,
            Self::FirstFaults(percent) => {
                let current =
                    scenario.skipped_faults.after.unwrap_or(u64::MAX).min(outcome.drawn_faults);
                let after = current * percent / 100;
                if after >= current {
                    return None;
                }
                stepped.skipped_faults.after = Some(after);
            }
            Self::Without(kind) => {
                let happens = scenario.settings().fault_weights.of(*kind) > 0;
                if !happens || !stepped.skipped_faults.kinds.insert(*kind) {
                    return None;
                }
            }
            Self::Skip(numbers) => {
                let skipped = *numbers.start()..=outcome.drawn_faults.min(*numbers.end());
                stepped.skipped_faults.numbers.extend(skipped);
                if stepped == *scenario {
                    return None;
                }
            }
        }
        Some(stepped)
    }
}

/// Counts the numeric settings that are larger than in a simple scenario.
pub(super) fn count_complications(scenario: &Scenario) -> u64 {
    let is_complicated = |(name, value): &&(&str, u64)| scenario.override_value(name) > *value;
    SIMPLE.iter().filter(is_complicated).count() as u64
}

/// The scenario with a smaller value for a numeric setting. `None` if the value is not smaller or not valid.
fn with_smaller(scenario: &Scenario, name: &'static str, value: u64) -> Option<Scenario> {
    let least = match (scenario.system, name) {
        // With fewer than N nodes, the store uses different quorums. A finding there may have the same message as the
        // bug but a different cause.
        (SystemKind::Dynamo, "nodes") => {
            dynamo::replicas(&scenario.settings(), scenario.is_fault_free).into()
        }
        _ => Scenario::override_min(name),
    };
    let is_less = (least..scenario.override_value(name)).contains(&value);
    // The settings raise some numbers again, so that the cluster can be repaired.
    let stepped = is_less.then(|| scenario.with_override(name, value));
    stepped.filter(|stepped| stepped != scenario && stepped.check_action_targets().is_ok())
}

#[cfg(test)]
mod tests {
    use super::Step;
    use crate::{RunOutcome, Scenario};
    use engine::Fault;

    fn finished_run() -> (Scenario, RunOutcome) {
        let scenario: Scenario =
            "--seed 3 --nodes 5 --time-limit 900ms --clients 4 --no-fifo --weights pause=2"
                .parse()
                .expect("a scenario");
        let outcome = RunOutcome {
            ended_ns: 400_000_000,
            drawn_faults: 8,
            ..RunOutcome::unfinished(crate::FoundBug {
                kind: crate::BugKind::Safety,
                description: String::new(),
            })
        };
        (scenario, outcome)
    }

    fn text_after(step: Step) -> Option<String> {
        let (scenario, outcome) = finished_run();
        step.apply(&scenario, &outcome).map(|stepped| stepped.to_string())
    }

    #[test]
    fn each_step_removes_something() {
        let assert_step = |step, expected: &str| {
            let text = text_after(step).expect("a smaller scenario");
            assert!(text.contains(expected), "{text}");
        };
        assert_step(Step::CutTimeLimit, "--time-limit 401ms");
        assert_step(Step::Scale("time-limit", 50), "--time-limit 450ms");
        assert_step(Step::Set("nodes", 3), "--nodes 3");
        assert_step(Step::Set("fifo", 1), "--fifo");
        assert_step(Step::FirstFaults(75), "--max-faults 6");
        assert_step(Step::Without(Fault::Pause), "--without pause");
        assert_step(Step::Skip(7..=9), "--skip-faults 7,8");
    }

    #[test]
    fn a_step_that_removes_nothing_is_not_applied() {
        assert_eq!(text_after(Step::Set("nodes", 5)), None);
        assert_eq!(text_after(Step::Set("clients", 9)), None);
        assert_eq!(text_after(Step::Scale("clients", 0)), None);
    }

    #[test]
    fn the_store_without_a_leader_keeps_a_node_for_each_replica() {
        let scenario: Scenario = "--system dynamo --seed 3 --nodes 5".parse().expect("a scenario");
        let nodes_after = |nodes| {
            let stepped = Step::Set("nodes", nodes).apply(&scenario, &finished_run().1);
            stepped.map(|stepped| stepped.settings().nodes)
        };
        assert_eq!([1, 2, 3].map(nodes_after), [None, None, Some(3)]);
    }

    #[test]
    fn shrinking_tries_to_skip_ranges_of_faults_before_single_faults() {
        let steps = Step::all(&finished_run().1);
        let position =
            |step: Step| steps.iter().position(|other| *other == step).expect("it is tried");
        assert!(position(Step::Skip(1..=4)) < position(Step::Skip(5..=6)));
        assert!(position(Step::Skip(5..=6)) < position(Step::Skip(8..=8)));
    }
}
