//! [`StageRun`]: the operations with which a stage tests a learner's program.
//!
//! ```text
//!   nodes, faults ─▶ chaos::Cluster        starts and kills nodes, and cuts their links
//!   tcp, http, websocket ─▶ stream         conversations, which go into the transcript
//!   files                                  what a node has stored
//!   clients                                several conversations at the same time
//!   traffic ─▶ exchange, frames            what the nodes send each other, and faults for single requests
//!   live ─▶ traffic                        the same traffic for the diagram of `archipel lab up`
//!   waiting                                timeouts that do not blame a program for a slow machine
//!   trial ─▶ chaos::run                    many clients, a fault and a checker
//!   advice                                 a failure that does not count
//!   story, log, crash                      the failure, the end of the transcript, the logs, and advice
//!   leadership                             which node claimed to lead in which epoch
//!   hang, race, connections                causes of a failure: stuck threads, a data race, too many connections
//! ```
//! Nodes are named by their indexes, from 0. The learner sees them as n1, n2 and so on.

mod advice;
mod clients;
mod connections;
mod crash;
mod exchange;
mod faults;
mod files;
mod frames;
mod hang;
mod http;
mod leadership;
mod live;
mod log;
mod nodes;
mod race;
mod story;
mod stream;
mod tcp;
mod traffic;
mod trial;
mod waiting;
mod websocket;

