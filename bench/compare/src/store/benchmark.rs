//! Runs `redis-benchmark`, and measures what it cannot: writes with a `WAIT` after each.

use std::{process::Command, thread, time::Duration};

use load::ClosedLoop;

use super::server::Server;
use crate::redis_commands::{connect, pipeline};

/// The size of a value, in bytes.
const VALUE_BYTES: usize = 256;
/// The number of different keys of most loads.
const KEYS: u64 = 1_000_000;
/// How long writes with `WAIT` are measured.
const WAIT_DURATION: Duration = Duration::from_secs(3);

/// A test, and the number of clients.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Load {
    pub(super) test: String,
    pub(super) clients: usize,
    pub(super) pipeline: usize,
    /// The number of different keys, from which each request draws at random.
    keys: u64,
    /// Enough for some seconds.
    requests: u64,
    /// Each client waits for a replica after each write.
    pub(super) waits_for_replica: bool,
}

/// The result of a measurement.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Speed {
    pub(super) per_second: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    /// The number of requests.
    pub(super) requests: f64,
    /// The server's CPU time per request, in microseconds.
    pub(super) cpu_us: f64,
}

impl Load {
    pub(super) const TESTS: [&'static str; 10] =
        ["set", "get", "incr", "lpush", "rpop", "zadd", "mset", "lrange_100", "eval", "script"];

    pub(super) fn new(test: &str, clients: usize, pipeline: usize) -> Self {
        let reads = if test == "get" { 3 } else { 1 };
        let requests = 3_000 * (clients.clamp(1, 16) * pipeline.clamp(1, 2)) as u64 * reads;
        let test = test.to_owned();
        Self { test, clients, pipeline, keys: KEYS, requests, waits_for_replica: false }
    }

    pub(super) fn waiting(clients: usize) -> Self {
        Self { waits_for_replica: true, ..Self::new("set, wait", clients, 1) }
    }

    /// Deep pipelines over keys that fit into the caches. Here the data structures decide, not the kernel.
    pub(super) fn pipelined() -> [Self; 6] {
        let loads = [
            ("set", 32, 1_000_000),
            ("get", 32, 3_000_000),
            ("zadd", 32, 1_000_000),
            ("mset", 16, 100_000),
            ("lrange_100", 16, 100_000),
            ("eval", 16, 500_000),
        ];
        loads.map(|(test, pipeline, requests)| Self {
            keys: 100_000,
            requests,
            ..Self::new(test, 16, pipeline)
        })
    }

    /// Writes of so many keys, of which 99 % are new.
    pub(super) fn new_keys(requests: u64) -> Self {
        Self { keys: requests.saturating_mul(50), requests, ..Self::new("new keys", 16, 32) }
    }

    /// The arguments that tell `redis-benchmark` what to send.
    fn command(&self) -> Vec<&str> {
        let swap =
            "local old = redis.call('get', KEYS[1]) redis.call('set', KEYS[1], ARGV[1]) return old";
        match self.test.as_str() {
            "script" => vec!["eval", swap, "1", "key:__rand_int__", "value"],
            "eval" => {
                vec!["eval", "return redis.call('incr', KEYS[1])", "1", "counter:__rand_int__"]
            }
            "lrange_100" => vec!["lrange", "range", "0", "99"],
            "new keys" => vec!["-t", "set"],
            test => vec!["-t", test],
        }
    }
}

/// Measures a server under a load.
pub(super) fn run(server: &Server, load: &Load) -> Result<Speed, String> {
    if load.test == "lrange_100" {
        // The test of this name in `redis-benchmark` pushes an item for each request, which would count as CPU time.
        let push = format!("rpush range {}", "x".repeat(VALUE_BYTES));
        pipeline(&mut connect(server.port())?, 1_000, |_| push.clone())?;
    }
    let before = server.cpu_time();
    let speed = if load.waits_for_replica {
        write_and_wait(server.port(), load.clients)?
    } else {
        redis_benchmark(server, load)?
    };
    let cpu_time = server.cpu_time().saturating_sub(before);
    let (Load { test, clients, pipeline, .. }, rate) = (load, speed.per_second);
    eprintln!("  {test}, {clients} clients, {pipeline} at a time: {rate:.0} a second");
    Ok(Speed { cpu_us: cpu_time.as_secs_f64() * 1e6 / speed.requests, ..speed })
}

fn redis_benchmark(server: &Server, load: &Load) -> Result<Speed, String> {
    let mut command = Command::new("redis-benchmark");
    command.args(["-p", &server.port().to_string(), "--csv"]);
    for (option, value) in [
        ("-c", load.clients as u64),
        ("-P", load.pipeline as u64),
        ("-n", load.requests),
        ("-d", VALUE_BYTES as u64),
        ("-r", load.keys),
    ] {
        command.args([option, &value.to_string()]);
    }
    command.args(load.command());
    let output = command.output().map_err(|error| format!("redis-benchmark: {error}"))?;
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
    let (per_second, requests) = (*per_second, load.requests as f64);
    Ok(Speed { per_second, p50_ms: *p50_ms, p99_ms: *p99_ms, requests, cpu_us: 0.0 })
}

/// Each client writes a key, waits until a replica has it, and repeats this.
fn write_and_wait(port: u16, clients: usize) -> Result<Speed, String> {
    let load = ClosedLoop::start(Duration::ZERO, WAIT_DURATION);
    let client = |number: usize| {
        let load = load.clone();
        move || {
            let (mut connection, value) = (connect(port)?, "x".repeat(VALUE_BYTES));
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
    let measured = load.measurement();
    Ok(Speed {
        per_second: measured.per_second(),
        p50_ms: measured.latency_ms(0.5),
        p99_ms: measured.latency_ms(0.99),
        requests: measured.latencies.len() as f64,
        cpu_us: 0.0,
    })
}

/// Sends one command and returns the reply.
pub(super) fn send_command(port: u16, command: &str) -> Result<String, String> {
    Ok(pipeline(&mut connect(port)?, 1, |_| command.to_owned())?.text())
}
