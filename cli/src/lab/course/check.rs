//! `archipel lab check`: judges a learner's program. Submissions are checked by `grade`, and a lab's own definition by
//! `verify`.

use std::path::Path;

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    invocation::adapt,
    shell::quote,
};
use folder::Assignment;
use grading::{Class, Rubric};
use lab_check::StageOrder;
use labs::LabVerdict;
use node_tester::{language::Language, translate};
use projects::Project;

use super::{
    grade::{self, ClassOptions, Grading},
    once::CheckOnce,
    project_check, show, verify, watch,
};
use crate::lab::{
    play::PageOptions,
    terminal::{command_error, warn},
};

/// Check your solution to a lab or a project.
///
/// The check of a lab plays scripted scenes first, and then random runs with faults. A project has stages, which are
/// checked in order.
///
/// A failure is explained as a story. A program runs with your permissions: see `archipel docs lab-check` before you
/// check somebody else's program. For a folder or zip file of submissions, this command runs `archipel lab grade`. For
/// the folder that defines a lab, it runs `archipel lab verify`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "\
Examples:
  archipel lab check --lab raft-log ../raft-vote/main.py

In the folder of a lab, check once, or again after every save:
  archipel lab check
  archipel lab check --watch

Show the failure in the browser, or list what n1 received and did before it:
  archipel lab check --play
  archipel lab check --verbose --of n1

In the folder of a project, check one stage alone:
  archipel lab check --stage 2

Exit codes:
  0  everything has passed
  1  a scene or a run has failed, or a stage does not pass yet
  2  the command is wrong, or the interpreter is missing
  4  the checker could not decide, or the machine could not run the program")]
pub(crate) struct CheckOptions {
    /// Check again whenever a file in the folder is saved. Keyboard shortcuts show a hint, open the player or the
    /// debugger, and start the next lab.
    #[arg(long, conflicts_with_all = ["play", "json", "csv", "junit", "gradescope"])]
    watch: bool,
    /// Open the failure in the browser. If nothing fails, open the last scene or run.
    #[arg(long, conflicts_with = "json")]
    play: bool,
    #[command(flatten)]
    once: CheckOnce,
    #[command(flatten)]
    class: ClassOptions,
    #[command(flatten)]
    page: PageOptions,
}

pub(in crate::lab) fn run(options: &CheckOptions) -> CommandResult {
    let CheckOptions { once, class, page, .. } = options;
    let folder = once.folder();
    let language = once.language.get();
    if let Some(project) = folder.project(once.lab.as_deref()) {
        return check_project(options, project);
    }
    let shows_more = options.watch || options.play || once.trace.verbose;
    if once.lab.is_none() && folder.defines_a_lab() {
        if shows_more || once.json || class.has_reports() || !once.part.has_only_seeds() {
            let path = quote(&once.path.to_string_lossy());
            return Err(command_error(translate!(
                language,
                "{path} defines a lab, so the check accepts only --seeds and --lang. For the other options, check \
                 the folder that `archipel lab solution {path} --write FOLDER` writes.",
                "{path} définit un TP, dont la vérification n'accepte que --seeds et --lang. Pour les autres options, \
                 vérifiez le dossier créé par `archipel lab solution {path} --write DOSSIER`."
            )));
        }
        once.stages.refuse(language)?;
        return verify::verify(&once.path, once.part.seeds, language);
    }
    let lab = folder.lab(once.lab.as_deref(), language).map_err(command_error)?;
    once.stages.refuse(language)?;
    if folder.holds_submissions() && shows_more {
        return Err(command_error(translate!(
            language,
            "This is not a lab's folder: it contains no main.py, main.ts or main.go. --watch, --play and --verbose \
             work only in a lab's folder.",
            "Ce n'est pas le dossier d'un TP : il ne contient ni main.py, ni main.ts, ni main.go. --watch, --play \
             et --verbose ne fonctionnent que dans le dossier d'un TP."
        )));
    }
    if options.watch {
        return watch::run(once.clone(), page, Assignment::Lab(lab));
    }
    let grading = Grading::new(class, &once.part, once.plan(lab)?.into(), once.json)?;
    if folder.holds_submissions() {
        return grade::run_for_check(once, class, Assignment::Lab(lab));
    }
    class.check_reports_on(&folder, Assignment::Lab(lab), language)?;
    if (class.has_reports() || once.json) && once.path.is_dir() && !folder.has_lab_file() {
        warn_about_others(&once.path, language);
    }
    let mut plan = once.plan(lab)?;
    plan.plays_every_scene |= class.has_reports();
    let (check, grade) = once.run(plan)?;
    if class.has_reports() {
        grading.report_one(once.result(&check, &grade), &folder)?;
    }
    if options.play {
        return show::play(&check, &grade, once.command(), page);
    }
    Ok(match grade.verdict() {
        LabVerdict::Passed => Exit::Success,
        LabVerdict::Failed => Exit::CHECK_FAILED,
        LabVerdict::Undecided => Exit::Unknown,
    })
}

fn check_project(options: &CheckOptions, project: &'static Project) -> CommandResult {
    let CheckOptions { once, class, page, .. } = options;
    let folder = once.folder();
    let language = once.language.get();
    if options.play || once.trace.verbose {
        return Err(command_error(translate!(
            language,
            "--play and --verbose are for labs. In a project, print what you want to see, and check the stage \
             alone, as in `archipel lab check --stage 2`. A failure shows the last messages and what your program \
             printed.",
            "--play et --verbose sont réservés aux TP. Dans un projet, affichez ce que vous voulez voir, puis \
             vérifiez l'étape seule, comme avec `archipel lab check --stage 2`. Un échec montre les derniers messages \
             et ce que votre programme a affiché."
        )));
    }
    let grading = Grading::new(class, &once.part, Rubric::Project(project, language), once.json)?;
    if options.watch {
        return watch::run(once.clone(), page, Assignment::Project(project));
    }
    if folder.holds_submissions() {
        once.stages.refuse(language)?;
        return grade::run_for_check(once, class, Assignment::Project(project));
    }
    class.check_reports_on(&folder, Assignment::Project(project), language)?;
    let order = if class.has_reports() { StageOrder::Every } else { StageOrder::FromFirst };
    let result = project_check::run(once, project, order)?;
    let exit = match result.failure {
        _ if result.passed => Exit::Success,
        Some(_) => Exit::CHECK_FAILED,
        None => Exit::Unknown,
    };
    grading.report_one(result, &folder)?;
    Ok(exit)
}

/// A folder with a `main` file counts as one learner's folder. Warns if it also contains other programs, such as a
/// class's submissions.
fn warn_about_others(path: &Path, language: Language) {
    let layouts =
        Class::read(path, None, language).map(|class| class.layouts()).unwrap_or_default();
    if layouts.iter().map(|(_, count)| count).sum::<usize>() > 1 {
        warn(&adapt(language.choose([
            "This folder also contains other programs, which are not checked. `archipel lab grade` grades them all.",
            "Ce dossier contient d'autres programmes, qui ne sont pas vérifiés. `archipel lab grade` les corrige tous.",
        ])));
    }
}
