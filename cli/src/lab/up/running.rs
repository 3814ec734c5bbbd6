//! [`RunningSystem`]: carries out the actions of the controls on a [`Cluster`], and tracks the state of each process.
//!
//! ```text
//!   starting ─▶ running ◀─▶ paused        a kill ─▶ stopped        its own end ─▶ crashed
//! ```
//! Nothing restarts by itself: the error of a crashed program stays on the page.

use std::{
    collections::VecDeque,
    process::ExitStatus,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use api::controls::{ClusterEvent, ControlledCluster, ControlledNode, CutLink};
use chaos::{Cluster, ClusterConfig};
use command::exit::{CommandError, CommandResult, ERROR_PREFIX};
use controls::{Access, Action, ActionKind};
use folder::Stamp;
use labs::{CodeLanguage, SystemPage};
use message_history::{Event, ProcessState};
use node_tester::{traceback::Activity, translate};
use process_runner::{Process, RecentLog, describe_exit};
use projects::Server;
use serde_json::{Value, json};

use super::{
    cannot_start,
    collector::{Collector, ReportPort},
    plan::Plan,
    process_change::{ProcessChange, ProcessChangeError},
    project_store::ProjectStore,
    sentences,
    watchdog::WatchedNode,
};

/// How many of the last events are kept.
const EVENTS_MAX: usize = 50;
/// How long the other processes wait for a backend or a queue, and how often it is probed.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(5);
const PROBE_INTERVAL: Duration = Duration::from_millis(20);
/// A correct program may hit the proxies' connection limit in a burst, but not for this long.
const EXCESS_TIMEOUT: Duration = Duration::from_secs(3);
const HEAL_ALL: Action<usize> =
    Action { kind: ActionKind::Heal, nodes: Vec::new(), is_one_way: false };

#[derive(Clone, Debug, PartialEq, Eq)]
enum State {
    /// It does not listen yet.
    Starting,
    Running,
    Paused,
    Stopped,
    /// The process exited by itself or failed to start, for the given reason.
    Crashed(String),
}

impl State {
    const fn name(&self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Running => "running",
            Self::Paused => "paused",
            Self::Stopped => "stopped",
            Self::Crashed(_) => "crashed",
        }
    }
}

/// The processes end when this is dropped.
pub(super) struct RunningSystem {
    cluster: Cluster,
    pub(super) plan: Arc<Plan>,
    /// The port for clients of each node.
    pub(super) ports: Vec<u16>,
    first_port: Option<u16>,
    pub(super) collector: Collector,
    pub(super) store: Arc<ProjectStore>,
    trace: Access,
    /// When a process began to exceed the proxies' connection limit.
    excess_since: Option<Instant>,
    programs: Vec<Server>,
    /// The learner's files when the programs were loaded.
    stamps: Vec<Stamp>,
    states: Vec<State>,
    events: VecDeque<ClusterEvent>,
    /// Prints an event.
    report: fn(&str),
}

impl RunningSystem {
    pub(super) fn start(
        plan: Arc<Plan>,
        first_port: Option<u16>,
        report: fn(&str),
    ) -> CommandResult<Self> {
        let stamps = plan.folder.stamps();
        let node_count = plan.system.nodes.len();
        let report_port = ReportPort::open().map_err(cannot_start)?;
        let trace = report_port.access.clone();
        let (programs, configs) =
            plan.load(&trace).map_err(|error| CommandError::usage(error.message))?;
        let mut config = ClusterConfig::new(configs);
        config.preferred_ports =
            first_port.into_iter().flat_map(|first| first..).take(node_count).collect();
        let cluster =
            Cluster::new(config, plan.scratch.path(), Instant::now()).map_err(cannot_start)?;
        let ports = cluster.addresses().ports[..node_count].to_vec();
        let states = vec![State::Stopped; programs.len()];
        let collector = Collector::start(report_port, &plan, &cluster);
        let mut system = Self {
            cluster,
            plan,
            ports,
            first_port,
            collector,
            store: Arc::new(ProjectStore::new(node_count)),
            trace,
            excess_since: None,
            programs,
            stamps,
            states,
            events: VecDeque::new(),
            report,
        };
        system.start_all();
        Ok(system)
    }

