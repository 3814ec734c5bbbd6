//! `archipel lab new`, `check`, `verify`, `hint` and `solution`. The labs themselves are tested in `course/labs`.

use std::{env, fs, time::Duration};

use harness::{CommandResult, Folder, Process, archipel, foreign, run, run_within};
use serde_json::{Value, json};

/// The timeout for a whole check, in case it hangs.
pub(super) const CHECK_TIMEOUT: Duration = Duration::from_secs(600);

/// A learner with a folder and a progress of their own.
pub(super) struct Learner(pub(super) Folder);

impl Learner {
    pub(super) fn new() -> Self {
        Self(Folder::new("learner"))
    }

    pub(super) fn command(&self, folder: &str, line: &str) -> std::process::Command {
        let mut command = archipel();
        command.current_dir(self.0.join(folder)).env("XDG_STATE_HOME", self.0.join("state"));
        command.env("LC_ALL", "C.UTF-8").args(line.split(' '));
        command
    }

    pub(super) fn run(&self, folder: &str, line: &str) -> CommandResult {
        let mut command = self.command(folder, line);
        if ["lab check", "lab verify"].iter().any(|start| line.starts_with(start)) {
            run_within(CHECK_TIMEOUT, &mut command)
        } else {
            run(&mut command)
        }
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
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_seed_always_gives_the_same_story_and_the_printed_command_reproduces_the_shrunk_run() {
    let learner = Learner::new();
    learner.run(".", "lab new pay-once --python").success();
    let failed = learner.run("pay-once", "lab check --seed 1");
    assert_eq!(failed.code, Some(1));
    assert_eq!(learner.run("pay-once", "lab check --seed 1").stdout, failed.stdout);
    let mut lines = failed.stdout.lines();
    let watch = lines.find_map(|line| line.strip_prefix("Watch the run:     archipel ")).unwrap();
    let repeat = watch.strip_suffix(" --play").unwrap();

    // The program now records each start. A failed run is repeated to see whether it is reproducible, and once more to
    // find its lines.
    let main = learner.0.join("pay-once/main.py");
    let starts = learner.0.join("starts");
    let note = format!("open({}, 'a').write('.')\nnode.run()", json!(starts));
    fs::write(&main, fs::read_to_string(&main).unwrap().replace("node.run()", &note)).unwrap();
    assert_eq!(learner.run("pay-once", repeat).stdout, failed.stdout);
    assert_eq!(fs::read_to_string(starts).unwrap(), "...");
    learner.run("pay-once", "lab check --seed 1 --part 3").expect(2, "expected a value such as");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_pass_points_out_the_lines_that_never_ran() {
    let learner = Learner::new();
    learner.run(".", "lab new echo --python").success();
    let program = "from node import Node
node = Node()
@node.on('echo')
def echo(message):
    if message['src'] == 'c9999':
        return  # \x1b[31m
    node.reply(message, {'type': 'echo_ok', 'echo': message['body']['echo']})
node.run()
";
    fs::write(learner.0.join("echo/main.py"), program).unwrap();
    let printed = learner.run("echo", "lab check").success();
    assert!(printed.contains("never ran") && printed.contains("  line 6: return"), "{printed}");
    assert!(!printed.contains('\x1b'), "{printed}");
    let result: Value =
        serde_json::from_str(&learner.run("echo", "lab check --json").success()).unwrap();
    assert_eq!(result["linesNeverRun"], json!([6]));
    // A partial check is not expected to run every line.
    assert!(!learner.run("echo", "lab check --seed 1").success().contains("never ran"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_starter_fails_the_scene_that_its_comment_names_and_a_solution_counts_as_progress() {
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
            .contains("The next lab:           archipel lab new work-queue --python")
    );
    assert!(learner.has_solved("pay-once"));
}

#[test]
fn a_short_starter_gets_no_hint_about_its_ready_made_code() {
    let learner = Learner::new();
    for (options, expected) in [
        ("--dir whole", "Hint 1 of 4: Begin with the backup."),
        ("--dir short --short --lang fr", "Hint 1 of 4: (1) Make a set of the backups"),
    ] {
        learner.run(".", &format!("lab new primary-backup --python {options}")).success();
        let folder = options.split(' ').nth(1).unwrap();
        let hint = learner.run(folder, "lab hint --number 1").success();
        assert!(hint.starts_with(expected), "{hint}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn the_short_starter_of_a_session_continues_the_short_program_of_the_session_before() {
    let learner = Learner::new();
    learner.run(".", "lab new raft-vote --python --short --lang fr").success();
    let read = |file: &str| fs::read_to_string(learner.0.join(file)).unwrap();
    fs::write(learner.0.join("raft-vote/main.py"), read("raft-vote/main.py") + "# mine\n").unwrap();
    let full = learner.run(".", "lab new raft-log --python --dir full").success();
    assert!(!full.contains("--from"), "{full}");
    let short = learner.run(".", "lab new raft-log --python --short").success();
    assert!(short.contains("archipel learn sessions/10"), "{short}");
    let again = learner.run(".", short.trim_end().rsplit("archipel ").next().unwrap()).success();
    assert!(again.contains("archipel learn sessions/10"), "{again}");
    let own = read("raft-vote/main.py");
    let carried = read("raft-log/main.py");
    assert!(carried.starts_with("# Lab raft-log: ") && read("raft-log/lab.toml").contains("short"));
    assert_eq!(carried.split_once("\n\n").unwrap().1, own.split_once("\n\n").unwrap().1);
    learner.run(".", "lab new raft-vote --python --dir long").success();
    learner.run(".", "lab new raft-log --short --from long").expect(2, "not based on a short");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_solved_short_starter_leads_to_the_next_session_and_not_to_the_next_lab() {
    let learner = Learner::new();
    learner.run(".", "lab new work-queue --python --short").success();
    fs::write(learner.0.join("work-queue/main.py"), learner.solution("work-queue")).unwrap();
    let told = run_within(CHECK_TIMEOUT, &mut learner.command("work-queue", "lab check")).success();
    assert!(told.ends_with("The next session:       archipel learn sessions/03\n"), "{told}");
    assert!(!told.contains("lab new"), "{told}");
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
fn a_mistyped_folder_is_named() {
    let learner = Learner::new();
    learner.run(".", "lab new echo --python").success();
    for line in ["lab check ecko", "lab check ecko --lab echo", "lab debug ecko"] {
        learner.run(".", line).expect(2, "ecko does not exist.");
    }
    learner.run(".", "lab check ecko/main.py").expect(2, "ecko/main.py does not exist.");
}

#[test]
fn a_missing_interpreter_is_named_with_what_to_install() {
    let learner = Learner::new();
    // The harness starts every program with `env`, so that has to be on the otherwise empty path.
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
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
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
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_watched_folder_is_checked_again_when_it_is_saved() {
    let learner = Learner::new();
    learner.run(".", "lab new echo --python").success();
    let watching = Process::watch(&mut learner.command("echo", "lab check --watch"));
    watching.wait_for_line("Waiting for the next save");
    assert!(watching.output().contains("FAILED"));
    fs::write(learner.0.join("echo/main.py"), learner.solution("echo")).unwrap();
    watching.wait_for_line("You have solved the lab echo");
    watching.wait_for_line("cd ..; archipel lab new pay-once");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_teachers_variant_is_created_and_checked_by_path_and_its_progress_is_tracked_separately() {
    let learner = Learner::new();
    fs::create_dir_all(learner.0.join("term/echo")).unwrap();
    let manifest = "\u{feff}variant-of = 'echo'\r\nseeds = 1\r\nhints = ['Read the page.']\r\n";
    fs::write(learner.0.join("term/echo/manifest.toml"), manifest).unwrap();
    learner
        .run("term", "lab new ./echo --python --dir echo")
        .expect(2, "contains the lab's definition");
    let new = learner.run("term", "lab new ./echo --python").success();
    assert!(new.starts_with("Lab echo: Echo\nThe starter is echo-python/main.py."), "{new}");

    fs::rename(learner.0.join("term"), learner.0.join("moved")).unwrap();
    let mine = "moved/echo-python";
    let failed = learner.run(mine, "lab check");
    assert!(
        failed.code == Some(1) && failed.stdout.contains("lab hint ../echo"),
        "{}",
        failed.stdout
    );
    assert!(learner.run(mine, "lab hint").success().starts_with("Hint 1 of 1: Read the page."));
    fs::write(learner.0.join(mine).join("main.py"), learner.run(mine, "lab solution").success())
        .unwrap();
    let solved = learner.run(".", &format!("lab check {mine}")).success();
    assert!(solved.contains("1 of 1 random runs") && !solved.contains("next lab"), "{solved}");
    assert!(solved.contains("You have solved") && !learner.has_solved("echo"));

    fs::write(learner.0.join("moved/echo/manifest.toml"), "\nvariant-fo = 'echo'").unwrap();
    learner
        .run(mine, "lab check")
        .expect(2, "../echo/manifest.toml, line 2: There is no key `variant-fo`");
    fs::remove_dir_all(learner.0.join("moved/echo")).unwrap();
    learner.run(mine, "lab check").expect(2, "names the folder ../echo, which does not exist");
}

/// The files are the examples of `course/labs/README.md`.
#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn verifying_a_lab_folder_checks_the_solution_and_the_starter_and_the_mistakes() {
    let learner = Learner::new();
    let readme = include_str!("../../../course/labs/README.md");
    let path = |file: &str| learner.0.join("unique-ids").join(file);
    fs::create_dir(path("")).unwrap();
    for file in ["en.md", "manifest.toml", "solution.py", "mistakes.toml"] {
        let (_, below) = readme.split_once(&format!("`unique-ids/{file}`")).unwrap();
        let (_, text) = below.split("```").nth(1).unwrap().split_once('\n').unwrap();
        fs::write(path(file), text).unwrap();
        if file == "en.md" {
            learner
                .run(".", "lab check unique-ids")
                .expect(2, "manifest.toml: This file is missing");
        }
    }
    let checked = learner.run(".", "lab verify unique-ids --seeds 1").success();
    assert_eq!(checked.matches("\n  ok ").count(), 3, "{checked}");
    learner.run(".", "lab verify ecko").expect(2, "There is no folder ./ecko.");
    learner.run(".", "lab new ./unique-ids --typescript").expect(2, "no solution.ts");

    fs::remove_file(path("mistakes.toml")).unwrap();
    fs::write(path("solution.py"), learner.solution("./unique-ids")).unwrap();
    let unmarked = learner.run(".", "lab check unique-ids --seeds 1");
    assert!(unmarked.code == Some(1) && unmarked.stdout.contains("A starter must fail."));
}

/// Solves each lab of the sweep as a learner does, and checks it with all its scenes and seeds.
fn check_every_solution(flag: &str, main: &str) {
    let learner = Learner::new();
    let path = format!("{}:{}", foreign("node/bin").display(), env::var("PATH").unwrap());
    for lab in harness::sweep::sample(flag, labs::labs()) {
        let name = &lab.name;
        learner.run(".", &format!("lab new {name} {flag}")).success();
        let solution = learner.run(".", &format!("lab solution {name} {flag}")).success();
        fs::write(learner.0.join(name).join(main), solution).unwrap();
        let mut check = learner.command(name, "lab check --json");
        let output = run_within(CHECK_TIMEOUT, check.env("PATH", &path)).success();
        let grade: Value = serde_json::from_str(&output).unwrap();
        assert_eq!(grade["runs"], json!({ "passed": lab.seeds, "total": lab.seeds }), "{grade}");
        assert_eq!(grade["scenes"]["passed"], lab.scenes.len(), "{grade}");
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

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_scene_that_failed_last_time_in_this_folder_is_played_first() {
    let learner = Learner::new();
    learner.run(".", "lab new pay-once --python").success();
    learner.run(".", "lab new pay-once --python --dir other").success();
    let check = |folder| learner.run(folder, "lab check").stdout;
    let [first, second, other] = ["pay-once", "pay-once", "other"].map(check);
    assert!(first.contains("\n\n  ok      two-payments"), "{first}");
    assert!(second.contains("\n\n  FAILED  lost-reply"), "{second}");
    assert_eq!(other, first);
    let counts = "1 of 7 scenes passed, 5 failed, and 1 was not played. The check ends early";
    assert_eq!(first.split_once(counts).unwrap().1, second.split_once(counts).unwrap().1);
}

#[test]
fn in_a_short_folder_our_solution_is_the_short_one_and_only_that_one_continues_as_a_short_starter()
{
    let learner = Learner::new();
    learner.run(".", "lab new raft-vote --python --short").success();
    let main = learner.0.join("raft-vote/main.py");
    let next = "lab new raft-log --short --from raft-vote/main.py";

    fs::write(&main, learner.solution("raft-vote")).unwrap();
    learner.run(".", next).expect(2, "not based on a short starter");

    fs::write(&main, learner.run("raft-vote", "lab solution").success()).unwrap();
    learner.run(".", next).success();
    let starter = fs::read_to_string(learner.0.join("raft-log/main.py")).unwrap();
    assert!(
        starter.contains("(Session 10, step 1)") && !starter.contains("(Session 9"),
        "{starter}"
    );
}
