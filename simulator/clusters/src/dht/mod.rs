//! The hash table in the simulator: many nodes on an open network, without a leader.
//!
//! ```text
//!   Population       the nodes that join and leave                    population
//!     Participant    an honest node, with traces of its lookups       participant, lookup_trace
//!     ByzantineNode  a hostile node                                   byzantine_node, stale_token_attack
//!   Experiment       measures lookups among thousands of nodes        experiment, distribution
//!   Trial            simulates one seed, step by step                 trial, steps, settings
//!                    checks the guarantees                            checks, expected_values
//!                    scripted actions, and what observers see         actions, inspect, reporter, print
//! ```

mod actions;
mod byzantine_node;
mod checks;
mod distribution;
mod expected_values;
mod experiment;
mod inspect;
mod lookup_trace;
mod participant;
mod population;
mod print;
mod reporter;
mod settings;
mod stale_token_attack;
mod steps;
mod trial;

use engine::{Finding, Observer};

pub(crate) use actions::rejection;
pub use distribution::Distribution;
pub use experiment::{Experiment, ExperimentResult};
pub use print::short_id;
pub use reporter::HandledInput;
pub(crate) use settings::adjust;
pub use trial::Trial;

use crate::{ClientHistory, FoundBug, RunOutcome, Scenario, panics};

/// Runs a scenario to its end or to the first bug.
#[must_use]
pub fn run(scenario: &Scenario, observer: Option<Box<dyn Observer>>) -> RunOutcome {
    let mut trial = Trial::new(scenario, observer);
    let finding = match panics::catch_panic(|| trial.run()) {
        Ok(result) => result.err(),
        Err(what) => Some(Finding::Assertion(what)),
    };
    let ended_ns = trial.now_ns();
    if let Some(finding) = &finding {
        trial.reporter.report_finding(ended_ns, finding);
    }
    RunOutcome {
        bug: finding.map(FoundBug::from),
        hash: trial.hash(),
        counters: trial.counters(),
        ended_ns,
        drawn_faults: trial.faults_drawn,
        is_undecided: false,
        system_counters: trial.tally(),
        history: ClientHistory::default(),
    }
}
