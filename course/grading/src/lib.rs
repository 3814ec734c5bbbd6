//! Grades the submissions of a class. `docs/teach/grading.md` is the manual.
//!
//! ```text
//!   folder or zip file ─▶ class ─▶ files ─▶ program ─▶ checker ─▶ score ─▶ Row ─▶ reports      CSV, JUnit
//!                         who has  read     choose     a process  beyond the   └─▶ worksheet    Moodle, Canvas
//!                         what     them     one        for each   starter
//! ```
//! `sandbox` decides what a submission may use, `journal` keeps the seeds and the finished checks of a gradebook,
//! `partners` adds the row of a second author, and `term` joins the rows of several labs. `gradescope` and `autograder`
//! are for grading on other people's machines.
//!
//! **Invariant:** every input file belongs to a row or to [`Class::left_out`]. If a score is in doubt, the row either
//! has no score or explains the doubt in a note.

mod autograder;
mod checker;
mod class;
mod copy;
mod csv;
mod elf;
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
mod sandbox;
mod score;
mod stamps;
mod term;
mod time;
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
pub use files::{definition_folder, is_clutter, is_program_or_zip};
use folder::{LearnerFolder, text::decode};
pub use gradescope::{gradescope_results, is_gradescope_results};
pub use journal::Journal;
use lab_check::{CheckResult, OnStatus, Status};
pub use names::name_key;
use node_tester::translate;
pub use reports::{gradebook, have_same_junit_head, is_gradebook, is_junit, junit};
pub use row::Row;
pub use rubric::Rubric;
pub use sandbox::Sandbox;
pub use term::{GradedAssignment, Term};
pub use time::Deadline;
pub use worksheet::{Filled, Worksheet};
pub use zip::ZipWriter;

use crate::{
    checker::{Checked, Job, NoResult},
    class::Submission,
    files::Reader,
    program::Choice,
    score::{Origin, Scorer},
};

/// How many of a learner's earlier hand-ins are checked if the one that counts has not passed.
const EARLIER_CHECKS_MAX: usize = 3;

/// How texts are prepared for the teacher. The command line supplies these functions.
#[derive(Clone, Copy, Debug)]
pub struct TextRules {
    /// Escapes control characters, except line ends.
    pub escape: fn(&str) -> String,
    /// Rewrites commands to match the way this user starts archipel.
    pub adapt: fn(&str) -> String,
    /// Quotes a text as a single shell argument.
    pub quote: fn(&str) -> String,
}

/// How the checks of a class are run.
#[derive(Clone, Copy, Debug)]
pub struct Batch<'a> {
    /// The number of checks that run in parallel.
    pub jobs: usize,
    /// The results of earlier runs, to which the new ones are added.
    pub journal: &'a Journal,
    /// `None` if the submissions run with the teacher's rights.
    pub sandbox: Option<&'a Sandbox>,
}

/// The outcome of one attempt to grade a submission.
enum Attempt {
    Final(Row),
    /// The submission may have been left without a score because of the machine or a concurrent check, so it is checked
    /// again.
    Disturbed(Row),
}

/// Checks and scores programs according to a rubric.
#[derive(Debug)]
pub struct Grader {
    scorer: Scorer,
    checker: Checker,
    rules: TextRules,
}

impl Grader {
    /// Creates a grader. The checker's arguments must match the rubric, and must make it play every scene.
    #[must_use]
    pub fn new(rubric: Rubric, checker: Checker, rules: TextRules) -> Self {
        Self { scorer: Scorer::new(rubric), checker, rules }
    }

    /// The rubric by which programs are scored.
    #[must_use]
    pub const fn rubric(&self) -> &Rubric {
        &self.scorer.rubric
    }

    /// Scores a program that was already checked in its own folder. That check must have played every scene.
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

