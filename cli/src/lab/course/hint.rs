//! `archipel lab hint`: the next hint for the rule that the last check has found broken, or for the lab's task.

use std::num::NonZero;

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    shell::quote,
};
use folder::LearnerFolder;
use lab_check::{Hints, stage_hint};

use super::LanguageOption;
use crate::lab::terminal::{command_error, progress_file, say};

/// Show the next hint for a lab or a project.
///
/// After a failed check, the hints for the rule that was broken come first. In a project, the hints are for the stage
/// at which the last check has stopped.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab hint pay-once --number 1
  archipel lab hint raft-log --rule log-matching

In the folder of a lab:
  archipel lab hint")]
pub(crate) struct HintOptions {
    /// The lab or the project. Default: the lab or project in the current folder.
    #[arg(value_name = "LAB", id = "lab")]
    name: Option<String>,
    /// Another way to name the lab or the project, as in `archipel lab check`.
    #[arg(long = "lab", value_name = "LAB", hide = true, conflicts_with = "lab")]
    named: Option<String>,
    /// Show a hint for this rule.
    #[arg(long, value_name = "RULE")]
    rule: Option<String>,
    /// In a project: show a hint for the stage with this number or name.
    #[arg(long, value_name = "STAGE", conflicts_with = "rule")]
    stage: Option<String>,
    /// Show the hint with this number for the task, the rule or the stage, instead of the next hint.
    #[arg(long, value_name = "N")]
    number: Option<NonZero<usize>>,
    #[command(flatten)]
    language: LanguageOption,
}

pub(in crate::lab) fn run(options: &HintOptions) -> CommandResult {
    let language = options.language.get();
    let named = options.name.as_ref().or(options.named.as_ref());
    let folder = LearnerFolder::new(".");
    if let Some(project) = folder.project(named.map(String::as_str)) {
        let stage = options.stage.as_deref().or(options.rule.as_deref());
        say(&stage_hint(project, stage, options.number, language, &progress_file())
            .map_err(command_error)?);
        return Ok(Exit::Success);
    }
    let lab = folder.lab(named.map(String::as_str), language).map_err(command_error)?;
    if options.stage.is_some() {
        let text =
            ["A lab has no stages. Leave out --stage.", "Un TP n'a pas d'étapes. Retirez --stage."];
        return Err(command_error(language.choose(text).to_owned()));
    }
    let argument = named.map(|name| format!(" {}", quote(name))).unwrap_or_default();
    let hints = Hints::new(lab, &folder, argument, language, progress_file());
    let text = match (&options.rule, options.number) {
        (Some(rule), number) => hints.about_rule(rule, number),
        (None, Some(number)) => hints.about_task(Some(number)),
        (None, None) => hints.next(),
    };
    say(&text.map_err(command_error)?);
    Ok(Exit::Success)
}
