//! [`History`]: takes the observations in the order of their times, and reports to the page.

mod causes;
mod messages;
mod states;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
};

use serde::Serialize;
use serde_json::{Map, Value};

use self::messages::OpenRequest;
use crate::{
    Event, MessageId, Micros, Observation, ProcessState,
    conditions::{Condition, Conditions},
    diagram::{Content, Row},
    node_state::{Commands, NodeState},
    notes::{Note, Notes},
    traffic::Traffic,
    writes::{LostWrite, Writes},
};

#[derive(Debug, Default)]
struct Process {
    state: ProcessState,
    shown: NodeState,
    /// The keys of the last state that showed any, while the later states do not. A project's state lacks its keys
    /// whenever a read times out.
    hidden_keys: Option<Map<String, Value>>,
    commands: Commands,
    /// The code location at which the program is stuck, while it does not respond.
    stuck_at: Option<String>,
    /// The latest messages that it has handled since it last showed its state.
    handled: VecDeque<MessageId>,
    /// True once it has shown a state in a message's turn.
    shows_after_messages: bool,
    /// Where its last change stands in the diagram.
    changed_at: Micros,
    /// When each kind of change was last seen.
    recent_changes: BTreeMap<String, Micros>,
}

/// The recent history of a running system.
#[derive(Debug, Default)]
pub struct History {
    /// When the system began with empty disks. The page starts over when this changes.
    began_at: Micros,
    now: Micros,
    processes: Vec<Process>,
    /// The producer and the workers, by the ports through which they reach their queue.
    workers: BTreeMap<u16, usize>,
    cut_links: BTreeSet<[usize; 2]>,
    requests: VecDeque<OpenRequest>,
    pub(crate) traffic: Traffic,
    /// Until this time, a client counts as writing steadily.
    steady_until: Micros,
    notes: Notes,
    conditions: Conditions,
    writes: Writes,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    began_at: Micros,
    revision: u64,
    first_number: u64,
    rows: Vec<&'a Row>,
    /// The sender and the receiver of each link, with the number of its messages.
    counts: Vec<(&'a [usize; 2], &'a u64)>,
    notes: &'a Notes,
    conditions: &'a Conditions,
    lost_writes: Vec<LostWrite<'a>>,
}

impl History {
    /// An empty history. `workers` names the process behind each port of a proxy that leads to a lab's queue.
    #[must_use]
    pub fn new(began_at: u64, process_count: usize, workers: BTreeMap<u16, usize>) -> Self {
        let processes = (0..process_count).map(|_| Process::default()).collect();
        Self { began_at, processes, workers, ..Self::default() }
    }

    /// Adds an observation.
    ///
    /// # Panics
    /// If the observation names a process that does not exist.
    pub fn observe(&mut self, observation: Observation) {
        let Observation { at, process, event } = observation;
        self.now = at;
        match event {
            Event::Sent { id, to, body, cause } => self.on_sent(id, process, to, &body, cause),
            Event::Received { id, from, body } => self.on_received(id, from, process, &body),
            Event::Requested { id, client, body, tag, port } => {
                let worker = port.and_then(|port| self.workers.get(&port).copied());
                self.on_requested(id, worker, process, client, &body, tag);
            }
            Event::Replied { id, client, body, cause, is_delivered } => {
                self.on_replied(id, process, &client, &body, cause, is_delivered);
            }
            Event::TimedOut { client } => self.on_timeout(process, &client),
            Event::Proxied(proxied) => self.on_proxied(process, &proxied),
            Event::Handling(id) => self.on_handling(process, id),
            Event::Shown { state, causes, is_on_timer } => {
                self.on_shown(process, NodeState(state), &causes, is_on_timer);
            }
            Event::Stuck => {
                if self.processes[process].stuck_at.is_none() {
                    self.processes[process].stuck_at = Some(String::new());
                    self.announce(Note::Stuck { process });
                }
            }
            Event::Located(place) => {
                if let Some(stuck_at) = &mut self.processes[process].stuck_at {
                    *stuck_at = place;
                }
            }
            Event::Responsive => {
                if self.processes[process].stuck_at.take().is_some() {
                    self.announce(Note::Responsive { process });
                }
            }
            Event::Process(state) => self.on_process(process, state),
            Event::Links(cut) => self.on_links(cut.into_iter().collect()),
            Event::Erased => {
                *self = Self::new(at, self.processes.len(), mem::take(&mut self.workers));
            }
        }
    }

