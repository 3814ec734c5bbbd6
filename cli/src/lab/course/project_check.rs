//! One check of a project: its options, a line for each stage, and what to do next.

use std::{cmp::Ordering, path::PathBuf};

use clap::Args;
use command::{
    exit::CommandResult,
    invocation::adapt,
    table::{escape_line, print_json},
};
use folder::LearnerFolder;
use lab_check::{CheckResult, ProjectCheck, ProjectOutcome, Regression, StageOrder};
use node_tester::{language::Language, translate};
use projects::{Project, StageResult, StageVerdict};
use serde_json::json;

use super::{once::CheckOnce, text};
use crate::lab::terminal::{command_error, progress_file, say, status_line};

const HEADING: &str = "Projects";

#[derive(Args, Clone, Debug)]
pub(super) struct StageOptions {
    /// Check only the stage with this number or name.
    #[arg(long, value_name = "STAGE", conflicts_with_all = ["csv", "junit"], help_heading = HEADING)]
    stage: Option<String>,
    /// Continue after a stage that does not pass, as grading does.
    #[arg(long, conflicts_with = "stage", help_heading = HEADING)]
    every_stage: bool,
    /// A classmate's bank for the last stage of pet-shop: the address at which it runs, such as 192.0.2.3:4003, or
    /// their folder, whose program then runs with your permissions.
    #[arg(long, value_name = "FOLDER|ADDRESS", conflicts_with_all = ["csv", "junit"], help_heading = HEADING)]
    partner: Option<PathBuf>,
}

impl StageOptions {
    /// Fails if any of these options is given. They only apply to a learner's project folder.
    pub(super) fn refuse(&self, language: Language) -> CommandResult<()> {
        if self.stage.is_none() && self.partner.is_none() && !self.every_stage {
            return Ok(());
        }
        Err(command_error(translate!(
            language,
            "--stage, --every-stage and --partner work only in the folder of a project. For a lab, use --scene, \
             --every-scene and --node instead.",
            "--stage, --every-stage et --partner s'emploient dans le dossier d'un projet. Pour un TP, utilisez \
             --scene, --every-scene et --node."
        )))
    }
}

/// The project's name and title in one line.
pub(super) fn heading(project: &Project, language: Language) -> String {
    let name = &project.name;
    let title = project.title.get(language);
    translate!(language, "Project {name}: {title}", "Projet {name} : {title}")
}

/// Checks the server once, and prints the result.
pub(super) fn run(
    once: &CheckOnce,
    project: &'static Project,
    order: StageOrder,
) -> CommandResult<CheckResult> {
    let StageOptions { stage, every_stage, partner } = &once.stages;
    let language = once.language.get();
    let check =
        ProjectCheck::new(project, once.folder(), stage.as_deref(), partner.as_deref(), language);
    let mut check = check.map_err(command_error)?;
    check.order = if *every_stage { StageOrder::Every } else { order };
    // Graders use `--json`, and must not write logs into a submission's folder.
    check.keeps_logs = !once.json;
    if once.json {
        let ProjectOutcome { mut result, .. } = check.run(&progress_file(), &|_| {}, |_| {});
        result.failure.iter_mut().for_each(|failure| failure.command = adapt(&failure.command));
        let mut printed = json!(result);
        printed["program"] = check.program.into();
        print_json(&printed);
        return Ok(result);
    }
    let heading = heading(project, language);
    let program = escape_line(&check.program);
    println!(
        "{heading}\n{}\n",
        translate!(language, "Program: {program}", "Programme : {program}")
    );
    let mut printed = Vec::new();
    let outcome = check.run(&progress_file(), &status_line(false), |index| {
        print_stage(&check, index, text::verdict(true, language), None);
        printed.push(index);
    });
    print_remaining_stages(&check, &outcome, &printed);
    for advice in &outcome.result.advice {
        say(&translate!(
            language,
            "\nAdvice, which does not change the result:\n{advice}",
            "\nConseil, sans effet sur le résultat :\n{advice}"
        ));
    }
    let mut arguments = once.arguments();
    arguments.extend(
        partner.iter().flat_map(|path| ["--partner".to_owned(), path.display().to_string()]),
    );
    let command = text::check_command(&arguments);
    say(&format!("\n{}", conclusion(&check, &outcome, &once.folder(), &command)));
    super::class::report_project(project, &outcome.result);
    Ok(outcome.result)
}