    /// Notices the processes that have ended, and the nodes that have begun to listen.
    pub(super) fn watch(&mut self) {
        while let Some((process, status)) = self.cluster.find_ended() {
            self.record_crash(process, self.explain_end(process, status));
        }
        self.kill_on_excess_connections();
        let was_starting = self.states.contains(&State::Starting);
        for (process, state) in self.states.iter_mut().enumerate() {
            // A WebSocket library would log a probe as a failed handshake, with a traceback, so such nodes are not
            // probed.
            let is_probed = self.plan.is_node(process) && self.plan.system.page != SystemPage::File;
            if *state == State::Starting && (!is_probed || self.cluster.is_listening(process)) {
                *state = State::Running;
            }
        }
        if was_starting && self.states.iter().all(|state| *state == State::Running) {
            self.record(
                self.plan
                    .language
                    .choose(["All processes have started.", "Tous les processus sont lancés."]),
            );
        }
    }

    /// Carries out an action. Returns a description of what was done, or of why it is impossible.
    pub(super) fn carry_out(&mut self, action: &Action<usize>) -> Result<String, String> {
        let sentence = if action.kind.needs_forwarding() || action.kind == ActionKind::Heal {
            self.change_links(action);
            sentences::links(action, &self.plan)
        } else {
            let process = action.nodes[0];
            let outcome = self.change_process(action.kind, process);
            let name = &self.plan.names[process];
            match outcome {
                Ok(change) => change.describe(name, self.plan.language),
                Err(error) => return Err(error.describe(name, self.plan.language)),
            }
        };
        Ok(self.record(&sentence))
    }

    /// Restarts all processes with the saved programs. If those cannot be loaded, nothing changes.
    pub(super) fn restart(&mut self) -> Result<String, String> {
        self.reload_and_kill()?;
        self.start_all();
        Ok(self.record(self.plan.language.choose(sentences::RESTARTED)))
    }

    /// Restarts all processes with empty disks and with all links healed.
    pub(super) fn begin_again(&mut self) -> Result<String, String> {
        self.reload_and_kill()?;
        self.kill_all();
        self.change_links(&HEAL_ALL);
        for node in 0..self.ports.len() {
            self.cluster.erase_data(node).map_err(|error| {
                let name = &self.plan.names[node];
                translate!(
                    self.plan.language,
                    "The disk of {name} cannot be erased: {error}.",
                    "Impossible d'effacer le disque de {name} : {error}."
                )
            })?;
        }
        self.store.forget_keys();
        self.collector.observe(0, Event::Erased);
        self.start_all();
        Ok(self.record(self.plan.language.choose([
            "All processes restart with empty disks.",
            "Tous les processus repartent avec un disque vide.",
        ])))
    }

    /// Replaces the system by an empty one with another number of nodes. If the programs cannot be loaded, nothing
    /// changes.
    pub(super) fn resize(&mut self, node_count: u16) -> Result<String, String> {
        let plan = self.plan.resized(node_count)?;
        plan.load(&self.trace)?;
        self.kill_all();
        *self = Self::start(Arc::new(plan), self.first_port, self.report)
            .map_err(|error| error.message)?;
        Ok(self.record(&sentences::addresses(self, Some(self.first_port.unwrap_or(0)))))
    }

    /// Cuts the links between these processes and all others, and heals the rest.
    pub(super) fn split(&mut self, side: &[usize]) -> String {
        self.set_cuts(|from, to| side.contains(&from) != side.contains(&to));
        let names: Vec<&str> =
            side.iter().map(|process| self.plan.names[*process].as_str()).collect();
        let names = names.join(", ");
        self.record(&translate!(
            self.plan.language,
            "The network is partitioned, with {names} on one side.",
            "Le réseau est coupé en deux, avec {names} d'un côté."
        ))
    }

    /// `None` unless this is a node that runs.
    pub(super) fn watched_node(&self, node: usize) -> Option<WatchedNode> {
        if self.states.get(node) != Some(&State::Running) {
            return None;
        }
        Some(WatchedNode {
            plan: Arc::clone(&self.plan),
            collector: self.collector.clone(),
            store: Arc::clone(&self.store),
            program: self.programs[node].clone(),
            data_folder: self.cluster.data_folder(node),
            port: *self.ports.get(node)?,
            process_id: self.cluster.process_id(node)?,
        })
    }

