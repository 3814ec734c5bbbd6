//! The command line: what to measure.

use std::{path::PathBuf, time::Duration};

use crate::{
    contestant::ContestantKind,
    options::Options,
    outcome::LoadResult,
    rounds,
    speed::{Sample, Speed},
};

const HELP: &str = "\
archipel-compare compares servers, each in turn, on the same disk.

  --contestants A,B    of etcd, archipel and null; all by default
  --rounds N           rounds of measurements (2)
  --seconds N          how long each load lasts (10)
  --members N          members of a cluster (3)
  --keys N             keys for memory and restart (1000000); 0 leaves both out
  --share N            clients that share a connection, as in etcd's own benchmarks (10)
  --watchers N         watchers of one key (1000); 0 leaves them out
  --archipel FILE      our program (archipel)
  --etcd FILE          the program of etcd (etcd)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON
  --plot FILE          draw the result as an SVG file";

/// What to measure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    pub(crate) contestants: Vec<ContestantKind>,
    pub(crate) rounds: u32,
    /// How long each load lasts.
    pub(crate) duration: Duration,
    pub(crate) members: u16,
    pub(crate) keys: u64,
    pub(crate) watchers: usize,
    /// How many clients share a connection to each member.
    pub(crate) clients_per_connection: usize,
    pub(crate) archipel: PathBuf,
    pub(crate) etcd: PathBuf,
    pub(crate) folder: PathBuf,
    pub(crate) json: bool,
    pub(crate) plot: Option<PathBuf>,
}

/// Parses the command line.
///
/// # Errors
/// If an argument is wrong, or the help text if it was requested.
pub(crate) fn read(args: &[String]) -> Result<Plan, String> {
    let options = Options::parse(HELP, args)?;
    Ok(Plan {
        contestants: options.choices("--contestants", &ContestantKind::ALL, |kind| kind.name())?,
        rounds: options.count("--rounds", 2)?,
        duration: options.duration(10)?,
        members: options.count("--members", 3)?,
        keys: options.number("--keys", 1_000_000)?,
        watchers: options.number("--watchers", 1000)?,
        clients_per_connection: options.count("--share", 10)?,
        archipel: options.archipel(),
        etcd: options.path("--etcd", "etcd"),
        folder: options.folder(),
        json: options.has("--json"),
        plot: options.text("--plot").map(PathBuf::from),
    })
}

/// Measures the cluster that the arguments name, for the table of all systems.
///
/// # Errors
/// If an argument is wrong or the cluster cannot be measured.
pub(crate) fn samples(args: &[String]) -> Result<Vec<Sample>, String> {
    let sample = |result: &LoadResult| {
        let speed = Speed::of(&result.measured, result.member_cpu_times.iter().sum());
        Sample::new(result.load.kind.name(), result.load.clients, speed)
    };
    Ok(rounds::run(&read(args)?)?.results[0].loads.iter().map(sample).collect())
}

#[cfg(test)]
mod tests {
    use super::{ContestantKind, read};
    use crate::options::split;

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let plan = read(&split("--contestants etcd,null --seconds 3 --json")).unwrap();
        assert_eq!(plan.contestants, [ContestantKind::Etcd, ContestantKind::Null]);
        assert!(plan.duration.as_secs() == 3 && plan.json);
    }
}
