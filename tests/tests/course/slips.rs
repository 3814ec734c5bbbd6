//! Sixty common mistakes ("slips") of a learner, and the message that each one gets.
//!
//! `slips/python.toml` and `slips/typescript.toml` list the slips. The expected output of each is in the file with its
//! number in `slips/golden/python/` or `slips/golden/typescript/`, and must be enough to tell what to change.
//! `UPDATE_GOLDENFILES=1` regenerates these files.
//!
//! | field | meaning |
//! |---|---|
//! | `lab`, `changes` | the solution of this lab, in which each first text is replaced by the second |
//! | `scene` | the scene that `archipel lab check` plays |
//! | `kind` | without it, the check fails; otherwise `passes`, `hangs`, `terminal`, `served` or `old-node` |
//! | `says` | a part of the output that names the slip |

use std::{
    env, fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use harness::{Folder, Process, archipel, command, foreign, free_ports, http::post, run};

const SLIPS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/course/slips");
/// Runs a program whose standard input is a terminal, in which the user presses Ctrl-D.
const IN_TERMINAL: &str = "import os, subprocess, sys; keys, tty = os.openpty(); os.write(keys, b'\\x04'); \
                           sys.exit(subprocess.call(sys.argv[1:], stdin=tty))";
/// A script that imitates Node 20, which need not be installed.
const OLD_NODE: &str = "#!/bin/sh\n[ \"$1\" = --version ] && echo v20.11.1 \
                        || printf '20.11.1\\n%s\\nready\\n' \"$0\"\n";

/// A learner's folder with the solution of a lab, and the interpreter that runs it.
pub(super) struct LabFolder {
    root: Folder,
    main: &'static str,
    interpreter: PathBuf,
}

/// The interpreters in `ARCHIPEL_COURSE_PYTHONS`, or else the executable behind `python3`.
pub(super) fn pythons() -> Vec<PathBuf> {
    let own = || {
        run(command("python3").args(["-c", "import sys; print(sys.executable, end='')"])).success()
    };
    env::split_paths(&env::var_os("ARCHIPEL_COURSE_PYTHONS").unwrap_or_else(|| own().into()))
        .collect()
}

/// The interpreters in `ARCHIPEL_COURSE_NODES`, or else the one that `cargo xtask` installs.
pub(super) fn nodes() -> Vec<PathBuf> {
    env::split_paths(
        &env::var_os("ARCHIPEL_COURSE_NODES").unwrap_or_else(|| foreign("node/bin/node").into()),
    )
    .collect()
}

impl LabFolder {
    pub(super) fn new(lab: &str, interpreter: &Path) -> Self {
        let (flag, main) = if interpreter.ends_with("node") {
            ("--typescript", "main.ts")
        } else {
            ("--python", "main.py")
        };
        let root = Folder::new("slip");
        run(archipel()
            .args(["lab", "solution", lab, flag, "--lang", "en", "--write"])
            .arg(root.join("lab")))
        .success();
        Self { root, main, interpreter: interpreter.to_owned() }
    }

    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.root.join("lab").join(name)
    }

    /// Replaces a text that the program contains once.
    pub(super) fn change(&self, old: &str, new: &str) {
        let text = fs::read_to_string(self.file(self.main)).unwrap();
        assert_eq!(text.matches(old).count(), 1, "the program must contain this once: {old}");
        fs::write(self.file(self.main), text.replace(old, new)).unwrap();
    }

    /// `archipel` with these words, in the folder.
    pub(super) fn archipel(&self, line: &str) -> Command {
        let mut command = archipel();
        self.prepare(command.args(line.split(' ')));
        command
    }

    fn prepare(&self, command: &mut Command) {
        let own = self.interpreter.parent().unwrap().display();
        let path =
            format!("{}:{own}:{}", self.root.join("bin").display(), env::var("PATH").unwrap());
        command.current_dir(self.file("")).env("PATH", path).env("LC_ALL", "C.UTF-8");
        command.env("XDG_STATE_HOME", self.root.join("state"));
    }

    /// The output of a check that ends with this code, without the commands that follow every failure.
    fn check(&self, options: &str, code: i32) -> String {
        let result = run(&mut self.archipel(&format!("lab check {options}")));
        assert_eq!(result.code, Some(code), "{result:?}");
        let output = result.stdout.split("\nRead why:").next().unwrap().to_owned() + &result.stderr;
        format!(
            "$ archipel lab check {options}\n{}",
            output.replace(self.root.to_str().unwrap(), "~")
        )
    }

    fn start_in_terminal(&self) -> String {
        let mut terminal = command("python3");
        self.prepare(terminal.args(["-c", IN_TERMINAL]).arg(&self.interpreter));
        if self.main == "main.ts" {
            terminal.args(["--experimental-strip-types", "--no-warnings"]);
        }
        let result = run(terminal.arg(self.main));
        assert_eq!(result.code, Some(0), "{result:?}");
        format!(
            "$ {} {}\n{}",
            if self.main == "main.ts" { "node" } else { "python3" },
            self.main,
            result.stderr
        )
    }

    fn serve_request_without_field(&self) -> String {
        let port = free_ports(1);
        let body = r#"{"amount": 5}"#;
        let line = format!(
            "lab serve --dir data --port {port} --request-timeout-ms 600000 -- ./{}",
            self.main
        );
        let mut server = Process::watch(&mut self.archipel(&line));
        server.wait_for_line("is ready at");
        let response = post(port, "/pay", body);
        assert_eq!((response.status, server.wait().code()), (504, Some(70)));
        let output = server.wait_for_output();
        // The client's name is random, so it is replaced by `c1`.
        let (before, after) =
            output[output.find("archipel: ").unwrap()..].split_once(r#""src":"c"#).unwrap();
        let ending = format!("{before}\"src\":\"c1{}", &after[after.find('"').unwrap()..]);
        format!(
            "$ curl localhost:3000/pay -d '{body}'\n{}\n\n`archipel lab serve` ends with:\n{ending}",
            response.body
        )
    }

    fn install_old_node(&self) {
        let node = self.root.join("bin/node");
        fs::create_dir(self.root.join("bin")).unwrap();
        fs::write(&node, OLD_NODE).unwrap();
        fs::set_permissions(&node, fs::Permissions::from_mode(0o755)).unwrap();
    }
}

fn output_of(slip: &toml::Value, interpreter: &Path) -> String {
    let text = |name: &str| slip.get(name).map_or("", |value| value.as_str().unwrap());
    let folder = LabFolder::new(text("lab"), interpreter);
    for change in slip.get("changes").into_iter().flat_map(|changes| changes.as_array().unwrap()) {
        folder.change(change[0].as_str().unwrap(), change[1].as_str().unwrap());
    }
    let scene = format!("--scene {}", text("scene"));
    match text("kind") {
        "" | "hangs" => folder.check(&scene, 1),
        "passes" => folder.check(&format!("{scene} --verbose"), 0),
        "terminal" => folder.start_in_terminal(),
        "served" => folder.serve_request_without_field(),
        "old-node" => {
            folder.install_old_node();
            folder.check("--scene two-payments", 2)
        }
        other => panic!("no slip has the kind {other}"),
    }
}

/// The paragraphs of an output, without what differs between interpreter versions: the wording of an error, and whether
/// a decorator is reported on its own line or on its function's line.
fn without_wording(output: &str) -> Vec<&str> {
    let is_error =
        |text: &str| text.starts_with("  ") && text.split(':').next().unwrap().contains("Error");
    let is_decorator = |text: &str| text.contains("\n  @node.on") || text.contains("def pay(");
    let mask = |text| match text {
        _ if is_error(text) => "an error",
        _ if is_decorator(text) => "a decorator",
        _ => text,
    };
    output.split("\n\n").map(mask).collect()
}

/// Compares the outputs of the slips that hang, or of all others.
fn assert_outputs(language: &str, interpreters: &[PathBuf], hang: bool) {
    let list = fs::read_to_string(format!("{SLIPS}/{language}.toml")).unwrap();
    let slips: toml::Table = list.parse().unwrap();
    assert_eq!(slips.len(), 30);
    let hangs =
        |slip: &toml::Value| slip.get("kind").and_then(toml::Value::as_str) == Some("hangs");
    let mut wrong = Vec::new();
    for (number, slip) in slips.iter().filter(|(_, slip)| hangs(slip) == hang) {
        for interpreter in interpreters {
            let output = output_of(slip, interpreter);
            let path = format!("{SLIPS}/golden/{language}/{number}.txt");
            let output = format!("{}\n", output.trim_end());
            if env::var_os("UPDATE_GOLDENFILES").is_some() {
                fs::write(&path, &output).unwrap();
            }
            let is_same =
                without_wording(&output) == without_wording(&fs::read_to_string(&path).unwrap());
            if !is_same || !output.contains(slip["says"].as_str().unwrap()) {
                wrong.push(format!(
                    "{path}, {}, with {}:\n{output}",
                    slip["slip"],
                    interpreter.display()
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn slips_in_python_get_their_advice() {
    assert_outputs("python", &pythons(), false);
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` or `--only labs` runs it"]
fn slips_in_typescript_get_their_advice() {
    assert_outputs("typescript", &nodes(), false);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn an_endless_loop_shows_its_line_in_both_languages() {
    assert_outputs("python", &pythons(), true);
    assert_outputs("typescript", &nodes(), true);
}

#[test]
fn a_crash_and_a_warning_are_explained_in_french() {
    let folder = LabFolder::new("pay-once", &pythons()[0]);
    folder.change("    global balance\n", "    print('avant')\n");
    let crash = folder.check("--scene two-payments --lang fr", 1);
    for part in [
        "n0 a planté.",
        "Dans main.py, ligne",
        "commencez la fonction par `global`",
        "ce tour :\n  avant",
    ] {
        assert!(crash.contains(part), "{crash}");
    }
    folder.change("@node.on(\"pay\")", "@node.on(\"paye\")");
    let warning = folder.check("--scene two-payments --lang fr", 1);
    assert!(
        warning.contains("Voici peut-être la cause :")
            && warning.contains("vérifiez l'orthographe"),
        "{warning}"
    );
}

#[test]
fn a_message_that_a_program_prints_without_using_the_library_is_still_sent() {
    let folder = LabFolder::new("pay-once", &pythons()[0]);
    folder.change("node = Node()\n", "import json\nnode = Node()\n");
    let by_hand = "print(json.dumps({'src': node.id, 'dest': message['src'], 'body': {'type': 'pay_ok', \
                   'in_reply_to': message['body']['msg_id'], 'balance': answers[payment]}}), flush=True)";
    folder
        .change(r#"node.reply(message, {"type": "pay_ok", "balance": answers[payment]})"#, by_hand);
    folder.check("--scene two-payments", 0);
}
