//! The command line: what to measure.

use std::{path::PathBuf, time::Duration};

use crate::{
    contestant::ContestantKind,
    outcome::LoadResult,
    rounds,
    summary::{Row, Speed, load_name},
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

/// What this program does.
#[derive(Debug)]
pub(crate) enum Command {
    /// Run the null server.
    NullServer { port: u16, file: PathBuf },
    /// Measure.
    Measure(Plan),
}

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

impl Default for Plan {
    fn default() -> Self {
        Self {
            contestants: vec![ContestantKind::Etcd, ContestantKind::Archipel, ContestantKind::Null],
            rounds: 2,
            duration: Duration::from_secs(10),
            members: 3,
            keys: 1_000_000,
            watchers: 1000,
            clients_per_connection: 10,
            archipel: PathBuf::from("archipel"),
            etcd: PathBuf::from("etcd"),
            folder: PathBuf::from("target/versus"),
            json: false,
            plot: None,
        }
    }
}

/// Parses the command line.
///
/// # Errors
/// If an argument is wrong, or the help text if it was requested.
pub(crate) fn read(args: &[String]) -> Result<Command, String> {
    if let [null, port, file] = args
        && null == "null-server"
    {
        let port = port.parse().map_err(|_| format!("`{port}` is not a port"))?;
        return Ok(Command::NullServer { port, file: PathBuf::from(file) });
    }
    let mut plan = Plan::default();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value.\n\n{HELP}"));
        match arg.as_str() {
            "--contestants" => plan.contestants = parse_contestants(value()?)?,
            "--rounds" => plan.rounds = parse_number(value()?)?,
            "--seconds" => plan.duration = Duration::from_secs(parse_number(value()?)?),
            "--members" => plan.members = parse_number(value()?)?,
            "--keys" => plan.keys = parse_number(value()?)?,
            "--watchers" => plan.watchers = parse_number(value()?)?,
            "--share" => plan.clients_per_connection = parse_number(value()?)?,
            "--archipel" => plan.archipel = PathBuf::from(value()?),
            "--etcd" => plan.etcd = PathBuf::from(value()?),
            "--folder" => plan.folder = PathBuf::from(value()?),
            "--json" => plan.json = true,
            "--plot" => plan.plot = Some(PathBuf::from(value()?)),
            "--help" => return Err(HELP.to_owned()),
            _ => return Err(format!("`{arg}` is not an option of versus.\n\n{HELP}")),
        }
    }
    Ok(Command::Measure(plan))
}

/// Measures ours and etcd, as the arguments ask for, for the table of all systems.
///
/// # Errors
/// If an argument is wrong or a cluster cannot be measured.
pub(crate) fn rows(args: &[String]) -> Result<Vec<Row>, String> {
    let Command::Measure(plan) = read(args)? else {
        return Err("the null server has no rows".to_owned());
    };
    let outcome = rounds::run(&plan)?;
    let [theirs, ours] = &outcome.results[..] else {
        return Err("two clusters are compared".to_owned());
    };
    let speed = |result: &LoadResult| Speed {
        per_second: result.rate(),
        p99_ms: result.latency_ms(0.99),
        cpu_us: result.cpu_us_per_request(),
    };
    let row = |(ours, theirs): (&LoadResult, &LoadResult)| {
        let load = load_name(ours.load.kind.name(), ours.load.clients);
        Row { system: "kv", peer: "etcd", load, ours: speed(ours), theirs: speed(theirs) }
    };
    Ok(ours.loads.iter().zip(&theirs.loads).map(row).collect())
}

/// Parses a number.
///
/// # Errors
/// If the text is not a number, or the number is too large.
pub(crate) fn parse_number<T: std::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("`{text}` is not a valid number"))
}

fn parse_contestants(text: &str) -> Result<Vec<ContestantKind>, String> {
    let parse =
        |name| ContestantKind::of_name(name).ok_or_else(|| format!("`{name}` is not a contestant"));
    text.split(',').map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::{Command, ContestantKind, read};

    fn parse(args: &str) -> Result<Command, String> {
        read(&args.split_whitespace().map(String::from).collect::<Vec<String>>())
    }

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let Ok(Command::Measure(plan)) = parse("--contestants etcd,null --seconds 3 --json") else {
            panic!("it is a plan");
        };
        assert_eq!(plan.contestants, [ContestantKind::Etcd, ContestantKind::Null]);
        assert!(plan.duration.as_secs() == 3 && plan.json);
    }

    #[test]
    fn an_error_names_the_wrong_argument() {
        assert!(parse("--fast").is_err_and(|text| text.contains("`--fast`")));
        assert!(parse("--rounds").is_err_and(|text| text.contains("needs a value")));
        assert!(parse("--contestants zookeeper").is_err_and(|text| text.contains("zookeeper")));
    }
}
