//! `archipel lab verify`: checks the folder that defines a lab or a project.

use std::{
    num::NonZero,
    path::{Path, PathBuf},
};

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    table::{escape_line, escape_lines},
};
use folder::{CourseResult, LearnerFolder, definition};
use lab_check::{Finding, ProjectVerification, Verification};
use node_tester::{language::Language, translate};

use super::{LanguageOption, project_check, text};
use crate::lab::terminal::{command_error, status_line, warn};

/// Check a lab or a project that you have written or changed.
///
/// Its solutions must pass, and its starters and wrong solutions must fail as its folder says. See `archipel docs
/// write-a-lab`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab verify ./extra-lab

Exit codes:
  0  each program passes or fails as expected
  1  a program does not behave as expected
  2  the command or a file of the lab is wrong, or the interpreter is missing
  4  the machine could not run a program")]
pub(crate) struct VerifyOptions {
    /// The folder of the lab or the project, which contains a manifest.toml.
    #[arg(value_name = "FOLDER", default_value = ".")]
    path: PathBuf,
    /// The number of random runs. Each lab has its own default.
    #[arg(long, value_name = "N")]
    seeds: Option<NonZero<u32>>,
    #[command(flatten)]
    language: LanguageOption,
}

pub(in crate::lab) fn run(options: &VerifyOptions) -> CommandResult {
    verify(&options.path, options.seeds, options.language.get())
}

pub(super) fn verify(
    path: &Path,
    seeds: Option<NonZero<u32>>,
    language: Language,
) -> CommandResult {
    let status = status_line(false);
    if definition::defines_a_project(path) {
        let verification = ProjectVerification::new(path, language).map_err(command_error)?;
        let heading = project_check::heading(&verification.project, language);
        return print(&heading, &verification.notices, verification.run(&status), language);
    }
    let named = path.to_str().and_then(definition::find_project);
    if let Some(name) =
        named.or_else(|| LearnerFolder::at(path).project(None)).map(|project| &project.name)
    {
        return Err(command_error(translate!(
            language,
            "To check your server, run `archipel lab check` in its folder. `verify` is for the folder that defines \
             the project: course/projects/{name} in archipel's source code.",
            "Pour vérifier votre serveur, lancez `archipel lab check` dans son dossier. `verify` s'applique au \
             dossier qui définit le projet : course/projects/{name}, dans les sources d'archipel."
        )));
    }
    let verification = Verification::new(path, seeds, language).map_err(command_error)?;
    print(
        &verification.plan.lab.heading(language),
        &verification.notices,
        verification.run(&status),
        language,
    )
}

fn print(
    heading: &str,
    notices: &[String],
    findings: impl Iterator<Item = CourseResult<Finding>>,
    language: Language,
) -> CommandResult {
    println!("{}\n", escape_line(heading));
    notices.iter().for_each(|notice| warn(notice));
    let mut exit = Exit::Success;
    for finding in findings {
        let Finding { summary, fault } = finding.map_err(command_error)?;
        println!("  {:<6}  {}", text::verdict(fault.is_none(), language), escape_line(&summary));
        if let Some(fault) = fault {
            println!("\n{}\n", escape_lines(&fault));
            exit = Exit::CHECK_FAILED;
        }
    }
    Ok(exit)
}
