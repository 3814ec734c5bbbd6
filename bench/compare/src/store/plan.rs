//! The command line: what to measure.

use std::time::Duration;

use super::{benchmark::Load, mix_names, mixes::MIXES, server::ServerKind};
use crate::options::{ListOption, SharedOptions, count, one_of, seconds};

/// What to measure.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  archipel-compare store --contestants one,redis --clients 1,64 --tests set,get
  archipel-compare store --mixes --tests rq,sidekiq --keys 0
  archipel-compare store --contestants one,redis --filled 20000000 --tests set --seconds 20
  archipel-compare store --contestants one,redis --filled 2000000 --memory-mib 1024 --crash")]
pub(crate) struct Plan {
    /// The servers; one and three are ours, with that many nodes, and replica is Redis with a replica and WAIT 1 after
    /// each write
    #[arg(long, list(), default_values = ServerKind::ALL.map(ServerKind::name))]
    #[arg(value_parser = one_of(&ServerKind::ALL, ServerKind::name))]
    pub(super) contestants: Vec<ServerKind>,
    /// Rounds of measurements
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = count::<u32>)]
    pub(super) rounds: u32,
    /// How long each load lasts; redis-benchmark gets a number of requests for about that time
    #[arg(long = "seconds", value_name = "N", default_value = "3", value_parser = seconds)]
    pub(super) duration: Duration,
    /// New keys of 256 bytes for an empty server, with its memory and disk; 0 leaves it out
    #[arg(long, value_name = "N", default_value_t = 2_000_000)]
    pub(super) keys: u64,
    /// Numbers of connections
    #[arg(long, list(), default_value = "1,16,64,256")]
    clients: Vec<usize>,
    /// Numbers of requests that each sends at a time
    #[arg(long, list(), default_value = "1,16")]
    pipelines: Vec<usize>,
    #[arg(long, list(), help = format!("Some of {}; all by default", Load::TESTS.join(", ")))]
    tests: Vec<String>,
    /// Instead of --clients and --pipelines: long runs of 16 clients over 100000 keys, with 32 requests at a time for
    /// set, get and zadd, and 16 for mset, lrange_100 and eval
    #[arg(long)]
    pipelined: bool,
    /// Instead of --clients, --pipelines and --keys: write random keys among so many, then measure set and get
    #[arg(long, value_name = "N", value_parser = count::<u64>, conflicts_with_all = ["pipelined", "mixes"])]
    pub(super) filled: Option<u64>,
    /// After the loads of --filled, kill each server during writes, and report its peak memory and its restart time
    #[arg(long, requires = "filled")]
    pub(super) crash: bool,
    /// Start our nodes with this --memory-mib
    #[arg(long, value_name = "MIB")]
    pub(super) memory_mib: Option<u64>,
    #[arg(long, help = format!("Run the commands of applications. The tests are then {}", mix_names().join(", ")))]
    mixes: bool,
    #[command(flatten)]
    pub(super) shared: SharedOptions,
}

impl Plan {
    /// The loads that each server gets.
    ///
    /// # Errors
    /// If `--tests` names one that this kind of run lacks.
    pub(super) fn loads(&self) -> Result<Vec<Load>, String> {
        if self.mixes {
            return self.choose(&MIXES.each_ref().map(Load::of_mix), |load| load.test);
        }
        if let Some(keys) = self.filled {
            let tests = self.choose(&["set", "get"], |test| test)?;
            let mut loads = Load::filled(keys);
            loads.retain(|load| load.test == Load::FILL || tests.contains(&load.test));
            return Ok(loads);
        }
        if self.pipelined {
            // `get` reads what `set` has written, in whichever order they are named.
            let chosen = self.choose(&Load::pipelined(), |load| load.test)?;
            return Ok(Load::pipelined()
                .into_iter()
                .filter(|load| chosen.contains(load))
                .collect());
        }
        let tests = self.choose(&Load::TESTS, |test| test)?;
        let mut loads = Vec::new();
        for pipeline in &self.pipelines {
            for clients in &self.clients {
                loads.extend(tests.iter().map(|test| Load::new(test, *clients, *pipeline)));
            }
        }
        loads.extend(self.clients.iter().copied().map(Load::waiting));
        Ok(loads)
    }

    /// The tests in `all` that `--tests` names, in the order of that option.
    fn choose<T: Clone>(&self, all: &[T], name_of: fn(&T) -> &str) -> Result<Vec<T>, String> {
        let find = |name: &String| {
            all.iter().find(|one| name_of(one) == name).cloned().ok_or_else(|| {
                let names: Vec<_> = all.iter().map(name_of).collect();
                format!("--tests has no `{name}`. Choose from {}.", names.join(", "))
            })
        };
        if self.tests.is_empty() { Ok(all.to_vec()) } else { self.tests.iter().map(find).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::{MIXES, Plan};
    use crate::options::{parse, split};

    #[test]
    fn the_kind_of_run_decides_which_tests_there_are() {
        let loads = |line| parse::<Plan>(&split(line)).unwrap().loads();
        // Both numbers of clients with both pipelines, and each once with `WAIT`.
        assert_eq!(loads("--clients 1,64 --tests set").unwrap().len(), 6);
        let pipelined = loads("--pipelined --tests mset,get").unwrap();
        assert!(pipelined.iter().map(|load| load.pipeline).eq([32, 16]));
        assert!(loads("--tests get,incr --pipelined").is_err_and(|text| text.contains("`incr`")));
        let filled = loads("--filled 1000 --tests get").unwrap();
        assert!(filled.iter().map(|load| load.test).eq([super::Load::FILL, "get", "get"]));
        assert_eq!(loads("--mixes").unwrap().len(), MIXES.len());
    }
}
