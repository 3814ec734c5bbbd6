//! Writes the trace, the page and the clients' history of a run.

use std::{
    cell::RefCell,
    fs::{self, File},
    io::{self, BufWriter, Write},
    path::{Path, PathBuf},
    rc::Rc,
};

use clusters::{
    ClientHistory, FinishedRun, RunOutcome, Scenario, page::PageRecorder, trace::TraceWriter,
};
use command::exit::{CommandError, CommandResult};
use engine::{Observer, TraceEvent};

use super::command;
use crate::check::history_file;

/// Reruns a scenario that found a bug, and writes its trace, page and history into `folder`. Returns the paths of the
/// files.
pub(super) fn write(
    folder: &Path,
    scenario: &Scenario,
    outcome: &RunOutcome,
) -> CommandResult<Vec<PathBuf>> {
    fs::create_dir_all(folder).map_err(|error| write_error(folder, &error))?;
    let name = format!("seed-{}-{:016x}", scenario.seed, outcome.hash);
    let trace = folder.join(format!("{name}.trace"));
    let file = File::create(&trace).map_err(|error| write_error(&trace, &error))?;
    let mut run = ObservedRun::new(true);
    run.observers.push(trace_writer(file));
    let finished = run.run(scenario);
    let page = folder.join(format!("{name}.html"));
    run.write_page(&page, &finished)?;
    let history = write_client_history(&folder.join(name), &outcome.history)?;
    Ok(vec![trace, page, history])
}

/// Writes what the clients saw: for the key/value store in the format of `archipel check`, for other systems as text.
fn write_client_history(path: &Path, history: &ClientHistory) -> CommandResult<PathBuf> {
    let path = path.with_extension(match history {
        ClientHistory::Registers(_) => "jsonl",
        ClientHistory::Queues(_) | ClientHistory::Chats(_) | ClientHistory::Market(_) => "history",
    });
    let written = File::create(&path).and_then(|file| {
        let mut out = BufWriter::new(file);
        match history {
            ClientHistory::Registers(history) => history_file::write(history, out),
            ClientHistory::Queues(history) => write!(out, "{history}").and_then(|()| out.flush()),
            ClientHistory::Chats(history) => write!(out, "{history}").and_then(|()| out.flush()),
            ClientHistory::Market(story) => write!(out, "{story}").and_then(|()| out.flush()),
        }
    });
    written.map_err(|error| write_error(&path, &error))?;
    Ok(path)
}

/// Returns an observer that writes the trace to `out`.
pub(super) fn trace_writer(out: impl Write + 'static) -> Box<dyn Observer> {
    Box::new(TraceWriter::to_stream(Box::new(BufWriter::new(out))))
}

/// A run with observers.
pub(super) struct ObservedRun {
    /// The observers besides the recorder of the page.
    pub(super) observers: Vec<Box<dyn Observer>>,
    recorder: Option<Rc<RefCell<PageRecorder>>>,
    /// The moment that the page shows, in nanoseconds, if it was chosen.
    pub(super) page_moment_ns: Option<u64>,
}

impl ObservedRun {
    /// `has_page` adds a recorder for the page.
    pub(super) fn new(has_page: bool) -> Self {
        let recorder = has_page.then(Default::default);
        Self { observers: Vec::new(), recorder, page_moment_ns: None }
    }

    /// Runs the scenario, and drops the observers afterwards.
    pub(super) fn run(&mut self, scenario: &Scenario) -> FinishedRun {
        let mut observers = std::mem::take(&mut self.observers);
        if let Some(recorder) = &self.recorder {
            observers.push(Box::new(Rc::clone(recorder)));
        }
        let observer = Box::new(AllObservers(observers)) as Box<dyn Observer>;
        FinishedRun { scenario: scenario.clone(), outcome: scenario.run(Some(observer)) }
    }

    /// Writes the page of the run.
    pub(super) fn write_page(&self, path: &Path, finished: &FinishedRun) -> CommandResult<()> {
        let Some(recorder) = &self.recorder else {
            return Ok(());
        };
        let title = format!("seed {}", finished.scenario.seed);
        let found = finished.outcome.bug.as_ref().map(|found| found.description.as_str());
        let missed = recorder.borrow().rerun_until_ns(self.page_moment_ns);
        let recorder = missed.map_or_else(
            || Rc::clone(recorder),
            |until_ns| {
                let recorder = Rc::new(RefCell::new(PageRecorder::until(until_ns)));
                let _ = finished.scenario.run(Some(Box::new(Rc::clone(&recorder))));
                recorder
            },
        );
        let page = recorder.borrow().render(&title, found, &command(&finished.scenario));
        fs::write(path, page).map_err(|error| write_error(path, &error))
    }
}

fn write_error(path: &Path, error: &io::Error) -> CommandError {
    CommandError::usage(format!(
        "{} cannot be written: {error}. Choose another path.",
        path.display()
    ))
}

/// An observer that passes each event to several others.
struct AllObservers(Vec<Box<dyn Observer>>);

impl Observer for AllObservers {
    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        for observer in &mut self.0 {
            observer.observe(at_ns, event);
        }
    }
}
