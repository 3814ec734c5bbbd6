//! The scene or the run with which a check has ended: as a trace in the terminal, and in the player.

use std::sync::Arc;

use clap::Args;
use command::{
    exit::CommandResult,
    table::{escape_line, terminal_width},
};
use lab_check::{Check, Setup};
use labs::{Grade, Lab, Place, Plan, SCENE_SEED};
use node_tester::{language::Language, listing::Listing, options::Options, translate};

use super::part::{node_index, place_options};
use crate::lab::play::{PageOptions, Watched, serve_run};

/// The width of a trace that is not written to a terminal.
const FILE_COLUMNS: usize = 120;

/// Whether and how the trace is printed.
#[derive(Args, Clone, Debug)]
pub(super) struct TraceOptions {
    /// Print the trace up to the failure: messages, faults, logs and shown states.
    #[arg(long, short, conflicts_with = "json")]
    pub(super) verbose: bool,
    /// With --verbose: only the turns of this node, such as n1.
    #[arg(long, value_name = "NODE", value_parser = node_index, requires = "verbose")]
    of: Option<usize>,
    /// With --verbose: do not truncate messages or omit turns.
    #[arg(long, requires = "verbose")]
    full: bool,
}

impl TraceOptions {
    pub(super) fn print(&self, grade: &Grade) {
        let Some(report) = self.verbose.then(|| grade.shown_report()).flatten() else { return };
        let columns = Some(terminal_width()).filter(|columns| *columns < usize::MAX);
        let width = (!self.full).then_some(columns.unwrap_or(FILE_COLUMNS));
        println!();
        for line in (Listing { node: self.of, width, escape: escape_line }).lines(&report) {
            println!("{line}");
        }
    }

    /// Fails if the trace is limited to a node that the lab does not have.
    pub(super) fn check_node(&self, lab: &Lab, language: Language) -> Result<(), String> {
        let counts = lab.runs().iter().map(|options| options.node_count);
        let count = counts.chain(lab.scenes.iter().map(|scene| scene.node_count)).max();
        self.of.filter(|node| Some(*node) >= count).map_or(Ok(()), |node| {
            Err(translate!(
                language,
                "This lab has no node n{node}.",
                "Ce TP n'a pas de nœud n{node}."
            ))
        })
    }
}

/// Serves the player until the process ends. `command` repeats the check.
pub(super) fn play(
    check: &Check,
    grade: &Grade,
    command: String,
    page: &PageOptions,
) -> CommandResult {
    if let Some(report) = &grade.report {
        let setup = check.setup(report.options.clone(), report.seed);
        let watched = check.plan.is_real_time.then(|| Watched::of(report.clone()));
        let part = grade.part().map(|part| format!(" --part {part}")).unwrap_or_default();
        let command = move |_: &Options, seed| format!("{command} --seed {seed}{part}");
        return serve_run(setup, watched, command, page);
    }
    let shown = grade.shown_scene().zip(grade.shown_report());
    let (&(scene, _), report) = shown.expect("a check without runs has a scene");
    let setup = Setup { options: report.options.clone(), programs: Vec::new(), seed: SCENE_SEED };
    let check = check.clone();
    let report = Arc::new(report);
    // The story is generated while the scene plays, so switching the language requires playing the scene again.
    let watched = Watched(Arc::new(move |language: Language| {
        let mut again = check.clone();
        again.plan = Plan { language, ..again.plan }.only(Place::Scene(scene));
        let is_told = language == check.plan.language || check.plan.is_real_time;
        let play = || again.run(&|_| {}, |_| {}).ok();
        let other = (!is_told).then(play).flatten().and_then(|grade| grade.shown_report());
        other.map_or_else(|| Arc::clone(&report), Arc::new)
    }));
    let command = format!("{command} {}", place_options(grade, Place::Scene(scene)).join(" "));
    serve_run(setup, Some(watched), move |_: &Options, _| command.clone(), page)
}
