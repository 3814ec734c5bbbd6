//! [`Hints`]: the next hint for the rule that the last check has found broken, or for the lab's task. A project has
//! hints for each stage.

use std::num::NonZero;

use folder::{LearnerFolder, definition::progress_key};
use labs::{CodeLanguage, Lab};
use node_tester::{
    language::{Language, Translated},
    translate,
};
use projects::Project;

use crate::{ProgressFile, find_stage};

/// The hints of a lab. Each function notes that its hint was shown.
#[derive(Debug)]
pub struct Hints {
    lab: &'static Lab,
    of_task: &'static [Translated],
    /// The argument that names the lab in a command, with a leading space; empty inside the lab's folder.
    argument: String,
    language: Language,
    code_language: CodeLanguage,
    progress: ProgressFile,
}

impl Hints {
    /// The hints for the learner who has this folder.
    #[must_use]
    pub fn new(
        lab: &'static Lab,
        folder: &LearnerFolder,
        argument: String,
        language: Language,
        progress: ProgressFile,
    ) -> Self {
        let code_language = folder.code_language().unwrap_or(CodeLanguage::ALL[0]);
        let of_task = lab.hints_for(&folder.text());
        Self { lab, of_task, argument, language, code_language, progress }
    }

    /// The next hint. Hints for the broken rule come first. The hints for the task follow, unless that rule is the
    /// subject of an earlier lab.
    ///
    /// # Errors
    /// If the lab has no hints.
    pub fn next(&self) -> Result<String, String> {
        let progress = self.progress.load();
        let key = progress_key(self.lab);
        let stays_with_rule = |rule: &&str| {
            let count = self.lab.hints_about(rule).len();
            let seen = progress.hints_seen(&key, Some(rule));
            seen < count || (count > 0 && !self.offers_task_hints_after(rule))
        };
        match progress.broken_rule(&key).filter(stays_with_rule) {
            Some(rule) => self.about_rule(rule, None),
            None => self.about_task(None),
        }
    }

    fn offers_task_hints_after(&self, rule: &str) -> bool {
        !self.lab.inherits_rule(rule) && !self.of_task.is_empty()
    }

    /// The number of the hint to show, if there is such a hint.
    fn choose(
        &self,
        rule: Option<&str>,
        number: Option<NonZero<usize>>,
        count: usize,
    ) -> Option<usize> {
        self.progress.choose_hint(&progress_key(self.lab), rule, number, count)
    }

    /// The hint with this number for a rule, or else the rule's next hint.
    ///
    /// # Errors
    /// If there is no such hint.
    pub fn about_rule(&self, rule: &str, number: Option<NonZero<usize>>) -> Result<String, String> {
        let Self { argument, language, .. } = self;
        let hints = self.lab.hints_about(rule);
        let count = hints.len();
        let number = self.choose(Some(rule), number, count).ok_or_else(|| {
            translate!(
                language,
                "This lab has {count} hints for the rule `{rule}`.",
                "Ce TP a {count} indices pour la règle `{rule}`."
            )
        })?;
        let hint = self.code_language.rename(hints[number - 1].get(*language));
        let text = translate!(
            language,
            "Hint {number} of {count} for the rule `{rule}`: {hint}",
            "Indice {number} sur {count} pour la règle `{rule}` : {hint}"
        );
        Ok(if number < count || self.of_task.is_empty() {
            text
        } else if self.offers_task_hints_after(rule) {
            translate!(
                language,
                "{text}\n\nThe next hints are about the task as a whole.",
                "{text}\n\nLes indices suivants portent sur l'ensemble de la tâche."
            )
        } else {
            translate!(
                language,
                "{text}\n\nThat was the last hint for this rule. `archipel lab hint{argument} --number 1` shows the \
                 first hint for this lab's task.",
                "{text}\n\nC'était le dernier indice pour cette règle. `archipel lab hint{argument} --number 1` donne \
                 le premier indice sur la tâche de ce TP."
            )
        })
    }

    /// The hint with this number for the task, or else the task's next hint.
    ///
    /// # Errors
    /// If there is no such hint.
    pub fn about_task(&self, number: Option<NonZero<usize>>) -> Result<String, String> {
        let Self { argument, language, .. } = self;
        let count = self.of_task.len();
        let number = self.choose(None, number, count).ok_or_else(|| {
            translate!(language, "This lab has {count} hints.", "Ce TP a {count} indices.")
        })?;
        let hint = self.code_language.rename(self.of_task[number - 1].get(*language));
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

/// The hint with this number, or the next one, for a stage of a project. By default, that is the stage at which the
/// last check has stopped.
///
/// # Errors
/// If there is no such stage or hint.
pub fn stage_hint(
    project: &Project,
    stage: Option<&str>,
    number: Option<NonZero<usize>>,
    language: Language,
    progress: &ProgressFile,
) -> Result<String, String> {
    let name = &project.name;
    let named = stage.map(|stage| find_stage(project, stage, language)).transpose()?;
    let Some(index) = named.or_else(|| progress.load().current_stage(project)) else {
        return Ok(translate!(
            language,
            "You have passed all stages. `archipel lab hint {name} --stage 1` shows a hint for the first stage.",
            "Vous avez réussi toutes les étapes. `archipel lab hint {name} --stage 1` donne un indice pour la première."
        ));
    };
    let stage = &project.stages[index];
    let place = index + 1;
    // Some stages have numbered steps. The learner then gets no hints about steps other than the current one.
    let step = if named.is_none() { progress.load().current_step(project) } else { None };
    let step = step.filter(|step| stage.hints.iter().any(|hint| hint.step == Some(*step)));
    let hints = stage
        .hints
        .iter()
        .filter(|hint| step.is_none() || hint.step.is_none() || hint.step == step);
    let hints: Vec<_> = hints.map(|hint| hint.text.get(language)).collect();
    let suffix = step.map(|step| format!(".{step}")).unwrap_or_default();
    let count = hints.len();
    let key = format!("{}{suffix}", stage.name);
    let place = format!("{place}{suffix}");
    let number = progress.choose_hint(name, Some(&key), number, count).ok_or_else(|| {
        translate!(
            language,
            "Stage {place} has {count} hints.",
            "L'étape {place} a {count} indices."
        )
    })?;
    let hint = hints[number - 1];
    let text = translate!(
        language,
        "Hint {number} of {count} for stage {place}: {hint}",
        "Indice {number} sur {count} pour l'étape {place} : {hint}"
    );
    if number < count {
        return Ok(text);
    }
    Ok(translate!(
        language,
        "{text}\n\nThat was the last hint for this stage. `archipel lab solution {name}` shows our solution to all \
         stages.",
        "{text}\n\nC'était le dernier indice de cette étape. `archipel lab solution {name}` montre notre solution de \
         toutes les étapes."
    ))
}
