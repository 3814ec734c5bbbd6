//! Grades the submissions of a class.
//!
//! ```text
//!   folder or zip file ─▶ export ─▶ files ─▶ program ─▶ `archipel lab check --json` ─▶ reports
//!                         who has   read     find and   one process for each           CSV, JUnit
//!                         what      them     arrange    submission
//! ```
//! Each check is a process of its own, so it can be ended at its time limit whatever the submission does.

mod export;
mod files;
mod program;
mod reports;

use std::{
    env,
    fs::{self, File},
    io,
    num::NonZero,
    path::{MAIN_SEPARATOR, Path},
    process::{Command, Stdio},
    sync::{Mutex, PoisonError, mpsc},
    thread,
    time::{Duration, Instant},
};

use clap::Args;
use command::{
    duration::{self, DAY, SECOND},
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    table::{escape_line, print_json},
};
use labs::Plan;
use runner::ScratchFolder;
use serde_json::{Value, json};
use tester::{language::Language, translate};

use self::{
    export::Submission,
    files::{Content, Files, Item, Reader},
};
use super::{folder, text};

pub(super) const HEADING: &str = "Grading";
/// It leaves room for the following seeds, each of which must fit `--seed`.
const FIRST_SEED_MAX: u64 = 1_000_000_000;
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How submissions are graded.
#[derive(Args, Clone, Debug)]
pub(super) struct GradingOptions {
    #[command(flatten)]
    pub(super) reports: reports::ReportOptions,
    /// The number of submissions that are checked at the same time. Default: the number of processors.
    #[arg(long, value_name = "N", help_heading = HEADING)]
    jobs: Option<NonZero<usize>>,
    /// End the check of a submission after this time, and give it no score.
    #[arg(
        long,
        value_name = "DURATION",
        default_value = "30m",
        value_parser = duration::parser(SECOND, SECOND..=DAY),
        help_heading = HEADING
    )]
    timeout: Duration,
}

/// The grading of one folder or zip file.
pub(super) struct Grading<'a> {
    pub(super) options: &'a GradingOptions,
    pub(super) plan: Plan,
    /// The options of `archipel lab check` that give this plan.
    pub(super) arguments: Vec<String>,
    pub(super) wants_json: bool,
}

/// True if the path has submissions, and is no learner's own folder or program.
pub(super) fn has_submissions(path: &Path) -> bool {
    folder::has_submissions(path)
        || (path.is_file() && files::extension(&path.to_string_lossy()) == "zip")
}

/// Parses the value of `--first-seed`.
pub(super) fn first_seed(text: &str) -> Result<u32, String> {
    let seed = if text == "random" {
        Some(1 + host_io::random_u64() % FIRST_SEED_MAX)
    } else {
        text.parse().ok()
    };
    let seed = seed
        .filter(|seed| (1..=FIRST_SEED_MAX).contains(seed))
        .and_then(|seed| seed.try_into().ok());
    seed.ok_or_else(|| format!("write a number from 1 to {FIRST_SEED_MAX}, or `random`"))
}

/// Adds the field `score` to the result of a check.
pub(super) fn with_score(mut result: Value) -> Value {
    result["score"] = reports::score(&result).into();
    result
}

