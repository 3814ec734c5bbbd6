//! Runs `redis-benchmark`, and generates the loads that it cannot: writes that are each followed by `WAIT`, and the
//! mixes.

use std::{
    process::{Child, Command, Stdio},
    thread,
    time::Duration,
};

use load::{ClosedLoop, Measurement};

use super::{mixes::Mix, server::Server};
use crate::{
    redis_commands::{connect, pipeline},
    speed::Speed,
};

/// The size of a value, in bytes.
pub(super) const VALUE_BYTES: usize = 256;
/// The number of distinct keys that most loads use.
const KEYS: u64 = 1_000_000;

/// A test, and the number of clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Load {
    pub(super) test: &'static str,
    pub(super) clients: usize,
    pub(super) pipeline: usize,
    /// The number of different keys, from which each request draws at random.
    keys: u64,
    requests: Requests,
    /// Each client waits for a replica after each write.
    pub(super) waits_for_replica: bool,
    /// The mix that the clients send, instead of `redis-benchmark`.
    pub(super) mix: Option<&'static Mix>,
}

/// How many requests `redis-benchmark` sends. It has no time limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Requests {
    Exactly(u64),
    /// This many requests for each second that the load is meant to last.
    PerSecond(u64),
    /// Enough requests to last the full duration. A run that ends sooner is only a trial, used to size the next run.
    ByTrial,
}

/// The number of requests in the first trial, per concurrent request.
const TRIAL_REQUESTS: u64 = 500;