    /// Grades a class. Calls `on_row` for each author, in submission order. Partners without a submission of their own
    /// come last.
    pub fn grade(
        &self,
        class: &Class,
        batch: Batch<'_>,
        on_status: OnStatus<'_>,
        mut on_row: impl FnMut(&Row),
    ) -> Vec<Row> {
        let submissions = &class.submissions;
        let mut rows = Vec::new();
        let mut results = vec![None; submissions.len()];
        let mut reported = 0;
        let what = self.rubric().language().choose(["submissions", "rendus"]);

        // Checks finish in any order, so a row is held back until all earlier rows have been reported.
        let mut record = |index: usize, row: Row| {
            results[index] = Some(match &submissions[index].history {
                Some(history) => {
                    history.complete(row, self.rubric().assignment(), self.rubric().language())
                }
                None => row,
            });
            while let Some(Some(row)) = results.get(reported) {
                for mut row in submissions[reported].rows(row) {
                    partners::keep_partners(&mut row, self.rubric().language());
                    on_row(&row);
                    rows.push(row);
                }
                reported += 1;
            }
            on_status(Status::Count(results.iter().flatten().count(), results.len(), what));
        };

        on_status(Status::Count(0, submissions.len(), what));
        let waiting = Mutex::new(submissions.iter().enumerate());
        let mut disturbed = Vec::new();
        let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
        let (sender, finished) = mpsc::channel();
        let jobs = batch.jobs.min(submissions.len());
        thread::scope(|scope| {
            for sender in vec![sender; jobs] {
                scope.spawn(move || {
                    while let Some((index, submission)) = next() {
                        let _ =
                            sender.send((index, self.check(submission, Batch { jobs, ..batch })));
                    }
                });
            }
            for (index, attempt) in finished {
                match attempt {
                    Attempt::Disturbed(_) if jobs > 1 => disturbed.push(index),
                    Attempt::Final(row) | Attempt::Disturbed(row) => record(index, row),
                }
            }
        });

        // Another submission may have used up the disk or the memory, so disturbed checks are retried one at a time.
        for index in disturbed {
            let (Attempt::Final(row) | Attempt::Disturbed(row)) =
                self.check(&submissions[index], Batch { jobs: 1, ..batch });
            record(index, row);
        }
        on_status(Status::Idle);

        for row in partners::partner_rows(&mut rows, self.rubric().language()) {
            on_row(&row);
            rows.push(row);
        }
        rows
    }

    /// Grades one submission, and notes an earlier hand-in that is better. The last one may be a slip, or the work of
    /// the next user of a shared computer.
    fn check(&self, submission: &Submission, batch: Batch<'_>) -> Attempt {
        let language = self.rubric().language();
        let mut row = match self.check_alone(submission, batch) {
            Attempt::Final(row) if row.score != Some(100) => row,
            other => return other,
        };
        let better = submission.earlier(language).take(EARLIER_CHECKS_MAX).find_map(|earlier| {
            let (Attempt::Final(other) | Attempt::Disturbed(other)) =
                self.check_alone(&earlier, batch);
            let score = other.score.filter(|score| *score > row.score.unwrap_or(0))?;
            Some((earlier.label, score))
        });
        if let Some((label, score)) = better {
            row.has_better_hand_in = true;
            row.add_note(&translate!(
                language,
                "An earlier hand-in would score {score}: {label}.",
                "Un rendu antérieur obtiendrait {score} : {label}."
            ));
        }
        Attempt::Final(row)
    }

