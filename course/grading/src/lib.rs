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
mod row;

use std::{
    fs::{self, File},
    io,
    path::{MAIN_SEPARATOR, Path, PathBuf},
    process::{Command, Stdio},
    sync::{Mutex, PoisonError, mpsc},
    thread,
    time::{Duration, Instant},
};

use checking::{CheckResult, OnStatus, Status};
use folder::LearnerFolder;
use labs::Plan;
pub use reports::{TextRules, gradebook, junit};
pub use row::Row;
use runner::ScratchFolder;
use tester::{language::Language, translate};

use crate::{
    export::Submission,
    files::{Content, Files, Item, Reader},
};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How submissions are checked.
#[derive(Debug)]
pub struct Grader {
    /// The scenes and seeds.
    pub plan: Plan,
    /// The program `archipel`.
    pub checker: PathBuf,
    /// With these arguments and a path, it checks a program by that plan and prints a [`CheckResult`].
    pub arguments: Vec<String>,
    /// The number of submissions that are checked at the same time.
    pub jobs: usize,
    /// The time after which a check is ended, and the same in words.
    pub timeout: (Duration, String),
}

/// What a teacher's folder or zip file holds.
#[derive(Debug)]
pub struct Class {
    submissions: Vec<Submission>,
    /// The files that belong to no submission.
    pub left_out: Vec<String>,
}

impl Grader {
    /// Checks the submissions side by side, and passes their rows to `on_row` in order.
    pub fn grade(
        &self,
        class: &Class,
        on_status: OnStatus<'_>,
        mut on_row: impl FnMut(&Row),
    ) -> Vec<Row> {
        let (total, waiting) =
            (class.submissions.len(), Mutex::new(class.submissions.iter().enumerate()));
        let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
        let (sender, finished) = mpsc::channel();
        let mut rows = vec![None; total];
        thread::scope(|scope| {
            for sender in vec![sender; self.jobs.min(total)] {
                scope.spawn(move || {
                    while let Some((index, submission)) = next() {
                        let _ = sender.send((index, self.row(submission)));
                    }
                });
            }
            let (what, mut told) = (self.plan.language.choose(["submissions", "rendus"]), 0);
            on_status(Status::Count(0, total, what));
            for (count, (index, row)) in finished.iter().enumerate() {
                rows[index] = Some(row);
                while let Some(Some(row)) = rows.get(told) {
                    on_row(row);
                    told += 1;
                }
                on_status(Status::Count(count + 1, total, what));
            }
        });
        on_status(Status::Idle);
        rows.into_iter().flatten().collect()
    }

    fn row(&self, submission: &Submission) -> Row {
        let row = self.find_and_check(submission);
        let Submission { label, name, id, is_late, .. } = submission.clone();
        let row = row.unwrap_or_else(|error| Row::unchecked(&self.plan.lab.name, error));
        Row { submission: label, name, id, late: Some(is_late), ..row }
    }

    fn find_and_check(&self, submission: &Submission) -> Result<Row, String> {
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
            && let Ok(main) = LearnerFolder::new(own).main(language)
            && own.join("node.ts").is_file()
        {
            return self.check(&main, scratch.path()).map_err(unusable)?.map(Row::of);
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
        let result = self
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
        Ok(Row { program: Some(choice.original), note: others.or(links), ..Row::of(result) })
    }

    /// Runs `archipel lab check`. The inner error says why that has given no result.
    fn check(&self, program: &Path, scratch: &Path) -> io::Result<Result<CheckResult, String>> {
        let (language, [output, errors]) =
            (self.plan.language, ["output", "errors"].map(|name| scratch.join(name)));
        let mut command = Command::new(&self.checker);
        command.args(&self.arguments).arg(program);
        // What a student has solved is not the teacher's progress.
        command.env("XDG_STATE_HOME", scratch).stdin(Stdio::null());
        let mut child =
            command.stdout(File::create(&output)?).stderr(File::create(&errors)?).spawn()?;
        let deadline = Instant::now() + self.timeout.0;
        let status = loop {
            if let Some(status) = child.try_wait()? {
                break status;
            }
            if Instant::now() > deadline {
                child.kill().and_then(|()| child.wait())?;
                let limit = &self.timeout.1;
                return Ok(Err(translate!(
                    language,
                    "Its check was ended after {limit}. --timeout allows more.",
                    "Sa vérification a été arrêtée après {limit}. --timeout en accorde plus."
                )));
            }
            thread::sleep(POLL_INTERVAL);
        };
        let result = serde_json::from_slice(&fs::read(output)?).ok();
        let copy = format!("{}{MAIN_SEPARATOR}", scratch.join("submission").display());
        let errors = String::from_utf8_lossy(&fs::read(errors)?).replace(&copy, "");
        Ok(result.ok_or_else(|| match errors.trim() {
            "" => translate!(
                language,
                "Its check has ended with {status}.",
                "Sa vérification a fini par {status}."
            ),
            message => message.trim_start_matches("archipel: ").to_owned(),
        }))
    }
}

impl Class {
    /// Finds the submissions in a folder or a zip file.
    ///
    /// # Errors
    /// If it cannot be read, or has none.
    pub fn read(path: &Path, language: Language) -> Result<Self, String> {
        let shown = path.display();
        let (submissions, left_out) = if path.is_dir() {
            export::divide(
                files::list_folder(path, &[], None)
                    .map_err(|error| format!("{shown}: {error}."))?,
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
        Ok(Self { submissions, left_out })
    }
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
