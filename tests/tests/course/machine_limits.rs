//! A machine's limits, environment variables and failures never turn into a verdict on a program.

use std::{env, fs, process::Command};

use harness::{CommandResult, Folder, command, foreign, program, run};
use serde_json::Value;

use crate::course::{setup::write_script, slips::pythons};

const CHECK: &str = "lab check ours --scene hello";
const TEST: &str = "lab test -w echo --bin ours/main.py --time-limit 1";
const NOT_JUDGED: &str = "The program was not judged";

/// A folder with our solution of `echo` in `ours`.
struct Machine(Folder);

impl Machine {
    fn new(language: &str) -> Self {
        let machine = Self(Folder::new("lab-machine"));
        machine.run("", &format!("lab solution echo --{language} --write ours")).success();
        machine
    }

    /// A shell that runs `setup`, and then archipel with the arguments in `line`.
    fn command(&self, setup: &str, line: &str) -> Command {
        let mut shell = command("sh");
        shell.args(["-ec", &format!("{setup}\nexec \"$0\" {line}")]).arg(program());
        shell.current_dir(self.0.path()).env("XDG_STATE_HOME", self.0.join("state"));
        shell.env("LC_ALL", "C.UTF-8");
        shell
    }

    fn run(&self, setup: &str, line: &str) -> CommandResult {
        run(&mut self.command(setup, line))
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_low_open_file_limit_is_raised_if_possible_and_otherwise_respected_or_reported() {
    let machine = Machine::new("python");
    let large = format!("{TEST} --node-count 10");
    machine.run("ulimit -Sn 32", &large).success();
    machine.run("ulimit -n 32", &format!("{TEST} --node-count 3 --seeds 4 --jobs 4")).success();
    machine.run("ulimit -n 32", &large).expect(4, NOT_JUDGED);
    machine.run("ulimit -n 32", &format!("{large} --real-time")).expect(4, NOT_JUDGED);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_node_that_is_killed_or_finds_the_disk_full_gets_no_verdict_and_no_score() {
    let machine = Machine::new("python");
    fs::create_dir(machine.0.join("class")).unwrap();
    for failure in ["os.kill(os.getpid(), 9)", "raise OSError(28, os.strerror(28))"] {
        for file in ["ours/main.py", "class/ann.py"] {
            fs::write(machine.0.join(file), format!("import os\n{failure}\n")).unwrap();
        }
        for line in [CHECK, TEST, "lab scenes echo --bin ours/main.py"] {
            machine.run("", line).expect(4, NOT_JUDGED);
        }
        let graded = machine.run("", "lab check --lab echo --json class").stdout;
        let rows: Value = serde_json::from_str(&graded).unwrap();
        assert!(rows[0]["score"].is_null() && graded.contains(NOT_JUDGED), "{graded}");
    }
}

#[test]
fn an_interpreter_that_does_not_start_is_named_and_not_reported_as_too_old() {
    let machine = Machine::new("python");
    for line in [CHECK, TEST] {
        let result = machine.run("export PYTHONHOME=$PWD/ours", line);
        assert!(!result.stderr.contains("too old"), "{result:?}");
        result.expect(2, "does not start: Fatal Python error");
    }
}

/// pyenv-win starts Python through a batch file.
#[test]
fn python_is_found_behind_a_wrapper_that_drops_the_special_characters_of_batch_files() {
    let machine = Machine::new("python");
    let python = pythons().remove(0);
    let wrapper = format!(r#"exec '{}' "$1" "$(printf %s "$2" | tr -d '%!^"')""#, python.display());
    write_script(&machine.0.join("python3"), &wrapper);
    machine.run("PATH=$PWD:$PATH", CHECK).success();
}

#[test]
fn python_environment_variables_have_no_effect() {
    let machine = Machine::new("python");
    let line = format!("{CHECK} --verbose");
    let setup = "export PYTHONSAFEPATH=1 PYTHONINSPECT=1 PYTHONVERBOSE=2 PYTHONIOENCODING=utf-16 PYTHON_GIL=0 \
                 PYTHONWARNINGS=error PYTHONWARNDEFAULTENCODING=1 PYTHONPROFILEIMPORTTIME=1 PYTHONMALLOCSTATS=1";
    assert_eq!(machine.run(setup, &line).success(), machine.run("", &line).success());
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn node_environment_variables_have_no_effect() {
    let machine = Machine::new("typescript");
    let line = format!("{CHECK} --verbose");
    let path = format!("{}:{}", foreign("node/bin").display(), env::var("PATH").unwrap());
    let check = |setup| run(machine.command(setup, &line).env("PATH", &path));
    let setup = "export NODE_DEBUG='*' FORCE_COLOR=1 NO_COLOR=1 \
                 NODE_OPTIONS='--inspect-brk --input-type module --no-experimental-strip-types --frozen-intrinsics \
                 --jitless --permission'";
    assert_eq!(check(setup).success(), check("").success());
    check("export NODE_OPTIONS=--no-such-option").expect(2, "does not start");
}
