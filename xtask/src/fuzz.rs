//! `cargo xtask fuzz`: runs libFuzzer on the targets in `tests/fuzz`. It generates inputs and measures which code they
//! reach.
//!
//! ```text
//! tests/fuzz/libfuzzer ─instrumented─▶ program ─┬─ tests/fuzz/corpus/NAME      seeds and earlier findings: read
//!                           FUZZ_TARGET=NAME  ├─ target/fuzz/corpus/NAME   what reached new code: read and written
//!                                             └─ target/fuzz/found/        new findings
//! ```
//! This needs neither a nightly compiler nor `cargo fuzz`: the stable compiler can insert libFuzzer's counters.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::Duration,
};

/// The instrumentation for libFuzzer: edges between basic blocks, and operands of comparisons.
const WATCHED: &str = "--cfg fuzzing -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares -Ccodegen-units=1";

/// The time limit for one input, in seconds. An input that takes longer counts as a finding.
const INPUT_SECONDS_MAX: u32 = 10;

/// What to run, and for how long.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask fuzz krpc --minutes 30
  cargo xtask fuzz krpc target/fuzz/found/FILE")]
pub(crate) struct Plan {
    /// Run only this target
    target: Option<String>,
    /// Run only the input in this file, to reproduce a finding
    input: Option<PathBuf>,
    /// The total duration for all targets
    #[arg(long = "minutes", value_name = "N", default_value = "2")]
    #[arg(value_parser = |text: &str| text.parse().map(|count: u32| Duration::from_mins(count.into())))]
    length: Duration,
}

impl Plan {
    /// All targets, with this total duration.
    pub(crate) const fn all(length: Duration) -> Self {
        Self { target: None, input: None, length }
    }
}

/// Checks that the fuzzer can be built, which needs a C++ compiler.
///
/// # Errors
/// The package to install.
pub(crate) fn needs(_: &Path) -> Result<(), String> {
    let result = Command::new("c++").arg("--version").stdout(Stdio::null()).status();
    result.map(drop).map_err(|error| format!("c++ did not start ({error}); install g++ or clang"))
}

/// Builds the fuzzer and runs as many targets at a time as there are processors.
///
/// # Errors
/// The findings and how to reproduce them, or an error of the build.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    let mut names = targets(root)?;
    if let Some(expected) = &plan.target {
        if !names.contains(expected) {
            return Err(format!(
                "the target {expected} does not exist; the targets are: {}",
                names.join(", ")
            ));
        }
        names = vec![expected.clone()];
    }
    let program = build(root)?;
    if let Some(input) = &plan.input {
        let status = command(&program, &names[0]).arg(input).status();
        let status = status.map_err(|error| format!("{} did not start: {error}", names[0]))?;
        return if status.success() { Ok(()) } else { Err(format!("{} failed", names[0])) };
    }
    let at_once = thread::available_parallelism().map_or(1, usize::from).min(names.len());
    let rounds = u32::try_from(names.len().div_ceil(at_once)).expect("a few targets");
    let seconds = (plan.length / rounds).as_secs().max(1);
    let mut found = Vec::new();
    for group in names.chunks(at_once) {
        thread::scope(|scope| {
            let program = &program;
            let start = |name| scope.spawn(move || fuzz(root, program, name, seconds));
            let running: Vec<_> = group.iter().map(String::as_str).map(start).collect();
            let ended = running.into_iter().map(|thread| thread.join().expect("it does not panic"));
            found.extend(ended.filter_map(Result::err));
        });
    }
    if found.is_empty() { Ok(()) } else { Err(found.join("\n")) }
}

/// The names of all targets. A test in `tests/fuzz` checks that they match the folders of its corpus.
fn targets(root: &Path) -> Result<Vec<String>, String> {
    let folder = root.join("tests/fuzz/corpus");
    let entries = folder_listing::read_dir(&folder)
        .map_err(|error| format!("{}: {error}", folder.display()))?;
    let paths = entries.filter_map(|entry| Some(entry.ok()?.path()));
    let mut names: Vec<String> =
        paths.filter_map(|path| Some(path.file_name()?.to_str()?.to_owned())).collect();
    names.sort();
    Ok(names)
}

/// Builds the program with all targets and returns its path.
fn build(root: &Path) -> Result<PathBuf, String> {
    let target = crate::target_folder(root).join("fuzz");
    let machine = machine()?;
    // With an explicit target triple, build scripts are not instrumented.
    let built = crate::cargo()
        .args(["build", "--quiet", "--target", &machine, "--target-dir"])
        .arg(&target)
        .current_dir(root.join("tests/fuzz/libfuzzer"))
        .env("RUSTFLAGS", WATCHED)
        .status()
        .map_err(|error| format!("cargo did not start: {error}"))?;
    if !built.success() {
        return Err("the targets in tests/fuzz/ could not be built".into());
    }
    Ok(target.join(machine).join("debug/archipel-libfuzzer"))
}

/// The command that runs one target.
fn command(program: &Path, name: &str) -> Command {
    let mut command = Command::new(program);
    command.env("FUZZ_TARGET", name).arg(format!("-timeout={INPUT_SECONDS_MAX}"));
    command
}

/// The target triple of this machine.
fn machine() -> Result<String, String> {
    let response = Command::new("rustc").args(["--print", "host-tuple"]).output();
    let response = response.map_err(|error| format!("rustc did not start: {error}"))?;
    Ok(String::from_utf8_lossy(&response.stdout).trim().to_owned())
}

/// Runs one target. Its output is shown only if it found something.
fn fuzz(root: &Path, program: &Path, name: &str, seconds: u64) -> Result<(), String> {
    let target = crate::target_folder(root).join("fuzz");
    let corpus = target.join("corpus").join(name);
    let found = target.join("found");
    for folder in [&corpus, &found] {
        fs::create_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    }
    let ran = command(program, name)
        .args([&corpus, &root.join("tests/fuzz/corpus").join(name)])
        .arg(format!("-max_total_time={seconds}"))
        .arg(format!("-artifact_prefix={}/{name}-", found.display()))
        .output()
        .map_err(|error| format!("{name} did not start: {error}"))?;
    let printed = String::from_utf8_lossy(&ran.stderr);
    if ran.status.success() {
        println!("{name:<11} {}", last_count(&printed));
        return Ok(());
    }
    let unit = printed.lines().find_map(|line| line.split_once("Test unit written to "));
    let again = unit.map_or_else(String::new, |(_, file)| {
        format!("\nReproduce it with `cargo xtask fuzz {name} {file}`.")
    });
    Err(format!("{printed}\nfuzz: {name} found something.{again}"))
}

/// The number of inputs and the coverage, from the fuzzer's last progress line.
fn last_count(output: &str) -> String {
    let line = output.lines().rfind(|line| line.starts_with('#') && line.contains(" cov: "));
    let words: Vec<&str> = line.unwrap_or_default().split_whitespace().collect();
    let after = |name| words.iter().skip_while(|arg| **arg != name).nth(1).unwrap_or(&"?");
    let runs = words.first().unwrap_or(&"#?").trim_start_matches('#');
    format!("{runs:>9} inputs, {:>5} places in the code reached", after("cov:"))
}

#[cfg(test)]
mod tests {
    use super::last_count;

    #[test]
    fn the_summary_is_read_from_the_last_progress_line() {
        let output =
            "INFO: Seed: 1\n#8\tINITED cov: 20 ft: 30\n#99\tDONE   cov: 45 ft: 61 corp: 9/1b\nDone";
        assert_eq!(last_count(output), "       99 inputs,    45 places in the code reached");
    }
}
