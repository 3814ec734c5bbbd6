//! `archipel lab grade`: grades the submissions of a class.

use std::{
    env,
    fs::{self, File},
    io,
    num::NonZero,
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use checking::{CheckResult, Status};
use clap::Args;
use command::{
    duration::{self, DAY, SECOND},
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
    table::{escape_line, escape_lines, print_json},
};
use folder::definition;
use grading::{Class, Grader, Row, TextRules};
use labs::Plan;
use tester::{language::Language, translate};

use super::{LanguageOption, part::PartOptions, text};
use crate::lab::terminal::{command_error, status_line, warn};

const HEADING: &str = "Grading";
const TEXT_RULES: TextRules = TextRules { escape: escape_lines, adapt };

/// Grade the submissions of a class.
///
/// A submission runs with your rights. `archipel learn teachers` shows how to use a container, and `archipel docs
/// course-labs` has the details.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab grade --lab pay-once --first-seed random --csv grades.csv submissions.zip

Exit codes:
  0  all submissions have passed
  1  one has failed, or has no score
  2  the command or a file is wrong")]
pub(crate) struct GradeOptions {
    /// A folder or a zip file with the submissions.
    #[arg(value_name = "PATH")]
    path: PathBuf,
    /// The name, number or folder of the lab.
    #[arg(long, value_name = "LAB")]
    lab: String,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    language: LanguageOption,
    #[command(flatten)]
    class: ClassOptions,
    #[command(flatten)]
    part: PartOptions,
}

/// The options that `archipel lab check` has too.
#[derive(Args, Clone, Debug)]
pub(super) struct ClassOptions {
    /// Write a gradebook for a spreadsheet to this file.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    csv: Option<PathBuf>,
    /// Write a JUnit report for CI and autograders to this file.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    junit: Option<PathBuf>,
    /// The number of submissions that are checked at the same time. Default: the number of processors.
    #[arg(long, value_name = "N", help_heading = HEADING)]
    jobs: Option<NonZero<usize>>,
    /// End the check of a submission after this time, and give it no score.
    #[arg(long, value_name = "DURATION", default_value = "30m", help_heading = HEADING,
        value_parser = duration::parser(SECOND, SECOND..=DAY))]
    timeout: Duration,
}

impl ClassOptions {
    pub(super) const fn has_reports(&self) -> bool {
        self.csv.is_some() || self.junit.is_some()
    }
}

pub(in crate::lab) fn run(options: &GradeOptions) -> CommandResult {
    let language = options.language.get();
    let plan = definition::find(&options.lab, Path::new("."), language)
        .and_then(|lab| options.part.plan(lab, language))
        .map_err(command_error)?;
    Grading::new(&options.class, &options.part, plan, options.json)?.grade_class(&options.path)
}

/// A grader, and where its results go.
pub(super) struct Grading<'a> {
    options: &'a ClassOptions,
    grader: Grader,
    first_seed: Option<u32>,
    wants_json: bool,
}

impl<'a> Grading<'a> {
    /// Fails if a report could not be written afterwards.
    pub(super) fn new(
        options: &'a ClassOptions,
        part: &PartOptions,
        plan: Plan,
        wants_json: bool,
    ) -> CommandResult<Self> {
        options.csv.iter().chain(&options.junit).try_for_each(|path| check_writable(path))?;
        let start =
            ["lab", "check", "--json", "--lang", plan.language.tag(), "--lab", &plan.lab.argument];
        let jobs = options.jobs.or_else(|| thread::available_parallelism().ok());
        let grader = Grader {
            checker: env::current_exe().unwrap_or_else(|_| "archipel".into()),
            arguments: start.map(str::to_owned).into_iter().chain(part.arguments()).collect(),
            plan,
            jobs: jobs.map_or(1, NonZero::get),
            timeout: (options.timeout, duration::format(options.timeout)),
        };
        Ok(Self { options, grader, first_seed: part.first_seed, wants_json })
    }

    /// Checks all submissions, prints the results and writes the reports.
    pub(super) fn grade_class(&self, path: &Path) -> CommandResult {
        let language = self.grader.plan.language;
        let class = Class::read(path, language).map_err(command_error)?;
        if !class.left_out.is_empty() {
            let names = class.left_out.join(", ");
            warn(&translate!(language, "Not graded: {names}.", "Fichiers ignorés : {names}."));
        }
        if let Some(first) = self.first_seed.filter(|first| *first > 1) {
            warn(&translate!(
                language,
                "All submissions get the same seeds: --first-seed {first}",
                "Tous les rendus reçoivent les mêmes graines : --first-seed {first}"
            ));
        }
        let status = status_line(false);
        let rows = self.grader.grade(&class, &status, |row| {
            if !self.wants_json {
                status(Status::Idle);
                println!("{}", escape_line(&line(row, language)));
            }
        });
        let (passed, total) = (rows.iter().filter(|row| row.has_passed()).count(), rows.len());
        let unscored = rows.iter().filter(|row| row.score.is_none()).count();
        if self.wants_json {
            print_json(&rows);
        } else {
            let summary = translate!(
                language,
                "{passed} of {total} submissions passed. Without a score: {unscored}.",
                "Rendus réussis : {passed} sur {total}. Sans note : {unscored}."
            );
            println!("\n{summary}");
        }
        self.write_reports(&rows)?;
        Ok(if passed == total { Exit::Success } else { Exit::CHECK_FAILED })
    }

    /// Writes the reports on a single program, if any are wanted.
    pub(super) fn report_one(&self, result: CheckResult) -> CommandResult<()> {
        self.write_reports(&[Row::of(result)])
    }

    fn write_reports(&self, rows: &[Row]) -> CommandResult<()> {
        let plan = &self.grader.plan;
        if let Some(path) = &self.options.csv {
            write(path, &grading::gradebook(rows, plan.language, TEXT_RULES))?;
        }
        if let Some(path) = &self.options.junit {
            write(path, &grading::junit(rows, plan, TEXT_RULES))?;
        }
        Ok(())
    }
}

/// Fails if a file cannot be written, as while Excel has it open. Nothing is changed.
fn check_writable(path: &Path) -> CommandResult<()> {
    let is_new = !path.exists();
    File::options().append(true).create(true).open(path).map_err(cannot_write(path))?;
    if is_new { fs::remove_file(path).map_err(cannot_write(path)) } else { Ok(()) }
}

fn write(path: &Path, text: &str) -> CommandResult<()> {
    fs::write(path, text).map_err(cannot_write(path))
}

fn cannot_write(path: &Path) -> impl Fn(io::Error) -> CommandError {
    move |error| {
        let message = format!("{} cannot be written: {error}.", path.display());
        CommandError::from_io_error(&error, escape_line(&message))
    }
}

/// The verdict, the score, the name, the first failure and the note.
fn line(row: &Row, language: Language) -> String {
    let verdict = match row.score {
        Some(score) => format!("{:<6} {score:>3}", text::verdict(row.has_passed(), language)),
        None => format!("{:<10}", "?"),
    };
    let failure = row.result().and_then(|CheckResult { scenes, failure, .. }| {
        let (passed, total, rule) = (scenes.passed, scenes.total, &failure.as_ref()?.rule);
        Some(translate!(
            language,
            "{passed} of {total} scenes passed; breaks `{rule}`.",
            "Scènes réussies : {passed} sur {total} ; viole `{rule}`."
        ))
    });
    let details: Vec<String> = failure.into_iter().chain(row.remarks()).collect();
    format!("{verdict}  {:<24}  {}", row.name, details.join(" ")).trim_end().to_owned()
}
