//! The command line: what to measure.

use std::{path::PathBuf, time::Duration};

use super::engine::EngineKind;
use crate::plan::parse_number;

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

impl Default for Plan {
    fn default() -> Self {
        Self {
            contestants: EngineKind::ALL.to_vec(),
            rounds: 2,
            duration: Duration::from_secs(5),
            backlog: 1_000_000,
            archipel: PathBuf::from("archipel"),
            nats: PathBuf::from("nats-server"),
            folder: PathBuf::from("target/versus"),
            json: false,
        }
    }
}

/// Parses the command line.
///
/// # Errors
/// If an argument is wrong, or the help text if it was requested.
pub(crate) fn read(args: &[String]) -> Result<Plan, String> {
    let mut plan = Plan::default();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value.\n\n{HELP}"));
        match arg.as_str() {
            "--contestants" => plan.contestants = parse_contestants(value()?)?,
            "--rounds" => plan.rounds = parse_number(value()?)?,
            "--seconds" => plan.duration = Duration::from_secs(parse_number(value()?)?),
            "--backlog" => plan.backlog = parse_number(value()?)?,
            "--archipel" => plan.archipel = PathBuf::from(value()?),
            "--nats" => plan.nats = PathBuf::from(value()?),
            "--folder" => plan.folder = PathBuf::from(value()?),
            "--json" => plan.json = true,
            "--help" => return Err(HELP.to_owned()),
            _ => return Err(format!("`{arg}` is not an option of versus queue.\n\n{HELP}")),
        }
    }
    Ok(plan)
}

fn parse_contestants(text: &str) -> Result<Vec<EngineKind>, String> {
    let parse =
        |name| EngineKind::of_name(name).ok_or_else(|| format!("`{name}` is not a contestant"));
    text.split(',').map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::{EngineKind, read};

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let args = "--contestants one,redis --backlog 7 --json".split_whitespace();
        let plan = read(&args.map(String::from).collect::<Vec<_>>()).expect("it is a plan");
        assert_eq!(plan.contestants, [EngineKind::One, EngineKind::Redis]);
        assert!(plan.backlog == 7 && plan.json);
        assert!(read(&["--fast".to_owned()]).is_err_and(|text| text.contains("`--fast`")));
    }
}
