//! The command line: what to measure.

use std::{path::PathBuf, time::Duration};

use super::engine::EngineKind;
use crate::options::Options;

const HELP: &str = "\
archipel-compare queue compares work queues, each in turn, on the same disk.

  --contestants A,B    of beanstalkd, redis, nats, one (ours, one node) and three (ours, three nodes); all by default
  --rounds N           rounds of measurements (2)
  --seconds N          how long each load lasts (5)
  --backlog N          tasks in the queue during a last load of 16 connections (1000000); 0 leaves it out
  --archipel FILE      our program (archipel)
  --nats FILE          the program of NATS, 2.11 or later (nats-server)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

/// What to measure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Plan {
    pub(crate) contestants: Vec<EngineKind>,
    pub(crate) rounds: u32,
    /// How long each load lasts.
    pub(crate) duration: Duration,
    pub(crate) backlog: u64,
    pub(crate) archipel: PathBuf,
    pub(crate) nats: PathBuf,
    pub(crate) folder: PathBuf,
    pub(crate) json: bool,
}

/// Parses the command line.
///
/// # Errors
/// If an argument is wrong, or the help text if it was requested.
pub(crate) fn read(args: &[String]) -> Result<Plan, String> {
    let options = Options::parse(HELP, args)?;
    Ok(Plan {
        contestants: options.choices("--contestants", &EngineKind::ALL, |kind| kind.name())?,
        rounds: options.count("--rounds", 2)?,
        duration: options.duration(5)?,
        backlog: options.number("--backlog", 1_000_000)?,
        archipel: options.archipel(),
        nats: options.path("--nats", "nats-server"),
        folder: options.folder(),
        json: options.has("--json"),
    })
}

#[cfg(test)]
mod tests {
    use super::{EngineKind, read};
    use crate::options::split;

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let plan = read(&split("--contestants one,redis --backlog 7 --json")).unwrap();
        assert_eq!(plan.contestants, [EngineKind::One, EngineKind::Redis]);
        assert!(plan.backlog == 7 && plan.json);
    }
}
