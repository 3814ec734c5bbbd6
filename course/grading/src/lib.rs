//! Grades the submissions of a class. `docs/teach/grading.md` is the manual.
//!
//! ```text
//!   folder or zip file ─▶ class ─▶ files ─▶ program ─▶ checker ─▶ score ─▶ Row ─▶ reports      CSV, JUnit
//!                         who has  read     choose     a process  beyond the   └─▶ worksheet    Moodle, Canvas
//!                         what     them     one        for each   starter
//! ```
//! `journal` keeps finished checks for a resumed run, `partners` adds the row of a second author, and `term` joins the
//! rows of several labs. `gradescope` and `autograder` are for grading on other people's machines.
//!
//! **Invariant:** every file of the input belongs to a row or to [`Class::left_out`], and a row whose score is in
//! doubt has none, or says why.

mod autograder;
mod checker;
mod class;
mod csv;
mod feedback;
mod files;
mod gradescope;
mod journal;
mod names;
mod partners;
mod platforms;
mod program;
mod published;
mod reports;
mod row;
mod rubric;
mod score;
mod term;
mod worksheet;
mod zip;

use std::{
    fs,
    sync::{Mutex, PoisonError, mpsc},
    thread,
};

pub use autograder::{LinuxPackage, github_workflow, gradescope_autograder};
pub use checker::Checker;
pub use class::{Class, HAND_INS_INDEX, Layout};
pub use files::is_clutter;
use folder::{LearnerFolder, text::decode};
pub use gradescope::gradescope_results;
pub use journal::Journal;
use lab_check::{CheckResult, OnStatus, Status};
pub use names::name_key;
use node_tester::translate;
pub use reports::{gradebook, junit};
pub use row::Row;
pub use rubric::Rubric;
pub use term::{GradedAssignment, Term};
pub use worksheet::{Filled, Worksheet};
pub use zip::ZipWriter;

use crate::{
    checker::NoResult,
    class::Submission,
    files::{Files, Reader},
    program::Choice,
    score::{Origin, Scorer},
};

/// How texts are prepared for the teacher. The command line supplies these functions.
#[derive(Clone, Copy, Debug)]
pub struct TextRules {
    /// Escapes control characters, except line ends.
    pub escape: fn(&str) -> String,
    /// Rewrites commands as this user has to type them.
    pub adapt: fn(&str) -> String,
    /// Makes a text one word of a command.
    pub quote: fn(&str) -> String,
}

/// Checks programs by one rubric, and gives them scores.
#[derive(Debug)]
pub struct Grader {
    scorer: Scorer,
    checker: Checker,
    rules: TextRules,
}

impl Grader {
    /// The checker must follow the rubric, and play every scene.
    #[must_use]
    pub fn new(rubric: Rubric, checker: Checker, rules: TextRules) -> Self {
        Self { scorer: Scorer::new(rubric), checker, rules }
    }

    /// What gives points.
    #[must_use]
    pub const fn rubric(&self) -> &Rubric {
        &self.scorer.rubric
    }

    /// The row for a program that has been checked in its own folder, with every scene.
    #[must_use]
    pub fn score(&self, result: CheckResult, folder: &LearnerFolder) -> Row {
        let assignment = self.rubric().assignment();
        let language = self.rubric().language();
        let origin = Origin::of(assignment, folder.code_language(), &folder.text());
        let mut row = self
            .scorer
            .row(result, origin)
            .unwrap_or_else(|error| Row::unchecked(assignment, error));
        let main = folder.main(language).ok();
        let read = |name: &str| Some(decode(&fs::read(main.as_ref()?.with_file_name(name)).ok()?));
        if published::is_published(assignment, origin, &folder.text(), read) {
            row.add_note(language.choose(published::NOTE));
        }
        Row { program: main.map(|main| main.display().to_string()), ..row }
    }

