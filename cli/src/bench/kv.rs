//! `archipel bench kv`.

use std::{path::PathBuf, time::Duration};

use clap::{Args, ValueEnum};
use client::{Cluster, Request};
use command::{
    cluster::ClusterOptions,
    duration::{self, HOUR, SECOND},
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    status,
    stop_signals::StopSignals,
};
use tokio::time::sleep;

use super::{
    client::Workload,
    disk, plot,
    processor::Processes,
    report::Report,
    step::{self, Step},
};

/// Measure the throughput and latency of a running key/value store.
///
/// There is one step for each operation and number of clients. Each client sends its next request when it has received
/// the response to the previous one (a closed loop).
///
/// The benchmark writes keys that begin with bench- and a random number, and deletes them at the end. Latencies are in
/// microseconds, from the first byte of a request to the last byte of its response. The benchmark needs CPU time too,
/// so results are lower if it runs on the same machine as the nodes.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench kv
  archipel bench kv --clients 1,64 --operations put --duration 10s --json
  archipel bench kv --clients 1,4,16,64,256 --svg bench.svg
  archipel bench kv --cluster 192.0.2.1:3000,192.0.2.2:3000 --to any")]
pub(crate) struct KvBenchOptions {
    /// The number of concurrent clients. Each number in the list is measured in a separate step.
    #[arg(long, value_name = "COUNT,...", value_delimiter = ',', default_value = "1,16,64,256",
        value_parser = clap::value_parser!(u32).range(1..=10_000))]
    clients: Vec<u32>,
    /// What the clients do.
    #[arg(
        long,
        value_enum,
        value_name = "OPERATION,...",
        value_delimiter = ',',
        default_value = "put,get,stale,mixed"
    )]
    operations: Vec<Operation>,
    /// How long each step takes.
    #[arg(
        long,
        alias = "seconds",
        value_name = "DURATION",
        default_value = "5s",
        value_parser = duration::parser(SECOND, 100..=HOUR)
    )]
    duration: Duration,
    /// Which nodes the clients connect to.
    #[arg(long, value_enum, value_name = "NODES", default_value_t = Target::Leader)]
    to: Target,
    /// The number of distinct keys.
    #[arg(long, value_name = "COUNT", default_value_t = 10_000,
        value_parser = clap::value_parser!(u32).range(1..=100_000_000))]
    keys: u32,
    /// The size of each value, in bytes.
    #[arg(long, value_name = "BYTES", default_value_t = 256,
        value_parser = clap::value_parser!(u32).range(0..=1 << 20))]
    value_bytes: u32,
    /// The folder in which to measure fdatasync. Choose a folder on the disk that holds the nodes' data.
    #[arg(long, value_name = "FOLDER", default_value = ".")]
    dir: PathBuf,
    /// Write a plot of the latency at each request rate to this file, as SVG.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// What the clients do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Operation {
    /// Write a key.
    Put,
    /// Read a key, linearizably.
    Get,
    /// Read the node's own copy, which may be stale.
    Stale,
    /// Nine linearizable reads for each write.
    Mixed,
}

/// Which nodes the clients connect to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Target {
    /// The leader; stale reads go to all nodes.
    Leader,
    /// All nodes; the clients are spread over them.
    Any,
}

/// How long the last writes of a stopped benchmark may take.
const LAST_WRITES_TIMEOUT: Duration = Duration::from_millis(300);

