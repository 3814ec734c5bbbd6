//! `archipel chaos` as its users see it: on a toy server, on the examples, and on a store with planted mistakes.

mod bug_report;
#[cfg(target_os = "linux")]
mod detectors;
mod effects;
mod examples;
mod power_cuts;
mod scripts;
mod toy;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use harness::{CommandResult, Folder, archipel, run_within};
use serde_json::Value;

/// With these settings, no verdict depends on the speed of the machine.
const PATIENT: &str = "recovery = '2m'\ntimeout = '5s'\n";

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// A folder with `cluster.toml` and the programs that it may name.
struct Setup(Folder);

impl Setup {
    fn new(text: &str) -> Self {
        let folder = Folder::new("chaos");
        for source in ["examples/chaos", "tests/tests/chaos"] {
            for file in folder_listing::read_dir(repository().join(source)).unwrap().flatten() {
                if file.path().extension() == Some("py".as_ref()) {
                    fs::copy(file.path(), folder.join(file.file_name())).unwrap();
                }
            }
        }
        fs::write(folder.join("cluster.toml"), text).unwrap();
        Self(folder)
    }

    fn command(&self, options: &[&str]) -> Command {
        let mut command = archipel();
        command.arg("chaos").args(options).current_dir(self.0.path());
        command
    }

    fn run(&self, options: &[&str]) -> CommandResult {
        finish(&mut self.command(options))
    }
}

fn finish(command: &mut Command) -> CommandResult {
    run_within(Duration::from_mins(20), command)
}

#[track_caller]
fn assert_says(result: &CommandResult, code: i32, text: &str) {
    let says = result.stdout.contains(text) || result.stderr.contains(text);
    assert!(result.code == Some(code) && says, "{result:?}");
}

/// The rules that a run with `--json` reports as violated, or its verdict if there are none.
fn findings(result: &CommandResult) -> Vec<String> {
    let report: Value = serde_json::from_str(&result.stdout).unwrap();
    let scenarios = report["scenarios"].as_array().unwrap_or_else(|| panic!("{result:?}"));
    let rules = scenarios.iter().filter_map(|scenario| scenario["violation"]["rule"].as_str());
    let rules: Vec<String> = rules.map(str::to_owned).collect();
    if rules.is_empty() { vec![report["verdict"].as_str().unwrap().to_owned()] } else { rules }
}
