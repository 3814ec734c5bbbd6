//! `archipel bench redis levels`.

use std::time::{Duration, Instant};

use clap::Args;
use client::{Cluster, Request, encode};
use command::{
    cluster::ClusterOptions,
    duration::{self, MILLISECOND, MINUTE, SECOND},
    exit::{CommandResult, Exit},
    progress::Progress,
    table::{Table, print_json},
};
use framework::level::ReadConsistency;
use serde_json::{Value, json};
use supervisor::own_nodes::{OwnNodes, with_folder};

use super::staleness_probe::{
    NodePair, ReadStatistics, StalenessProbe, connect, exchange, format_duration,
};

/// The write concerns: which nodes must store a write before it is acknowledged.
const ACKS: [&str; 3] = ["leader", "majority", "all"];

/// How long a request may take with `--delay`.
const DISTANT_TIMEOUT: Duration = Duration::from_secs(60);

/// Compare the latency and staleness of consistency levels.
///
/// Writes a value repeatedly at the leader, and reads it at another node with each level.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench redis levels
  archipel bench redis levels --reads strong,eventual --duration 10s

Start three nodes with a delay between them, and measure them:
  archipel bench redis levels --delay 100ms")]
pub(crate) struct LevelsOptions {
    /// The consistency levels of the reads: strong (linearizable), session (sees what this client has written or read),
    /// bounded=DURATION (stale by at most this duration) or eventual (the node's own copy).
    #[arg(
        long,
        value_name = "LEVEL,...",
        value_delimiter = ',',
        default_value = "strong,session,bounded=100ms,eventual",
        value_parser = parse_level
    )]
    reads: Vec<ReadConsistency>,

    /// How long each level is measured.
    #[arg(
        long,
        alias = "seconds",
        value_name = "DURATION",
        default_value = "2s",
        value_parser = duration::parser(SECOND, 100..=10 * MINUTE)
    )]
    duration: Duration,

    /// Start three nodes for this measurement, with this delay for each message between them.
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = duration::parser(MILLISECOND, 0..=2 * SECOND)
    )]
    delay: Option<Duration>,

    #[command(flatten)]
    cluster: ClusterOptions,
}

fn parse_level(text: &str) -> Result<ReadConsistency, String> {
    ReadConsistency::of(text).ok_or_else(|| format!("the levels are {}", ReadConsistency::NAMES))
}

/// The results for one level.
struct LevelResult {
    kind: &'static str,
    level: String,
    statistics: ReadStatistics,
}

/// Runs the measurement.
pub(super) async fn run(options: &LevelsOptions) -> CommandResult {
    let Some(delay) = options.delay else {
        return compare(options, &options.cluster.cluster()?).await;
    };
    eprintln!("Three nodes are starting, with a delay of {} ms between them.", delay.as_millis());
    with_folder(async |folder| {
        let nodes = OwnNodes::start_distant_store(folder, delay).await?;
        compare(options, &nodes.cluster().with_timeout(DISTANT_TIMEOUT)).await
    })
    .await
}

async fn compare(options: &LevelsOptions, cluster: &Cluster) -> CommandResult {
    let pair = NodePair::find(cluster).await?;
    let probe = StalenessProbe::new();
    let progress = Progress::new(options.cluster.json);
    let duration = options.duration;
    let result = async {
        let replication_delay = measure_replication_delay(cluster, &pair, &probe).await?;
        let mut results = Vec::new();
        let steps = options.reads.len() + ACKS.len();
        for read in &options.reads {
            progress.show_step(results.len(), steps, &format!("{read} reads"));
            let statistics = tokio::select! {
                statistics = measure_reads(duration, *read, cluster, &pair, &probe) => statistics?,
                ended = probe.write_continuously(cluster, &pair.leader) => return Err(ended.expect_err("it loops")),
            };
            results.push(LevelResult { kind: "read", level: read.to_string(), statistics });
        }
        for ack in ACKS {
            progress.show_step(results.len(), steps, &format!("writes to {ack}"));
            let statistics = measure_writes(duration, ack, cluster, &pair, &probe).await?;
            results.push(LevelResult { kind: "write", level: ack.to_owned(), statistics });
        }
        Ok((replication_delay, results))
    }
    .await;
    probe.remove(cluster).await;
    progress.clear();
    let (replication_delay, results) = result?;
    if options.cluster.json {
        let results: Vec<Value> = results.iter().map(LevelResult::json).collect();
        print_json(&json!({
            "leader": pair.leader.name, "reader": pair.follower.name,
            "staleForMs": replication_delay.as_secs_f64() * 1000.0, "levels": results,
        }));
        return Ok(Exit::Success);
    }
    let leader = &pair.leader.name;
    let reader = &pair.follower.name;
    println!("Writes went to {leader}, and reads to {reader}.\n");
    let mut table = Table::new(&["", "level", "p50", "p99", "stale reads", "max staleness"]);
    results.iter().for_each(|result| table.add_row(result.cells()));
    table.print();
    println!();
    if replication_delay.is_zero() {
        println!("{reader} returned a new value as soon as {leader} had acknowledged it.");
    } else {
        println!(
            "{reader} returned a new value {} after {leader} had acknowledged it. Until then an eventual read \
             returned the old value.",
            format_duration(replication_delay)
        );
    }
    Ok(Exit::Success)
}

