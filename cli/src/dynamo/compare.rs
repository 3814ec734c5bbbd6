//! `archipel bench partition`: applies the same network partition to a leader-based and a leaderless system (the CAP
//! theorem).

use std::{path::Path, time::Duration};

use api::dynamo::RingState;
use clap::Args;
use client::{Cluster, Request};
use command::{
    duration::{self, MINUTE, SECOND},
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    table::{Table, print_json},
};
use serde_json::{Value, json};
use supervisor::own_nodes::{NODES, OwnNodes, SYSTEMS, are_on_two_sides, by_system, with_folder};
use tokio::time::{Instant, sleep};

use super::repair;

/// The pause of a client after each request.
const PAUSE: Duration = Duration::from_millis(10);

/// How long a client waits for a response. This is longer than the nodes' own timeout, so a reply or a refusal arrives
/// first.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(6);

/// How often the nodes are asked whether the handoff has ended.
const POLL_EVERY: Duration = Duration::from_millis(50);

/// The longest wait until both sides have the same data again.
const MERGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Compare the availability of dynamo and redis during a network partition.
///
/// Starts five nodes of each system on this machine, and partitions them into groups of two and three. On each side a
/// client writes keys and reads them back; both systems get the same requests. Then the partition heals. Once the
/// replicas have converged, the command checks that no acknowledged write is lost.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench partition
  archipel bench partition --duration 20s --json")]
pub(crate) struct CompareOptions {
    /// How long the partition lasts.
    #[arg(
        long,
        alias = "seconds",
        value_name = "DURATION",
        default_value = "8s",
        value_parser = duration::parser(SECOND, 100..=10 * MINUTE)
    )]
    duration: Duration,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
}

/// What a client observed during the partition.
#[derive(Default)]
struct SideResult {
    /// The keys whose writes were accepted.
    written: Vec<String>,
    writes: usize,
    reads: usize,
    successful_reads: usize,
    /// The latencies of all requests.
    times: Vec<Duration>,
}

/// What happened to one system.
struct SystemResult {
    /// The side with two nodes, and the one with three.
    sides: [SideResult; 2],
    /// Accepted writes that no longer exist.
    lost: usize,
    /// The values of the key that both sides wrote.
    conflict: Vec<String>,
    /// How long after the partition it took until each side had all of the other side's writes.
    merged_after: Duration,
}

pub(crate) async fn run(options: &CompareOptions) -> CommandResult {
    let results = with_folder(async |folder| run_all(options, folder).await).await?;
    if options.json {
        print_json(&by_system(results.iter().map(SystemResult::json)));
    } else {
        print(options.duration, &results);
    }
    Ok(Exit::Success)
}

async fn run_all(options: &CompareOptions, folder: &Path) -> CommandResult<Vec<SystemResult>> {
    let progress = Progress::new(options.json);
    let mut results = Vec::new();
    for (step, system) in SYSTEMS.into_iter().enumerate() {
        progress.show_step(step, SYSTEMS.len(), &format!("five nodes of {system} are partitioned"));
        let nodes = OwnNodes::start(system, folder, are_on_two_sides).await?;
        results.push(partition(&nodes, system != "dynamo", options.duration).await?);
    }
    progress.clear();
    Ok(results)
}

/// Partitions the nodes for the given duration, with a client on each side.
async fn partition(
    nodes: &OwnNodes,
    has_leader: bool,
    duration: Duration,
) -> CommandResult<SystemResult> {
    let cluster = nodes.cluster();
    let [smaller, larger] = nodes.sides();
    nodes.cut(true);
    let end = Instant::now() + duration;
    let (one, other) = tokio::join!(
        use_side(&cluster, &smaller, "small", "red", end),
        use_side(&cluster, &larger, "large", "blue", end)
    );
    nodes.cut(false);
    let healed = Instant::now();
    for (address, key) in [(&larger, one.written.last()), (&smaller, other.written.last())] {
        let Some(key) = key else { continue };
        while get(&cluster, address, key).await.is_none() && healed.elapsed() < MERGE_TIMEOUT {
            sleep(PAUSE).await;
        }
    }
    if !has_leader {
        wait_for_handoff(nodes).await?;
    }
    let merged_after = healed.elapsed();
    let mut lost = 0;
    for key in one.written.iter().chain(&other.written) {
        let found = [read(&cluster, &smaller, key).await?, read(&cluster, &larger, key).await?];
        lost += usize::from(found.contains(&None));
    }
    let conflict = read(&cluster, &smaller, "color").await?.unwrap_or_default();
    Ok(SystemResult { sides: [one, other], lost, conflict: values(&conflict), merged_after })
}

