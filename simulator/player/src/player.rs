//! [`Player`]: runs a scenario step by step, and stores every step so that a reader can go back.

use std::{cell::RefCell, collections::BTreeMap, mem, rc::Rc};

use clusters::{
    Chat, FoundBug, Kv, Market, Scenario, System, SystemKind, WorkQueue, WrittenValue, catch_panic,
    page::PageRecorder,
};
use engine::{Finding, Observer, Simulation};
use kernel::{NodeId, ReadView};
use raft::print::Printer;

use crate::{
    contents::{self, ContentsTable, ListContents},
    explanation::{Importance, Sentence},
    hash_table::HashTable,
    leaderless::LeaderlessStore,
    observed_cluster::{EventLog, EventLogObserver, LoggedEvent, ObservedCluster},
    panics::{EventCounter, KnownPanic},
    recording::{RecordedCluster, RecordedMember, Recording},
    sentences,
    timeline::{FaultyLink, Timeline},
};

/// A scenario that has run up to some moment, or a recording.
pub struct Player {
    /// `None` for a recording.
    scenario: Option<Scenario>,
    recording: Option<RecordingSummary>,
    known_panic: Option<KnownPanic>,
    simulation: Box<dyn Playable>,
    event_log: EventLog,
    pub(crate) timeline: Timeline,
    /// The versions of each node's tables, each with the step at which it took effect.
    views: BTreeMap<NodeId, Vec<(usize, ReadView)>>,
    /// The bug at which the run has ended, if there is one.
    finding: Option<Finding>,
}

impl std::fmt::Debug for Player {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let scenario = self.scenario.as_ref().map_or_else(String::new, ToString::to_string);
        write!(formatter, "Player({scenario}, {} steps)", self.timeline.steps.len())
    }
}

/// What a recording contains.
#[derive(Clone, Debug)]
pub(crate) struct RecordingSummary {
    pub(crate) system: String,
    /// When it begins, in nanoseconds since 1970.
    pub(crate) began_ns: u64,
    pub(crate) members: Vec<RecordedMember>,
}

/// The result of a run from its beginning to its verdict, as `archipel sim` prints it.
#[derive(Clone, Debug)]
pub struct FullRun {
    /// The hash over all events.
    pub hash: u64,
    /// The bug that the run has found.
    pub finding: Option<Finding>,
    /// The page that `archipel sim --page` writes.
    pub page: String,
}

/// A simulation of any system.
pub(crate) trait Playable {
    fn step(&mut self) -> Result<(), Finding>;
    fn now_ns(&self) -> u64;
    /// When all faults are repaired.
    fn end_ns(&self) -> u64;
    fn events(&self) -> u64;
    fn faulty_links(&self) -> Vec<FaultyLink>;
    fn wording(&self) -> Wording;
    /// The tables of a node; nothing if it is down or has none.
    fn read_view(&mut self, _: NodeId) -> Option<ReadView> {
        None
    }
    /// The minimum importance that an event needs to become a step, given the number of steps so far.
    fn least_importance(&self, _steps: usize) -> Importance {
        Importance::Routine
    }
}

/// A simulation of a scenario, which has a verdict.
pub(crate) trait ScenarioRun: Playable {
    /// Runs to the end. Returns the event hash and the finding.
    fn run(&mut self) -> (u64, Option<Finding>);
}

/// The texts that differ from system to system.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wording {
    pub(crate) printer: Printer,
    /// Decodes a command of the log, as [`System::written_value`] does.
    pub(crate) written_value: fn(&[u8]) -> Option<WrittenValue>,
    pub(crate) node_starts: &'static Sentence,
    pub(crate) node_stops: &'static Sentence,
}

/// A cluster of Raft with a system on it.
struct Cluster<S: System> {
    simulation: Simulation<ObservedCluster<S>>,
    end_ns: u64,
    /// True in a run without random faults. Its clients do so little that their history can be checked whenever it has
    /// grown.
    is_fault_free: bool,
    /// The number of events in the history that was checked last.
    checked_events: u64,
}

impl<S: System> Playable for Cluster<S> {
    fn step(&mut self) -> Result<(), Finding> {
        self.simulation.step()?;
        let client_events = self.simulation.client_events();
        let has_grown = mem::replace(&mut self.checked_events, client_events) < client_events;
        if self.is_fault_free && has_grown { self.simulation.check_clients() } else { Ok(()) }
    }

    fn now_ns(&self) -> u64 {
        self.simulation.now_ns()
    }

    fn end_ns(&self) -> u64 {
        self.end_ns
    }

    fn events(&self) -> u64 {
        self.simulation.counters().events
    }

    fn faulty_links(&self) -> Vec<FaultyLink> {
        self.simulation.link_faults().collect()
    }

    fn read_view(&mut self, node: NodeId) -> Option<ReadView> {
        self.simulation.read_view(node)
    }

    fn wording(&self) -> Wording {
        Wording {
            printer: S::PRINTER,
            written_value: S::written_value,
            node_starts: &sentences::NODE_STARTS,
            node_stops: &sentences::NODE_CRASHES,
        }
    }
}

