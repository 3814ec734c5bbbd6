//! `archipel lab grade`: exports of learning platforms, the gradebook, and seeds that students do not know.

use std::{fs, process::Command, time::Duration};

use harness::{
    CommandResult, Folder, Process, archipel, command, is_running, run, run_within, wait_for,
    wait_until,
};
use serde_json::{Value, json};

/// Writes the zip files of these tests with Python's library, and reads the reports with it.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/course/grading/gradebook.py");

pub(super) struct Teacher(pub(super) Folder);

impl Teacher {
    pub(super) fn new() -> Self {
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

    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = archipel();
        command
            .current_dir(self.0.path())
            .env("XDG_STATE_HOME", self.0.join("state"))
            .env("TMPDIR", self.0.join("tmp"));
        command.env("LC_ALL", "C.UTF-8").args(line.split(' '));
        command
    }

    pub(super) fn run(&self, line: &str) -> CommandResult {
        run_within(Duration::from_secs(900), &mut self.command(line))
    }

    pub(super) fn write(&self, path: &str, text: &str) {
        fs::create_dir_all(self.0.join(path).parent().unwrap()).unwrap();
        fs::write(self.0.join(path), text).unwrap();
    }

    pub(super) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.0.join(path)).unwrap()
    }

    /// The rows for the folder `class`, and what is said about it.
    pub(super) fn grade(&self, options: &str) -> (Vec<Value>, String) {
        let output = self.run(&format!("lab grade {options} --json class"));
        let rows = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
        (rows, output.stderr)
    }

    pub(super) fn script(&self, arguments: &[&str]) -> Value {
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
    let rows = teacher.script(&["csv", "grades.csv"]);
    let suites = teacher.script(&["junit", "report.xml"]);
    let [expected, rows, suites] = [&expected, &rows, &suites].map(|list| list.as_array().unwrap());
    assert_eq!((rows.len(), suites.len()), (expected.len(), expected.len()), "{}", output.stdout);
    for wanted in expected {
        let at = rows.iter().position(|row| row["name"] == wanted["name"]);
        let at = at.unwrap_or_else(|| panic!("{wanted} has no row in {rows:#?}"));
        let row = &rows[at];
        let has_passed = wanted["outcome"] == "passed";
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
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn every_submission_of_an_export_gets_a_row() {
    grade_export("few", " --seed 1");
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn thirty_submissions_in_mixed_shapes_are_graded() {
    grade_export("all", " --first-seed random");
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn a_failure_under_secret_seeds_is_reproduced_by_its_command() {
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
    assert_eq!(graded["program"], "begun/main.py");
    let repeat = graded["failure"]["command"].as_str().unwrap();
    assert!(repeat.contains("987654321"), "{repeat}");
    let repeated =
        teacher.run(&format!("{} --json begun", repeat.strip_prefix("archipel ").unwrap()));
    let repeated: Value = serde_json::from_str(&repeated.stdout).unwrap();
    assert_eq!(repeated["failure"]["story"], graded["failure"]["story"]);
    teacher.run("lab check --first-seed 0 begun").expect(2, "write a number from 1");
}

#[test]
fn grading_stops_a_slow_submission_and_refuses_an_unwritable_report_path_up_front() {
    let teacher = Teacher::new();
    fs::create_dir_all(teacher.0.join("class/bob")).unwrap();
    fs::write(teacher.0.join("class/ann.py"), "while True: pass").unwrap();
    teacher
        .run("lab check --lab echo --csv missing/grades.csv class")
        .expect(2, "cannot be written");
    let output = teacher.run("lab check --lab echo --timeout 1s --jobs 1 --json class");
    let rows: Value = serde_json::from_str(&output.stdout).unwrap();
    assert!(rows[0]["error"].as_str().unwrap().contains("stopped after 1s"), "{rows}");
    assert_eq!([&rows[0]["score"], &rows[1]["name"]], [&Value::Null, &json!("bob")]);
}

pub(super) fn column(rows: &[Value], field: &str) -> Value {
    rows.iter().map(|row| row[field].clone()).collect()
}

#[track_caller]
pub(super) fn assert_has(text: &Value, part: &str) {
    assert!(text.as_str().is_some_and(|text| text.contains(part)), "{part}: {text}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn a_score_counts_the_scenes_that_the_starter_fails_including_those_after_a_crash() {
    let teacher = Teacher::new();
    teacher.run("lab new pay-once --python --dir class/idle").success();
    let starter = teacher.read("class/idle/main.py");
    teacher.write("class/busy.py", &format!("import sys\n{starter}"));
    // This program crashes in the third scene, and passes the three that follow.
    let solution = teacher.run("lab solution pay-once --python").success();
    teacher.write(
        "class/typo.py",
        &solution.replace("balance -= amount", "balance -= amuont if amount == 20 else amount"),
    );
    let (rows, _) = teacher.grade("--lab pay-once --seeds 1");
    assert_eq!(column(&rows, "score"), json!([0, 0, 46]), "{rows:#?}");
    assert!(rows[0]["scenes"]["passed"] != 0 && rows[2]["failure"]["rule"] == "exit", "{rows:#?}");
    assert_has(&rows[1]["note"], "unchanged starter");
    teacher.run("lab check --csv own.csv --lab pay-once class/typo.py");
    let own = &teacher.script(&["csv", "own.csv"])[0];
    assert_eq!([&own["score"], &own["program"]], ["46", "class/typo.py"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn a_program_that_needs_what_this_machine_lacks_gets_a_note_and_no_score() {
    let teacher = Teacher::new();
    let solved = teacher.read("solved/main.py");
    teacher.write("class/a.py", &format!("import no_such_package\n{solved}"));
    teacher.write("class/b.py", &format!("name = user?.name\n{solved}"));
    teacher
        .write("class/c.py", &solved.replace("message = {", "import no_such_package; message = {"));
    teacher.write("class/d.py", "import sys; sys.exit('This needs Python 4.')");
    let (rows, _) = teacher.grade("--lab echo --scene hello");
    assert_eq!(column(&rows, "score"), json!([null, null, null, null]));
    for (row, cause) in
        rows.iter().zip(["no_such_package", "SyntaxError", "no_such_package", "needs Python 4"])
    {
        assert_has(&row["note"], "this machine's Python 3.");
        assert_has(&row["note"], cause);
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn a_program_that_writes_for_ever_is_ended_and_harms_no_other() {
    let teacher = Teacher::new();
    let solved = teacher.read("solved/main.py");
    let outside = json!(teacher.0.join("debug.log"));
    let endless = |file: &str| {
        format!(
            "import itertools, tempfile\nfor n in itertools.count():\n    open({file}, 'a').write('x' * 2**22)"
        )
    };
    teacher.write("class/a.py", &endless("f'{tempfile.gettempdir()}/{n}.log'"));
    teacher.write("class/b.py", &endless(&outside.to_string()));
    // This program fails once with a full disk, as if another program had filled it.
    let mark = json!(teacher.0.join("was-full"));
    let full = format!(
        "import os\nif not os.path.exists({mark}):\n    os.mkdir({mark})\n    raise OSError(28, os.strerror(28))"
    );
    teacher.write("class/c.py", &format!("{full}\n{solved}"));
    let (rows, _) = teacher.grade("--lab echo --scene hello --jobs 2 --unconfined");
    assert_eq!(column(&rows, "score"), json!([null, null, 100]), "{rows:#?}");
    rows[..2].iter().for_each(|row| assert_has(&row["error"], "has written 64 MiB"));
    assert!(teacher.0.join("debug.log").metadata().unwrap().len() <= 128 << 20);
    assert_eq!(fs::read_dir(teacher.0.join("tmp")).unwrap().count(), 0);
}

#[test]
fn a_grader_that_is_killed_leaves_nothing_running() {
    let teacher = Teacher::new();
    let note = "import os\nprint(os.getpid(), os.getppid(), file=open(__file__ + '.ids', 'a'), flush=True)";
    teacher.write("class/ann.py", &format!("{note}\nwhile True: pass"));
    // Unless it is stopped, the check waits for this endless loop in each of the lab's many scenes.
    let mut grader = Process::watch(&mut teacher.command("lab grade --lab raft-clients class"));
    let ids = wait_for("the program runs", || {
        // The copy of the submission is in a folder of the grader's workspace.
        let workspace = fs::read_dir(teacher.0.join("tmp")).ok()?.next()?.ok()?.path();
        let mut folders = fs::read_dir(workspace).ok()?.flatten();
        let text = folders.find_map(|folder| {
            fs::read_to_string(folder.path().join("submission/main.py.ids")).ok()
        })?;
        let (node, check) = text.split_once('\n')?.0.split_once(' ')?;
        Some([node, check].map(|id| id.parse().unwrap()))
    });
    run(command("kill").args(["-KILL", &grader.id().to_string()])).success();
    wait_until("the check and its node end", || !ids.into_iter().any(is_running));
    wait_until("their files are gone", || {
        fs::read_dir(teacher.0.join("tmp")).unwrap().count() == 0
    });
    grader.wait();
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn the_command_for_a_teachers_lab_works_in_the_students_folder_on_any_machine() {
    let teacher = Teacher::new();
    teacher.write("term/loud/manifest.toml", "variant-of = 'echo'");
    teacher.run("lab new ./term/loud --python --dir term/class/ann").success();
    let mine = format!("import sys\n{}", teacher.read("term/class/ann/main.py"));
    teacher.write("term/class/ann/mine.py", &mine);
    let graded = teacher.run("lab grade --lab term/loud --json term/class").stdout;
    let failure = &serde_json::from_str::<Value>(&graded).unwrap()[0]["failure"];
    let line = failure["command"].as_str().unwrap().strip_prefix("archipel ").unwrap();
    let repeat = |place: &str| {
        let output =
            run(teacher.command(line).current_dir(teacher.0.join(place).join("class/ann")));
        assert!(output.stdout.starts_with("Lab loud: Echo\nProgram: ./mine.py\n"), "{output:?}");
        assert!(output.stdout.contains(failure["story"].as_str().unwrap()), "{output:?}");
    };
    repeat("term");
    fs::rename(teacher.0.join("term"), teacher.0.join("laptop")).unwrap();
    repeat("laptop");
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn an_unpacked_export_of_gradescope_fills_in_the_gradebook_of_canvas() {
    let teacher = Teacher::new();
    let export = "class/assignment_5_export";
    teacher.write(&format!("{export}/submission_1/main.py"), &teacher.read("solved/main.py"));
    teacher.write(&format!("{export}/submission_2/main.py"), &teacher.read("begun/main.py"));
    let metadata = "---\nsubmission_1:\n  :submitters:\n  - :name: Ann Lee\n    :sid: '11'\n  - :name: Bob Roe\n    \
                    :email: bo@example.edu\nsubmission_2:\n  :submitters:\n  - :name: Cy Poe\n";
    teacher.write(&format!("{export}/submission_metadata.yml"), metadata);
    let gradebook = |[ann, bo, cy]: [&str; 3]| {
        format!(
            "Student,ID,SIS User ID,SIS Login ID,Section,Echo (7)\r\n    Points Possible,,,,,5.00\r\n\
             \"Lee, A.\",1,11,ann,A,{ann}\r\n\"Roe, Bo\",2,12,bo@example.edu,A,{bo}\r\n\"Poe, Cy\",3,13,cy,A,{cy}\r\n\
             \"Doe, Di\",4,14,di,A,\r\n"
        )
    };
    teacher.write("canvas.csv", &gradebook([""; 3]));
    let (rows, notices) = teacher.grade("--lab echo --scene hello --worksheet canvas.csv");
    assert_eq!(column(&rows, "name"), json!(["Ann Lee", "Bob Roe", "Cy Poe", "Doe, Di"]));
    assert_has(&rows[3]["error"], "no submission");
    assert_eq!(teacher.read("canvas-filled.csv"), gradebook(["5.00", "5.00", "0.00"]));
    for part in ["gradescope (2)", "Not graded: assignment_5_export/submission_metadata.yml."] {
        assert!(notices.contains(part), "{notices}");
    }
    let line = "lab grade --lab echo --worksheet canvas.csv class";
    teacher
        .run(&format!("{line} --layout plain"))
        .expect(2, "No student in this worksheet has a submission");
    teacher
        .run(&format!("{line} --layout moodle"))
        .expect(2, "no submission in the layout `moodle`");
    teacher
        .run(&format!("{line} --csv ./canvas.csv"))
        .expect(2, "would replace ./canvas.csv, which is part of this command's input");
    teacher.run(&format!("{line} --csv ./canvas-filled.csv")).expect(2, "Two reports");
    teacher.write("solution.py", "import sys");
    teacher.run(&format!("{line} --worksheet-out solution.py")).expect(2, "which is a program");
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn our_solution_gets_a_note_and_a_failure_becomes_feedback_in_moodle() {
    let teacher = Teacher::new();
    let ours = teacher.run("lab solution work-queue --python").success();
    teacher.write("class/ann.py", &ours.replace("    ", "\t").replace(":\n", ":  # mine\r\n"));
    teacher.write("class/bo.py", "raise ValueError('<script>')");
    let sheet = "Identifier,Full name,Grade,Maximum Grade,Feedback comments\n\
                 Participant 1,Ann,,20,\nParticipant 2,Bo,,20,\n";
    teacher.write("moodle.csv", sheet);
    let scene = &labs::Lab::named("work-queue").unwrap().starter_failure.as_ref().unwrap().scene;
    let (rows, _) =
        teacher.grade(&format!("--lab work-queue --scene {scene} --worksheet moodle.csv"));
    assert_eq!(column(&rows, "score"), json!([100, null]));
    assert_has(&rows[0]["note"], "equals our published solution");
    let filled = teacher.script(&["csv", "moodle-filled.csv"]);
    assert_eq!(filled[0]["Feedback comments"], "");
    for part in ["ValueError: &lt;script&gt;", rows[1]["failure"]["command"].as_str().unwrap()] {
        assert_has(&filled[1]["Feedback comments"], part);
    }
}

#[test]
fn a_program_graded_by_path_can_import_its_modules() {
    let teacher = Teacher::new();
    teacher.write("begun/mine.py", &format!("import words\n{}", teacher.read("solved/main.py")));
    teacher.write("begun/words.py", "");
    let output = teacher.run("lab grade --lab echo --scene hello begun/mine.py").success();
    assert!(output.starts_with("ok     100  mine\n"), "{output}");
}
