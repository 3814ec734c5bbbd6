//! The command line: what to measure.

use std::{path::PathBuf, time::Duration};

use super::{benchmark::Load, mixes::MIXES, server::ServerKind};
use crate::options::Options;

const HELP: &str = "\
archipel-compare store compares the replicated store with Redis and Valkey, each in turn, on the same disk.

  --contestants A,B    of redis, valkey, replica (Redis with a replica and WAIT 1 after each write), one (ours, one
                       node) and three (ours, three nodes); all by default
  --clients A,B        numbers of connections (1,16,64,256)
  --pipelines A,B      numbers of requests that each sends at a time (1,16)
  --tests A,B          of set, get, incr, lpush, rpop, zadd, mset, lrange_100, eval and script; all by default
  --pipelined          instead of --clients and --pipelines: long runs of 16 clients over 100000 keys, with 32 requests
                       at a time for set, get and zadd, and 16 for mset, lrange_100 and eval
  --mixes              instead of those: the commands of applications. The tests are then celery, rq, sidekiq, django,
                       limits, window, hset-hgetall, zadd-zrange, multi-incr, set-publish and set-publish-receive
  --rounds N           rounds of measurements (2)
  --seconds N          how long each load lasts (3); redis-benchmark gets a number of requests for about that time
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
    /// How long each load lasts.
    pub(super) duration: Duration,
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
    let options = Options::parse(HELP, args)?;
    Ok(Plan {
        contestants: options.choices("--contestants", &ServerKind::ALL, |kind| kind.name())?,
        loads: read_loads(&options)?,
        rounds: options.count("--rounds", 2)?,
        duration: options.duration(3)?,
        keys: options.number("--keys", 2_000_000)?,
        archipel: options.archipel(),
        folder: options.folder(),
        json: options.has("--json"),
    })
}

fn read_loads(options: &Options<'_>) -> Result<Vec<Load>, String> {
    if options.has("--mixes") {
        return options.choices("--tests", &MIXES.each_ref().map(Load::of_mix), |load| load.test);
    }
    if options.has("--pipelined") {
        // `get` reads what `set` has written, in whichever order they are named.
        let chosen = options.choices("--tests", &Load::pipelined(), |load| load.test)?;
        return Ok(Load::pipelined().into_iter().filter(|load| chosen.contains(load)).collect());
    }
    let tests = options.choices("--tests", &Load::TESTS, |test| test)?;
    let (clients, mut loads) = (options.numbers("--clients", "1,16,64,256")?, Vec::new());
    for pipeline in options.numbers("--pipelines", "1,16")? {
        for clients in &clients {
            loads.extend(tests.iter().map(|test| Load::new(test, *clients, pipeline)));
        }
    }
    loads.extend(clients.into_iter().map(Load::waiting));
    Ok(loads)
}

#[cfg(test)]
mod tests {
    use super::{HELP, MIXES, ServerKind, read};
    use crate::options::split;

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let plan =
            read(&split("--contestants one,redis --clients 1,64 --tests set --keys 7 --json"))
                .unwrap();
        assert_eq!(plan.contestants, [ServerKind::One, ServerKind::Redis]);
        // Both numbers of clients with both pipelines, and each once with `WAIT`.
        assert!(plan.loads.len() == 6 && plan.keys == 7 && plan.json);
        let pipelined = read(&split("--pipelined --tests mset,get")).unwrap();
        assert!(pipelined.loads.iter().map(|load| load.pipeline).eq([32, 16]));
        assert!(
            read(&split("--tests get,incr --pipelined")).is_err_and(|text| text.contains("`incr`"))
        );
        assert_eq!(read(&split("--mixes")).unwrap().loads.len(), MIXES.len());
        assert!(MIXES.iter().all(|mix| HELP.contains(mix.name)));
    }
}