    /// Lets time pass. Call this several times a second, after the observations up to `now`.
    pub fn tick(&mut self, now: u64) {
        self.now = now;
        self.traffic.diagram.tick(now);
        let alive = self.processes.iter().filter(|process| process.state.is_alive());
        self.writes.audit(now, &alive.map(|process| &process.shown).collect::<Vec<_>>());
    }

    /// The JSON for the page, with the rows that changed after a revision.
    #[must_use]
    pub fn report(&self, after_revision: u64) -> String {
        let diagram = &self.traffic.diagram;
        let report = Report {
            began_at: self.began_at,
            revision: diagram.revision,
            first_number: diagram.first_number,
            rows: diagram.changed_since(after_revision),
            counts: self.traffic.counts.iter().collect(),
            notes: &self.notes,
            conditions: &self.conditions,
            lost_writes: self.writes.lost(self.now),
        };
        serde_json::to_string(&report).expect("all keys are strings")
    }

    /// The code location of a program that is stuck, or was stuck when it crashed. The text may be empty.
    #[must_use]
    pub fn stuck_at(&self, process: usize) -> Option<&str> {
        self.processes[process].stuck_at.as_deref()
    }

    /// The keys of a store, as a node last showed them.
    #[must_use]
    pub fn data(&self, process: usize) -> Option<&Map<String, Value>> {
        self.processes[process].shown.data()
    }

    /// The known commands of the entries in a log that a node shows, by their indexes.
    #[must_use]
    pub fn commands(&self, process: usize, shown: &Value) -> BTreeMap<u64, String> {
        let known = &self.processes[process].commands;
        let state = NodeState(shown.clone());
        state.entries().filter_map(|entry| Some((entry.index, known.get(entry)?.clone()))).collect()
    }

    fn on_process(&mut self, process: usize, state: ProcessState) {
        let own = &mut self.processes[process];
        let previous = mem::replace(&mut own.state, state);
        if !previous.is_alive() || state == ProcessState::Killed {
            own.shown = NodeState::default();
            own.hidden_keys = None;
            own.stuck_at = None;
            own.handled.clear();
            own.shows_after_messages = false;
        }
        match (previous.is_alive(), state.is_alive()) {
            (true, false) => self.conditions.push(self.now, Condition::Down { process }),
            (false, true) => self.conditions.push(self.now, Condition::Ordinary { process }),
            _ => {}
        }
        self.announce(match (previous, state) {
            (ProcessState::Paused, ProcessState::Running) => Note::Resumed { process },
            (ProcessState::Killed | ProcessState::Crashed, ProcessState::Running) => {
                Note::Restarted { process }
            }
            (_, ProcessState::Paused) => Note::Paused { process },
            (_, ProcessState::Crashed) => Note::Crashed { process },
            (_, ProcessState::Killed) if previous.is_alive() => Note::Killed { process },
            _ => return,
        });
    }

    fn on_links(&mut self, cut_links: BTreeSet<[usize; 2]>) {
        let healed: Vec<_> = self.cut_links.difference(&cut_links).copied().collect();
        let cut: Vec<_> = cut_links.difference(&self.cut_links).copied().collect();
        if cut_links != self.cut_links {
            let links = cut_links.iter().copied().collect();
            self.conditions.push(self.now, Condition::Cut { links });
        }
        self.cut_links = cut_links;
        if !healed.is_empty() {
            self.announce(Note::Healed { links: healed });
        }
        if !cut.is_empty() {
            self.announce(Note::Cut { links: cut });
        }
    }

    /// Adds a note both to the list and to the diagram.
    fn announce(&mut self, note: Note) {
        self.notes.push(self.now, note.clone());
        self.traffic.diagram.push(self.now, Content::Note(note));
    }
}