/// Runs the benchmark.
pub(super) async fn run(options: &KvBenchOptions) -> CommandResult {
    let _ = framework::raise_open_files(options.clients.iter().copied().max().unwrap_or_default());
    let cluster = options.cluster.cluster()?;
    let nodes = Nodes::find(&cluster).await?;
    let workload = Workload {
        prefix: format!("bench-{:08x}-", host_io::random_u64() >> 32),
        keys: options.keys,
        value: "x".repeat(options.value_bytes as usize),
        entry: cluster.connect_options().clone(),
    };
    if !options.cluster.json {
        eprintln!(
            "The benchmark writes keys that begin with {}, and deletes them at the end.",
            workload.prefix
        );
    }
    let mut signals = StopSignals::listen()?;
    let measured = tokio::select! {
        measured = measure(options, &nodes, &workload) => measured,
        _ = signals.next() => {
            // Writes still in flight would recreate keys after the deletion.
            sleep(LAST_WRITES_TIMEOUT).await;
            Err(CommandError::new(Exit::Refused, "Stopped."))
        }
    };
    let path = format!("/kv?prefix={}", workload.prefix);
    let deletion = cluster.send(&Request { method: "DELETE", path: &path, body: "" }).await;
    if !deletion.is_ok_and(|reply| reply.status == 200) {
        eprintln!("The keys that begin with {} could not be deleted.", workload.prefix);
    }
    let report = measured?;
    if options.cluster.json {
        println!("{}", report.json());
    } else {
        report.print();
    }
    if let Some(path) = &options.svg {
        plot::write(path, &report.rows)?;
    }
    Ok(Exit::Success)
}

async fn measure(
    options: &KvBenchOptions,
    nodes: &Nodes,
    workload: &Workload,
) -> CommandResult<Report> {
    let progress = Progress::new(options.cluster.json);
    progress.show("writing the initial values");
    step::fill(workload, nodes.addresses(Target::Leader)).await?;
    let mut report = Report::new(options.value_bytes, options.keys);
    let steps = options.operations.len() * options.clients.len();
    for &operation in &options.operations {
        for &clients in &options.clients {
            let to = if operation == Operation::Stale { Target::Any } else { options.to };
            let description = format!("{}, {clients} clients", operation.name());
            progress.show_step(report.steps(), steps, &description);
            let step = Step {
                operation,
                clients,
                addresses: nodes.addresses(to),
                length: options.duration,
            };
            // The disk is measured directly before and after the step that is compared with it.
            let is_compared = operation == Operation::Put && clients == 1;
            if is_compared {
                report.add_disk(&disk::measure(&options.dir)?);
            }
            let before = nodes.processes.processor_times();
            let measured = step::run(&step, workload).await;
            report.add(
                operation,
                clients,
                measured,
                nodes.processes.processor_times_since(&before),
            );
            if is_compared {
                report.add_disk(&disk::measure(&options.dir)?);
            }
        }
    }
    if !report.has_disk() {
        report.add_disk(&disk::measure(&options.dir)?);
    }
    progress.clear();
    Ok(report)
}

impl Operation {
    /// The name in tables and plots.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Put => "put",
            Self::Get => "get",
            Self::Stale => "stale get",
            Self::Mixed => "mixed",
        }
    }
}

/// The nodes of the cluster.
struct Nodes {
    all: Vec<String>,
    leader: String,
    processes: Processes,
}

impl Nodes {
    async fn find(cluster: &Cluster) -> CommandResult<Self> {
        let mut all = Vec::new();
        let mut leader = None;
        let mut processes = Processes::default();
        for address in cluster.addresses() {
            let status = status::request_status(cluster, address).await;
            if status.is_null() || status["isolation"].is_string() {
                continue;
            }
            if api::read::<api::node::NodeStatus>(&status).role == "leader" {
                leader = Some(address.clone());
            }
            processes.add(address, &status);
            all.push(address.clone());
        }
        let leader = leader.ok_or_else(|| {
            CommandError::new(
                Exit::Unavailable,
                format!(
                    "None of {} is the leader. Start a cluster with `archipel up`, or give the addresses of all its \
                     nodes with --cluster.",
                    cluster.addresses().join(", ")
                ),
            )
        })?;
        Ok(Self { all, leader, processes })
    }

    fn addresses(&self, to: Target) -> Vec<String> {
        match to {
            Target::Leader => vec![self.leader.clone()],
            Target::Any => self.all.clone(),
        }
    }
}
