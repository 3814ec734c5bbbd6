//! `archipel bench dynamo`: compares the leaderless store with the Redis-compatible store in request speed and repair
//! time.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use clap::Args;
use client::{Cluster, Request};
use command::{
    duration::{self, MINUTE, SECOND},
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    table::{Table, print_json},
};
use load::{ClosedLoop, Measurement};
use serde_json::{Value, json};
use supervisor::own_nodes::{NODES, OwnNodes, SYSTEMS, by_system, start_error, with_folder};
use tokio::{task::JoinSet, time::Instant};

use super::repair::{self, AWAY, Repair};

/// How many clients send requests at the same time.
const CLIENTS: usize = 32;

/// How long a client waits for a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long each message from and to the slow node takes.
const DELAY: Duration = Duration::from_millis(50);

/// Compare the speed of the leaderless store (dynamo) and the leader-based store (redis).
///
/// Starts five nodes of each system on this machine, and measures the reads and writes of 32 clients. Then it slows
/// down one node (the leader, if there is one) and repeats the measurement at the other four. Finally it measures how
/// long a restarted node takes to catch up. The command itself needs CPU time too, so compare the two systems with each
/// other, not with other machines.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench dynamo
  archipel bench dynamo --writes 10000 --duration 2s --json")]
pub(crate) struct MeasureOptions {
    /// How long each kind of request is measured.
    #[arg(
        long,
        alias = "seconds",
        value_name = "DURATION",
        default_value = "5s",
        value_parser = duration::parser(SECOND, 100..=10 * MINUTE)
    )]
    duration: Duration,
    /// How many writes a node misses before its repair is measured.
    #[arg(long, value_name = "COUNT", default_value_t = 100_000,
        value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    writes: u32,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
}

/// The results of one system.
struct SystemResult {
    /// In the order of [`SPEED_NAMES`]. The last three loads avoid the slow node, and use the other four nodes.
    speeds: [Measurement; 5],
    repair: Repair,
}

const SPEED_NAMES: [&str; 5] = [
    "writes",
    "reads",
    "writes with a slow node",
    "reads with a slow node",
    "writes before the node is slow",
];

pub(crate) async fn run(options: &MeasureOptions) -> CommandResult {
    let results = with_folder(async |folder| measure_all(options, folder).await).await?;
    if options.json {
        print_json(&by_system(results.iter().map(SystemResult::json)));
    } else {
        print(options.writes, &results);
    }
    Ok(Exit::Success)
}

async fn measure_all(options: &MeasureOptions, folder: &Path) -> CommandResult<Vec<SystemResult>> {
    let progress = Progress::new(options.json);
    let duration = options.duration;
    let mut results = Vec::new();
    for (step, system) in SYSTEMS.into_iter().enumerate() {
        let show =
            |what: &str| progress.show_step(step, SYSTEMS.len(), &format!("{system}, {what}"));
        show("with a slow node");
        let linked = folder.join(format!("{system}-linked"));
        host_io::create_private_folder(&linked).map_err(start_error)?;
        // Every link passes through a proxy, so that any node can be slowed down.
        let nodes = OwnNodes::start(system, &linked, |_, _| true).await?;
        let slow = nodes.leader().await.unwrap_or_default();
        let others = (0..NODES).filter(|node| *node != slow).map(|node| nodes.address(node));
        let others = Cluster::new(others.collect());
        // The proxied links and the choice of nodes have their own cost, so the baseline rate is measured in the same
        // setup.
        let before = load(&others, "PUT", "before", &Arc::default(), u32::MAX, duration).await;
        nodes.slow_down(slow, DELAY);
        let slow_speeds = measure(&others, duration).await;
        drop(nodes);

        show("with all nodes");
        let mut nodes = OwnNodes::start(system, folder, |_, _| false).await?;
        let speeds = measure(&nodes.cluster(), duration).await;
        show("while a node is down");
        write_while_away(&mut nodes, options.writes).await?;
        show("while it is repaired");
        let repair = repair::measure(&mut nodes).await?;
        let [writes, reads] = speeds;
        let [slow_writes, slow_reads] = slow_speeds;
        results.push(SystemResult {
            speeds: [writes, reads, slow_writes, slow_reads, before],
            repair,
        });
    }
    progress.clear();
    Ok(results)
}

/// Measures writes of new keys, and then reads of those keys.
async fn measure(cluster: &Cluster, duration: Duration) -> [Measurement; 2] {
    let written = Arc::new(AtomicU32::new(0));
    let writes = load(cluster, "PUT", "key", &written, u32::MAX, duration).await;
    let count = written.load(Ordering::Relaxed);
    let reads = load(cluster, "GET", "key", &Arc::new(AtomicU32::new(0)), count, duration).await;
    [writes, reads]
}

