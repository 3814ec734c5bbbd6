//! `archipel lab new`, `check`, `hint` and `solution`. The labs themselves are tested in `course/labs`.

use std::{env, fs, time::Duration};

use harness::{CommandResult, Folder, Process, archipel, foreign, run, run_within};
use serde_json::{Value, json};

/// Ends a whole check that hangs.
const CHECK_TIMEOUT: Duration = Duration::from_secs(600);

/// A learner with a folder and a progress of their own.
struct Learner(Folder);

impl Learner {
    fn new() -> Self {
        Self(Folder::new("learner"))
    }

    fn command(&self, folder: &str, line: &str) -> std::process::Command {
        let mut command = archipel();
        command.current_dir(self.0.join(folder)).env("XDG_STATE_HOME", self.0.join("state"));
        command.env("LC_ALL", "C.UTF-8").args(line.split(' '));
        command
    }

    fn run(&self, folder: &str, line: &str) -> CommandResult {
        run(&mut self.command(folder, line))
    }

    fn solution(&self, lab: &str) -> String {
        self.run(".", &format!("lab solution {lab} --python")).success()
    }

    fn has_solved(&self, lab: &str) -> bool {
        let all: Value = serde_json::from_str(&self.run(".", "exercise --json").success()).unwrap();
        all.as_array().unwrap().iter().find(|entry| entry["name"] == lab).unwrap()["solved"] == true
    }
}

#[test]
fn a_starter_fails_where_its_comment_says_and_a_solution_counts_as_progress() {
    let learner = Learner::new();
    learner.run(".", "lab new pay-once --python").success();
    let main = learner.0.join("pay-once/main.py");
    let starter = fs::read_to_string(&main).unwrap();
    let failed = learner.run("pay-once", "lab check");
    assert_eq!(failed.code, Some(1));
    let repeat = failed
        .stdout
        .lines()
        .find_map(|line| line.strip_prefix("See each message:  archipel "))
        .unwrap();
    let scene = repeat.split(' ').nth(3).unwrap();
    assert!(starter.contains(&format!("fails in the scene `{scene}`")), "{starter}");
    assert!(learner.run("pay-once", repeat).stdout.contains(r#""type":"pay""#));
    assert!(learner.run("pay-once", "lab check --lang fr").stdout.contains("La règle"));
    assert!(!learner.has_solved("pay-once"));

    learner.run(".", "lab new pay-once --python").expect(2, "Nothing was written");
    // Some editors save a byte order mark and carriage returns.
    for (path, text) in [
        (main, learner.solution("pay-once")),
        (learner.0.join("pay-once/lab.toml"), "lab = 'pay-once'\n".into()),
    ] {
        fs::write(path, format!("\u{feff}{}", text.replace('\n', "\r\n"))).unwrap();
    }
    learner.run("pay-once", "lab check --seed 1").success();
    assert!(!learner.has_solved("pay-once"));
    assert!(
        learner
            .run(".", "lab check pay-once")
            .success()
            .contains("archipel lab new work-queue --python")
    );
    assert!(learner.has_solved("pay-once"));
}

#[test]
fn hints_come_one_at_a_time() {
    let learner = Learner::new();
    for number in [1, 2] {
        assert!(
            learner.run(".", "lab hint echo").success().starts_with(&format!("Hint {number} of"))
        );
    }
    assert!(learner.run(".", "lab hint echo --number 1").success().starts_with("Hint 1 of"));
    learner.run(".", "lab hint").expect(2, "lab.toml");
    learner.run(".", "lab hint ecko").expect(2, "The labs are echo, ");
}

#[test]
fn a_missing_interpreter_is_named_with_what_to_install() {
    let learner = Learner::new();
    // The harness starts every program with `env`.
    std::os::unix::fs::symlink("/usr/bin/env", learner.0.join("env")).unwrap();
    for (flag, advice) in [("python", "Install Python 3.9"), ("typescript", "Install Node.js 22.6")]
    {
        let new = run(learner
            .command(".", &format!("lab new echo --{flag} --dir {flag}"))
            .env("PATH", learner.0.path()));
        assert!(new.code == Some(0) && new.stderr.contains(advice), "{}", new.stderr);
        run(learner.command(flag, "lab check").env("PATH", learner.0.path())).expect(2, advice);
    }
}

#[test]
fn a_folder_of_submissions_is_graded() {
    let learner = Learner::new();
    fs::create_dir_all(learner.0.join("class/dan")).unwrap();
    fs::write(learner.0.join("class/ann.py"), learner.solution("pay-once")).unwrap();
    learner.run("class", "lab new pay-once --python --dir bob").success();
    fs::write(learner.0.join("class/eve.py"), "print('\x1b[2J'").unwrap();
    let output = learner.run(".", "lab check class --lab pay-once --seeds 1 --json");
    assert_eq!(output.code, Some(1));
    let grades: Vec<Value> = serde_json::from_str(&output.stdout).unwrap();
    let passed: Vec<_> = grades
        .iter()
        .map(|grade| (grade["submission"].as_str().unwrap(), grade["passed"] == true))
        .collect();
    assert_eq!(passed, [("ann.py", true), ("bob", false), ("dan", false), ("eve.py", false)]);
    assert!(grades[2]["error"].as_str().unwrap().contains("no main.py"));
    assert_eq!(grades[3]["failure"]["rule"], "exit");
    assert!(!learner.has_solved("pay-once"));
}

#[test]
fn a_watched_folder_is_checked_again_when_it_is_saved() {
    let learner = Learner::new();
    learner.run(".", "lab new echo --python").success();
    let watching = Process::watch(&mut learner.command("echo", "lab check --watch"));
    watching.wait_for_line("Waiting for the next save");
    assert!(watching.output().contains("FAILED"));
    fs::write(learner.0.join("echo/main.py"), learner.solution("echo")).unwrap();
    watching.wait_for_line("You have solved the lab echo");
}

/// Solves each lab as a learner does, and checks it with all its scenes and seeds.
fn check_every_solution(flag: &str, main: &str) {
    let learner = Learner::new();
    let path = format!("{}:{}", foreign("node/bin").display(), env::var("PATH").unwrap());
    for lab in labs::labs() {
        let name = lab.name;
        learner.run(".", &format!("lab new {name} {flag}")).success();
        let solution = learner.run(".", &format!("lab solution {name} {flag}")).success();
        fs::write(learner.0.join(name).join(main), solution).unwrap();
        let mut check = learner.command(name, "lab check --json");
        let output = run_within(CHECK_TIMEOUT, check.env("PATH", &path)).success();
        let grade: Value = serde_json::from_str(&output).unwrap();
        let seeds = if lab.runs.is_empty() { 0 } else { lab.seeds };
        assert_eq!(grade["runs"], json!({ "passed": seeds, "total": seeds }), "{grade}");
        assert_eq!(grade["scenes"]["passed"], lab.all_scenes().len(), "{grade}");
        assert!(learner.has_solved(name), "{grade}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn lab_check_accepts_every_solution_in_python() {
    check_every_solution("--python", "main.py");
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only course` runs it"]
fn lab_check_accepts_every_solution_in_typescript() {
    check_every_solution("--typescript", "main.ts");
}
