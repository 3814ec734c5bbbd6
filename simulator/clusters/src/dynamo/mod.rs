//! The leaderless store in the simulator, `--system dynamo`.
//!
//! ```text
//!   Trial      a cluster, its faults and the checks at the end     trial, faults
//!   Operator   lets nodes join and leave, and replaces lost disks  operator
//!   Clients    reads and changes with random quorums               clients
//!   Sequences  faults and requests at the worst moments            sequences, probes
//!   Listings   pages of keys, during the faults and in the end     listing
//!   Shopper    long histories of a cart, and sessions              shopper
//!   Growth     a key that grows by merging, after the faults       growth
//!   Backups    nodes that start from old copies of their disks     backups
//!   Outage     requests that must succeed while faults last        outage
//!   History    what must be there in the end                       history
//! ```
//! There is no log that all replicas share, so the checks of [`RaftCluster`](crate::RaftCluster) do not apply. Here,
//! any node accepts changes at any time, and nodes come and go. When all faults have ended, replicas must become equal,
//! with everything that was acknowledged, and no tombstone must remain.

mod backups;
mod caption;
mod clients;
mod faults;
mod growth;
mod history;
mod listing;
#[cfg(test)]
mod listing_tests;
mod operator;
mod outage;
mod probes;
mod sequences;
mod shopper;
#[cfg(test)]
mod tests;
mod trial;
#[cfg(test)]
mod value_tests;

use engine::{Finding, Observer, Settings};

pub use self::trial::Trial;
use crate::{ClientHistory, FoundBug, RunOutcome, Scenario, panics};

pub(crate) use faults::rejection;

const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MILLISECOND;

/// The time between two faults in a run without any.
const NEVER_NS: u64 = u64::MAX / 4;

/// One in this many runs has no faults, so that every request must succeed while nodes join and leave.
const STEADY_ONE_IN: u64 = 6;

/// Another one in `STEADY_ONE_IN` runs injects only one fault per this interval, so that most ring changes finish
/// during the fault phase.
const RARE_FAULTS_NS: u64 = 4 * SECOND;

/// N in most runs: how many nodes store each key.
const USUAL_REPLICAS: u8 = 3;

/// One in this many runs uses a different N.
const UNUSUAL_REPLICAS_ONE_IN: u64 = 4;

/// N in a run. It is at most the number of nodes, so that every quorum is possible.
pub(crate) fn replicas(settings: &Settings, is_fault_free: bool) -> u8 {
    // Use the quotient, because the remainder already selects the faults.
    let number = settings.seed / STEADY_ONE_IN;
    let replicas = match number / UNUSUAL_REPLICAS_ONE_IN % 5 {
        _ if is_fault_free || number % UNUSUAL_REPLICAS_ONE_IN != 2 => USUAL_REPLICAS,
        0 => 2,
        1 => 5,
        2 => 1,
        3 => 4,
        _ => 7,
    };
    replicas.min(u8::try_from(settings.nodes).unwrap_or(u8::MAX))
}

/// Adapts the settings of a Raft cluster to this store.
pub(crate) fn adjust(settings: &mut Settings, is_fault_free: bool) {
    settings.spares = 0;
    settings.nodes = if is_fault_free { 5 } else { settings.nodes.max(3) + settings.seed % 3 };
    settings.progress_ns_max = 60 * SECOND;
    if !is_fault_free {
        // Nodes need some seconds to join or leave.
        settings.chaos_ns *= 3;
        if settings.seed % STEADY_ONE_IN == 1 {
            settings.fault_every_ns = NEVER_NS;
            settings.network.loss_per_mille = 0;
            settings.network.hold_per_mille = 0;
            // Without faults nothing else slows the clients down, so give them a minimum think time.
            settings.clients.think_ns = settings.clients.think_ns.max(80 * MILLISECOND);
        } else if settings.seed % STEADY_ONE_IN == 2 {
            settings.fault_every_ns = RARE_FAULTS_NS;
            settings.clients.think_ns = settings.clients.think_ns.max(80 * MILLISECOND);
        }
    }
}

/// Runs a scenario to its end or to the first bug.
pub(crate) fn run(scenario: &Scenario, observer: Option<Box<dyn Observer>>) -> RunOutcome {
    let mut trial = Trial::new(scenario, observer);
    let finding = match panics::catch_panic(|| trial.run()) {
        Ok(result) => result.err(),
        Err(what) => Some(Finding::Assertion(what)),
    };
    if let Some(finding) = &finding {
        trial.report_finding(finding);
    }
    RunOutcome {
        bug: finding.map(FoundBug::from),
        hash: trial.network.hash(),
        counters: trial.counters(),
        ended_ns: trial.network.now_ns(),
        drawn_faults: trial.faults.drawn,
        is_undecided: false,
        system_counters: [trial.clients.tally(), trial.operator.tally()].concat(),
        history: ClientHistory::default(),
    }
}