/// Sends requests for consecutive keys with the prefix `name`. Stops after `duration`, or once every key has been
/// requested.
async fn load(
    cluster: &Cluster,
    method: &'static str,
    name: &'static str,
    next: &Arc<AtomicU32>,
    keys: u32,
    duration: Duration,
) -> Measurement {
    let load = ClosedLoop::start(Duration::ZERO, duration);
    let mut clients = JoinSet::new();
    for client in 0..CLIENTS {
        let addresses = cluster.addresses();
        let address = addresses[client % addresses.len()].clone();
        let cluster = cluster.clone();
        let load = load.clone();
        let next = Arc::clone(next);
        clients.spawn(async move {
            while let Some(sent_at) = load.next_request() {
                let key = next.fetch_add(1, Ordering::Relaxed);
                if key >= keys {
                    break;
                }
                let path = format!("/key/{name}-{key}");
                let body = if method == "PUT" { r#"{"value":"a short value"}"# } else { "" };
                let request = Request { method, path: &path, body };
                let reply = cluster.send_to(&address, &request, RESPONSE_TIMEOUT).await;
                load.record(sent_at, reply.is_ok_and(|reply| reply.status == 200));
            }
        });
    }
    clients.join_all().await;
    Measurement { duration: load.measure_from.elapsed(), ..load.measurement() }
}

/// Kills a node, and writes new keys until the other nodes have acknowledged `writes` writes.
async fn write_while_away(nodes: &mut OwnNodes, writes: u32) -> CommandResult<()> {
    nodes.kill(AWAY);
    let others = Cluster::new((0..AWAY).map(|node| nodes.address(node)).collect());
    let mut sent = 0;
    let mut missing = writes;
    let mut last_success = Instant::now();
    // Writes fail for a moment if the node was the leader, or if they were forwarded to it.
    while missing > 0 {
        let next = Arc::new(AtomicU32::new(sent));
        sent += missing;
        let failed = load(&others, "PUT", "missed", &next, sent, Duration::MAX).await.failed;
        let failed = u32::try_from(failed).expect("at most all of them have failed");
        if failed < missing {
            last_success = Instant::now();
        } else if last_success.elapsed() > RESPONSE_TIMEOUT {
            let message = "The four running nodes do not accept writes. Is the disk full?";
            return Err(CommandError::new(Exit::Unavailable, message));
        }
        missing = failed;
    }
    Ok(())
}

impl SystemResult {
    /// The rate of writes at the other nodes while one is slow, divided by their rate before.
    fn slow_write_ratio(&self) -> f64 {
        let [_, _, slow, _, before] = &self.speeds;
        slow.per_second() / before.per_second().max(1.0)
    }

    fn json(&self) -> Value {
        let speeds = SPEED_NAMES.iter().zip(&self.speeds).map(|(name, speed)| {
            json!({
                "requests": name, "perSecond": speed.per_second().round(), "p99Ms": speed.latency_ms(0.99),
                "failed": speed.failed,
            })
        });
        json!({
            "speeds": speeds.collect::<Vec<Value>>(),
            "slowWriteRatio": self.slow_write_ratio(),
            "repairMs": self.repair.time.as_secs_f64() * 1000.0, "repairBytes": self.repair.bytes,
        })
    }
}

fn print(writes: u32, results: &[SystemResult]) {
    let mut table = Table::new(&["", "store, with a leader", "dynamo, leaderless"]);
    let mut add = |name: String, cell: &dyn Fn(&SystemResult) -> String| {
        table.add_row([name].into_iter().chain(results.iter().map(cell)).collect());
    };
    for (index, name) in SPEED_NAMES.iter().enumerate() {
        add(format!("{name}: per second"), &|result| {
            format!("{:.0}", result.speeds[index].per_second())
        });
        add(format!("{name}: p99"), &|result| {
            format!("{:.1} ms", result.speeds[index].latency_ms(0.99))
        });
    }
    add("writes: slow node / before".to_owned(), &|result| {
        format!("{:.2}", result.slow_write_ratio())
    });
    add("repair: time".to_owned(), &|result| format!("{:.1} s", result.repair.time.as_secs_f64()));
    add("repair: received".to_owned(), &|result| {
        format!("{:.1} MB", result.repair.bytes as f64 / 1e6)
    });
    table.print();
    println!(
        "\nMessages to and from the slow node take {} ms longer. In the store with a leader, the slow node is the \
         leader.\nBefore and during the slowdown, clients use the four other nodes, and all messages pass through \
         this command.\nThe repaired node was down for {writes} writes.",
        DELAY.as_millis()
    );
    let failed: u64 =
        results.iter().flat_map(|result| &result.speeds).map(|speed| speed.failed).sum();
    if failed > 0 {
        println!("{failed} requests failed.");
    }
}