    fn kill_on_excess_connections(&mut self) {
        let Some(excess) = self.cluster.network.excess_connections() else {
            self.excess_since = None;
            return;
        };
        let since = self.excess_since.get_or_insert_with(Instant::now);
        if since.elapsed() >= EXCESS_TIMEOUT && self.cluster.is_up(excess.node) {
            self.cluster.kill(&[excess.node]);
            self.record_crash(
                excess.node,
                sentences::excess_connections(&self.plan, excess.node, excess.count),
            );
        }
    }

    fn set_state(&mut self, process: usize, state: State) {
        let observed = match state {
            State::Starting | State::Running => ProcessState::Running,
            State::Paused => ProcessState::Paused,
            State::Stopped => ProcessState::Killed,
            State::Crashed(_) => ProcessState::Crashed,
        };
        self.collector.observe(process, Event::Process(observed));
        self.states[process] = state;
    }

    pub(super) fn kill_all(&mut self) {
        self.kill(&Vec::from_iter(0..self.states.len()));
    }

    fn kill(&mut self, processes: &[usize]) {
        self.cluster.kill(processes);
        processes.iter().for_each(|process| self.set_state(*process, State::Stopped));
    }

    /// The state in the format of `archipel up`, with what the page needs in addition.
    pub(super) fn to_json(&self, done: Option<String>) -> Value {
        let Plan { name, names, system, folder, .. } = &*self.plan;
        let describe = |(process, state): (usize, &State)| ControlledNode {
            name: names[process].clone(),
            address: self
                .ports
                .get(process)
                .map(|port| format!("127.0.0.1:{port}"))
                .unwrap_or_default(),
            state: state.name().to_owned(),
            role: None,
            term: None,
            process_id: self.cluster.process_id(process),
        };
        let all = HEAL_ALL;
        let cut = all
            .directions(names.len())
            .filter(|(from, to)| self.cluster.network.direction(*from, *to).is_cut());
        let mut json = json!(ControlledCluster {
            system: name.clone(),
            nodes: self.states.iter().enumerate().map(describe).collect(),
            forwards_links: true,
            cut_links: cut
                .map(|(from, to)| CutLink { from: names[from].clone(), to: names[to].clone() })
                .collect(),
            events: self.events.clone().into(),
            done,
            clients: None,
        });
        json["isResizable"] = self.plan.is_resizable.into();
        json["codeLanguage"] = folder.code_language().map(CodeLanguage::tag).into();
        json["isProgramChanged"] = (folder.stamps() != self.stamps).into();
        for (process, state) in self.states.iter().enumerate() {
            let own = &mut json["nodes"][process];
            own["isInternal"] =
                system.nodes.get(process).is_none_or(|node| node.is_internal).into();
            own["output"] = self.cluster.recent_output(process).into();
            if let Some(place) = self.collector.history().stuck_at(process) {
                own["stuckAt"] = place.into();
            }
            if let State::Crashed(error) = state {
                own["error"] = error.as_str().into();
            }
        }
        json
    }

    /// Kills, restarts, pauses or resumes a process, if its state allows that.
    fn change_process(
        &mut self,
        kind: ActionKind,
        process: usize,
    ) -> Result<ProcessChange, ProcessChangeError> {
        match (kind, &self.states[process]) {
            (ActionKind::Resume | ActionKind::Start, State::Paused) => {
                self.set_state(process, State::Starting);
                self.cluster.set_paused(process, false);
                Ok(ProcessChange::Resumed)
            }
            (ActionKind::Restart | ActionKind::Start, State::Stopped | State::Crashed(_)) => {
                self.start_process(process);
                Ok(ProcessChange::Restarted)
            }
            (ActionKind::Restart, State::Paused) => Err(ProcessChangeError::PausedNotStopped),
            (ActionKind::Restart | ActionKind::Start, _) => Err(ProcessChangeError::AlreadyRunning),
            (_, State::Stopped | State::Crashed(_)) => Err(ProcessChangeError::NotRunning),
            (ActionKind::Resume, _) => Err(ProcessChangeError::NotPaused),
            (ActionKind::Pause, State::Paused) => Err(ProcessChangeError::AlreadyPaused),
            (ActionKind::Pause, _) if !Process::CAN_PAUSE => {
                Err(ProcessChangeError::PauseUnsupported)
            }
            (ActionKind::Pause, _) => {
                self.cluster.set_paused(process, true);
                self.set_state(process, State::Paused);
                Ok(ProcessChange::Paused)
            }
            _ => {
                self.kill(&[process]);
                Ok(ProcessChange::Killed)
            }
        }
    }

