//! `cargo xtask lab-times`: how long a learner waits for `archipel lab check`, in each lab and language.

mod comparison;

use std::{
    env,
    ffi::OsString,
    io::{BufRead, BufReader},
    num::NonZero,
    path::{self, Path, PathBuf},
    process::{Command, Stdio},
    time::Instant,
};

use harness::Folder;
use serde_json::Value;

use crate::{foreign, output_of, python, scripts, succeed::succeed};

/// What to measure.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask lab-times echo --python --rounds 1
  cargo xtask lab-times raft-log --baseline old/archipel")]
pub(crate) struct Plan {
    /// The labs; all by default
    labs: Vec<String>,
    /// Measure a program that is already built
    #[arg(long, value_name = "FILE")]
    program: Option<String>,
    /// Compare the CPU time of a passing check with that of this build of archipel (Linux only)
    #[arg(long, value_name = "FILE")]
    baseline: Option<String>,
    /// Rounds of measurements
    #[arg(long, value_name = "N", default_value = "5")]
    rounds: NonZero<u32>,
    /// Measure Python; all languages if none is named
    #[arg(long)]
    python: bool,
    /// Measure TypeScript
    #[arg(long)]
    typescript: bool,
    /// Measure Go
    #[arg(long)]
    go: bool,
}

impl Plan {
    /// The flag and the name of each language to measure.
    fn languages(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let all = [("--python", "Python"), ("--typescript", "TypeScript"), ("--go", "Go")];
        let named = [self.python, self.typescript, self.go];
        let chosen = if named.contains(&true) { named } else { [true; 3] };
        all.into_iter()
            .zip(chosen)
            .filter_map(|(language, is_chosen)| is_chosen.then_some(language))
    }
}

/// Prints a table of the times.
///
/// # Errors
/// If an argument is wrong, an interpreter is missing, or a solution does not pass.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    let Plan { labs, program, rounds, .. } = plan;
    let needs_go = plan.languages().any(|(flag, _)| flag == "--go");
    let learner = Learner::new(root, program.as_deref(), needs_go)?;
    let all = learner.labs()?;
    if let Some(unknown) = labs.iter().find(|lab| !all.contains(lab)) {
        return Err(format!("There is no lab `{unknown}`. The labs are {}.", all.join(", ")));
    }
    let chosen: Vec<String> =
        all.into_iter().filter(|lab| labs.is_empty() || labs.contains(lab)).collect();
    if let Some(baseline) = &plan.baseline {
        let baseline = Learner::new(root, Some(baseline), needs_go)?;
        return comparison::run(plan, &chosen, &baseline, &learner);
    }
    println!(
        "| lab | language | last failure, s | any written scene, s | whole check, s |\n|---|---|---|---|---|"
    );
    for lab in &chosen {
        for (flag, name) in plan.languages() {
            if let Some(columns) = learner.measure(lab, flag, rounds.get())? {
                println!("| {lab} | {name} | {} |", columns.map(summarize).join(" | "));
            }
        }
    }
    Ok(())
}

/// The program under test, with its own folder and its own course progress.
struct Learner {
    program: PathBuf,
    folder: Folder,
    /// `PATH`, with a Node that runs TypeScript, and with Go if it is measured.
    path: OsString,
}

/// The seconds from the start of a check until it has printed something, or has ended.
#[derive(Default)]
struct Times {
    first_failure: Option<f64>,
    last_written_scene: Option<f64>,
    /// `None` if the check has not passed.
    passed: Option<f64>,
}