impl Grading<'_> {
    /// Checks all submissions, prints the results and writes the reports.
    pub(super) fn run(&self, path: &Path) -> CommandResult {
        let submissions = find(path, self.plan.language)
            .map_err(|error| CommandError::usage(escape_line(&error)))?;
        if let Some(first) =
            self.plan.seeds.as_ref().map(|seeds| *seeds.start()).filter(|first| *first > 1)
        {
            let notice = translate!(
                self.plan.language,
                "All submissions get the same seeds: --first-seed {first}",
                "Tous les rendus reçoivent les mêmes graines : --first-seed {first}"
            );
            eprintln!("{notice}");
        }
        let results = self.grade_all(&submissions);
        let (passed, total) =
            (results.iter().filter(|it| it["passed"] == true).count(), results.len());
        if self.wants_json {
            print_json(&results);
        } else {
            let unscored = results.iter().filter(|result| result["score"].is_null()).count();
            println!(
                "\n{}",
                translate!(
                    self.plan.language,
                    "{passed} of {total} submissions passed. Without a score: {unscored}.",
                    "Rendus réussis : {passed} sur {total}. Sans note : {unscored}."
                )
            );
        }
        self.options.reports.write(&results, &self.plan)?;
        Ok(if passed == total { Exit::Success } else { Exit::CHECK_FAILED })
    }

    /// Checks the submissions side by side, and prints their lines in order.
    fn grade_all(&self, submissions: &[Submission]) -> Vec<Value> {
        let jobs = self.options.jobs.or_else(|| thread::available_parallelism().ok());
        let (progress, waiting) =
            (Progress::new(false), Mutex::new(submissions.iter().enumerate()));
        let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
        let (sender, finished) = mpsc::channel();
        let mut results = vec![Value::Null; submissions.len()];
        thread::scope(|scope| {
            for sender in vec![sender; jobs.map_or(1, NonZero::get).min(submissions.len())] {
                scope.spawn(move || {
                    while let Some((index, submission)) = next() {
                        let _ = sender.send((index, self.grade(submission)));
                    }
                });
            }
            let (what, mut printed) = (self.plan.language.choose(["submissions", "rendus"]), 0);
            progress.show_count(0, submissions.len(), what);
            for (count, (index, result)) in finished.iter().enumerate() {
                results[index] = result;
                progress.clear();
                while let Some(result) =
                    results.get(printed).filter(|it| !it.is_null() && !self.wants_json)
                {
                    println!("{}", escape_line(&line(result, self.plan.language)));
                    printed += 1;
                }
                progress.show_count(count + 1, submissions.len(), what);
            }
        });
        progress.clear();
        results
    }

    /// The object of `--json` for one submission.
    fn grade(&self, submission: &Submission) -> Value {
        let failed = |error| json!({ "lab": self.plan.lab.name, "passed": false, "error": error });
        let mut result = self.find_and_check(submission).unwrap_or_else(failed);
        result["submission"] = submission.label.as_str().into();
        result["name"] = submission.name.as_str().into();
        result["id"] = submission.id.as_deref().into();
        result["late"] = submission.is_late.into();
        with_score(result)
    }

    fn find_and_check(&self, submission: &Submission) -> Result<Value, String> {
        let language = self.plan.language;
        let unusable = |error: io::Error| {
            translate!(
                language,
                "Its check cannot start: {error}.",
                "Sa vérification ne peut pas démarrer : {error}."
            )
        };
        let scratch = ScratchFolder::new().map_err(unusable)?;
        // Packages are too large to be copied.
        if let [Item { content: Content::Folder(own), .. }] = &submission.items[..]
            && own.join("node_modules").is_dir()
            && let Ok(main) = folder::main_file(own, language)
            && own.join("node.ts").is_file()
        {
            return self.check(&main, scratch.path()).map_err(unusable)?;
        }
        let Reader { mut files, links, .. } = Reader::read(&submission.items, language)?;
        let links = (!links.is_empty()).then(|| {
            let names = program::list(links.iter().map(String::as_str));
            translate!(
                language,
                "Links are not followed: {names}.",
                "Les liens ne sont pas suivis : {names}."
            )
        });
        let choice = program::choose(&mut files, self.plan.lab, language)
            .map_err(|error| links.iter().fold(error, |error, links| format!("{error} {links}")))?;
        let copy = scratch.path().join("submission");
        write_files(&copy, &files).map_err(unusable)?;
        let mut result = self
            .check(&copy.join(portable_name(&choice.path)), scratch.path())
            .map_err(unusable)??;
        let others = (!choice.others.is_empty()).then(|| {
            let names = program::list(choice.others.iter().map(String::as_str));
            translate!(
                language,
                "Other programs were not checked: {names}.",
                "D'autres programmes n'ont pas été vérifiés : {names}."
            )
        });
        result["program"] = choice.original.into();
        result["note"] = others.or(links).into();
        Ok(result)
    }

    /// Runs `archipel lab check`. The inner error says why that has given no result.
    fn check(&self, program: &Path, scratch: &Path) -> io::Result<Result<Value, String>> {
        let (language, [output, errors]) =
            (self.plan.language, ["output", "errors"].map(|name| scratch.join(name)));
        let mut command = Command::new(env::current_exe()?);
        command
            .args(["lab", "check", "--json", "--lang", language.tag()])
            .args(&self.arguments)
            .arg(program);
        // What a student has solved is not the teacher's progress.
        command.env("XDG_STATE_HOME", scratch).stdin(Stdio::null());
        let mut child =
            command.stdout(File::create(&output)?).stderr(File::create(&errors)?).spawn()?;
        let deadline = Instant::now() + self.options.timeout;
        let status = loop {
            if let Some(status) = child.try_wait()? {
                break status;
            }
            if Instant::now() > deadline {
                child.kill().and_then(|()| child.wait())?;
                let limit = duration::format(self.options.timeout);
                return Ok(Err(translate!(
                    language,
                    "Its check was ended after {limit}. --timeout allows more.",
                    "Sa vérification a été arrêtée après {limit}. --timeout en accorde plus."
                )));
            }
            thread::sleep(POLL_INTERVAL);
        };
        let result = serde_json::from_slice::<Value>(&fs::read(output)?).ok();
        let copy = format!("{}{MAIN_SEPARATOR}", scratch.join("submission").display());
        let errors = String::from_utf8_lossy(&fs::read(errors)?).replace(&copy, "");
        Ok(result.filter(|result| result["scenes"].is_object()).ok_or_else(|| {
            match errors.trim() {
                "" => translate!(
                    language,
                    "Its check has ended with {status}.",
                    "Sa vérification a fini par {status}."
                ),
                message => message.trim_start_matches("archipel: ").to_owned(),
            }
        }))
    }
}

