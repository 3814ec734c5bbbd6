//! A learner's workflow from one lab to the next: the list, the hints for a rule, the trace, carrying a program over,
//! and the keys of `--watch`.

use std::fs;

use harness::{command, run};
use serde_json::Value;

use crate::course::labs::Learner;

/// Runs a command in a terminal. Each argument before `--` is text to wait for or, if it starts with `>`, keys to type
/// once the program reads keys. Prints the output, the exit code, and whether the terminal's mode was restored.
const IN_TERMINAL: &str = r#"
import os, pty, sys, termios, time
end = sys.argv.index("--")
pid, keys = pty.fork()
if pid == 0:
    os.execv(sys.argv[end + 1], sys.argv[end + 1:])
is_cooked = lambda: bool(termios.tcgetattr(keys)[3] & termios.ICANON)
unseen = b""
def read():
    try:
        data = os.read(keys, 4096)
    except OSError:
        data = b""
    os.write(1, data)
    return data
for step in sys.argv[1:end]:
    if step[0] in "><":
        while step[0] == ">" and is_cooked():
            time.sleep(0.01)
        os.write(keys, step[1:].encode())
        continue
    while step.encode() not in unseen:
        unseen += read() or sys.exit(f"missing: {step}")
    unseen = unseen.split(step.encode(), 1)[1]
while read():
    pass
print("exit", os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), "cooked", is_cooked())
"#;

/// The output of `archipel` in a terminal. A step with `<` types a line without waiting for raw mode.
pub(super) fn in_terminal(learner: &Learner, folder: &str, line: &str, steps: &[&str]) -> String {
    let mut terminal = command("python3");
    terminal.args(["-c", IN_TERMINAL]).args(steps).arg("--").arg(harness::program());
    terminal.args(line.split(' ')).current_dir(learner.0.join(folder));
    run(terminal.env("XDG_STATE_HOME", learner.0.join("state")).env("LC_ALL", "C.UTF-8")).success()
}

