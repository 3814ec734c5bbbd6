//! `archipel chaos`: starts the nodes of any server, sends requests, injects faults, and judges the responses.
//!
//! ```text
//!   config ─▶ scenarios ─▶ Trial ─┬─▶ Cluster ─▶ processes, with proxies between them
//!                                 ├─▶ Workload ─▶ requests ─▶ Recorder ─▶ Client ─▶ a node's port
//!                                 └─▶ Workload ─▶ checker ─▶ ScenarioReport
//! ```
//! Each scenario runs as a trial on a new cluster. A single thread makes all decisions and records all events, so the
//! recorded order is safe to check: a request is recorded before it is sent, and its end after the response has
//! arrived.
//!
//! A scenario passes only with evidence that its faults took effect, such as a failover. [`ScenarioReport::tested`]
//! summarizes that evidence.
//!
//! A timeout alone never causes a violation. If a verdict depends on waiting, as for a task that is never delivered,
//! the cluster must have kept responding during the wait. Otherwise the verdict is undecided.
//!
//! The stages of `course/projects` also use this crate, both to run scenarios and to control a [`Cluster`] step by
//! step.

mod attempts;
mod clients;
mod cluster;
mod config;
mod coverage;
mod disk;
mod fault_kind;
pub mod http;
mod intercept;
mod omissions;
mod recorder;
mod report;
mod rule;
mod scenarios;
mod script;
pub mod sentences;
mod socket_table;
mod template;
mod trial;
mod workloads;

use std::{
    collections::VecDeque,
    path::Path,
    time::{Duration, Instant},
};

pub use cluster::{Addresses, Cluster, LogLine, Unflushed, expand_tabs, log_excerpt, read_log};
pub use config::{
    ClusterConfig, Config, ConfigError, EXAMPLE, NodeConfig, is_script_name, node_name,
};
pub use coverage::{Effect, LeaderFault, NodeOutcomes};
pub use disk::{Loss, LossKind, PowerCut};
pub use fault_kind::FaultKind;
pub use history_checker::Consistency;
pub use intercept::power_cut_obstacle;
pub use omissions::{Omissions, OmittedFault};
pub use recorder::{Operation, Outcome};
pub use report::{Fault, ScenarioReport, ScenarioVerdict, StoryLine, Violation};
pub use rule::BrokenRule;
pub use scenarios::Scenario;
pub use script::Script;
pub use template::split_words;
pub use workloads::CHECKER_LIMITS;

use attempts::Attempts;
use kernel::Rng;
use trial::{Pace, Schedule};

const LATER_NOTE: &str = "This power cut came before the files of the first start were flushed. `power-cut-later` \
    flushes them, and goes on to test the writes.";

/// The user's options for one run.
#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    /// The scenarios to run, in order.
    pub scenarios: &'a [Scenario],
    /// The seed for choosing requests and faults. It does not control how the nodes' threads interleave.
    pub seed: u64,
    /// How long all scenarios together should take.
    pub time: Duration,
    /// True if `time` is a hard limit, which only a long configured `recovery` extends. If false, a cluster with slow
    /// elections gets extra time.
    pub is_time_limit: bool,
    /// The output folder, which gets one subfolder of node logs per scenario.
    pub folder: &'a Path,
}

/// Receives progress updates during a run.
pub trait Observer {
    /// Called when a scenario begins a new step.
    fn on_step(&mut self, scenario: &Scenario, step: &str);
    /// Called after a scenario has ended and its processes have exited, and for each scenario that is skipped.
    fn on_report(&mut self, report: ScenarioReport);
}

/// Runs the scenarios, and returns the listed faults that none of them has injected. The random scenario is skipped if
/// an earlier scenario found a violation or was undecided.
///
/// # Errors
/// If the configuration is wrong. If a node does not start, the message includes the node's output.
pub fn run(
    config: &Config,
    options: Options<'_>,
    observer: &mut dyn Observer,
) -> Result<Omissions, String> {
    let mut planned_end = Instant::now() + options.time;
    let deadline =
        options.is_time_limit.then(|| planned_end + config.extra_time() - trial::FINAL_RESERVE);
    let mut schedule =
        Schedule { time: options.time, planned_end, deadline, pace: Pace::default() };
    let mut config = config.clone();
    let mut omissions = Omissions::new(&config, options.scenarios);
    let mut have_all_passed = true;
    let mut reason_to_stop = None;
    let is_about_power =
        |scenario: &Scenario| matches!(scenario, Scenario::PowerCut | Scenario::PowerCutLater);
    if options.scenarios.iter().any(is_about_power) && !config.faults.contains(&FaultKind::PowerCut)
    {
        config.faults.push(FaultKind::PowerCut);
    }

    let mut queue: VecDeque<Scenario> = options.scenarios.iter().cloned().collect();
    while let Some(scenario) = queue.pop_front() {
        let folder = options.folder.join(scenario.name());
        let reason_to_skip = if scenario == Scenario::Random && !have_all_passed {
            reason_to_stop.or(Some("an earlier scenario did not pass"))
        } else {
            reason_to_stop
        };
        if let Some(reason) = reason_to_skip {
            observer.on_report(ScenarioReport::not_run(
                scenario,
                reason,
                config.node_count(),
                folder,
            ));
            continue;
        }

        schedule.planned_end = planned_end;
        // Both of these scenarios run until their time is up, so the remaining time is split between them.
        if is_about_power(&scenario) && have_all_passed && queue.contains(&Scenario::Random) {
            schedule.planned_end -= planned_end.saturating_duration_since(Instant::now()) / 2;
        }

        // Each scenario starts from the seed, so that it makes the same choices when it is rerun alone.
        let mut rng = Rng::new(options.seed);
        let mut on_step = |step: &str| observer.on_step(&scenario, step);
        let mut attempts = Attempts {
            scenario: &scenario,
            rng: &mut rng,
            schedule: &mut schedule,
            on_step: &mut on_step,
        };
        let mut report = attempts.run(&mut config, &folder).map_err(|error| expand_tabs(&error))?;

        if scenario == Scenario::PowerCut && report.has_lost_first_files && !config.is_trusted {
            report.notes.push(LATER_NOTE.to_owned());
            if !queue.contains(&Scenario::PowerCutLater) {
                queue.push_front(Scenario::PowerCutLater);
            }
        }
        // Without a time limit, a script does not take its time from the scenarios that run until the time is up.
        if matches!(scenario, Scenario::Scripted(_)) && deadline.is_none() {
            planned_end += report.time;
        }

        let is_undecided = matches!(report.verdict, ScenarioVerdict::Undecided(_));
        have_all_passed &=
            matches!(report.verdict, ScenarioVerdict::Passed | ScenarioVerdict::Skipped(_));
        omissions.update(&report);
        observer.on_report(report);
        let is_time_up = deadline.is_some_and(|deadline| Instant::now() >= deadline);
        // Further scenarios are pointless if time has run out, or if the cluster fails even without faults.
        if is_undecided && is_time_up {
            reason_to_stop = Some("time ran out");
        } else if is_undecided && scenario == Scenario::NoFault {
            reason_to_stop = Some("the test was undecided even without faults");
        }
    }
    Ok(omissions)
}