    /// Checks so many submissions at a time, and passes a row for each author to `on_row`, in order. Partners
    /// without a submission of their own come last.
    pub fn grade(
        &self,
        class: &Class,
        jobs: usize,
        journal: &Journal,
        on_status: OnStatus<'_>,
        mut on_row: impl FnMut(&Row),
    ) -> Vec<Row> {
        let submissions = &class.submissions;
        let mut rows = Vec::new();
        let mut results = vec![None; submissions.len()];
        let mut told = 0;
        let what = self.rubric().language().choose(["submissions", "rendus"]);
        let mut record = |index: usize, row: Row| {
            results[index] = Some(row);
            while let Some(Some(row)) = results.get(told) {
                for mut row in submissions[told].rows(row) {
                    partners::keep_partners(&mut row, self.rubric().language());
                    on_row(&row);
                    rows.push(row);
                }
                told += 1;
            }
            on_status(Status::Count(results.iter().flatten().count(), results.len(), what));
        };
        on_status(Status::Count(0, submissions.len(), what));
        let waiting = Mutex::new(submissions.iter().enumerate());
        let mut disturbed = Vec::new();
        let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
        let (sender, finished) = mpsc::channel();
        let jobs = jobs.min(submissions.len());
        thread::scope(|scope| {
            for sender in vec![sender; jobs] {
                scope.spawn(move || {
                    while let Some((index, submission)) = next() {
                        let _ = sender.send((index, self.check(submission, class, journal)));
                    }
                });
            }
            for (index, row) in finished {
                match row {
                    Err(_) if jobs > 1 => disturbed.push(index),
                    Ok(row) | Err(row) => record(index, *row),
                }
            }
        });
        // Another submission may have used up the disk or the memory, so these get the machine for themselves.
        for index in disturbed {
            let (Ok(row) | Err(row)) = self.check(&submissions[index], class, journal);
            record(index, *row);
        }
        on_status(Status::Idle);
        for row in partners::partner_rows(&mut rows, self.rubric().language()) {
            on_row(&row);
            rows.push(row);
        }
        rows
    }

    /// The row is an error if the machine may be why it has no score.
    fn check(
        &self,
        submission: &Submission,
        class: &Class,
        journal: &Journal,
    ) -> Result<Box<Row>, Box<Row>> {
        let assignment = self.rubric().assignment();
        let language = self.rubric().language();
        let Reader { mut files, links, .. } = match Reader::read(&submission.items, language) {
            Ok(reader) => reader,
            Err(error) => return Ok(Row::unchecked(assignment, error).into()),
        };
        let names = program::list(links.iter().map(String::as_str));
        let links = (!links.is_empty()).then(|| {
            translate!(
                language,
                "Links are not followed: {names}.",
                "Les liens ne sont pas suivis : {names}."
            )
        });
        if class.mixes_assignments && program::has_only_other_labs(&files, assignment) {
            let error = language.choose([
                "It has programs only for other labs.",
                "Il ne contient que d'autres TP.",
            ]);
            let row = Row::unchecked(assignment, error.to_owned());
            return Ok(Row { is_missing: true, score: Some(0), ..row }.into());
        }
        let choice = match program::choose(&mut files, assignment, language) {
            Ok(choice) => choice,
            Err(error) => {
                let error = links.iter().fold(error, |error, links| format!("{error} {links}"));
                return Ok(Row::unchecked(assignment, error).into());
            }
        };
        let row = self.check_or_recall(submission, &files, &choice, journal).and_then(|result| {
            let result = self.with_file_in_command(result, &choice);
            self.scorer.row(result, choice.origin).map_err(NoResult::Machine)
        });
        let complete = |mut row: Row| {
            row.program = Some(choice.original.clone());
            if submission.can_name_partner() {
                row.named_authors = partners::named_authors(&files, &choice.path);
            }
            choice.notes.iter().chain(&links).for_each(|note| row.add_note(note));
            Box::new(row)
        };
        match row {
            // A project runs in real time, so the other checks may have slowed it down.
            Ok(row)
                if row.result().is_some_and(|it| it.stages.is_some() && it.undecided.is_some()) =>
            {
                Err(complete(row))
            }
            Ok(row) => Ok(complete(row)),
            Err(NoResult::Limit(error)) => Ok(complete(Row::unchecked(assignment, error))),
            Err(NoResult::Machine(error)) => Err(complete(Row::unchecked(assignment, error))),
        }
    }

    /// Runs the check, unless an interrupted run has finished it.
    fn check_or_recall(
        &self,
        submission: &Submission,
        files: &Files,
        choice: &Choice,
        journal: &Journal,
    ) -> Result<CheckResult, NoResult> {
        let rubric = self.rubric();
        let check = || self.checker.check(submission, files, choice, rubric);
        let Ok(definition) = files::read_definition(rubric.assignment(), rubric.language()) else {
            // Without the lab's files, a change to the lab would go unnoticed.
            return check();
        };
        let key = journal::key(&self.checker.arguments, &definition, files, &choice.path);
        match journal.find(&key) {
            Some(result) => Ok(result),
            None => check().inspect(|result| journal.record(key, result)),
        }
    }

    /// Without the name of the file, the command would check the `main` beside it.
    fn with_file_in_command(&self, mut result: CheckResult, choice: &Choice) -> CheckResult {
        if let Some(failure) = result.failure.as_mut()
            && choice.is_beside_main
        {
            let name = choice.original.rsplit('/').next().unwrap_or_default();
            failure.command += &format!(" {}", (self.rules.quote)(&format!("./{name}")));
        }
        result
    }
}
