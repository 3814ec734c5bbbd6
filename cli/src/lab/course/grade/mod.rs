//! `archipel lab grade`: grades the submissions of a class.

mod due;
mod interruption;
mod report_file;
mod session;
mod term;

use std::{
    env, fs,
    num::NonZero,
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{
    Args,
    builder::{PossibleValuesParser, TypedValueParser},
};
use command::{
    duration::{self, DAY, SECOND},
    exit::{CommandResult, Exit},
    invocation::adapt,
    shell::quote,
    table::{escape_line, escape_lines, print_json},
};
use folder::{Assignment, CourseError, LAB_FILE, LearnerFolder};
use grading::{Batch, Checker, Class, Filled, Grader, Layout, Row, Rubric, TextRules, Worksheet};
use lab_check::{CheckResult, Status};
use node_tester::{language::Language, translate};

pub(super) use self::report_file::cannot_write;
use self::{report_file::Format, session::Session};
use super::{LanguageOption, once::CheckOnce, part::PartOptions, text};
use crate::lab::terminal::{command_error, status_line, warn};

const HEADING: &str = "Grading";
const TEXT_RULES: TextRules = TextRules { escape: escape_lines, adapt, quote };

/// Grade the submissions of a class.
///
/// For each student, the one program that differs from the lab's starter is checked. The program earns points for
/// passing scenes that the starter fails, and 100 points if it passes the whole check. In a project, each stage is
/// worth the same. On Linux, a submission is confined to its own folder; elsewhere it runs with your permissions.
/// `archipel docs grading` has the details.
///
/// With --csv, the same command resumes after an interruption, keeps its seeds, and checks only what has changed.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab grade --lab pay-once --csv grades.csv submissions.zip
  archipel lab grade --lab raft-log --first-seed random repositories

Grade a term, from a folder with echo.zip and pay-once.zip:
  archipel lab grade --lab echo --lab pay-once --csv grades.csv term

Grade what was handed in on the class board by the end of a day:
  archipel lab grade --lab echo --due 2027-03-15 --csv grades.csv hand-ins.zip

Fill in the worksheet of Moodle or Canvas, as class-filled.csv:
  archipel lab grade --lab pay-once --worksheet class.csv submissions.zip

Exit codes:
  0  all submissions have passed
  1  a submission has failed, or has no score
  2  the command or a file is wrong")]
pub(crate) struct GradeOptions {
    /// A folder or a zip file with the submissions, or one program.
    #[arg(value_name = "PATH")]
    path: PathBuf,
    /// The name, number or folder of the lab, or the name of the project. Repeat the option to grade several labs.
    #[arg(long, value_name = "LAB", required = true)]
    lab: Vec<String>,
    /// The weight of a lab in the total over several labs, such as pay-once=2. Default: 1.
    #[arg(long, value_name = "LAB=WEIGHT", help_heading = HEADING)]
    weight: Vec<String>,
    /// The deadline in local time, such as 2027-03-15 or "2027-03-15 18:00". The last hand-in before it counts. Write
    /// LAB=DATE for one of several labs.
    #[arg(long, value_name = "[LAB=]DATE", help_heading = HEADING)]
    due: Vec<String>,
    /// How the file names identify the students. By default, the layout is detected automatically.
    #[arg(long, value_name = "LAYOUT", value_parser = layout_parser())]
    layout: Option<Layout>,
    /// Fill in a copy of Moodle's grading worksheet, or of an export of Canvas' gradebook.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    worksheet: Option<PathBuf>,
    /// Write the filled-in worksheet to this file. Default: the worksheet's name with `-filled`.
    #[arg(long, value_name = "FILE", requires = "worksheet", help_heading = HEADING)]
    worksheet_out: Option<PathBuf>,
    /// The title of the worksheet's column for the grades, if it is not detected automatically.
    #[arg(long, value_name = "TITLE", requires = "worksheet", help_heading = HEADING)]
    column: Option<String>,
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
    /// Write Gradescope's results.json for one submission to this file.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    gradescope: Option<PathBuf>,
    /// The number of submissions that are checked at the same time. Default: the number of processors, or fewer if
    /// memory is limited.
    #[arg(long, value_name = "N", help_heading = HEADING)]
    jobs: Option<NonZero<usize>>,
    /// End the check of a submission after this time, and give it no score.
    #[arg(long, value_name = "DURATION", default_value = "30m", help_heading = HEADING,
        value_parser = duration::parser(SECOND, SECOND..=DAY))]
    timeout: Duration,
    /// Do not confine the submissions. They can then read and change your files, and forge their scores.
    #[arg(long, help_heading = HEADING)]
    unconfined: bool,
}

