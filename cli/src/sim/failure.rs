//! [`ReportedFailure`]: prints a failure, shrinks its scenario, and writes files about it.

use std::path::PathBuf;

use clusters::{
    BugKind, FinishedRun, FoundBug, RunOutcome, RunSize, Scenario, ShrinkResult, shrink,
};
use command::{exit::CommandResult, progress::Progress};

use super::{bugs, command, files, options::SimOptions, print_line, summary::grouped};

/// A failure with its shrunk scenario and its files.
#[derive(Debug)]
pub(super) struct ReportedFailure {
    pub(super) finished: FinishedRun,
    /// The smallest scenario with the same failure, if it was shrunk.
    pub(super) shrunk: Option<ShrinkResult>,
    /// The trace, the page and the history.
    pub(super) files: Vec<PathBuf>,
    /// The new file in the regression corpus.
    pub(super) bug: Option<PathBuf>,
}

impl ReportedFailure {
    /// Shrinks the scenario, writes the files, and prints the failure unless JSON is requested.
    ///
    /// # Panics
    /// If `finished` has no failure.
    pub(super) fn create(options: &SimOptions, finished: FinishedRun) -> CommandResult<Self> {
        let mut reported = Self { finished, shrunk: None, files: Vec::new(), bug: None };
        reported.print(options);
        if reported.kind() != BugKind::Endless {
            reported.shrunk = options.shrink_time().map(|effort| {
                let FinishedRun { scenario, outcome } = &reported.finished;
                let progress = Progress::new(options.json);
                let shrunk = shrink(scenario, outcome, effort, |_, outcome| {
                    let events = grouped(outcome.counters.events);
                    progress.show(&format!("shrinking the scenario: {events} events"));
                });
                progress.clear();
                shrunk
            });
            let (scenario, outcome) = reported.smallest();
            reported.files = files::write(&options.out, scenario, outcome)?;
        }
        if let Some(corpus) = &options.save_regressions {
            reported.bug = bugs::add_bug(corpus, reported.smallest().0, reported.found())?;
        }
        reported.print_rest(options);
        Ok(reported)
    }

    pub(super) fn found(&self) -> &FoundBug {
        self.finished.outcome.bug.as_ref().expect("only failures are reported")
    }

    pub(super) fn kind(&self) -> BugKind {
        self.found().kind
    }

    /// The smallest scenario with this failure, and its outcome.
    fn smallest(&self) -> (&Scenario, &RunOutcome) {
        let FinishedRun { scenario, outcome } = &self.finished;
        self.shrunk
            .as_ref()
            .map_or((scenario, outcome), |shrunk| (&shrunk.scenario, &shrunk.outcome))
    }

    fn print(&self, options: &SimOptions) {
        if options.json {
            return;
        }
        print_line(format_args!("FOUND: {}", describe_kind(self.kind())));
        print_line(&self.found().description);
        print_line(format_args!("run it again:  {}", command(&self.finished.scenario)));
    }

    fn print_rest(&self, options: &SimOptions) {
        if options.json {
            return;
        }
        if let Some(shrunk) = &self.shrunk {
            let FinishedRun { scenario, outcome } = &self.finished;
            print_line(format_args!("shrunk:        {}", command(&shrunk.scenario)));
            print_line(format_args!("  before  {}", describe_size(RunSize::of(scenario, outcome))));
            print_line(format_args!(
                "  after   {}",
                describe_size(RunSize::of(&shrunk.scenario, &shrunk.outcome))
            ));
            let reason = if shrunk.is_minimal {
                "no further step shrinks it"
            } else {
                "time ran out; a longer --shrink-time may shrink it further"
            };
            print_line(format_args!("  {} attempts, then {reason}", grouped(shrunk.tries)));
        }
        for path in &self.files {
            print_line(format_args!("written:       {}", path.display()));
        }
        match (&self.bug, &options.save_regressions) {
            (Some(path), _) => print_line(format_args!("saved:         {}", path.display())),
            (None, Some(corpus)) => {
                print_line(format_args!("{} already records this bug", corpus.display()));
            }
            (None, None) => {}
        }
        print_line("");
    }
}

const fn describe_kind(kind: BugKind) -> &'static str {
    match kind {
        BugKind::Safety => "a guarantee is broken",
        BugKind::Liveness => "the cluster makes no progress",
        BugKind::Assertion => "an assertion failed",
        BugKind::Simulator => "the simulator itself is wrong",
        BugKind::Endless => "the run did not end",
    }
}

/// Describes the size of a scenario.
fn describe_size(size: RunSize) -> String {
    format!(
        "nodes {}, clients {}, faults {}, operations {}, events {}, {} ms",
        size.computers,
        size.clients,
        grouped(size.faults),
        grouped(size.operations),
        grouped(size.events),
        grouped(size.virtual_ms)
    )
}
