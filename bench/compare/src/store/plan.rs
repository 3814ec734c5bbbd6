//! The command line: what to measure.

use std::path::PathBuf;

use super::{benchmark::Load, server::ServerKind};
use crate::plan::parse_number;

const HELP: &str = "\
archipel-compare store compares the replicated store with Redis and Valkey, each in turn, on the same disk.

  --contestants A,B    of redis, valkey, replica (Redis with a replica and WAIT 1 after each write), one (ours, one
                       node) and three (ours, three nodes); all by default
  --clients A,B        numbers of connections (1,16,64,256)
  --pipelines A,B      numbers of requests that each sends at a time (1,16)
  --tests A,B          of set, get, incr, lpush, rpop, zadd, mset, lrange_100, eval and script; all by default
  --pipelined          instead of --clients and --pipelines: long runs of 16 clients over 100000 keys, with 32 requests
                       at a time for set, get and zadd, and 16 for mset, lrange_100 and eval
  --rounds N           rounds of measurements (2)
  --keys N             new keys of 256 bytes for an empty server, with its memory and disk (2000000); 0 leaves it out
  --archipel FILE      our program (archipel)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

/// What to measure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) contestants: Vec<ServerKind>,
    pub(super) loads: Vec<Load>,
    pub(super) rounds: u32,
    pub(super) keys: u64,
    pub(super) archipel: PathBuf,
    pub(super) folder: PathBuf,
    pub(super) json: bool,
}

/// Parses the command line.
///
/// # Errors
/// If an argument is wrong, or the help text if it was requested.
pub(super) fn read(args: &[String]) -> Result<Plan, String> {
    let (mut clients, mut pipelines) = (vec![1, 16, 64, 256], vec![1, 16]);
    let mut tests: Option<Vec<String>> = None;
    let mut is_pipelined = false;
    let mut plan = Plan {
        contestants: ServerKind::ALL.to_vec(),
        loads: Vec::new(),
        rounds: 2,
        keys: 2_000_000,
        archipel: PathBuf::from("archipel"),
        folder: PathBuf::from("target/versus"),
        json: false,
    };
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value.\n\n{HELP}"));
        match arg.as_str() {
            "--contestants" => plan.contestants = parse_contestants(value()?)?,
            "--clients" => clients = parse_numbers(value()?)?,
            "--pipelines" => pipelines = parse_numbers(value()?)?,
            "--tests" => tests = Some(value()?.split(',').map(str::to_owned).collect()),
            "--pipelined" => is_pipelined = true,
            "--rounds" => plan.rounds = parse_number(value()?)?,
            "--keys" => plan.keys = parse_number(value()?)?,
            "--archipel" => plan.archipel = PathBuf::from(value()?),
            "--folder" => plan.folder = PathBuf::from(value()?),
            "--json" => plan.json = true,
            "--help" => return Err(HELP.to_owned()),
            _ => return Err(format!("`{arg}` is not an option of versus store.\n\n{HELP}")),
        }
    }
    let (known, mode) = match is_pipelined {
        true => (Load::pipelined().map(|load| load.test).to_vec(), " with --pipelined"),
        false => (Load::TESTS.map(str::to_owned).to_vec(), ""),
    };
    let tests = tests.as_ref().unwrap_or(&known);
    if let Some(test) = tests.iter().find(|test| !known.contains(test)) {
        return Err(format!("There is no test `{test}`{mode}.\n\n{HELP}"));
    }
    if is_pipelined {
        plan.loads.extend(Load::pipelined().into_iter().filter(|load| tests.contains(&load.test)));
        return Ok(plan);
    }
    for pipeline in pipelines {
        for clients in &clients {
            let load = |test: &String| Load::new(test, *clients, pipeline);
            plan.loads.extend(tests.iter().map(load));
        }
    }
    plan.loads.extend(clients.iter().map(|clients| Load::waiting(*clients)));
    Ok(plan)
}

fn parse_numbers(text: &str) -> Result<Vec<usize>, String> {
    text.split(',').map(parse_number).collect()
}

fn parse_contestants(text: &str) -> Result<Vec<ServerKind>, String> {
    let parse =
        |name| ServerKind::of_name(name).ok_or_else(|| format!("`{name}` is not a contestant"));
    text.split(',').map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::{ServerKind, read};

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let args = "--contestants one,redis --clients 1,64 --tests set --keys 7 --json".split(' ');
        let plan = read(&args.map(String::from).collect::<Vec<_>>()).expect("it is a plan");
        assert_eq!(plan.contestants, [ServerKind::One, ServerKind::Redis]);
        // Both numbers of clients with both pipelines, and each once with `WAIT`.
        assert!(plan.loads.len() == 6 && plan.keys == 7 && plan.json);
        let pipelined = read(&["--pipelined", "--tests", "get,mset"].map(String::from)).unwrap();
        assert!(pipelined.loads.iter().map(|load| load.pipeline).eq([32, 16]));
        let refused = read(&["--tests", "get,incr", "--pipelined"].map(String::from));
        assert!(refused.is_err_and(|text| text.contains("`incr` with --pipelined")));
        assert!(read(&["--fast".to_owned()]).is_err_and(|text| text.contains("`--fast`")));
    }
}
