//! `cargo xtask zoo`: mutation tests for the simulator. Adds known bugs to a copy of the code, one at a time, and runs
//! the simulator. A bug that it does not find is a hole in the simulator.

mod applies;
mod carry;
mod matrix;
mod mutant;
mod workspace;

use std::{
    path::Path,
    time::{Duration, Instant},
};

pub(crate) use applies::check;
pub(crate) use carry::carry;
use matrix::Row;
use mutant::Mutant;
use workspace::MutantWorkspace;

use crate::simulate::SYSTEMS;

/// The number of seeds after which an undetected mutant counts as a hole.
const SEEDS_MAX: u64 = 4_000;

/// The time for one mutant. It is so long that only the number of seeds matters.
const RUN: Duration = Duration::from_secs(24 * 3600);

/// The name for the run of the unmodified code with the key/value store, which must pass. For other systems, `_` and
/// the system's name are appended.
const UNMUTATED: &str = "unmutated";

/// What to test.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Subject {
    Mutant(Mutant),
    /// The unmodified code, with a name and a system.
    Unmutated(String, &'static str),
}

impl Subject {
    fn name(&self) -> &str {
        match self {
            Self::Mutant(mutant) => &mutant.name,
            Self::Unmutated(name, _) => name,
        }
    }

    fn system(&self) -> &'static str {
        match self {
            Self::Mutant(mutant) => mutant.system(),
            Self::Unmutated(_, system) => system,
        }
    }

    const fn mutant(&self) -> Option<&Mutant> {
        match self {
            Self::Mutant(mutant) => Some(mutant),
            Self::Unmutated(..) => None,
        }
    }
}

/// The command line options.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  cargo xtask zoo b08 b42
  cargo xtask zoo unmutated_queue --seeds 40000
  cargo xtask zoo --carry HEAD~1")]
pub(crate) struct Plan {
    /// The beginnings of names; all mutants if there are none
    names: Vec<String>,
    /// The number of seeds within which a bug must be found
    #[arg(long, value_name = "N", default_value_t = SEEDS_MAX)]
    seeds: u64,
    /// The first seed
    #[arg(long, value_name = "N", default_value_t = 0)]
    first: u64,
    /// How many seeds run at a time
    #[arg(long, value_name = "N")]
    #[arg(default_value_t = std::thread::available_parallelism().map_or(1, |count| count.get() as u64))]
    jobs: u64,
    /// How long the run that finds a bug is shrunk, in seconds
    #[arg(long, value_name = "N", default_value_t = 10)]
    shrink_s: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs the mutants and prints the matrix.
///
/// # Errors
/// The mutants that were not caught, or why the test could not run.
pub(crate) fn run(root: &Path, plan: &Plan) -> Result<(), String> {
    let subjects = chosen(root, plan)?;
    let workspace = MutantWorkspace::open(root)?;
    let mut rows = Vec::new();
    if !plan.json {
        println!("{}", matrix::HEAD);
    }
    for subject in &subjects {
        let row = examine(&workspace, subject, plan)?;
        if !plan.json {
            println!("{row}");
        }
        rows.push(row);
    }
    if plan.json {
        println!("{}", matrix::json(&rows));
    }
    let bad: Vec<&str> = rows.iter().filter(|row| row.is_wrong()).map(Row::name).collect();
    match bad.as_slice() {
        [] => Ok(()),
        [one] if one.starts_with(UNMUTATED) => {
            Err("zoo: the simulator found a bug in the unmodified code".into())
        }
        _ => Err(format!("zoo: wrong results: {}", bad.join(", "))),
    }
}

/// The selected mutants.
fn chosen(root: &Path, plan: &Plan) -> Result<Vec<Subject>, String> {
    let all = Mutant::all(root)?;
    if plan.names.is_empty() {
        return Ok(all.into_iter().map(Subject::Mutant).collect());
    }
    let mut chosen = Vec::new();
    for name in &plan.names {
        let before = chosen.len();
        let system = unmutated_system(name);
        chosen.extend(system.map(|system| Subject::Unmutated(name.clone(), system)));
        let matching = all.iter().filter(|one| one.matches_name(name));
        chosen.extend(matching.cloned().map(Subject::Mutant));
        if chosen.len() == before {
            return Err(format!(
                "the mutant `{name}` does not exist: see `ls simulator/mutants/patches/*.patch`."
            ));
        }
    }
    Ok(chosen)
}

/// The system to simulate if this is a name for the unmodified code.
fn unmutated_system(name: &str) -> Option<&'static str> {
    let suffix = name.strip_prefix(UNMUTATED)?;
    let [default, others @ ..] = &SYSTEMS;
    if suffix.is_empty() {
        return Some(default.name);
    }
    let name = suffix.strip_prefix('_')?;
    others.iter().map(|system| system.name).find(|system| *system == name)
}

fn examine(workspace: &MutantWorkspace, subject: &Subject, plan: &Plan) -> Result<Row, String> {
    let name = subject.name();
    let started = Instant::now();
    let outcome = workspace.prepare(subject.mutant()).and_then(|()| workspace.build());
    let build = started.elapsed();
    if let Err(what) = outcome {
        return Ok(Row::build_failure(name, &what));
    }
    let numbers = [plan.first, plan.seeds, plan.jobs, RUN.as_secs(), plan.shrink_s];
    let options = subject.mutant().map_or("", Mutant::scenario_options);
    let output = workspace.run(&format!("--system {} {options}", subject.system()), numbers)?;
    Row::read(name, plan.seeds, &output, build, started.elapsed().saturating_sub(build))
}

#[cfg(test)]
mod tests {
    use super::unmutated_system;

    #[test]
    fn the_unmodified_code_has_a_name_for_each_system() {
        assert_eq!(unmutated_system("unmutated"), Some("kv"));
        assert_eq!(unmutated_system("unmutated_queue"), Some("queue"));
        assert_eq!(unmutated_system("unmutated_chess"), None);
        assert_eq!(unmutated_system("b08"), None);
    }
}
