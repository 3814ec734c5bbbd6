//! `archipel lab hint`: the next hint for the rule that the last check has found broken, or for the lab's task.

use std::{fs, num::NonZero, path::Path};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
    table::{escape_line, escape_lines},
};
use labs::Lab;
use tester::{
    language::{Language, Translated},
    translate,
};

use super::{LanguageOption, folder, lab_folder};
use crate::{course_progress::CourseProgress, lab::program_options::quote};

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
    let lab = folder::choose_lab(named.map(String::as_str), Path::new("."), language)?;
    let argument = named.map(|name| format!(" {}", quote(name))).unwrap_or_default();
    let hints = Hints::new(lab, Path::new("."), argument, language);
    let text = match (&options.rule, options.number) {
        (Some(rule), number) => hints.about_rule(rule, number),
        (None, Some(number)) => hints.about_task(Some(number)),
        (None, None) => hints.next(CourseProgress::load().broken_rule(&hints.key())),
    };
    let text = text.map_err(|error| CommandError::usage(escape_line(&error)))?;
    println!("{}", escape_lines(&adapt(&text)));
    Ok(Exit::Success)
}

/// The hints of a lab. Each function returns a text, or why there is none, and notes that the hint was shown.
pub(super) struct Hints {
    lab: &'static Lab,
    of_task: &'static [Translated],
    /// What names the lab in a command, after a space; nothing in its folder.
    argument: String,
    language: Language,
}

impl Hints {
    /// The hints for the learner whose program or folder is at `path`.
    pub(super) fn new(
        lab: &'static Lab,
        path: &Path,
        argument: String,
        language: Language,
    ) -> Self {
        let main = folder::main_file(path, language).ok();
        let program = main.and_then(|file| fs::read_to_string(file).ok()).unwrap_or_default();
        Self { lab, of_task: lab.hints_for(&program), argument, language }
    }

    fn key(&self) -> String {
        lab_folder::progress_key(self.lab)
    }

    /// The hints for the task follow those for the broken rule, unless that is the subject of an earlier lab.
    pub(super) fn next(&self, broken_rule: Option<&str>) -> Result<String, String> {
        let has_more = |rule: &&str| {
            let (count, seen) = (
                self.lab.hints_about(rule).len(),
                CourseProgress::load().hints_seen(&self.key(), Some(rule)),
            );
            seen < count || (count > 0 && !self.goes_on_after(rule))
        };
        match broken_rule.filter(has_more) {
            Some(rule) => self.about_rule(rule, None),
            None => self.about_task(None),
        }
    }

    fn goes_on_after(&self, rule: &str) -> bool {
        !self.lab.inherits_rule(rule) && !self.of_task.is_empty()
    }

    /// The number of the hint to show, if there is such a hint.
    fn choose(
        &self,
        rule: Option<&str>,
        number: Option<NonZero<usize>>,
        count: usize,
    ) -> Option<usize> {
        let seen = CourseProgress::load().hints_seen(&self.key(), rule);
        let number = number.or_else(|| NonZero::new((seen + 1).min(count)))?.get();
        if number == seen + 1 && number <= count {
            CourseProgress::update(|progress| progress.set_hints_seen(&self.key(), rule, number));
        }
        (number <= count).then_some(number)
    }

    fn about_rule(&self, rule: &str, number: Option<NonZero<usize>>) -> Result<String, String> {
        let (Self { argument, language, .. }, hints) = (self, self.lab.hints_about(rule));
        let count = hints.len();
        let number = self.choose(Some(rule), number, count).ok_or_else(|| {
            translate!(
                language,
                "This lab has {count} hints for the rule `{rule}`.",
                "Ce TP a {count} indices pour la règle `{rule}`."
            )
        })?;
        let hint = hints[number - 1].get(*language);
        let text = translate!(
            language,
            "Hint {number} of {count} for the rule `{rule}`: {hint}",
            "Indice {number} sur {count} pour la règle `{rule}` : {hint}"
        );
        Ok(if number < count || self.of_task.is_empty() {
            text
        } else if self.goes_on_after(rule) {
            translate!(
                language,
                "{text}\n\nThe next hints are about the task as a whole.",
                "{text}\n\nLes indices suivants portent sur l'ensemble de la tâche."
            )
        } else {
            translate!(
                language,
                "{text}\n\nThat was the last one for this rule. `archipel lab hint{argument} --number 1` is about \
                 this lab's own task.",
                "{text}\n\nC'était le dernier pour cette règle. `archipel lab hint{argument} --number 1` porte sur la \
                 tâche propre à ce TP."
            )
        })
    }

    fn about_task(&self, number: Option<NonZero<usize>>) -> Result<String, String> {
        let (Self { argument, language, .. }, count) = (self, self.of_task.len());
        let number = self.choose(None, number, count).ok_or_else(|| {
            translate!(language, "This lab has {count} hints.", "Ce TP a {count} indices.")
        })?;
        let hint = self.of_task[number - 1].get(*language);
        let text = translate!(
            language,
            "Hint {number} of {count}: {hint}",
            "Indice {number} sur {count} : {hint}"
        );
        if number < count {
            return Ok(text);
        }
        Ok(translate!(
            language,
            "{text}\n\nThat was the last hint. `archipel lab solution{argument}` shows our solution.",
            "{text}\n\nC'était le dernier indice. `archipel lab solution{argument}` montre notre solution."
        ))
    }
}