fn read(learner: &Learner, path: &str) -> String {
    fs::read_to_string(learner.0.join(path)).unwrap()
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn the_lab_list_and_the_hints_refer_to_the_rule_that_was_broken() {
    let learner = Learner::new();
    assert!(learner.run(".", "lab list").success().contains("archipel lab new echo"));
    learner.run(".", "lab new pay-once --python").success();
    assert_eq!(learner.run("pay-once", "lab check --scene lost-reply").code, Some(1));
    assert!(learner.run(".", "lab list").success().contains("breaks charge-once"));
    let list: Value = serde_json::from_str(&learner.run(".", "lab list --json").success()).unwrap();
    assert!(list[1]["brokenRule"] == "charge-once" && list[1]["solved"] == false, "{list}");
    for expected in [
        " for the rule `charge-once`: Before you subtract",
        ": A retried payment carries a new `msg_id`",
    ] {
        let hint = learner.run("pay-once", "lab hint").success();
        assert!(hint.starts_with("Hint 1 of ") && hint.contains(expected), "{hint}");
    }
    learner.run("pay-once", "lab hint --rule log-matching").expect(2, "0 hints for the rule");

    let state =
        r#"{"raft-clients": {"rule": "log-matching"}, "echo": {"solved": true, "hints": 1}}"#;
    fs::write(learner.0.join("state/archipel/course.json"), state).unwrap();
    for _ in 0..4 {
        let hint = learner.run(".", "lab hint raft-clients").success();
        assert!(hint.contains("for the rule `log-matching`"), "{hint}");
    }
    assert!(learner.run(".", "lab list").success().contains("You have solved 1 of"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_trace_ends_at_the_failure_and_fits_its_width() {
    let learner = Learner::new();
    learner.run(".", "lab new pay-once --python").success();
    let main = read(&learner, "pay-once/main.py");
    let noisy = main.replace(
        "    balance -= amount\n",
        "    balance -= amount\n    print('\\x1b' * 500)\n    node.show(balance)\n",
    );
    fs::write(learner.0.join("pay-once/main.py"), noisy).unwrap();
    let output = learner.run("pay-once", "lab check --scene lost-reply --verbose --of n0").stdout;
    let trace: Vec<&str> =
        output.split("\n\n").find(|part| part.contains("n0 <- c0")).unwrap().lines().collect();
    assert!(
        trace.iter().all(|line| line.chars().count() <= 120 && !line.contains('\x1b')),
        "{output}"
    );
    for part in ["n0 <- c1", "n0 log", "n0 -> c1", "n0 show      970"] {
        assert!(trace.iter().any(|line| line.contains(part)), "{part}: {output}");
    }
    assert!(trace.last().unwrap().ends_with("!! The rule `charge-once` is broken."), "{output}");
    let full = learner.run("pay-once", "lab check --scene lost-reply --verbose --full").stdout;
    assert!(full.contains(&"\\u{1b}".repeat(100)), "{full}");
    learner.run("pay-once", "lab check --verbose --of n7").expect(2, "no node n7");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_program_is_carried_over_on_request_and_no_work_is_replaced() {
    let learner = Learner::new();
    learner.run(".", "lab new work-queue --python").success();
    let own =
        read(&learner, "work-queue/main.py").replace("node = Node()", "import mine\nnode = Node()");
    let own = format!("\u{feff}{}", own.replace('\n', "\r\n"));
    fs::write(learner.0.join("work-queue/main.py"), &own).unwrap();
    fs::write(learner.0.join("work-queue/mine.py"), "X = 1\n").unwrap();

    let offer = learner.run(".", "lab new durable-queue --python").success();
    assert!(!read(&learner, "durable-queue/main.py").contains("import mine"));
    assert!(read(&learner, "durable-queue/README.md").contains("disk.after_flush"));
    assert!(learner.0.join("durable-queue/pyrightconfig.json").exists());
    let accept = offer.lines().last().unwrap().strip_prefix("  archipel ").unwrap();
    let added = learner.run(".", accept).success();
    assert!(added.contains(" +     # TODO: A task that is done must stay done."), "{added}");
    let carried = read(&learner, "durable-queue/main.py");
    assert!(
        carried.contains("import mine\r\n") && carried.contains("must stay done.\r\n"),
        "{carried}"
    );
    assert_eq!(read(&learner, "durable-queue/mine.py"), "X = 1\n");

    learner.run(".", accept).expect(2, "Nothing was written");
    assert_eq!(
        [read(&learner, "work-queue/main.py"), read(&learner, "durable-queue/main.py")],
        [own, carried]
    );
    learner.run(".", "lab new shards --from work-queue").expect(2, "does not continue");
    learner
        .run(".", "lab new durable-queue --from work-queue --typescript")
        .expect(2, "other language");
    for (answer, folder, is_carried) in [("<\n", "yes", true), ("<n\n", "no", false)] {
        in_terminal(
            &learner,
            ".",
            &format!("lab new durable-queue --python --dir {folder}"),
            &["[Y/n]", answer],
        );
        assert_eq!(
            read(&learner, &format!("{folder}/main.py")).contains("import mine"),
            is_carried
        );
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn the_keyboard_shortcuts_of_watch_mode_work_and_the_terminal_is_restored_afterwards() {
    let learner = Learner::new();
    learner.run(".", "lab new pay-once --python").success();
    let steps = [
        ["q quit", ">h"],
        ["for the rule `charge-once`", ">p"],
        ["The run is at http://127.0.0.1:", ">d"],
        ["(Pdb)", "<\x03"],
        ["(Pdb)", "<q\n"],
        ["q quit", ">\x03"],
    ];
    let line = "lab check --watch --scene lost-reply --no-open";
    let output = in_terminal(&learner, "pay-once", line, steps.as_flattened());
    assert!(output.ends_with("exit 130 cooked True\n"), "{output}");

    learner.run(".", "lab solution echo --python --write first/echo").success();
    let steps = ["n next lab", ">n", "../pay-once is checked", "FAILED", "q quit", ">q"];
    let output = in_terminal(&learner, "first/echo", "lab check --watch", &steps);
    assert!(output.ends_with("exit 0 cooked True\n"), "{output}");
    assert!(learner.0.join("first/pay-once/main.py").exists());
}