impl Learner {
    fn new(root: &Path, program: Option<&str>, needs_go: bool) -> Result<Self, String> {
        let program = if let Some(file) = program {
            path::absolute(file).map_err(|error| format!("{file}: {error}"))?
        } else {
            succeed(
                crate::cargo().args(["build", "--release", "--bin", "archipel"]).current_dir(root),
            )?;
            crate::target_folder(root).join("release/archipel")
        };
        let node = if let Some(node) = env::var_os("ARCHIPEL_NODE") {
            PathBuf::from(node)
        } else {
            foreign::install_environments(root, &["node"])?;
            // The environment's own folder also has a Python, which must not replace the user's.
            let link = python::folder(root, "node").join("bin/node");
            link.canonicalize().unwrap_or(link)
        };
        let mut folders = vec![node.with_file_name("")];
        if needs_go {
            scripts::go::install(root)?;
            folders.push(python::folder(root, "go").join("bin"));
        }
        folders.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
        let path =
            env::join_paths(folders).map_err(|error| format!("cannot extend PATH: {error}"))?;
        Ok(Self { program, folder: Folder::new("lab-times"), path })
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command.arg("lab").args(args).current_dir(self.folder.path());
        command.env("PATH", &self.path).env("XDG_STATE_HOME", self.folder.path());
        command
    }

    fn labs(&self) -> Result<Vec<String>, String> {
        let list: Vec<Value> =
            serde_json::from_str(&output_of(&mut self.command(&["list", "--json"]))?)
                .map_err(|error| format!("the list of labs cannot be read: {error}"))?;
        let labs = list.iter().filter(|entry| entry["number"].is_u64());
        Ok(labs.filter_map(|lab| Some(lab["name"].as_str()?.to_owned())).collect())
    }

    /// Returns the folder of the solution; `None` if the lab has no solution in Go.
    fn write_solution(&self, lab: &str, flag: &str) -> Result<Option<String>, String> {
        let folder = format!("solutions{flag}/{lab}");
        match output_of(&mut self.command(&["solution", lab, flag, "--write", &folder])) {
            Ok(_) => Ok(Some(folder)),
            Err(_) if flag == "--go" => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The seconds of all rounds for each column; `None` if the lab has no solution in Go.
    fn measure(&self, lab: &str, flag: &str, rounds: u32) -> Result<Option<[Vec<f64>; 3]>, String> {
        let Some(solution) = self.write_solution(lab, flag)? else { return Ok(None) };
        let starter = format!("starters{flag}/{lab}");
        output_of(&mut self.command(&["new", lab, flag, "--dir", &starter]))?;
        // This check stores the scene that fails. Some starters fail only in a random run, or not at all.
        let fails_a_scene = self.check(&starter)?.first_failure.is_some();
        let [mut failures, mut scenes, mut checks] = [const { Vec::new() }; 3];
        for _ in 0..rounds {
            if fails_a_scene {
                failures.extend(self.check(&starter)?.first_failure);
            }
            let times = self.check(&solution)?;
            scenes.extend(times.last_written_scene);
            checks.push(
                times
                    .passed
                    .ok_or_else(|| format!("The solution of {lab} with {flag} has not passed."))?,
            );
        }
        Ok(Some([failures, scenes, checks]))
    }

    fn check(&self, folder: &str) -> Result<Times, String> {
        let mut command = self.command(&["check", folder, "--lang", "en"]);
        let began_at = Instant::now();
        let seconds = || Some(began_at.elapsed().as_secs_f64());
        let describe = |error| format!("{} cannot be run: {error}", self.program.display());
        let mut check = command.stdout(Stdio::piped()).spawn().map_err(describe)?;
        let mut times = Times::default();
        for line in
            BufReader::new(check.stdout.take().expect("it is piped")).lines().map_while(Result::ok)
        {
            match line.split_whitespace().collect::<Vec<_>>()[..] {
                ["FAILED", ..] => times.first_failure = times.first_failure.or_else(seconds),
                ["ok", scene, ..] if scene != "random" => times.last_written_scene = seconds(),
                _ => {}
            }
        }
        let has_passed = check.wait().map_err(describe)?.success();
        Ok(Times { passed: if has_passed { seconds() } else { None }, ..times })
    }
}

/// The median, and the range if there are several rounds.
fn summarize(mut seconds: Vec<f64>) -> String {
    seconds.sort_by(f64::total_cmp);
    match seconds[..] {
        [] => String::new(),
        [only] => format!("{only:.2}"),
        [min, .., max] => {
            let median =
                f64::midpoint(seconds[(seconds.len() - 1) / 2], seconds[seconds.len() / 2]);
            format!("{median:.2} ({min:.2} to {max:.2})")
        }
    }
}