impl ClassOptions {
    fn reports(&self) -> impl Iterator<Item = (&Path, Format)> {
        let reports = [
            (&self.csv, Format::Gradebook),
            (&self.junit, Format::Junit),
            (&self.gradescope, Format::Gradescope),
        ];
        reports.into_iter().filter_map(|(path, format)| Some((path.as_deref()?, format)))
    }

    /// Fails if a report on this learner's program cannot be written, or would replace a file that must be kept.
    pub(super) fn check_reports_on(
        &self,
        folder: &LearnerFolder,
        assignment: Assignment,
        language: Language,
    ) -> CommandResult<()> {
        if !self.has_reports() {
            return Ok(());
        }
        let mut inputs = vec![folder.given().to_owned(), folder.file(LAB_FILE)];
        inputs.extend(folder.imported_files().iter().map(|name| folder.file(name)));
        inputs.extend(grading::definition_folder(assignment).map_err(command_error)?);
        report_file::check(self.reports(), &inputs, language)
    }

    pub(super) fn has_reports(&self) -> bool {
        self.reports().next().is_some()
    }
}

pub(in crate::lab) fn run(options: &GradeOptions) -> CommandResult {
    let language = options.language.get();
    let assignments = options.lab.iter().map(|name| Assignment::find(name, language));
    let assignments: Vec<Assignment> =
        assignments.collect::<Result<_, _>>().map_err(command_error)?;
    let weights = term::weights(&options.weight, &assignments, language).map_err(command_error)?;
    let deadlines = due::deadlines(&options.due, &assignments, language).map_err(command_error)?;
    let mut classes = Class::read_each(&options.path, &assignments, options.layout, language)
        .map_err(command_error)?;
    for ((class, assignment), deadline) in classes.iter_mut().zip(&assignments).zip(deadlines) {
        if let Some(deadline) = deadline {
            due::apply(deadline, *assignment, class, language);
        }
    }
    options.check_reports(&assignments, &classes)?;
    let ([assignment], [class]) = (&assignments[..], &classes[..]) else {
        return term::grade(options, &assignments, &weights, &classes);
    };
    let worksheet = options.read_worksheet(class, *assignment, language)?;
    // Wrong options are refused before the journal is created.
    options.grading(*assignment, &options.part)?.check_class(class)?;
    let session =
        options.begin(&assignments, worksheet.as_ref().map(|(_, copy)| copy.as_path()))?;
    let part = session.part_for(*assignment, &options.part);
    options.grading(*assignment, &part)?.grade_class(class, worksheet, &session)
}

/// Grades the submissions that were given to `archipel lab check`.
pub(super) fn run_for_check(
    once: &CheckOnce,
    class: &ClassOptions,
    assignment: Assignment,
) -> CommandResult {
    run(&GradeOptions {
        path: once.path.clone(),
        lab: vec![assignment.argument().to_owned()],
        weight: Vec::new(),
        due: Vec::new(),
        layout: None,
        worksheet: None,
        worksheet_out: None,
        column: None,
        json: once.json,
        language: once.language.clone(),
        class: class.clone(),
        part: once.part.clone(),
    })
}

/// The index of the assignment that an option names, by its name or as `--lab` does.
fn position_of(name: &str, assignments: &[Assignment], language: Language) -> Option<usize> {
    let position = |name: &str| assignments.iter().position(|assignment| assignment.name() == name);
    position(name).or_else(|| position(Assignment::find(name, language).ok()?.name()))
}

fn layout_parser() -> impl TypedValueParser<Value = Layout> {
    PossibleValuesParser::new(Layout::ALL.map(|(_, name)| name)).map(|name| {
        Layout::ALL.iter().find(|(_, known)| *known == name).expect("clap has checked the name").0
    })
}