/// Writes a new value, and polls another node until it returns that value. Returns how long that node served the old
/// value.
async fn measure_replication_delay(
    cluster: &Cluster,
    pair: &NodePair,
    probe: &StalenessProbe,
) -> CommandResult<Duration> {
    let mut writer = connect(cluster, &pair.leader).await?;
    let mut reader = connect(cluster, &pair.follower).await?;
    probe.write(&mut writer, cluster, &pair.leader).await?;
    // A linearizable read ensures that the other node has the first value.
    let path = format!("/key/{}", encode(&probe.key));
    exchange(&mut reader, cluster, &pair.follower, &Request::get(&path), "").await?;
    probe.write(&mut writer, cluster, &pair.leader).await?;
    let written = Instant::now();
    let path = format!("{path}?consistency=eventual");
    let mut replication_delay = Duration::ZERO;
    loop {
        let sent_at = Instant::now();
        let response =
            exchange(&mut reader, cluster, &pair.follower, &Request::get(&path), "").await?;
        if value_of(&response.body) == 1 {
            return Ok(replication_delay);
        }
        replication_delay = sent_at - written;
    }
}

fn value_of(body: &[u8]) -> Value {
    serde_json::from_slice::<Value>(body).map_or(Value::Null, |pair| pair["value"].clone())
}

async fn measure_reads(
    duration: Duration,
    read: ReadConsistency,
    cluster: &Cluster,
    pair: &NodePair,
    probe: &StalenessProbe,
) -> CommandResult<ReadStatistics> {
    let mut reader = connect(cluster, &pair.follower).await?;
    let path = format!("/key/{}?consistency={}", encode(&probe.key), encode(&read.to_string()));
    let mut last = 0;
    let request = async || {
        let headers = if last > 0 { format!("x-seen: {last}\r\n") } else { String::new() };
        let response =
            exchange(&mut reader, cluster, &pair.follower, &Request::get(&path), &headers).await?;
        last = response.revision.unwrap_or(last);
        Ok(value_of(&response.body))
    };
    probe.measure(duration, request).await
}

async fn measure_writes(
    duration: Duration,
    ack: &str,
    cluster: &Cluster,
    pair: &NodePair,
    probe: &StalenessProbe,
) -> CommandResult<ReadStatistics> {
    let mut writer = connect(cluster, &pair.leader).await?;
    let path = format!("/key/{}?ack={ack}", encode(&probe.key));
    let write = async || {
        let request = Request { method: "PUT", path: &path, body: "0" };
        exchange(&mut writer, cluster, &pair.leader, &request, "").await?;
        Ok(Value::Null)
    };
    probe.measure(duration, write).await
}

impl LevelResult {
    fn cells(&self) -> Vec<String> {
        let mut cells = vec![self.kind.to_owned(), self.level.clone()];
        cells.extend([0.5, 0.99].map(|part| format_duration(self.statistics.quantile(part))));
        if self.kind == "read" {
            let share = self.statistics.stale as f64 * 100.0
                / self.statistics.measured.latencies.len().max(1) as f64;
            let oldest = if self.statistics.stale == 0 {
                "-".to_owned()
            } else {
                format_duration(self.statistics.age_max)
            };
            cells.extend([format!("{share:.1} %"), oldest]);
        } else {
            cells.extend(["".to_owned(), "".to_owned()]);
        }
        cells
    }

    fn json(&self) -> Value {
        json!({
            "kind": self.kind, "level": self.level, "count": self.statistics.measured.latencies.len(),
            "p50Us": self.statistics.quantile(0.5).as_micros(), "p99Us": self.statistics.quantile(0.99).as_micros(),
            "old": self.statistics.stale, "oldestMs": self.statistics.age_max.as_secs_f64() * 1000.0,
        })
    }
}
