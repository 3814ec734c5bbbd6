//! `archipel lab verify`: checks the folder that defines a lab.

use std::{
    num::NonZero,
    path::{Path, PathBuf},
};

use checking::{Finding, Verification};
use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    table::{escape_line, escape_lines},
};
use tester::language::Language;

use super::{LanguageOption, text};
use crate::lab::terminal::{command_error, status_line, warn};

/// Check a lab that you have written or changed.
///
/// Its solutions must pass, and its starters and wrong solutions must fail as its folder says. See `archipel docs
/// write-a-lab`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab verify ./extra-lab

Exit codes:
  0  each program does what it must
  1  one does not
  2  the command or a file of the lab is wrong, or the interpreter is missing
  4  the machine could not run a program")]
pub(crate) struct VerifyOptions {
    /// The folder of the lab, which has a manifest.toml.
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
    let verification = Verification::new(path, seeds, language).map_err(command_error)?;
    println!("{}\n", escape_line(&verification.plan.lab.heading(language)));
    verification.notices.iter().for_each(|notice| warn(notice));
    let mut exit = Exit::Success;
    for finding in verification.run(&status_line(false)) {
        let Finding { summary, fault } = finding.map_err(command_error)?;
        println!("  {:<6}  {}", text::verdict(fault.is_none(), language), escape_line(&summary));
        if let Some(fault) = fault {
            println!("\n{}\n", escape_lines(&fault));
            exit = Exit::CHECK_FAILED;
        }
    }
    Ok(exit)
}