    /// Reads, checks and scores one submission.
    fn check_alone(&self, submission: &Submission, batch: Batch<'_>) -> Attempt {
        let assignment = self.rubric().assignment();
        let language = self.rubric().language();
        let Reader { mut files, links, .. } = match Reader::read(&submission.items, language) {
            Ok(reader) => reader,
            Err(error) => return Attempt::Final(Row::unchecked(assignment, error)),
        };

        let verified = submission.history.as_ref().map(|history| history.verify(&files, language));
        let missing = match verified.transpose() {
            Ok(missing) => missing.flatten(),
            Err(error) => return Attempt::Final(Row::unchecked(assignment, error)),
        };

        let names = program::list(links.iter().map(String::as_str));
        let links = (!links.is_empty()).then(|| {
            translate!(
                language,
                "Links are not followed: {names}.",
                "Les liens ne sont pas suivis : {names}."
            )
        });

        if submission.mixes_assignments && program::has_only_other_labs(&files, assignment) {
            let error = language.choose([
                "The submission contains programs only for other labs.",
                "Le rendu ne contient que des programmes pour d'autres TP.",
            ]);
            let row = Row::unchecked(assignment, error.to_owned());
            return Attempt::Final(Row { is_missing: true, score: Some(0), ..row });
        }
        let choice = match program::choose(&mut files, assignment, language) {
            Ok(choice) => choice,
            Err(error) => {
                // An ignored link or a lost file may be the reason why no program was found.
                let error = links
                    .iter()
                    .chain(&missing)
                    .fold(error, |error, note| format!("{error} {note}"));
                return Attempt::Final(Row::unchecked(assignment, error));
            }
        };

        // If the submission is too large with its hidden and large files, the build is tried without them.
        if choice.is_command()
            && let Ok(whole) = Reader::read_for_build(&submission.items, language)
        {
            files = whole.files;
        }
        let job = Job {
            submission,
            files: &files,
            choice: &choice,
            rubric: self.rubric(),
            sandbox: batch.sandbox,
            concurrency: batch.jobs,
        };
        let row = self
            .check_or_recall(&job, batch.journal)
            .and_then(|checked| self.row(checked, &choice));
        let complete = |mut row: Row| {
            row.program = Some(choice.original.clone());
            if submission.can_name_partner() {
                row.named_authors = partners::named_authors(&files, &choice.path);
            }
            for note in choice.notes.iter().chain(&links).chain(&missing) {
                row.add_note(note);
            }
            row
        };
        let is_undecided_project =
            |result: &CheckResult| result.stages.is_some() && result.undecided.is_some();

        match row {
            // A project's check runs in real time, so it may be undecided only because the other checks slowed it down.
            Ok(row) if row.result().is_some_and(is_undecided_project) => {
                Attempt::Disturbed(complete(row))
            }
            Ok(row) => Attempt::Final(complete(row)),
            Err(NoResult::Limit(error)) => {
                Attempt::Final(complete(Row::unchecked(assignment, error)))
            }
            Err(NoResult::Machine(error)) => {
                Attempt::Disturbed(complete(Row::unchecked(assignment, error)))
            }
        }
    }

    /// Runs the check, or reuses its result from the journal.
    fn check_or_recall(&self, job: &Job<'_>, journal: &Journal) -> Result<Checked, NoResult> {
        let rubric = self.rubric();
        // Skip the journal if its key would lack an input of the check: the lab's files, or another node's program.
        let definition = match files::read_definition(rubric.assignment(), rubric.language()) {
            Ok(definition) if journal.is_stored() && self.checker.other_nodes.is_empty() => {
                definition
            }
            _ => return self.checker.check(job),
        };
        let key = || journal::key(&self.checker.arguments, &definition, job);
        match journal.find(&key()) {
            Some(checked) => Ok(checked),
            // The key is computed again, because a build in place changes the folder.
            None => self.checker.check(job).inspect(|checked| journal.record(key(), checked)),
        }
    }

    fn row(&self, checked: Checked, choice: &Choice) -> Result<Row, NoResult> {
        let result = self.with_file_in_command(checked.result, choice);
        let mut row = self.scorer.row(result, choice.origin).map_err(NoResult::Machine)?;
        if checked.has_shared_files {
            row.add_note(self.rubric().language().choose([
                "The program writes to its own folder, which all nodes share and which survives a crash. Make sure \
                 that it keeps no state there.",
                "Le programme écrit dans son dossier, que tous les nœuds partagent et qui survit à une panne. Vérifiez \
                 qu'il n'y conserve aucun état.",
            ]));
        }
        Ok(row)
    }

    /// Adds the program's file name to the command that reproduces a failure, if that command would otherwise check a
    /// `main` file in the same folder.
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
