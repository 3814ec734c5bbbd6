//! `cargo xtask soak`: the checks that are too long to run for every change, or are nondeterministic. It first runs a
//! hundred kills of real processes under load, clients that stay connected for ten minutes, tests that measure time,
//! the labs' correct programs with 32 first seeds, rolling upgrades, and all known bugs. Then, until the time is up, it
//! tries new inputs for the decoders and new seeds for the simulator. Failures are added to the regression corpus, and
//! the soak continues.

use std::{
    env, fmt,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::{
    conda, cores, debian, fuzz, long,
    nextest::{self, Tests},
    play, python, release,
    simulate::{SYSTEMS, WITH_SERVICES, simulate},
    succeed::succeed,
    task, upgrade, windows, zoo,
};

/// The maximum duration of one run of the simulator.
const RUN: Duration = Duration::from_secs(600);

/// Fuzzing gets the total time divided by this number.
const FUZZ_SHARE: u32 = 10;

/// The tests that try the labs' correct programs. They need Go and Node on the path, and may run side by side.
const CORRECT_PROGRAMS: &str = "(test(/^(first_seeds|habits)::soak_/) & package(archipel-labs))";

/// The tests that read the number of kills from `ARCHIPEL_KILLS`.
const KILLS: &str = "test(/::(under_)?kills::|^dynamo::.*_kills$/) & package(archipel-tests)";

/// Milliseconds in a year of 365.25 days.
const YEAR_MS: u64 = 31_557_600_000;

/// What to run.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask soak --hours 8
  cargo xtask soak --minutes 5 --kills 0 --no-trials --no-zoo")]
pub(crate) struct Plan {
    /// How long the simulator and the fuzzer run after the other tests
    #[arg(long, value_name = "N", default_value_t = 10)]
    minutes: u32,
    /// The same in hours
    #[arg(long, value_name = "N", overrides_with = "minutes")]
    hours: Option<u32>,
    /// The number of kills and restarts of real processes
    #[arg(long, value_name = "N", default_value_t = 100)]
    kills: u32,
    /// Leave out the clients that keep leases and logins for ten minutes, and the tests that CI leaves out or samples
    #[arg(long)]
    no_trials: bool,
    /// Leave out the check that the simulator finds all known bugs
    #[arg(long)]
    no_zoo: bool,
    /// Only upgrade clusters from b6905e9, 0.4.0 and 0.5.0 under load, and a learner's browser from 0.5.0.
    /// ARCHIPEL_OLD, ARCHIPEL_OLD_0_4 and ARCHIPEL_OLD_0_5 name their programs if they are already built
    #[arg(long, exclusive = true)]
    upgrade: bool,
}

impl Plan {
    fn search_time(&self) -> Duration {
        Duration::from_mins(
            self.hours.map_or_else(|| self.minutes.into(), |hours| 60 * u64::from(hours)),
        )
    }
}

/// Runs everything in the plan.
///
/// # Errors
/// The failures, after everything has run.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    if plan.upgrade {
        return upgrade::run(root);
    }
    let mut wrong = Vec::new();
    if plan.kills > 0 {
        println!("soak: {} kills and restarts of real processes under load", plan.kills);
        wrong.extend(kill(root, plan.kills).err());
    }
    if !plan.no_trials {
        println!("soak: clients that stay connected for ten minutes, and tests that measure time");
        wrong.extend(trials(root).err());
        println!("soak: the sweeps of which the full level runs a sample");
        wrong.extend(sweeps(root).err());
        println!("soak: every correct program of the labs, with 32 first seeds");
        wrong.extend(correct_programs(root).err());
        wrong.extend(windows::run(root, None, &["Solutions"]).err());
    }
    wrong.extend(upgrade::run(root).err());
    if !plan.no_zoo {
        println!("soak: all known bugs");
        wrong.extend(task::parse(&[]).and_then(|all| zoo::run(root, &all)).err());
    }
    if !plan.search_time().is_zero() {
        wrong.extend(search(root, plan.search_time())?);
    }
    if wrong.is_empty() { Ok(()) } else { Err(wrong.join("\n")) }
}

/// Runs the steps of the full level that have sweeps, without sampling.
fn sweeps(root: &Path) -> Result<(), String> {
    let mut steps = crate::cargo();
    steps.args([
        "xtask",
        "ci",
        "--only",
        "wasm,release,real,lab-mutants,course,play,compose,seeds,models",
    ]);
    succeed(steps.env(harness::sweep::VARIABLE, "1").current_dir(root))
}

/// Runs the labs' correct programs with other seeds than those of a learner's check.
fn correct_programs(root: &Path) -> Result<(), String> {
    long::needs(root)?;
    let mut tests = nextest::command(root, Tests::Ignored, CORRECT_PROGRAMS, cores::count())?;
    let path = python::path_with_system_python(root)?;
    let tools = ["go/bin", "node/bin"].map(|folder| python::folder(root, folder));
    let path = env::join_paths(tools.into_iter().chain(env::split_paths(&path)));
    tests.env("PATH", path.map_err(|error| error.to_string())?);
    succeed(tests.args(["--profile", "unhurried"]))
}