impl GradeOptions {
    fn grading(&self, assignment: Assignment, part: &PartOptions) -> CommandResult<Grading<'_>> {
        let language = self.language.get();
        let rubric = match assignment {
            Assignment::Lab(lab) => part.plan(lab, language).map_err(command_error)?.into(),
            Assignment::Project(project) => Rubric::Project(project, language),
        };
        Grading::new(&self.class, part, rubric, self.json)
    }

    fn begin(
        &self,
        assignments: &[Assignment],
        worksheet: Option<&Path>,
    ) -> CommandResult<Session> {
        Session::begin(&self.class, &self.inputs(assignments)?, worksheet, self.language.get())
    }

    /// The submissions' file or folder, the worksheet, and the folders of the teacher's own labs.
    fn inputs(&self, assignments: &[Assignment]) -> CommandResult<Vec<PathBuf>> {
        let mut inputs = vec![self.path.clone()];
        inputs.extend(self.worksheet.clone());
        for assignment in assignments {
            inputs.extend(grading::definition_folder(*assignment).map_err(command_error)?);
        }
        Ok(inputs)
    }

    /// Fails if a report cannot be written, or would replace a file that must be kept.
    fn check_reports(&self, assignments: &[Assignment], classes: &[Class]) -> CommandResult<()> {
        let mut inputs = self.inputs(assignments)?;
        // A submission may be a link to a folder elsewhere.
        inputs.extend(classes.iter().flat_map(Class::submitted_paths).map(Path::to_owned));
        let copy = self.worksheet_copy();
        let reports =
            self.class.reports().chain(copy.as_deref().map(|copy| (copy, Format::Worksheet)));
        report_file::check(reports, &inputs, self.language.get())
    }

    /// The file for the filled-in worksheet.
    fn worksheet_copy(&self) -> Option<PathBuf> {
        let path = self.worksheet.as_ref()?;
        let name = format!("{}-filled.csv", path.file_stem().unwrap_or_default().display());
        Some(self.worksheet_out.clone().unwrap_or_else(|| path.with_file_name(name)))
    }

    /// The worksheet for this class, and the file for its copy.
    fn read_worksheet(
        &self,
        class: &Class,
        assignment: Assignment,
        language: Language,
    ) -> CommandResult<Option<(Worksheet, PathBuf)>> {
        let Some((path, copy)) = self.worksheet.as_ref().zip(self.worksheet_copy()) else {
            return Ok(None);
        };
        let bytes =
            fs::read(path).map_err(|error| command_error(CourseError::of_file(&error, path)))?;
        let worksheet = Worksheet::read(&bytes, self.column.as_deref(), assignment, language);
        let worksheet = worksheet
            .and_then(|worksheet| worksheet.check_class(class).map(|()| worksheet))
            .map_err(|error| command_error(format!("{}: {error}", path.display())))?;
        Ok(Some((worksheet, copy)))
    }
}

/// A grader, and where its results go.
pub(super) struct Grading<'a> {
    options: &'a ClassOptions,
    grader: Grader,
    first_seed: Option<u32>,
    wants_json: bool,
}

impl<'a> Grading<'a> {
    /// Fails if an option does not fit the rubric.
    pub(super) fn new(
        options: &'a ClassOptions,
        part: &PartOptions,
        rubric: Rubric,
        wants_json: bool,
    ) -> CommandResult<Self> {
        let assignment = rubric.assignment();
        let language = rubric.language();
        let start =
            ["lab", "check", "--json", "--lang", language.tag(), "--lab", assignment.argument()];
        let mut part = part.clone();
        match assignment {
            Assignment::Lab(_) => part.every_scene = true,
            Assignment::Project(_) => part.refuse_for_project(language).map_err(command_error)?,
        }
        let stages = matches!(assignment, Assignment::Project(_)).then_some("--every-stage");
        let checker = Checker {
            program: env::current_exe().unwrap_or_else(|_| "archipel".into()),
            arguments: start
                .into_iter()
                .chain(stages)
                .map(str::to_owned)
                .chain(part.arguments())
                .collect(),
            other_nodes: part.other_nodes(),
            timeout: (options.timeout, duration::format(options.timeout)),
        };
        let grader = Grader::new(rubric, checker, TEXT_RULES);
        Ok(Self {
            options,
            grader,
            first_seed: part.first_seed.map(|seed| seed.number),
            wants_json,
        })
    }

    /// Fails if a report cannot hold the results of this class.
    fn check_class(&self, class: &Class) -> CommandResult<()> {
        let count: usize = class.layouts().iter().map(|(_, count)| count).sum();
        if self.options.gradescope.is_none() || count == 1 {
            return Ok(());
        }
        Err(command_error(translate!(
            self.grader.rubric().language(),
            "--gradescope accepts only one submission, but there are {count}. Use --csv for a class, or add \
             --layout single.",
            "--gradescope n'accepte qu'un seul rendu, mais il y en a {count}. Utilisez --csv pour une classe, ou \
             ajoutez --layout single."
        )))
    }

    /// Checks all submissions, and prints a line for each.
    fn check_all(&self, class: &Class, session: &Session) -> Vec<Row> {
        self.describe(class, self.grader.rubric().language());
        let status = status_line(false);
        let jobs = self.options.jobs.map_or_else(process_runner::memory::jobs_max, NonZero::get);
        let batch = Batch { jobs, journal: &session.journal, sandbox: session.sandbox.as_ref() };
        self.grader.grade(class, batch, &status, |row| {
            status(Status::Idle);
            self.print(row);
        })
    }

    fn print(&self, row: &Row) {
        if !self.wants_json {
            println!("{}", escape_line(&line(row, self.grader.rubric().language())));
        }
    }