impl Load {
    pub(super) const TESTS: [&'static str; 10] =
        ["set", "get", "incr", "lpush", "rpop", "zadd", "mset", "lrange_100", "eval", "script"];

    pub(super) const NEW_KEYS: &'static str = "new keys";

    pub(super) const FILL: &'static str = "set, from empty";

    pub(super) fn new(test: &'static str, clients: usize, pipeline: usize) -> Self {
        let writes = 3_000 * (clients.clamp(1, 8) * pipeline.clamp(1, 2)) as u64;
        let requests = Requests::PerSecond(if test == "get" { writes + 9_000 } else { writes });
        Self { test, clients, pipeline, keys: KEYS, requests, waits_for_replica: false, mix: None }
    }

    pub(super) fn waiting(clients: usize) -> Self {
        Self { waits_for_replica: true, ..Self::new("set, wait", clients, 1) }
    }

    pub(super) fn of_mix(mix: &'static Mix) -> Self {
        Self { mix: Some(mix), ..Self::new(mix.name, mix.clients, mix.pipeline) }
    }

    /// Deep pipelines over keys that fit into the caches. The data structures limit the rate here, not the kernel.
    pub(super) fn pipelined() -> [Self; 6] {
        let loads = [
            ("set", 32, 200_000),
            ("get", 32, 400_000),
            ("zadd", 32, 150_000),
            ("mset", 16, 20_000),
            ("lrange_100", 16, 20_000),
            ("eval", 16, 80_000),
        ];
        loads.map(|(test, pipeline, requests)| Self {
            keys: 100_000,
            requests: Requests::PerSecond(requests),
            ..Self::new(test, 16, pipeline)
        })
    }

    /// Sends `requests` writes, of which 99 % create a new key.
    pub(super) fn new_keys(requests: u64) -> Self {
        Self {
            keys: requests.saturating_mul(50),
            requests: Requests::Exactly(requests),
            ..Self::new(Self::NEW_KEYS, 16, 32)
        }
    }

    /// Random writes that fill a server with 78 % of `keys` possible keys.
    pub(super) fn fill(keys: u64) -> Self {
        Self {
            keys,
            requests: Requests::Exactly(keys.saturating_add(keys / 2)),
            ..Self::new(Self::FILL, 16, 32)
        }
    }

    /// [`Load::fill`], and then long loads on all the keys.
    pub(super) fn filled(keys: u64) -> Vec<Self> {
        let loads = [("set", 16, 32), ("get", 16, 32), ("set", 64, 1), ("get", 64, 1)];
        let loads = loads.map(|(test, clients, pipeline)| Self {
            keys,
            requests: Requests::ByTrial,
            ..Self::new(test, clients, pipeline)
        });
        [Self::fill(keys)].into_iter().chain(loads).collect()
    }

    /// True if the server's memory and disk are measured after this load.
    pub(super) fn measures_usage(&self) -> bool {
        matches!(self.requests, Requests::Exactly(_))
    }

    /// The arguments that tell `redis-benchmark` what to send.
    fn command(&self) -> Vec<&str> {
        let swap =
            "local old = redis.call('get', KEYS[1]) redis.call('set', KEYS[1], ARGV[1]) return old";
        match self.test {
            "script" => vec!["eval", swap, "1", "key:__rand_int__", "value"],
            "eval" => {
                vec!["eval", "return redis.call('incr', KEYS[1])", "1", "counter:__rand_int__"]
            }
            "lrange_100" => vec!["lrange", "range", "0", "99"],
            Self::NEW_KEYS | Self::FILL => vec!["-t", "set"],
            test => vec!["-t", test],
        }
    }
}

/// Measures a server under a load.
pub(super) fn run(server: &Server, load: &Load, duration: Duration) -> Result<Speed, String> {
    if load.test == "lrange_100" {
        // The test of this name in `redis-benchmark` pushes an item for each request, which would count as CPU time.
        let push = format!("rpush range {}", "x".repeat(VALUE_BYTES));
        pipeline(&mut connect(server.port())?, 1_000, |_| push.clone())?;
    }
    let before = server.cpu_time();
    let cpu_time = || server.cpu_time().saturating_sub(before);
    let speed = if let Some(mix) = load.mix {
        let speed = Speed::of(&mix.run(server.port(), duration)?, cpu_time());
        let steps = mix.pipeline as f64;
        Speed { per_second: speed.per_second * steps, cpu_us: speed.cpu_us / steps, ..speed }
    } else if load.waits_for_replica {
        Speed::of(&write_and_wait(server.port(), load.clients, duration)?, cpu_time())
    } else {
        let run = |requests| redis_benchmark(server, load, requests);
        match load.requests {
            Requests::Exactly(count) => run(count)?,
            Requests::PerSecond(rate) => run(rate.saturating_mul(duration.as_secs()))?,
            Requests::ByTrial => {
                run_at_least(duration, TRIAL_REQUESTS * (load.clients * load.pipeline) as u64, run)?
            }
        }
    };
    let Load { test, clients, pipeline, .. } = load;
    let Speed { per_second, cpu_us, .. } = speed;
    eprintln!(
        "  {test}, {clients} clients, {pipeline} at a time: {per_second:.0} a second, {cpu_us:.1} µs of CPU"
    );
    Ok(speed)
}

/// Repeats a load with more requests until it lasts for `duration`.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is an estimate")]
fn run_at_least(
    duration: Duration,
    mut requests: u64,
    mut run: impl FnMut(u64) -> Result<Speed, String>,
) -> Result<Speed, String> {
    loop {
        let speed = run(requests)?;
        let needed = speed.per_second * duration.as_secs_f64();
        if requests as f64 >= needed {
            return Ok(speed);
        }
        requests = (1.3 * needed).ceil() as u64;
    }
}

/// Starts a load that the caller ends by killing the process.
pub(super) fn start_endless(port: u16, load: &Load) -> Result<Child, String> {
    let mut command = redis_benchmark_command(port, load, i32::MAX.unsigned_abs().into());
    let child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    child.map_err(|error| format!("redis-benchmark: {error}"))
}

fn redis_benchmark_command(port: u16, load: &Load, requests: u64) -> Command {
    let mut command = Command::new("redis-benchmark");
    command.args(["-p", &port.to_string(), "--csv"]);
    for (option, value) in [
        ("-c", load.clients as u64),
        ("-P", load.pipeline as u64),
        ("-n", requests),
        ("-d", VALUE_BYTES as u64),
        ("-r", load.keys),
    ] {
        command.args([option, &value.to_string()]);
    }
    command.args(load.command());
    command
}

fn redis_benchmark(server: &Server, load: &Load, requests: u64) -> Result<Speed, String> {
    let mut command = redis_benchmark_command(server.port(), load, requests);
    let before = server.cpu_time();
    let output = command.output().map_err(|error| format!("redis-benchmark: {error}"))?;
    let cpu_us = server.cpu_time().saturating_sub(before).as_secs_f64() * 1e6 / requests as f64;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    // "test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms",...
    let cells = text.lines().last().and_then(|last_line| {
        last_line
            .rsplit_once("\",\"")?
            .0
            .rsplit("\",\"")
            .map(|cell| cell.parse::<f64>().ok())
            .take(6)
            .collect::<Option<Vec<_>>>()
    });
    let Some([p99_ms, _, p50_ms, _, _, per_second]) = cells.as_deref() else {
        let errors = String::from_utf8_lossy(&output.stderr);
        return Err(format!("redis-benchmark has no result for {load:?}: {text}{errors}"));
    };
    Ok(Speed { per_second: *per_second, p50_ms: *p50_ms, p99_ms: *p99_ms, cpu_us })
}

/// Each client writes a key, waits until a replica has it, and repeats this.
fn write_and_wait(port: u16, clients: usize, duration: Duration) -> Result<Measurement, String> {
    let load = ClosedLoop::start(Duration::ZERO, duration);
    let client = |number: usize| {
        let load = load.clone();
        move || {
            let mut connection = connect(port)?;
            let value = "x".repeat(VALUE_BYTES);
            for count in 0u64.. {
                let Some(sent_at) = load.next_request() else { break };
                let key = format!("key:{}", (count * 256 + number as u64) % KEYS);
                let command = |step| match step {
                    0 => format!("set {key} {value}"),
                    _ => "wait 1 0".to_owned(),
                };
                if pipeline(&mut connection, 2, command)?.count() == 0 {
                    return Err("no replica has confirmed a write".to_owned());
                }
                load.record(sent_at, true);
            }
            Ok(())
        }
    };
    let threads: Vec<_> = (0..clients).map(|number| thread::spawn(client(number))).collect();
    for thread in threads {
        thread.join().map_err(|_| "a client panicked".to_owned())??;
    }
    Ok(load.measurement())
}

/// Sends one command and returns the reply.
pub(super) fn send_command(port: u16, command: &str) -> Result<String, String> {
    Ok(pipeline(&mut connect(port)?, 1, |_| command.to_owned())?.text())
}

#[cfg(test)]
mod tests {
    use super::{Duration, Speed, run_at_least};

    #[test]
    fn a_load_that_ends_too_soon_is_repeated_with_more_requests() {
        let mut rates = [10.0, 100.0, 110.0].into_iter();
        let mut counts = Vec::new();
        let speed = run_at_least(Duration::from_secs(20), 5, |requests| {
            counts.push(requests);
            Ok(Speed { per_second: rates.next().unwrap(), p50_ms: 0.0, p99_ms: 0.0, cpu_us: 0.0 })
        });
        assert_eq!(counts, [5, 260, 2600]);
        assert!(speed.unwrap().per_second > 100.0);
    }
}