/// Prints a line for a stage, and lines for its steps if the check stopped at one of them.
fn print_stage(check: &ProjectCheck, index: usize, state: &str, stopped_at: Option<usize>) {
    let stage = &check.project.stages[index];
    let number = index + 1;
    let language = check.language;
    println!("  {state:<8}  {number}. {}", stage.title.get(language));
    let Some(stopped_at) = stopped_at else { return };
    for (step, title) in (1..).zip(&stage.steps) {
        let state = match stopped_at.cmp(&step) {
            Ordering::Greater => text::verdict(true, language),
            Ordering::Equal => state,
            Ordering::Less => "-",
        };
        println!("  {state:<8}     {number}.{step} {}", title.get(language));
    }
}

/// Prints the stages from the first one that has not passed.
fn print_remaining_stages(check: &ProjectCheck, outcome: &ProjectOutcome, printed: &[usize]) {
    let (ProjectCheck { project, language, only, .. }, Some((first, _))) = (check, &outcome.stop)
    else {
        return;
    };
    let current = outcome
        .regression
        .iter()
        .flat_map(|regression| &regression.current)
        .map(|(_, result)| result);
    let results = outcome.result.stage_results.iter().chain(current);
    let end = only.map_or_else(|| project.required_stages().len(), |only| only + 1);
    for index in (*first..end).filter(|index| !printed.contains(index)) {
        let result = results.clone().find(|result| result.stage == project.stages[index].name);
        let state = match result.map(|result| result.verdict) {
            _ if outcome.is_next && index == *first => language.choose(["next", "à faire"]),
            Some(StageVerdict::Undecided) => "?",
            Some(verdict) => text::verdict(verdict == StageVerdict::Passed, *language),
            None => "-",
        };
        let step = result
            .filter(|result| result.verdict != StageVerdict::Passed)
            .and_then(|result| result.step);
        print_stage(check, index, state, step);
    }
}

/// The story of a stage, and where its logs are.
fn tell(result: &StageResult, language: Language) -> String {
    let story = result.story.trim_end();
    let Some(logs) = &result.logs else { return story.to_owned() };
    let logs = escape_line(&logs.to_string_lossy());
    translate!(
        language,
        "{story}\n\nThe full logs are in {logs}",
        "{story}\n\nLes journaux complets sont dans {logs}"
    )
}

/// Says that the stage with this number used to pass, and where to look.
fn tell_regression(regression: &Regression, number: usize, language: Language) -> String {
    match &regression.current {
        Some((index, StageResult { summary, .. })) => {
            let current = index + 1;
            translate!(
                language,
                "Stage {number} used to pass, so the cause is probably in what you have written for stage {current}. \
                 The check of that stage stops here:\n{summary}",
                "L'étape {number} était réussie : la cause est donc sans doute dans ce que vous avez écrit pour \
                 l'étape {current}. La vérification de celle-ci s'arrête ici :\n{summary}"
            )
        }
        None if regression.is_unchanged => translate!(
            language,
            "Stage {number} used to pass with the same files. Either the failure depends on timing, or this version \
             of archipel has stricter checks.",
            "L'étape {number} était réussie avec les mêmes fichiers. Soit l'échec ne se produit que parfois, soit \
             cette version d'archipel est plus stricte."
        ),
        None => translate!(
            language,
            "Stage {number} used to pass. Look at what you have changed since.",
            "L'étape {number} était réussie. Regardez ce que vous avez modifié depuis."
        ),
    }
}

