//! Runs `archipel sim`, built from the current sources.

use std::{
    path::Path,
    process::{Command, Output, Stdio},
};

use harness::sweep;

use crate::{nextest, release};

/// A system that `archipel sim` simulates, with the seeds and mutants that the xtask commands run for it.
pub(crate) struct SimulatedSystem {
    /// The name for `--system`.
    pub(crate) name: &'static str,
    /// The first letter of its mutants in `simulator/mutants/patches/`.
    pub(crate) mutant_letter: char,
    /// The number of seeds that must give the same run in every build.
    same_bytes_seeds: &'static str,
    /// A sweep of seeds beyond those of `tests/tests/simulator/seeds.rs`: the first seed and the number of seeds.
    fixed_seeds: (&'static str, usize),
}

/// All simulated systems. The first is the default.
pub(crate) const SYSTEMS: [SimulatedSystem; 7] = [
    system("kv", 'b', "40", ("120", 280)),
    system("queue", 'q', "20", ("230", 100)),
    system("store", 'r', "8", ("24", 40)),
    system("chat", 'c', "4", ("24", 24)),
    system("dht", 'd', "2", ("12", 8)),
    system("market", 's', "10", ("20", 60)),
    system("dynamo", 'n', "6", ("40", 40)),
];

/// The systems that `--services` works with.
pub(crate) const WITH_SERVICES: [&str; 4] = ["kv", "queue", "store", "chat"];

const fn system(
    name: &'static str,
    mutant_letter: char,
    same_bytes_seeds: &'static str,
    fixed_seeds: (&'static str, usize),
) -> SimulatedSystem {
    SimulatedSystem { name, mutant_letter, same_bytes_seeds, fixed_seeds }
}

/// Runs `archipel sim` with these arguments, and returns its standard output.
///
/// # Errors
/// If it does not start.
pub(crate) fn simulate(root: &Path, program: &Path, arguments: &[&str]) -> Result<Output, String> {
    Command::new(program)
        .arg("sim")
        .args(arguments)
        .current_dir(root)
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("{} did not start: {error}", program.display()))
}

/// Compares the runs of the same seeds in a test build and in the released one.
fn same_bytes(root: &Path, released: &Path) -> Result<(), String> {
    nextest::list(root)?;
    let programs = [&nextest::tested_program(root), released];
    for SimulatedSystem { name: system, same_bytes_seeds: seeds, .. } in SYSTEMS {
        let hashes = |program: &Path| -> Result<String, String> {
            let output =
                simulate(root, program, &["--system", system, "--seeds", seeds, "--hashes"])?;
            let text = String::from_utf8_lossy(&output.stdout).into_owned();
            if output.status.success() {
                Ok(text)
            } else {
                Err(format!("the simulator found a bug:\n{text}"))
            }
        };
        let [tested, optimized] = [hashes(programs[0])?, hashes(programs[1])?];
        if let Some(seed) = first_difference(&tested, &optimized) {
            return Err(format!(
                "seed {seed} of {system} gives another run in the released program"
            ));
        }
        println!("{} seeds of {system} give the same runs in two builds", tested.lines().count());
    }
    Ok(())
}

/// The seed of the first different line.
fn first_difference(one: &str, other: &str) -> Option<String> {
    let mut ones = one.lines();
    let mut others = other.lines();
    loop {
        let pair = (ones.next(), others.next());
        let line = pair.0.or(pair.1)?;
        if pair.0 != pair.1 {
            return line.split(' ').next().map(str::to_owned);
        }
    }
}

/// Runs more fixed seeds than the tests, and some of them in two builds.
///
/// # Errors
/// If a seed finds a bug, or produces different runs in the two builds.
pub(crate) fn seeds(root: &Path) -> Result<(), String> {
    let program = release::program(root)?;
    for SimulatedSystem { name: system, fixed_seeds: (first, count), .. } in SYSTEMS {
        let count = if sweep::is_exhaustive() { count } else { count.div_ceil(sweep::STRIDE) };
        let args = ["--system", system, "--first", first, "--seeds", &count.to_string()];
        let output = simulate(root, &program, &args)?;
        print!("{}", String::from_utf8_lossy(&output.stdout));
        if !output.status.success() {
            return Err(format!("archipel sim {} ended with {}", args.join(" "), output.status));
        }
    }
    same_bytes(root, &program)
}

#[cfg(test)]
mod tests {
    use super::first_difference;

    #[test]
    fn the_first_line_that_differs_is_named() {
        assert_eq!(first_difference("1 a\n2 b\n", "1 a\n2 b\n"), None);
        assert_eq!(first_difference("1 a\n2 b\n", "1 a\n2 c\n").as_deref(), Some("2"));
        assert_eq!(first_difference("1 a\n", "1 a\n2 c\n").as_deref(), Some("2"));
    }
}