impl<S: System> ScenarioRun for Cluster<S> {
    fn run(&mut self) -> (u64, Option<Finding>) {
        let finding =
            catch_panic(|| self.simulation.run()).map(Result::err).unwrap_or_else(|message| {
                let finding = Finding::Assertion(message);
                self.simulation.report_finding(&finding);
                Some(finding)
            });
        (self.simulation.hash(), finding)
    }
}

/// Creates the simulation of a scenario; nothing if this build does not contain its system.
fn simulate(
    scenario: &Scenario,
    known_panic: Option<&KnownPanic>,
    event_log: &EventLog,
    mut observer: Box<dyn Observer>,
) -> Option<Box<dyn ScenarioRun>> {
    if cfg!(panic = "abort") {
        observer = Box::new(EventCounter(observer));
    }
    fn cluster<S: System + 'static>(
        scenario: &Scenario,
        known_panic: Option<&KnownPanic>,
        event_log: &EventLog,
        observer: Box<dyn Observer>,
    ) -> Box<dyn ScenarioRun> {
        let cluster = ObservedCluster::<S>::new(scenario.cluster(), event_log.clone());
        let settings = scenario.settings();
        let end_ns = settings.chaos_ns;
        let is_fault_free = scenario.is_fault_free;
        let mut simulation = Simulation::new(cluster, settings, Some(observer));
        if let Some(KnownPanic { event, message }) = known_panic {
            simulation.expect_panic(*event, message.clone());
        }
        Box::new(Cluster { simulation, end_ns, is_fault_free, checked_events: 0 })
    }
    match scenario.system {
        SystemKind::Kv => Some(cluster::<Kv>(scenario, known_panic, event_log, observer)),
        SystemKind::Queue => Some(cluster::<WorkQueue>(scenario, known_panic, event_log, observer)),
        SystemKind::Chat => Some(cluster::<Chat>(scenario, known_panic, event_log, observer)),
        SystemKind::Market => Some(cluster::<Market>(scenario, known_panic, event_log, observer)),
        SystemKind::Dht => Some(Box::new(HashTable::new(scenario, event_log, observer))),
        #[cfg(feature = "store")]
        SystemKind::Store => {
            Some(cluster::<clusters::Store>(scenario, known_panic, event_log, observer))
        }
        #[cfg(not(feature = "store"))]
        SystemKind::Store => None,
        SystemKind::Dynamo => Some(Box::new(LeaderlessStore::new(scenario, event_log, observer))),
    }
}

/// The function that lists what a system has stored.
const fn list_contents(system: SystemKind) -> Option<ListContents> {
    match system {
        SystemKind::Kv => Some(contents::list_kv),
        SystemKind::Queue => Some(contents::list_queue),
        SystemKind::Chat => Some(contents::list_chat),
        SystemKind::Market => Some(contents::list_market),
        #[cfg(feature = "store")]
        SystemKind::Store => Some(contents::list_store),
        #[cfg(not(feature = "store"))]
        SystemKind::Store => None,
        SystemKind::Dht | SystemKind::Dynamo => None,
    }
}

/// The systems that this build contains.
pub const SYSTEMS: &[&str] = if cfg!(feature = "store") {
    &["kv", "queue", "store", "chat", "market", "dht", "dynamo"]
} else {
    &["kv", "queue", "chat", "market", "dht", "dynamo"]
};

impl Player {
    /// Opens a scenario at its beginning; nothing if this build does not contain its system.
    #[must_use]
    pub fn new(scenario: Scenario) -> Option<Self> {
        Self::open(scenario, None)
    }

    /// Opens a scenario that may have panicked before.
    pub(crate) fn open(scenario: Scenario, known_panic: Option<KnownPanic>) -> Option<Self> {
        let event_log = EventLog::enabled();
        let observer = Box::new(EventLogObserver(event_log.clone()));
        let simulation = simulate(&scenario, known_panic.as_ref(), &event_log, observer)?;
        let player = Self::with_simulation(simulation, event_log);
        Some(Self { scenario: Some(scenario), known_panic, ..player })
    }

    /// Opens a recording, and replays it to its end.
    #[must_use]
    pub fn open_recording(recording: Recording) -> Self {
        let event_log = EventLog::enabled();
        let system = recording.system.clone();
        let cluster = RecordedCluster::new(recording, event_log.clone());
        let began_ns = cluster.began_ns;
        let members = cluster.members.clone();
        let mut player = Self::with_simulation(Box::new(cluster), event_log);
        player.recording = Some(RecordingSummary { system, began_ns, members });
        player.run(u64::MAX, u64::MAX);
        player
    }

    fn with_simulation(simulation: Box<dyn Playable>, event_log: EventLog) -> Self {
        let mut player = Self {
            scenario: None,
            recording: None,
            known_panic: None,
            simulation,
            event_log,
            timeline: Timeline::default(),
            views: BTreeMap::new(),
            finding: None,
        };
        player.record_event();
        player
    }