/// A line for each optional stage, with the command that checks it.
fn offer_optional_stages(project: &Project, command: &str, language: Language) -> String {
    let offer = |index: usize| {
        let number = index + 1;
        let title = project.stages[index].title.get(language);
        translate!(
            language,
            "\nStage {number}, {title}:  {command} --stage {number}",
            "\nÉtape {number}, {title} :  {command} --stage {number}"
        )
    };
    (project.required_stages().len()..project.stages.len()).map(offer).collect()
}

/// A summary of the result, and commands that help with it. `command` reruns the whole check.
fn conclusion(
    check: &ProjectCheck,
    outcome: &ProjectOutcome,
    folder: &LearnerFolder,
    command: &str,
) -> String {
    let ProjectCheck { project, language, .. } = *check;
    let name = &project.name;
    let page = book::project_page(project).how_to_read();
    let Some((index, stop)) = &outcome.stop else {
        // The book has no Dockerfile for Go, so learners who use Go are referred to the README in their folder.
        let readme = folder.file("README.md");
        let is_in_readme =
            folder.code_language().is_some_and(|code_language| !code_language.is_in_book())
                && readme.is_file();
        let page = if is_in_readme { readme.display().to_string() } else { page };
        let optional = offer_optional_stages(project, command, language);
        return match check.only {
            Some(_) => translate!(
                language,
                "This stage passes.\nCheck all stages:  {command}",
                "Cette étape est réussie.\nVérifier toutes les étapes :  {command}"
            ),
            None => translate!(
                language,
                "You have passed all stages of {name}. The end of its page shows how to run your server with Docker \
                 Compose:\n  {page}{optional}",
                "Vous avez réussi toutes les étapes de {name}. La fin de sa page montre comment lancer votre serveur \
                 avec Docker Compose :\n  {page}{optional}"
            ),
        };
    };
    let mut number = index + 1;
    let summary = &stop.summary;
    let mut story = tell(stop, language);
    if let Some(regression) = &outcome.regression {
        story += &format!("\n\n{}", tell_regression(regression, number, language));
        number = regression.current.as_ref().map_or(number, |(current, _)| current + 1);
    }
    if outcome.is_newly_reached {
        story += &translate!(
            language,
            "\n\nYou have reached stage {number}. If you have not written it yet, this failure is expected.",
            "\n\nVous voici à l'étape {number}. Si vous ne l'avez pas encore écrite, cet échec est normal."
        );
    }
    if let Some(error) = &outcome.result.environment_error {
        format!("{story}\n\n{error}")
    } else if stop.verdict == StageVerdict::Undecided {
        translate!(
            language,
            "{story}\n\nThe check could not decide, so this does not count against your program.\n\
             Try again:  {command}",
            "{story}\n\nLa vérification n'a pas pu conclure : ce n'est pas un échec de votre programme.\n\
             Réessayer :  {command}"
        )
    } else if outcome.is_next {
        translate!(
            language,
            "Stage {number} is next. For now, its check stops here:\n{summary}\n\n\
             Read stage {number}:     README.md, or {page}\n\
             See the details:  {command} --stage {number}\n\
             Get a hint:       archipel lab hint {name}",
            "Passez à l'étape {number}. Pour l'instant, sa vérification s'arrête ici :\n{summary}\n\n\
             Lire l'étape {number} :     README.md, ou {page}\n\
             Voir les détails :   {command} --stage {number}\n\
             Obtenir un indice :  archipel lab hint {name}"
        )
    } else {
        translate!(
            language,
            "{story}\n\n\
             Read stage {number}:    README.md, or {page}\n\
             Check it alone:  {command} --stage {number}\n\
             Get a hint:      archipel lab hint {name}",
            "{story}\n\n\
             Lire l'étape {number} :     README.md, ou {page}\n\
             La vérifier seule :  {command} --stage {number}\n\
             Obtenir un indice :  archipel lab hint {name}"
        )
    }
}
