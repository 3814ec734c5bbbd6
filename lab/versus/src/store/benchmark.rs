//! Runs `redis-benchmark`, and measures what it cannot: writes with a `WAIT` after each, and a million different keys.

use std::{
    process::Command,
    thread,
    time::{Duration, Instant},
};

use hdrhistogram::Histogram;

use super::server::Server;
use crate::line_connection::LineConnection;

/// The size of a value, in bytes.
const VALUE_BYTES: usize = 256;
/// The number of different keys.
const KEYS: u64 = 1_000_000;
/// How long writes with `WAIT` are measured.
const WAIT_DURATION: Duration = Duration::from_secs(3);

/// A test, and the number of clients.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Load {
    pub(super) test: String,
    pub(super) clients: usize,
    pub(super) pipeline: usize,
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
    pub(super) const TESTS: [&'static str; 7] =
        ["set", "get", "incr", "lpush", "rpop", "zadd", "script"];

    pub(super) fn new(test: &str, clients: usize, pipeline: usize) -> Self {
        Self { test: test.to_owned(), clients, pipeline, waits_for_replica: false }
    }

    pub(super) fn waiting(clients: usize) -> Self {
        Self { waits_for_replica: true, ..Self::new("set, wait", clients, 1) }
    }

    /// Enough requests for some seconds.
    fn requests(&self) -> usize {
        let reads = if self.test == "get" { 3 } else { 1 };
        3_000 * self.clients.clamp(1, 16) * if self.pipeline > 1 { 2 } else { 1 } * reads
    }
}

/// Measures a server under a load.
pub(super) fn run(server: &Server, load: &Load) -> Result<Speed, String> {
    if load.waits_for_replica {
        return write_and_wait(server.port(), load.clients);
    }
    let mut command = Command::new("redis-benchmark");
    command.args(["-p", &server.port().to_string(), "--csv"]);
    for (option, value) in [
        ("-c", load.clients),
        ("-P", load.pipeline),
        ("-n", load.requests()),
        ("-d", VALUE_BYTES),
        ("-r", usize::try_from(KEYS).unwrap_or(usize::MAX)),
    ] {
        command.args([option, &value.to_string()]);
    }
    if load.test == "script" {
        let script =
            "local old = redis.call('get', KEYS[1]) redis.call('set', KEYS[1], ARGV[1]) return old";
        command.args(["eval", script, "1", "key:__rand_int__", "value"]);
    } else {
        command.args(["-t", &load.test]);
    }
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
    let (per_second, requests) = (*per_second, load.requests() as f64);
    Ok(Speed { per_second, p50_ms: *p50_ms, p99_ms: *p99_ms, requests, cpu_us: 0.0 })
}

/// Each client writes a key, waits until a replica has it, and repeats this.
fn write_and_wait(port: u16, clients: usize) -> Result<Speed, String> {
    let client = |number: usize| {
        move || -> Result<Histogram<u64>, String> {
            let mut client_latencies = Histogram::new(3).map_err(|error| error.to_string())?;
            let mut connection = LineConnection::open(port)?;
            let (started, value) = (Instant::now(), "x".repeat(VALUE_BYTES));
            for count in 0u64.. {
                if started.elapsed() > WAIT_DURATION {
                    break;
                }
                let sent_at = Instant::now();
                let key = format!("key:{}", (count * 256 + number as u64) % KEYS);
                connection.send(&format!("set {key} {value}\r\nwait 1 0\r\n"))?;
                let replies = (connection.read()?, connection.read()?);
                if replies.0 != "+OK" || !replies.1.starts_with(':') || replies.1 == ":0" {
                    return Err(format!("a write that waits ended with {replies:?}"));
                }
                let us = u64::try_from(sent_at.elapsed().as_micros()).unwrap_or(u64::MAX);
                client_latencies.record(us).map_err(|error| error.to_string())?;
            }
            Ok(client_latencies)
        }
    };
    let threads: Vec<_> = (0..clients).map(|number| thread::spawn(client(number))).collect();
    let mut latencies = Histogram::<u64>::new(3).map_err(|error| error.to_string())?;
    for thread in threads {
        let client_latencies = thread.join().map_err(|_| "a client panicked".to_owned())??;
        latencies.add(client_latencies).map_err(|error| error.to_string())?;
    }
    let ms = |quantile| latencies.value_at_quantile(quantile) as f64 / 1000.0;
    Ok(Speed {
        per_second: latencies.len() as f64 / WAIT_DURATION.as_secs_f64(),
        p50_ms: ms(0.5),
        p99_ms: ms(0.99),
        requests: latencies.len() as f64,
        cpu_us: 0.0,
    })
}

/// Writes `keys` different keys.
pub(super) fn fill(port: u16, keys: u64) -> Result<(), String> {
    let (mut connection, value) = (LineConnection::open(port)?, "x".repeat(VALUE_BYTES));
    connection.send("flushall\r\n")?;
    connection.read()?;
    connection.pipeline(keys, |key| format!("set key:{key:012} {value}"))
}

/// Sends one command and returns the reply.
pub(super) fn send_command(port: u16, command: &str) -> Result<String, String> {
    let mut connection = LineConnection::open(port)?;
    connection.send(&format!("{command}\r\n"))?;
    let first = connection.read()?;
    let length = first.strip_prefix('$').and_then(|length| length.parse().ok()).unwrap_or(0);
    Ok(first + &connection.read_exactly(length)?)
}
