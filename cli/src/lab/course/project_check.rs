//! One check of a project: its options, a line for each stage, and what to do next.

use std::path::PathBuf;

use checking::{CheckResult, ProjectCheck, ProjectOutcome};
use clap::Args;
use command::{
    exit::CommandResult,
    invocation::adapt,
    table::{escape_line, print_json},
};
use folder::LearnerFolder;
use projects::Project;
use serde_json::json;
use tester::{language::Language, translate};

use super::{once::CheckOnce, text};
use crate::lab::terminal::{command_error, progress_file, say, status_line};

const HEADING: &str = "Projects";

#[derive(Args, Clone, Debug)]
pub(super) struct StageOptions {
    /// Check only the stage with this number or name.
    #[arg(long, value_name = "STAGE", conflicts_with_all = ["csv", "junit"], help_heading = HEADING)]
    stage: Option<String>,
    /// A classmate's folder of pet-shop, whose program takes part in the last stage. It runs with your rights.
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["csv", "junit"], help_heading = HEADING)]
    partner: Option<PathBuf>,
}

impl StageOptions {
    /// Fails if one of them is given for anything but a learner's folder of a project.
    pub(super) fn refuse(&self, language: Language) -> CommandResult<()> {
        if self.stage.is_none() && self.partner.is_none() {
            return Ok(());
        }
        Err(command_error(translate!(
            language,
            "--stage and --partner are for your folder of a project. A lab has --scene and --node instead.",
            "--stage et --partner s'emploient dans votre dossier d'un projet. Pour un TP, utilisez --scene et --node."
        )))
    }
}

/// Its name and title in one line.
pub(super) fn heading(project: &Project, language: Language) -> String {
    let (name, title) = (&project.name, project.title.get(language));
    translate!(language, "Project {name}: {title}", "Projet {name} : {title}")
}

/// Checks the server once, and prints the result.
pub(super) fn run(once: &CheckOnce, project: &'static Project) -> CommandResult<CheckResult> {
    let (StageOptions { stage, partner }, language) = (&once.stages, once.language.get());
    let classmate = partner.as_deref().map(LearnerFolder::at);
    let check =
        ProjectCheck::new(project, once.folder(), stage.as_deref(), classmate.as_ref(), language);
    let check = check.map_err(command_error)?;
    if once.json {
        let ProjectOutcome { mut result, .. } = check.run(&progress_file(), &|_| {}, |_| {});
        result.failure.iter_mut().for_each(|failure| failure.command = adapt(&failure.command));
        let mut printed = json!(result);
        printed["program"] = check.program.into();
        print_json(&printed);
        return Ok(result);
    }
    let (heading, program) = (heading(project, language), escape_line(&check.program));
    println!(
        "{heading}\n{}\n",
        translate!(language, "Program: {program}", "Programme : {program}")
    );
    let print_stage = |index: usize, state: &str| {
        println!("  {state:<8}  {}. {}", index + 1, project.stages[index].title.get(language));
    };
    let outcome = check.run(&progress_file(), &status_line(false), |index| {
        print_stage(index, text::verdict(true, language));
    });
    if let Some((index, _)) = outcome.stop {
        let state = match outcome.result.failure {
            _ if outcome.is_next => language.choose(["next", "à faire"]),
            Some(_) => text::verdict(false, language),
            None => "?",
        };
        print_stage(index, state);
        (index + 1..project.stages.len())
            .filter(|_| check.only.is_none())
            .for_each(|later| print_stage(later, "-"));
    }
    let mut arguments = once.arguments();
    arguments.extend(
        partner.iter().flat_map(|path| ["--partner".to_owned(), path.display().to_string()]),
    );
    let command = text::check_command(&arguments);
    say(&format!("\n{}", conclusion(&check, &outcome, &once.folder(), &command)));
    Ok(outcome.result)
}

/// What has happened, and the commands that help. `command` repeats the whole check.
fn conclusion(
    check: &ProjectCheck,
    outcome: &ProjectOutcome,
    folder: &LearnerFolder,
    command: &str,
) -> String {
    let ProjectCheck { project, language, .. } = *check;
    let (name, page) = (&project.name, book::project_page(project).how_to_read());
    let Some((index, stop)) = &outcome.stop else {
        // The book has no Dockerfile for Go.
        let readme = folder.file("README.md");
        let is_in_readme =
            folder.code_language().is_some_and(|it| !it.is_in_book()) && readme.is_file();
        let page = if is_in_readme { readme.display().to_string() } else { page };
        return match check.only {
            Some(_) => translate!(
                language,
                "This stage passes.\nCheck all stages:  {command}",
                "Cette étape est réussie.\nVérifier toutes les étapes :  {command}"
            ),
            None => translate!(
                language,
                "You have passed all stages of {name}. The end of its page shows how to run your server with Docker \
                 Compose:\n  {page}",
                "Vous avez réussi toutes les étapes de {name}. La fin de sa page montre comment lancer votre serveur \
                 avec Docker Compose :\n  {page}"
            ),
        };
    };
    let (number, summary, story) = (index + 1, &stop.summary, stop.story.trim_end());
    if let Some(error) = &outcome.result.environment_error {
        format!("{story}\n\n{error}")
    } else if outcome.result.failure.is_none() {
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
