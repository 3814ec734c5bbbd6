//! `archipel chaos`: starts the nodes of any server, sends requests, injects faults, and judges the responses.
//!
//! ```text
//!   config ─▶ scenarios ─▶ Trial ─┬─▶ Cluster ─▶ processes, with proxies between them
//!                                 ├─▶ Workload ─▶ requests ─▶ Recorder ─▶ Client ─▶ a node's port
//!                                 └─▶ Workload ─▶ checker ─▶ ScenarioReport
//! ```
//! Each scenario is a trial on a new cluster. One thread decides and records everything, so the order of its
//! records is safe to judge: a request is recorded before it is sent, and its end after the response has arrived.
//!
//! A pass needs evidence that the faults had their effect, such as a takeover. [`ScenarioReport::tested`] tells it.
//!
//! A violation never follows from a timeout alone. Where it takes waiting to tell, as for a task that never comes, the
//! cluster must have kept responding meanwhile. Otherwise the verdict is undecided.
//!
//! The stages of `course/projects` run scenarios too, and also control a [`Cluster`] step by step.

mod attempts;
mod clients;
mod cluster;
mod config;
mod coverage;
mod disk;
pub mod http;
mod intercept;
mod recorder;
mod report;
mod rule;
mod scenarios;
pub mod sentences;
mod socket_table;
mod template;
mod trial;
mod workloads;

use std::{
    path::Path,
    time::{Duration, Instant},
};

pub use cluster::{Addresses, Cluster, Unflushed, log_excerpt};
pub use config::{ClusterConfig, Config, ConfigError, EXAMPLE, NodeConfig, node_name};
pub use coverage::{Effect, LeaderFault, NodeOutcomes};
pub use disk::{Loss, LossKind, PowerCut};
pub use history_checker::Consistency;
pub use intercept::power_cut_obstacle;
pub use recorder::{Operation, Outcome};
pub use report::{Fault, FaultKind, ScenarioReport, ScenarioVerdict, StoryLine, Violation};
pub use rule::BrokenRule;
pub use scenarios::Scenario;
pub use template::split_words;
pub use workloads::CHECKER_LIMITS;

use attempts::Attempts;
use kernel::Rng;
use trial::{Pace, Schedule};

/// What a user chooses for one run.
#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    /// The scenarios, in their order.
    pub scenarios: &'a [Scenario],
    /// Decides the requests and the faults, but not how the nodes' threads interleave.
    pub seed: u64,
    /// How long all scenarios together should take.
    pub time: Duration,
    /// True if `time` ends any wait, unless the configuration allows a slow recovery. Otherwise a cluster that elects
    /// slowly gets longer.
    pub is_time_limit: bool,
    /// Gets a folder with the nodes' logs for each scenario.
    pub folder: &'a Path,
}

/// What the caller hears during a run.
pub trait Observer {
    /// A scenario is at this step.
    fn on_step(&mut self, scenario: Scenario, step: &str);
    /// A scenario has ended, and so have its processes.
    fn on_report(&mut self, report: ScenarioReport);
}

/// Runs the scenarios. The random faults are left out once another scenario has not passed.
///
/// # Errors
/// What is wrong with the configuration, with the output of a node that does not start.
pub fn run(
    config: &Config,
    options: Options<'_>,
    observer: &mut dyn Observer,
) -> Result<(), String> {
    let planned_end = Instant::now() + options.time;
    let mut rng = Rng::new(options.seed);
    let deadline =
        options.is_time_limit.then(|| planned_end + config.extra_time() - trial::FINAL_RESERVE);
    let mut schedule = Schedule { planned_end, deadline, pace: Pace::default() };
    let mut config = config.clone();
    let mut have_all_passed = true;
    if options.scenarios.contains(&Scenario::PowerCut) && !config.cuts_power() {
        config.faults.push(FaultKind::PowerCut);
    }

    for &scenario in options.scenarios {
        if scenario == Scenario::Random && !have_all_passed {
            continue;
        }
        schedule.planned_end = planned_end;
        // These two scenarios both use all the time that they get.
        if scenario == Scenario::PowerCut && options.scenarios.contains(&Scenario::Random) {
            schedule.planned_end -= planned_end.saturating_duration_since(Instant::now()) / 2;
        }

        let folder = options.folder.join(scenario.name());
        let mut on_step = |step: &str| observer.on_step(scenario, step);
        let mut attempts =
            Attempts { scenario, rng: &mut rng, schedule: &mut schedule, on_step: &mut on_step };
        let report = attempts.run(&mut config, &folder)?;

        let is_undecided = matches!(report.verdict, ScenarioVerdict::Undecided(_));
        have_all_passed &=
            matches!(report.verdict, ScenarioVerdict::Passed | ScenarioVerdict::Skipped(_));
        observer.on_report(report);
        let is_time_up = deadline.is_some_and(|deadline| Instant::now() >= deadline);
        // What does not work without faults will not work with them, and time that is up stays so.
        if is_undecided && (scenario == Scenario::NoFault || is_time_up) {
            break;
        }
    }
    Ok(())
}