/// Waits until hinted handoff has finished. Until then, a read can miss a write that is stored only on fallback nodes.
/// Such a write is delayed, not lost.
async fn wait_for_handoff(nodes: &OwnNodes) -> CommandResult<()> {
    let started = Instant::now();
    while has_handoff_ended(nodes).await != Some(true) {
        if started.elapsed() > MERGE_TIMEOUT {
            return Err(merge_error("The replicas still differ"));
        }
        sleep(POLL_EVERY).await;
    }
    Ok(())
}

/// `None` if a node does not respond.
async fn has_handoff_ended(nodes: &OwnNodes) -> Option<bool> {
    let mut hashes = Vec::new();
    for node in 0..NODES {
        // A node does not read from replicas that it suspects to be down, so wait until no node is suspected.
        let ring: RingState = api::read(&repair::get(nodes, node, "/ring").await?);
        if ring.members.iter().any(|member| member.suspected) {
            return Some(false);
        }
        hashes.push(repair::hashes_of(nodes, node).await?);
    }
    let ring: RingState = api::read(&repair::get(nodes, 0, "/ring").await?);
    Some(is_in_place(&ring.partitions, &hashes))
}

/// True if the replicas of each partition have the same hash, and no other node stores data of that partition. The ring
/// lists the members by name, so a node's position is its number.
fn is_in_place<Hash: Eq>(partitions: &[Vec<usize>], hashes: &[Vec<Option<Hash>>]) -> bool {
    partitions.iter().enumerate().all(|(partition, replicas)| {
        let hash = |node: &usize| hashes.get(*node)?.get(partition)?.as_ref();
        let expected =
            |node: usize| if replicas.contains(&node) { hash(&replicas[0]) } else { None };
        (0..hashes.len()).all(|node| hash(&node) == expected(node))
    })
}

/// Reads a key after the partition; `None` if the key does not exist. A failed request is inconclusive, so it is
/// retried.
async fn read(cluster: &Cluster, address: &str, key: &str) -> CommandResult<Option<Value>> {
    let path = format!("/key/{key}");
    let started = Instant::now();
    while started.elapsed() < MERGE_TIMEOUT {
        match cluster.send_to(address, &Request::get(&path), RESPONSE_TIMEOUT).await {
            Ok(reply) if reply.status == 200 => return Ok(Some(reply.body)),
            Ok(reply) if reply.status == 404 => return Ok(None),
            _ => sleep(PAUSE).await,
        }
    }
    Err(merge_error("Reads still fail"))
}

fn merge_error(what: &str) -> CommandError {
    let message = format!(
        "{what} {} s after the links were restored, so lost writes cannot be counted. Try again when this machine is \
         less busy.",
        MERGE_TIMEOUT.as_secs()
    );
    CommandError::new(Exit::Unavailable, message)
}

/// Writes keys and reads them back at one node until `end`. Finally writes the key that the other side also writes.
async fn use_side(
    cluster: &Cluster,
    address: &str,
    name: &str,
    color: &str,
    end: Instant,
) -> SideResult {
    let mut result = SideResult::default();
    while Instant::now() < end {
        let key = format!("{name}-{}", result.writes);
        let started = Instant::now();
        let is_written = put(cluster, address, &key, "1").await;
        result.times.push(started.elapsed());
        result.writes += 1;
        let started = Instant::now();
        let is_read = get(cluster, address, &key).await.is_some();
        result.times.push(started.elapsed());
        result.reads += 1;
        result.successful_reads += usize::from(is_read);
        result.written.extend(is_written.then_some(key));
        sleep(PAUSE).await;
    }
    put(cluster, address, "color", color).await;
    result
}

async fn put(cluster: &Cluster, address: &str, key: &str, value: &str) -> bool {
    let path = format!("/key/{key}");
    let body = json!({ "value": value }).to_string();
    let request = Request { method: "PUT", path: &path, body: &body };
    let reply = cluster.send_to(address, &request, RESPONSE_TIMEOUT).await;
    reply.is_ok_and(|reply| reply.status == 200)
}

async fn get(cluster: &Cluster, address: &str, key: &str) -> Option<Value> {
    let path = format!("/key/{key}");
    let reply = cluster.send_to(address, &Request::get(&path), RESPONSE_TIMEOUT).await.ok()?;
    (reply.status == 200).then_some(reply.body)
}