/// The submissions in a folder or a zip file. There is at least one.
fn find(path: &Path, language: Language) -> Result<Vec<Submission>, String> {
    let shown = path.display();
    let (submissions, left_out) = if path.is_dir() {
        export::divide(
            files::list_folder(path, &[], None).map_err(|error| format!("{shown}: {error}."))?,
        )
    } else {
        let label = path.file_name().unwrap_or_default().to_string_lossy();
        export::divide_archive(files::list_export(path, language)?, &label)
    };
    if submissions.is_empty() {
        return Err(translate!(
            language,
            "{shown} has no main.py, main.ts or main.js, and no submissions.",
            "{shown} ne contient ni main.py, ni main.ts, ni main.js, ni rendus."
        ));
    }
    if !left_out.is_empty() {
        let names = left_out.join(", ");
        let notice = translate!(language, "Not graded: {names}.", "Fichiers ignorés : {names}.");
        eprintln!("{}", escape_line(&notice));
    }
    Ok(submissions)
}

/// On Windows, a part with a colon would name a drive or a stream, and the other characters are not allowed.
fn portable_name(name: &str) -> String {
    name.replace([':', '*', '?', '"', '<', '>', '|'], "_")
}

fn write_files(folder: &Path, files: &Files) -> io::Result<()> {
    files.iter().try_for_each(|(name, bytes)| {
        let path = folder.join(portable_name(name));
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, bytes)
    })
}

/// The verdict, the score, the name, and the first failure or the note.
fn line(result: &Value, language: Language) -> String {
    let verdict = match result["score"].as_u64() {
        Some(score) => {
            format!("{:<6} {score:>3}", text::verdict(result["passed"] == true, language))
        }
        None => format!("{:<10}", "?"),
    };
    let failure = result["failure"]["rule"].as_str().map(|rule| {
        let (passed, total) = (&result["scenes"]["passed"], &result["scenes"]["total"]);
        translate!(
            language,
            "{passed} of {total} scenes passed; breaks `{rule}`.",
            "Scènes réussies : {passed} sur {total} ; viole `{rule}`."
        )
    });
    let details: Vec<&str> = failure.as_deref().into_iter().chain(reports::note(result)).collect();
    let name = result["name"].as_str().unwrap_or_default();
    format!("{verdict}  {name:<24}  {}", details.join(" ")).trim_end().to_owned()
}