/// Runs the fuzzer and new seeds for this long, and returns the failures.
fn search(root: &Path, time: Duration) -> Result<Vec<String>, String> {
    let mut wrong = Vec::new();
    let bytes = time / FUZZ_SHARE;
    println!("soak: fuzzing for {} minutes", bytes.as_secs() / 60);
    wrong.extend(fuzz::needs(root).and_then(|()| fuzz::run(root, &fuzz::Plan::all(bytes))).err());
    println!("soak: new seeds for {} minutes", (time - bytes).as_secs() / 60);
    let summary = fresh_seeds(root, time - bytes)?;
    println!("soak: {summary}");
    if !summary.failures.is_empty() {
        wrong.push(format!("soak: failures of seeds:\n{}", summary.failures.join("\n")));
    }
    Ok(wrong)
}

/// Runs new seeds until the time is over, with one system after the other.
fn fresh_seeds(root: &Path, at_most: Duration) -> Result<Summary, String> {
    let program = release::program(root)?;
    let started = Instant::now();
    let mut summary = Summary::default();
    let run = RUN.min(at_most / 2);
    let systems = SYSTEMS.iter().map(|system| vec!["--system", system.name]);
    let services = WITH_SERVICES.map(|system| vec!["--system", system, "--services"]);
    for scenario in
        systems.chain(services).chain([vec!["--erase-disks"], vec!["--copy-folders"]]).cycle()
    {
        let left = at_most.saturating_sub(started.elapsed()).min(run);
        if left.is_zero() {
            break;
        }
        let time = format!("{}m", left.as_secs().div_ceil(60).max(1));
        let args = ["--fresh", "--search-time", &time, "--max-failures", "10", "--json"];
        let filed =
            [&scenario[..], &args[..], &["--save-regressions", "simulator/regressions"]].concat();
        let output = simulate(root, &program, &filed)?;
        summary.add(&String::from_utf8_lossy(&output.stdout))?;
        println!("soak: {} s: {summary}", started.elapsed().as_secs());
    }
    Ok(summary)
}

/// The totals of all seeds in a soak.
#[derive(Debug, Default)]
struct Summary {
    seeds: u64,
    virtual_ms: u64,
    faults: u64,
    /// A line for each failure, with the command that reproduces it.
    failures: Vec<String>,
}

impl Summary {
    /// Adds the output of `archipel sim --json`.
    fn add(&mut self, output: &str) -> Result<(), String> {
        let value: Value = serde_json::from_str(output)
            .map_err(|error| format!("archipel sim printed no JSON ({error}): {output}"))?;
        let number = |name: &str| value[name].as_u64().unwrap_or_default();
        self.seeds += number("seeds");
        self.virtual_ms += number("virtual_ms");
        self.faults += number("faults");
        let failures = value["failures"].as_array().map(Vec::as_slice).unwrap_or_default();
        self.failures.extend(failures.iter().map(|failure| {
            let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
            let what = text(&failure["what"]).lines().next().unwrap_or_default().to_owned();
            let bug = text(&failure["bug"]);
            format!("{}: {what}\n  {}  {bug}", text(&failure["kind"]), text(&failure["run"]))
        }));
        Ok(())
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let years = self.virtual_ms * 10_000 / YEAR_MS;
        write!(
            formatter,
            "{} seeds, {}.{:04} simulated years, {} faults injected, {} failures",
            self.seeds,
            years / 10_000,
            years % 10_000,
            self.faults,
            self.failures.len()
        )
    }
}

/// Kills and restarts real processes.
fn kill(root: &Path, kills: u32) -> Result<(), String> {
    let mut tests = tests_of_release(root, KILLS)?;
    succeed(tests.env("ARCHIPEL_KILLS", kills.to_string()))
}

/// Runs the tests that CI leaves out.
fn trials(root: &Path) -> Result<(), String> {
    let filter = "(test(/(^|::)(soak|benchmark)_/) | test(/^operations::disks::recovery::/))";
    let mut tests =
        tests_of_release(root, &format!("{filter} - {CORRECT_PROGRAMS} - {}", upgrade::TESTS))?;
    succeed(tests.env("ARCHIPEL_LONG", "1"))
}

/// Returns the command that runs these tests with the released program, one at a time.
fn tests_of_release(root: &Path, filter: &str) -> Result<Command, String> {
    long::needs(root)?;
    play::needs(root)?;
    conda::install(root, "mongodb", &["mongodb=8.3.7"])?;
    // The partitions of `archipel chaos` are compared with a real packet filter.
    debian::install(&["nftables"])?;
    let mut tests = nextest::command(root, Tests::All, filter, 1)?;
    tests.args(["--profile", "unhurried"]).env("ARCHIPEL_PROGRAM", release::program(root)?);
    Ok(tests)
}

#[cfg(test)]
mod tests {
    use super::Summary;

    #[test]
    fn results_of_runs_are_added() {
        let mut summary = Summary::default();
        let quiet = r#"{"seeds": 5, "virtual_ms": 31557600000, "faults": 7, "failures": []}"#;
        let loud = r#"{"seeds": 1, "virtual_ms": 15778800000, "faults": 0, "failures": [
            {"kind": "safety", "what": "two lead\nmore", "run": "archipel sim --seed 3", "bug": null}]}"#;
        for json in [quiet, loud] {
            summary.add(json).expect("it is JSON");
        }
        assert_eq!(
            summary.to_string(),
            "6 seeds, 1.5000 simulated years, 7 faults injected, 1 failures"
        );
        assert_eq!(summary.failures, ["safety: two lead\n  archipel sim --seed 3  "]);
        assert!(summary.add("no").is_err());
    }
}