/// The value of a key, or its siblings. The Redis-compatible store returns the whole object that was written.
fn values(body: &Value) -> Vec<String> {
    let of_store = body["value"]["value"].as_str();
    let siblings = body["siblings"].as_array().into_iter().flatten();
    let siblings = siblings.filter_map(|sibling| sibling["value"].as_str());
    of_store
        .or_else(|| body["value"].as_str())
        .into_iter()
        .chain(siblings)
        .map(str::to_owned)
        .collect()
}

impl SideResult {
    /// The median and the maximum latency, in milliseconds.
    fn times_ms(&self) -> [f64; 2] {
        let mut times = self.times.clone();
        times.sort_unstable();
        [times.get(times.len() / 2), times.last()]
            .map(|time| time.map_or(0.0, |time| time.as_secs_f64() * 1000.0))
    }

    fn cells(&self) -> [String; 3] {
        let [median, longest] = self.times_ms();
        [
            format!("{} of {} accepted", self.written.len(), self.writes),
            format!("{} of {} served", self.successful_reads, self.reads),
            format!("{median:.0} ms, {longest:.0} ms"),
        ]
    }

    fn json(&self) -> Value {
        let [median, longest] = self.times_ms();
        json!({
            "writes": self.writes, "accepted": self.written.len(),
            "reads": self.reads, "served": self.successful_reads, "p50Ms": median, "maxMs": longest,
        })
    }
}

impl SystemResult {
    fn json(&self) -> Value {
        json!({
            "twoNodes": self.sides[0].json(), "threeNodes": self.sides[1].json(),
            "lost": self.lost, "color": self.conflict,
            "mergedAfterMs": self.merged_after.as_secs_f64() * 1000.0,
        })
    }

    fn cells(&self) -> Vec<String> {
        let mut cells: Vec<String> = self.sides.iter().flat_map(SideResult::cells).collect();
        cells.push(self.conflict.join(" and "));
        cells.push(self.lost.to_string());
        cells.push(format!("{:.1} s", self.merged_after.as_secs_f64()));
        cells
    }
}

fn print(duration: Duration, results: &[SystemResult]) {
    let seconds = duration.as_secs_f64();
    println!(
        "Five nodes were partitioned into groups of two and three for {seconds} s, with a client on each side.\n"
    );
    let rows = [
        "two nodes: writes",
        "two nodes: reads",
        "two nodes: median and longest time",
        "three nodes: writes",
        "three nodes: reads",
        "three nodes: median and longest time",
        "both wrote a color: red, blue",
        "accepted writes that are lost",
        "time until both sides read all writes",
    ];
    let mut table = Table::new(&["", "store, with a leader", "dynamo, leaderless"]);
    let cells: Vec<Vec<String>> = results.iter().map(SystemResult::cells).collect();
    for (row, name) in rows.into_iter().enumerate() {
        let cells = cells.iter().map(|cells| cells[row].clone());
        table.add_row([name.to_owned()].into_iter().chain(cells).collect());
    }
    table.print();
    println!(
        "\nWith a leader, only the side with a majority serves its clients, and all of them see one value.\nIn the \
         leaderless store, both sides serve. A key that both sides wrote keeps two values until its next write."
    );
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{is_in_place, values};

    #[test]
    fn handoff_is_complete_when_a_partition_is_stored_only_on_its_replicas_and_they_agree() {
        let partitions = [vec![0, 1], vec![1, 2]];
        let has_ended =
            |hashes: [[Option<&str>; 2]; 3]| is_in_place(&partitions, &hashes.map(Vec::from));
        let a = Some("a");
        let b = Some("b");
        assert!(has_ended([[a, None], [a, b], [None, b]]));
        assert!(!has_ended([[a, None], [b, b], [None, b]]), "the replicas differ");
        assert!(!has_ended([[a, b], [a, None], [None, None]]), "only another node has the keys");
    }

    #[test]
    fn values_are_extracted_from_the_responses_of_both_stores() {
        assert_eq!(values(&json!({ "key": "color", "value": { "value": "red" } })), ["red"]);
        assert_eq!(values(&json!({ "key": "color", "value": "red" })), ["red"]);
        let siblings = json!({ "siblings": [{ "value": "red" }, { "value": "blue" }] });
        assert_eq!(values(&siblings), ["red", "blue"]);
    }
}
