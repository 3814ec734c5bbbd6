//! [`Omissions`]: the faults that were not injected, and why. A run must not look like a test of such a fault.

use std::fmt;

use crate::{Config, FaultKind, Scenario, ScenarioReport};

/// A kind of fault that was not injected. It is displayed as a sentence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OmittedFault {
    /// The kind of fault.
    pub kind: FaultKind,
    /// Why it was not injected, such as "it needs more nodes".
    pub reason: &'static str,
}

impl fmt::Display for OmittedFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "The fault `{}` was not injected: {}.", self.kind.name(), self.reason)
    }
}

/// What a whole run has left out of the faults that the file lists.
#[derive(Clone, Debug, Default)]
pub struct Omissions {
    /// The listed faults that no scenario has injected.
    pub faults: Vec<OmittedFault>,
    /// True if the file and the chosen scenarios ask for faults, but none was injected. Such a run is not a pass.
    pub has_tested_no_fault: bool,
}

impl Omissions {
    /// The omissions before the first of these scenarios has run.
    pub(crate) fn new(config: &Config, scenarios: &[Scenario]) -> Self {
        let reason = if scenarios.contains(&Scenario::Random) {
            "the run ended before its turn"
        } else {
            "none of the chosen scenarios injected it"
        };
        let listed = FaultKind::ALL.into_iter().filter(|kind| config.listed_faults.contains(kind));
        let faults: Vec<OmittedFault> = listed.map(|kind| OmittedFault { kind, reason }).collect();
        let wants_faults = scenarios.iter().any(|scenario| *scenario != Scenario::NoFault);
        Self { has_tested_no_fault: wants_faults && !faults.is_empty(), faults }
    }

    /// Removes the faults that a scenario has injected, and takes over its reasons for the others.
    pub(crate) fn update(&mut self, report: &ScenarioReport) {
        self.has_tested_no_fault &= report.faults.is_empty();
        self.faults.retain(|fault| !report.has_injected(fault.kind));
        for fault in &mut self.faults {
            if let Some(omitted) = report.omitted.iter().find(|other| other.kind == fault.kind) {
                fault.reason = omitted.reason;
            }
        }
    }
}

impl ScenarioReport {
    /// True if the scenario has injected this kind of fault. The kill of a single node is also a kill of all nodes.
    pub(crate) fn has_injected(&self, kind: FaultKind) -> bool {
        let is_plain_kill = kind == FaultKind::KillAll && self.nodes.len() == 1;
        let recorded = if is_plain_kill { FaultKind::Kill } else { kind };
        self.faults.iter().any(|fault| fault.kind == recorded)
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::{Config, FaultKind, Omissions, OmittedFault, Scenario, ScenarioReport};
    use crate::{EXAMPLE, Fault};

    fn of_single_node(keys: &str, scenarios: &[Scenario]) -> Omissions {
        let text = EXAMPLE.replace("nodes = 3", &format!("nodes = 1\n{keys}"));
        Omissions::new(&Config::parse(&text, Path::new(".")).unwrap(), scenarios)
    }

    #[test]
    fn a_listed_fault_is_omitted_until_a_scenario_injects_it() {
        let mut omissions = of_single_node("faults = ['kill-all', 'delay']", &Scenario::BUILT_IN);
        let delay = OmittedFault { kind: FaultKind::Delay, reason: "it needs more nodes" };
        let mut report = ScenarioReport::not_run(Scenario::Random, "", 1, PathBuf::new());
        report.omitted.push(delay.clone());
        omissions.update(&report);
        assert!(omissions.has_tested_no_fault && omissions.faults.len() == 2, "{omissions:?}");

        report.faults.push(Fault::example(FaultKind::Kill, &[0], 1));
        omissions.update(&report);
        assert!(!omissions.has_tested_no_fault);
        assert_eq!(omissions.faults, [delay]);
    }

    #[test]
    fn a_run_may_inject_no_fault_unless_both_the_file_and_the_scenarios_ask_for_one() {
        assert!(!of_single_node("faults = ['pause']", &[Scenario::NoFault]).has_tested_no_fault);
        assert!(!of_single_node("faults = []", &Scenario::BUILT_IN).has_tested_no_fault);
        assert!(!of_single_node("", &Scenario::BUILT_IN).has_tested_no_fault);
    }
}