    /// The scenario; `None` for a recording.
    #[must_use]
    pub const fn scenario(&self) -> Option<&Scenario> {
        self.scenario.as_ref()
    }

    /// What the recording contains; `None` for a scenario.
    pub(crate) const fn recording(&self) -> Option<&RecordingSummary> {
        self.recording.as_ref()
    }

    pub(crate) const fn known_panic(&self) -> Option<&KnownPanic> {
        self.known_panic.as_ref()
    }

    /// The moment up to which the scenario has run, in nanoseconds of virtual time.
    #[must_use]
    pub fn now_ns(&self) -> u64 {
        self.simulation.now_ns()
    }

    /// The moment at which the run ends, in nanoseconds of virtual time. [`Player::run_to_end`] then repairs all faults
    /// and checks the run.
    #[must_use]
    pub fn end_ns(&self) -> u64 {
        self.simulation.end_ns()
    }

    /// The bug at which the run has ended, if there is one.
    #[must_use]
    pub const fn finding(&self) -> Option<&Finding> {
        self.finding.as_ref()
    }

    /// True if the run has ended.
    #[must_use]
    pub fn is_over(&self) -> bool {
        self.finding.is_some() || self.now_ns() >= self.end_ns()
    }

    /// Runs up to a moment, for at most `events_max` events. True if the moment is reached or the run has ended.
    pub fn run(&mut self, until_ns: u64, events_max: u64) -> bool {
        for _ in 0..events_max {
            if self.now_ns() >= until_ns || self.is_over() {
                return true;
            }
            let result = catch_panic(|| self.simulation.step());
            let result = result.unwrap_or_else(|message| Err(Finding::Assertion(message)));
            if let Err(finding) = result {
                let event = engine::TraceEvent::FindingReported {
                    finding: finding.clone(),
                    violated_at_ns: self.now_ns(),
                };
                self.event_log.push(|| LoggedEvent::Trace(self.simulation.now_ns(), event));
                self.finding = Some(finding);
            }
            self.record_event();
        }
        self.now_ns() >= until_ns || self.is_over()
    }

    /// Adds the last event to the timeline, with the tables that it may have changed.
    fn record_event(&mut self) {
        let simulation = &self.simulation;
        self.timeline.least_importance = simulation.least_importance(self.timeline.steps.len());
        let changed_nodes = self.timeline.add_event(
            simulation.now_ns(),
            simulation.events(),
            self.event_log.take(),
            simulation.faulty_links(),
            simulation.wording(),
        );
        // After a panic, the tables may be incomplete.
        if matches!(self.finding, Some(Finding::Assertion(_))) {
            return;
        }
        for node in changed_nodes {
            if let Some(view) = self.simulation.read_view(node) {
                let step = self.timeline.steps.len() - 1;
                self.views.entry(node).or_default().push((step, view));
            }
        }
    }

    /// The tables of a node at a step, with the step at which that version took effect.
    pub(crate) fn view_at(&self, node: NodeId, step: usize) -> Option<&(usize, ReadView)> {
        let views = self.views.get(&node)?;
        views[..views.partition_point(|(since, _)| *since <= step)].last()
    }

    /// Lists what a node had stored at a step.
    pub(crate) fn contents_at(&self, node: NodeId, step: usize) -> Vec<ContentsTable> {
        let view = self.view_at(node, step).map(|(_, view)| view);
        let list = self.scenario.as_ref().and_then(|scenario| list_contents(scenario.system));
        let tables = view.zip(list).map(|(view, list)| list(view));
        // If the tables cannot be read, list nothing. The failure is shown as a fault of their node.
        tables.and_then(Result::ok).unwrap_or_default()
    }

    /// Runs a scenario from its beginning to its verdict, as `archipel sim` does; nothing if this build does not
    /// contain its system.
    #[must_use]
    pub fn run_to_end(scenario: &Scenario) -> Option<FullRun> {
        Self::run_to_panic(scenario, None)
    }

    /// Runs a scenario to its verdict, or to the event that is known to panic.
    pub(crate) fn run_to_panic(
        scenario: &Scenario,
        known_panic: Option<&KnownPanic>,
    ) -> Option<FullRun> {
        let recorder = Rc::new(RefCell::new(PageRecorder::new()));
        let (hash, finding) = run_observed(scenario, known_panic, Box::new(Rc::clone(&recorder)))?;
        let bug = finding.clone().map(FoundBug::from);
        let page = recorder.borrow().render(
            &format!("seed {}", scenario.seed),
            bug.as_ref().map(|bug| bug.description.as_str()),
            &format!("archipel sim {scenario}"),
        );
        Some(FullRun { hash, finding, page })
    }
}

/// Runs a scenario from its beginning to its verdict. Returns the event hash and the finding, or nothing if this build
/// does not contain its system.
pub(crate) fn run_observed(
    scenario: &Scenario,
    known_panic: Option<&KnownPanic>,
    observer: Box<dyn Observer>,
) -> Option<(u64, Option<Finding>)> {
    Some(simulate(scenario, known_panic, &EventLog::disabled(), observer)?.run())
}
