//! `archipel lab grade`: exports of learning platforms, the gradebook, and seeds that students do not know.

use std::{fs, process::Command, time::Duration};

use harness::{CommandResult, Folder, archipel, command, run, run_within};
use serde_json::{Value, json};

/// Writes the zip files of these tests with Python's library, and reads the reports with it.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/real/lab_grading.py");

struct Teacher(Folder);

impl Teacher {
    fn new() -> Self {
        let folder = Folder::new("teacher");
        run(archipel()
            .current_dir(folder.path())
            .args("lab solution echo --python --write solved".split(' ')))
        .success();
        run(archipel()
            .current_dir(folder.path())
            .args("lab new echo --python --dir begun".split(' ')))
        .success();
        fs::create_dir(folder.join("tmp")).unwrap();
        Self(folder)
    }

    fn command(&self, line: &str) -> Command {
        let mut command = archipel();
        command
            .current_dir(self.0.path())
            .env("XDG_STATE_HOME", self.0.join("state"))
            .env("TMPDIR", self.0.join("tmp"));
        command.env("LC_ALL", "C.UTF-8").args(line.split(' '));
        command
    }

    fn run(&self, line: &str) -> CommandResult {
        run_within(Duration::from_secs(900), &mut self.command(line))
    }

    fn script(&self, arguments: &[&str]) -> Value {
        let output = run(command("python3").current_dir(self.0.path()).arg(SCRIPT).args(arguments))
            .success();
        serde_json::from_str(&output).unwrap()
    }
}

/// Grades the export that the script writes, and compares the gradebook with what the script expects.
fn grade_export(which: &str, options: &str) {
    let teacher = Teacher::new();
    let expected = teacher.script(&["export", which]);
    let output = teacher.run(&format!(
        "lab grade --lab echo --csv grades.csv --junit report.xml{options} export.zip"
    ));
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    let (rows, suites) =
        (teacher.script(&["csv", "grades.csv"]), teacher.script(&["junit", "report.xml"]));
    let [expected, rows, suites] = [&expected, &rows, &suites].map(|list| list.as_array().unwrap());
    assert_eq!((rows.len(), suites.len()), (expected.len(), expected.len()), "{}", output.stdout);
    for wanted in expected {
        let at = rows.iter().position(|row| row["name"] == wanted["name"]);
        let at = at.unwrap_or_else(|| panic!("{wanted} has no row in {rows:#?}"));
        let (row, has_passed) = (&rows[at], wanted["outcome"] == "passed");
        assert_eq!([row["score"] == "100", suites[at] == 0], [has_passed; 2], "{row:#}");
        let told = format!("{}{}", row["note"].as_str().unwrap(), row["command"].as_str().unwrap());
        assert!(
            has_passed || told.contains(wanted["outcome"].as_str().unwrap()),
            "{wanted} {row:#}"
        );
    }
    assert!(!teacher.0.join("state").exists() && !teacher.0.join("../escaped.py").exists());
    assert_eq!(fs::read_dir(teacher.0.join("tmp")).unwrap().count(), 0);
}

#[test]
fn every_submission_of_an_export_gets_a_row() {
    grade_export("few", " --seed 1");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn thirty_submissions_in_mixed_shapes_are_graded() {
    grade_export("all", " --first-seed random");
}

#[test]
fn a_failure_under_secret_seeds_is_repeated_by_its_command() {
    let teacher = Teacher::new();
    // This lab has only random runs, so the starter cannot fail in a written scene.
    fs::create_dir(teacher.0.join("runs-only")).unwrap();
    fs::write(
        teacher.0.join("runs-only/manifest.toml"),
        "variant-of = 'echo'\nscenes = []\nseeds = 1",
    )
    .unwrap();
    let graded = teacher.run("lab check --lab ./runs-only --first-seed 987654321 --json begun");
    let graded: Value = serde_json::from_str(&graded.stdout).unwrap();
    let repeat = graded["failure"]["command"].as_str().unwrap();
    assert!(repeat.contains("987654321"), "{repeat}");
    let repeated =
        teacher.run(&format!("{} --json begun", repeat.strip_prefix("archipel ").unwrap()));
    let repeated: Value = serde_json::from_str(&repeated.stdout).unwrap();
    assert_eq!(repeated["failure"]["story"], graded["failure"]["story"]);
    teacher.run("lab check --first-seed 0 begun").expect(2, "write a number from 1");
}

#[test]
fn a_submission_that_takes_too_long_is_ended_and_a_report_that_cannot_be_written_is_refused_first()
{
    let teacher = Teacher::new();
    fs::create_dir_all(teacher.0.join("class/bob")).unwrap();
    fs::write(teacher.0.join("class/ann.py"), "while True: pass").unwrap();
    teacher
        .run("lab check --lab echo --csv missing/grades.csv class")
        .expect(2, "cannot be written");
    let output = teacher.run("lab check --lab echo --timeout 1s --jobs 1 --json class");
    let rows: Value = serde_json::from_str(&output.stdout).unwrap();
    assert!(rows[0]["error"].as_str().unwrap().contains("ended after 1s"), "{rows}");
    assert_eq!([&rows[0]["score"], &rows[1]["name"]], [&Value::Null, &json!("bob")]);
}