    fn change_links(&self, action: &Action<usize>) {
        let network = &self.cluster.network;
        let chosen: Vec<_> = action.directions(self.states.len()).collect();
        if action.kind == ActionKind::Reset {
            chosen.into_iter().for_each(|(from, to)| network.direction(from, to).reset());
            return;
        }
        self.set_cuts(|from, to| {
            if chosen.contains(&(from, to)) {
                action.kind != ActionKind::Heal
            } else {
                network.direction(from, to).is_cut()
            }
        });
    }

    fn set_cuts(&self, is_cut: impl Fn(usize, usize) -> bool) {
        let used: Vec<[usize; 2]> = HEAL_ALL
            .directions(self.states.len())
            .filter(|(from, to)| self.plan.is_node(*from) || self.plan.is_node(*to))
            .map(Into::into)
            .collect();
        let cut: Vec<_> = used.iter().copied().filter(|[from, to]| is_cut(*from, *to)).collect();
        // The history must record that a link was healed before it records the messages that this releases.
        self.collector.observe(0, Event::Links(cut.clone()));
        for [from, to] in used {
            self.cluster.network.direction(from, to).set_cut(cut.contains(&[from, to]));
        }
    }

    fn reload_and_kill(&mut self) -> Result<(), String> {
        let stamps = self.plan.folder.stamps();
        let (programs, configs) = self.plan.load(&self.trace)?;
        // Backends keep running, because they hold their data only in memory.
        self.kill(&Vec::from_iter(
            (0..self.states.len()).filter(|process| !self.plan.is_backend(*process)),
        ));
        // Messages held back by a cut must not reach the new processes.
        self.change_links(&Action { kind: ActionKind::Reset, ..HEAL_ALL });
        for (process, config) in configs.into_iter().enumerate() {
            self.cluster.reconfigure(process, config);
        }
        self.programs = programs;
        self.stamps = stamps;
        Ok(())
    }

    /// Starts the processes that are down. A backend or a queue comes first, because the others use it at once.
    fn start_all(&mut self) {
        let down = (0..self.states.len()).filter(|process| !self.cluster.is_up(*process));
        let is_queue = |process: usize| process == 0 && self.plan.system.worker_count > 0;
        let (first, others): (Vec<_>, Vec<_>) =
            down.partition(|process| self.plan.is_backend(*process) || is_queue(*process));
        for node in first {
            self.start_process(node);
            let until = Instant::now() + LISTEN_TIMEOUT;
            while self.states[node] == State::Starting && Instant::now() < until {
                thread::sleep(PROBE_INTERVAL);
                self.watch();
            }
        }
        others.into_iter().for_each(|process| self.start_process(process));
    }

    fn start_process(&mut self, process: usize) {
        match self.cluster.start(process) {
            Ok(()) => self.set_state(process, State::Starting),
            Err(error) => self.record_crash(process, error),
        }
    }

    /// The error of a process that has exited, with the source line if the output reveals it.
    fn explain_end(&self, process: usize, status: ExitStatus) -> String {
        let lines = self.cluster.recent_output(process);
        let language = self.plan.language;
        let error = lines.iter().position(|line| line.starts_with(ERROR_PREFIX));
        if let Some(start) = error
            && self.plan.is_served(process)
        {
            return lines[start..].join("\n").split_off(ERROR_PREFIX.len());
        }
        let mut log = RecentLog::default();
        lines.into_iter().for_each(|line| log.push(line));
        let details = match log.traceback(self.programs[process].program(), Activity::Unknown) {
            Some(traceback) if !status.success() => traceback.explain(None, language),
            _ => log.end().join("\n"),
        };
        let name = &self.plan.names[process];
        let how = describe_exit(status, language);
        format!("{name} {how}.\n\n{details}").trim_end().to_owned()
    }

    fn record_crash(&mut self, process: usize, error: String) {
        self.record(&error);
        self.set_state(process, State::Crashed(error));
    }

    /// Prints an event, keeps it for `archipel fault`, and returns it.
    fn record(&mut self, text: &str) -> String {
        (self.report)(text);
        let number = self.events.back().map_or(1, |last| last.number + 1);
        if self.events.len() == EVENTS_MAX {
            self.events.pop_front();
        }
        self.events.push_back(ClusterEvent {
            number,
            at_ms: host_io::wall_ms(),
            text: text.to_owned(),
        });
        text.to_owned()
    }
}