use std::{
    path::PathBuf,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

pub(crate) use self::story::quote;
use chaos::Cluster;
pub use chaos::http::{Request, Response};
use node_tester::language::Translated;
use process_runner::ScratchFolder;

use self::{
    connections::Overload, crash::Crash, hang::Hang, leadership::Leadership, nodes::Member,
    story::Line, traffic::Traffic,
};
pub use self::{
    exchange::Exchange,
    files::TextFiles,
    live::LiveTraffic,
    nodes::Node,
    tcp::Tcp,
    traffic::{Fault, Trap},
    websocket::WebSocket,
};
use crate::{Check, Project, ProjectStage, StageResult, StageVerdict};

/// The function that checks one stage.
pub type StageFn = fn(&StageRun<'_>) -> Step;

/// The result of an operation in a stage. An error ends the stage.
pub type Step<T = ()> = Result<T, Stop>;

/// Why a stage does not pass.
#[derive(Clone, Debug)]
#[must_use]
pub struct Stop {
    verdict: StageVerdict,
    reason: Translated,
    hang: Option<Box<Hang>>,
}

impl Stop {
    const fn new(verdict: StageVerdict, reason: Translated) -> Self {
        Self { verdict, reason, hang: None }
    }

    /// Adds the likely cause to a failure.
    pub fn advise(self, advice: &Translated) -> Self {
        match self.verdict {
            StageVerdict::Failed => Self { reason: crash::join(&self.reason, advice), ..self },
            _ => self,
        }
    }

    /// True if the learner's program is at fault, and false if the stage is undecided.
    #[must_use]
    pub fn is_failure(&self) -> bool {
        self.verdict == StageVerdict::Failed
    }
}

/// One run of a stage against a program. It can be shared between threads.
pub struct StageRun<'a> {
    project: &'a Project,
    check: Check<'a>,
    /// The folder for the logs of this stage.
    folder: PathBuf,
    /// The number of the current step, or 0 if no step has begun.
    step: AtomicUsize,
    /// The story of the first failure that was reported as advice.
    advice: OnceLock<String>,
    state: Mutex<State>,
}

/// The state of the current cluster. It is replaced whenever the stage starts a new cluster.
struct State {
    cluster: Option<Cluster>,
    members: Vec<Member>,
    began: Instant,
    log_folder: PathBuf,
    /// The story omits log lines that were printed after this time.
    log_cutoff: Duration,
    transcript: Vec<Line>,
    /// How many lines were ever added to the transcript.
    line_count: usize,
    traffic: Arc<Traffic>,
    leadership: Leadership,
    /// The first node that exited unexpectedly.
    crash: Option<Crash>,
    overload: Option<Overload>,
    /// True once the check has simulated a torn write in a node's file.
    has_torn_log: bool,
}

impl State {
    fn new(members: Vec<Member>, log_folder: PathBuf) -> Self {
        let began = Instant::now();
        Self {
            cluster: None,
            members,
            began,
            log_folder,
            log_cutoff: Duration::MAX,
            transcript: Vec::new(),
            line_count: 0,
            traffic: Arc::default(),
            leadership: Leadership::default(),
            crash: None,
            overload: None,
            has_torn_log: false,
        }
    }

    const fn cluster(&mut self) -> &mut Cluster {
        self.cluster.as_mut().expect("a stage starts its nodes before it uses them")
    }
}

impl<'a> StageRun<'a> {
    /// Runs a stage in a temporary folder, and returns its verdict.
    pub(crate) fn play(
        project: &'a Project,
        stage: &ProjectStage,
        check: Check<'a>,
    ) -> StageResult {
        let began = Instant::now();
        let scratch = ScratchFolder::new();
        let folder =
            scratch.as_ref().map(|scratch| scratch.path().join(&stage.name)).unwrap_or_default();
        let state = Mutex::new(State::new(Vec::new(), folder.clone()));
        let run = Self {
            project,
            check,
            folder,
            step: AtomicUsize::new(0),
            advice: OnceLock::new(),
            state,
        };

        let stop = match &scratch {
            Ok(_) => (stage.play)(&run).err(),
            Err(error) => Some(broken(error)),
        };
        let ended = run.elapsed();

        // If the proxies are at their connection limit, that has most likely caused the failure.
        let overload = run.state().explain_overload();
        let stop = stop.map(|stop| overload.unwrap_or_else(|| run.add_stacks(stop)));
        if stop.is_some() {
            run.wait_for_final_output();
        }
        run.observe();

        let mut state = run.state();
        // This ends the processes, after which their logs are complete.
        state.cluster = None;
        let stop = state.explain_crash().or(stop);

        let verdict = stop.as_ref().map_or(StageVerdict::Passed, |stop| stop.verdict);
        let story = stop.map(|stop| state.story(&stop, ended, check.language)).unwrap_or_default();
        let crash = if verdict == StageVerdict::Failed { state.crash } else { None };
        let logs = check.logs.map(|folder| folder.join(&stage.name));
        StageResult {
            stage: stage.name.clone(),
            verdict,
            step: Some(run.step.load(Ordering::Relaxed)).filter(|number| *number > 0),
            summary: story.lines().next().unwrap_or_default().to_owned(),
            story,
            advice: run.advice.get().cloned(),
            crash: crash.map(|crash| state.log(crash.node).join("\n")),
            logs: logs.filter(|folder| state.save_logs(folder, check.language).is_ok()),
            time_ms: began.elapsed().as_millis() as u64,
        }
    }

    /// Begins a step of the stage. Steps are numbered from 1, and their titles are in the manifest.
    pub fn step(&self, number: usize) {
        self.step.store(number, Ordering::Relaxed);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Creates a failure of the program. `reason` begins the story, followed by the transcript and the logs.
    pub const fn fail(&self, reason: Translated) -> Stop {
        Stop::new(StageVerdict::Failed, reason)
    }

    /// Creates the outcome of a stage that cannot tell whether the program is correct.
    pub const fn undecided(&self, reason: Translated) -> Stop {
        Stop::new(StageVerdict::Undecided, reason)
    }

    /// Fails unless a condition holds.
    pub fn ensure(&self, holds: bool, reason: Translated) -> Step {
        if holds { Ok(()) } else { Err(self.fail(reason)) }
    }
}

/// Reports an error of the check itself, which leaves the stage undecided.
fn broken(cause: impl std::fmt::Display) -> Stop {
    let reason = text!(
        "The check cannot continue, so it gives no verdict on your program: {cause}",
        "La vérification ne peut pas continuer, et ne juge pas votre programme : {cause}"
    );
    Stop::new(StageVerdict::Undecided, reason)
}
