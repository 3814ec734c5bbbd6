//! `archipel lab play`: one run in the player. The page chooses a seed and adds faults; the programs run here.

use std::sync::Arc;

use clap::Args;
use command::{exit::CommandResult, invocation::adapt, progress::Progress};
use lab_check::{Runner, Setup};
use node_tester::{
    language::Language, options::Options, playback::LabResponder, report::Report, translate,
};
use player::address_hash;
use responder_thread::Responder;

use super::{run_options::RunOptions, terminal::command_error};
use crate::play::{Runs, Site, file_without_modules, serve_and_open};

/// Watch a run of your program in the browser, forwards and backwards, and add faults.
///
/// The page shows every message, what each node wrote to standard error, and the state that it chose to show. A failed
/// `archipel lab test` prints the command that opens its run. After you have changed your program, reload the page.
///
/// A run in real time happens once, before the page opens, and can only be watched.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab play -w broadcast --bin ./node.py --nemesis partition
  archipel lab play -w lin-kv --bin ./raft.py --node-count 3 --seed 7")]
pub(crate) struct PlayOptions {
    #[command(flatten)]
    run: RunOptions,
    #[command(flatten)]
    page: PageOptions,
}

/// Where the player is served.
#[derive(Args, Clone, Debug)]
pub(super) struct PageOptions {
    /// The port on this machine; 0 chooses a free port.
    #[arg(long, value_name = "PORT", default_value_t = 7400, help_heading = "Page")]
    port: u16,
    /// Only print the address of the page.
    #[arg(long, help_heading = "Page")]
    no_open: bool,
}

impl PageOptions {
    /// These options with any free port, for a page that may be opened several times.
    pub(super) const fn on_a_free_port(&self) -> Self {
        Self { port: 0, no_open: self.no_open }
    }
}

/// A run that the page can only watch, without adding faults. The function returns the run's report, in the page's
/// language if possible.
#[derive(Clone)]
pub(super) struct Watched(pub(super) Arc<dyn Fn(Language) -> Arc<Report> + Send + Sync>);

impl Watched {
    pub(super) fn of(report: Report) -> Self {
        let report = Arc::new(report);
        Self(Arc::new(move |_| Arc::clone(&report)))
    }
}

/// The responder of a page that shows a learner's program.
struct ProgramResponder(LabResponder);

impl Responder for ProgramResponder {
    fn respond(&mut self, request: &str) -> String {
        self.0.respond(request)
    }
}

/// Runs the command.
pub(super) fn run(options: &PlayOptions) -> CommandResult {
    let setup = options.run.setup(10)?;
    let watched = if setup.options.is_real_time {
        let progress = Progress::new(false);
        progress.show("Running in real time …");
        let report = Runner::new(setup.programs.clone()).run(&setup.options, setup.seed);
        progress.clear();
        Some(Watched::of(report.map_err(command_error)?))
    } else {
        None
    };
    let run_options = options.run.clone();
    let command = move |options: &Options, seed| run_options.command_line("test", options, seed);
    serve_run(setup, watched, command, &options.page)
}

/// Serves the player, which either runs the programs or only shows an existing report. `command` says how to reproduce
/// a run.
pub(super) fn serve_run(
    setup: Setup,
    watched: Option<Watched>,
    command: impl Fn(&Options, u64) -> String + Clone + Send + Sync + 'static,
    options: &PageOptions,
) -> CommandResult {
    let scenario = LabResponder::scenario(&setup.options, setup.seed);
    let language = setup.options.language;
    let command = move |options: &Options, seed| adapt(&command(options, seed));
    let runs = Runs::of_responders(move || {
        let mut runner = Runner::new(setup.programs.clone());
        let watched = watched.clone();
        let run = move |options: &Options, seed| match &watched {
            Some(Watched(report)) => Ok(report(options.language)),
            None => runner.run(options, seed).map(Arc::new).map_err(|error| error.message),
        };
        Box::new(ProgramResponder(LabResponder::new(
            setup.options.clone(),
            setup.seed,
            Box::new(run),
            Box::new(command.clone()),
        )))
    });
    serve_and_open(
        Site { find: file_without_modules, runs: Some(runs) },
        options.port,
        !options.no_open,
        |port| {
            let hash = address_hash(&scenario);
            let chosen = language.choose(["", "&lang=fr"]);
            let page = format!("http://127.0.0.1:{port}/?lab#{hash}{chosen}");
            let text = translate!(
                language,
                "The run is at {page}\nStop with Ctrl-C.",
                "L'exécution est à l'adresse {page}\nCtrl-C pour arrêter."
            );
            println!("{text}");
            page
        },
    )
}
