//! `archipel lab hint`: the next hint for the rule that the last check has found broken, or for the lab's task.

use std::num::NonZero;

use checking::Hints;
use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    shell::quote,
};
use folder::LearnerFolder;

use super::LanguageOption;
use crate::lab::terminal::{command_error, progress_file, say};

/// Show the next hint for a lab.
///
/// After a failed check, the hints for the rule that was broken come first.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab hint pay-once --number 1
  archipel lab hint raft-log --rule log-matching

In the folder of a lab:
  archipel lab hint")]
pub(crate) struct HintOptions {
    /// The lab. By default, it is that of the current folder.
    #[arg(value_name = "LAB", id = "lab")]
    name: Option<String>,
    /// The same, as in `archipel lab check`.
    #[arg(long = "lab", value_name = "LAB", hide = true, conflicts_with = "lab")]
    named: Option<String>,
    /// Show a hint for this rule.
    #[arg(long, value_name = "RULE")]
    rule: Option<String>,
    /// Show this hint for the task, or for --rule, instead of the next one.
    #[arg(long, value_name = "N")]
    number: Option<NonZero<usize>>,
    #[command(flatten)]
    language: LanguageOption,
}

pub(in crate::lab) fn run(options: &HintOptions) -> CommandResult {
    let (language, named) =
        (options.language.get(), options.name.as_ref().or(options.named.as_ref()));
    let folder = LearnerFolder::new(".");
    let lab = folder.lab(named.map(String::as_str), language).map_err(command_error)?;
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