    /// Checks all submissions, prints the results and writes the reports.
    fn grade_class(
        &self,
        class: &Class,
        worksheet: Option<(Worksheet, PathBuf)>,
        session: &Session,
    ) -> CommandResult {
        let assignment = self.grader.rubric().assignment();
        let language = self.grader.rubric().language();
        let mut rows = self.check_all(class, session);
        let passed = rows.iter().filter(|row| row.has_passed()).count();
        let total = rows.len();
        let unscored = rows.iter().filter(|row| row.score.is_none()).count();
        let mut summary = translate!(
            language,
            "{passed} of {total} submissions passed. Without a score: {unscored}.",
            "Rendus réussis : {passed} sur {total}. Sans note : {unscored}."
        );
        let filled =
            worksheet.map(|(sheet, path)| (sheet.fill(&rows, assignment, TEXT_RULES), sheet, path));
        if let Some((Filled { absent, .. }, ..)) = &filled {
            let count = absent.len();
            summary +=
                &translate!(language, " Without a submission: {count}.", " Sans rendu : {count}.");
            absent.iter().for_each(|row| self.print(row));
            rows.extend_from_slice(absent);
        }
        if self.wants_json {
            print_json(&rows);
        } else {
            println!("\n{summary}");
        }
        self.write_reports(&rows)?;
        if let Some((Filled { text, warnings, .. }, sheet, path)) = filled {
            report_file::write(&path, Format::Worksheet, &text, language)?;
            warnings.iter().for_each(|warning| warn(warning));
            let path = path.display();
            let column = sheet.column();
            warn(&translate!(
                language,
                "{path} contains the grades in the column `{column}`.",
                "{path} contient les notes dans la colonne `{column}`."
            ));
        }
        Ok(if passed == total { Exit::Success } else { Exit::CHECK_FAILED })
    }

    /// Prints which submissions were found, and the seeds that they are checked with.
    fn describe(&self, class: &Class, language: Language) {
        let layouts = class.layouts().into_iter().map(|(name, count)| format!("{name} ({count})"));
        let layouts = layouts.collect::<Vec<_>>().join(", ");
        warn(&adapt(&translate!(
            language,
            "Layout of the submissions: {layouts}. Use `archipel lab grade --layout` to choose another layout.",
            "Structure des rendus : {layouts}. Utilisez `archipel lab grade --layout` pour en choisir une autre."
        )));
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
    }

    /// Writes the reports on a single program, which has played every scene.
    pub(super) fn report_one(
        &self,
        result: CheckResult,
        folder: &LearnerFolder,
    ) -> CommandResult<()> {
        self.write_reports(&[self.grader.score(result, folder)])
    }

    fn write_reports(&self, rows: &[Row]) -> CommandResult<()> {
        let rubric = self.grader.rubric();
        let write = |path: &Path, format: Format, text: &str| {
            report_file::write(path, format, text, rubric.language())
        };
        if let Some(path) = &self.options.csv {
            write(path, Format::Gradebook, &grading::gradebook(rows, rubric, TEXT_RULES))?;
        }
        if let Some(path) = &self.options.junit {
            write(path, Format::Junit, &grading::junit(rows, rubric, TEXT_RULES))?;
        }
        if let Some((path, row)) = self.options.gradescope.as_ref().zip(rows.first()) {
            write(path, Format::Gradescope, &grading::gradescope_results(row, rubric, TEXT_RULES))?;
        }
        Ok(())
    }
}

/// The verdict, the score, the name, the time, the first failure and the note.
fn line(row: &Row, language: Language) -> String {
    let verdict = match row.score {
        Some(score) => format!("{:<6} {score:>3}", text::verdict(row.has_passed(), language)),
        None => format!("{:<10}", "?"),
    };
    let failure = row.result().and_then(|result| {
        let passed = result.counts().passed;
        let total = result.counts().total;
        let rule = &result.failure.as_ref()?.rule;
        if result.stages.is_some() {
            return Some(translate!(
                language,
                "{passed} of {total} stages passed; fails `{rule}`.",
                "Étapes réussies : {passed} sur {total} ; échoue à `{rule}`."
            ));
        }
        Some(translate!(
            language,
            "{passed} of {total} scenes passed; breaks `{rule}`.",
            "Scènes réussies : {passed} sur {total} ; viole `{rule}`."
        ))
    });
    let late = row.is_late().then(|| language.choose(["Late.", "En retard."]).to_owned());
    let time = row.handed_in().map(|time| format!("{time} "));
    let details: Vec<String> =
        time.into_iter().chain(late).chain(failure).chain(row.remarks()).collect();
    format!("{verdict}  {:<24}  {}", row.name(), details.join(" ")).trim_end().to_owned()
}
