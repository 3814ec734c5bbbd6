//! A node can always recover from a full disk. Whatever has filled the disk, and whenever the node is killed, an
//! operator who follows docs/deploy/disks.md can free enough space to fill half the disk again.
//!
//! `ARCHIPEL_SEED` is the first seed, and `ARCHIPEL_DISK_SEEDS` their number. The tests need permission to mount a file
//! system.

mod chat;
mod dynamo;
mod kv;
mod queue;
mod shop;
mod store;

use harness::{http::Client, wait_for_within, wait_until, wait_until_within};
use kernel::Rng;
use serde_json::Value;

use crate::{
    operations::disks::{
        full::OPTIONS,
        reserve::{FLUSH_WAIT_MAX, ROOM, SmallCluster},
    },
    support::report::{number, report, seed},
};

const DISK_MIB: u64 = 200;
const HALF_BYTES: u64 = (DISK_MIB << 20) / 2;

/// The size of the values that are written at the end. The tables store them with little overhead.
const VALUE_BYTES: u64 = 64_000;

/// The disk counts as full after this many refusals. Commands that add little data still succeed between them.
const REFUSALS: u64 = 30;

/// The node has refused a command because its disk is full.
#[derive(Debug)]
struct DiskFull;

/// The clients and the operator of a system.
trait Workload {
    const SYSTEM: &str;
    /// While the disk fills, the node is killed after one in this many steps.
    const STEPS_PER_KILL: u64;

    fn new(trial: &mut Trial) -> Self;

    /// Sends one or a few random commands.
    fn step(&mut self, trial: &mut Trial) -> Result<(), DiskFull>;

    /// Deletes all data, as the manual says.
    fn delete_all(&mut self, trial: &mut Trial);

    /// Writes new data, and returns its size in bytes.
    fn write(&mut self, trial: &mut Trial) -> Result<u64, DiskFull>;
}

/// One node on a small disk.
struct Trial {
    node: SmallCluster,
    seed: u64,
    rng: Rng,
    last_id: u64,
    kills: u64,
}

impl Trial {
    fn start(system: &str, seed: u64) -> Self {
        Self::start_with(system, seed, &[])
    }

    fn start_with(system: &str, seed: u64, options: &[&str]) -> Self {
        let node = SmallCluster::start(system, &[DISK_MIB], &[&OPTIONS, options].concat());
        Self { node, seed, rng: Rng::new(seed), last_id: 0, kills: 0 }
    }

    const fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// A size up to `max`. Small sizes are as likely as large ones.
    fn size(&mut self, max: u64) -> u64 {
        let bound = max >> self.rng.below(8);
        self.rng.between(bound / 2, bound).max(1)
    }

    /// In one of `one_in` calls, kills the node and starts it again.
    fn kill_sometimes(&mut self, one_in: u64) {
        if self.rng.ratio(1, one_in) {
            // The node continues its flush during these polls, so the kill can hit any part of the flush.
            let mut polls = 0..self.size(100);
            wait_until("the moment of the kill", || polls.next().is_none());
            self.node.restart();
            self.kills += 1;
        }
    }

    fn client(&self) -> Client {
        self.node.cluster.client(0).with_timeout(FLUSH_WAIT_MAX)
    }

    /// Sends a request, which must succeed unless the disk is full. Null stands for an empty body.
    fn http(&self, method: &str, path: &str, body: &Value) -> Result<Value, DiskFull> {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        self.http_text(method, path, &body)
    }

    fn http_text(&self, method: &str, path: &str, body: &str) -> Result<Value, DiskFull> {
        let response = self.client().request(method, path, &[], body.as_bytes()).unwrap();
        match response.status {
            204 => Ok(Value::Null),
            200..300 => Ok(response.json()),
            507 => Err(DiskFull),
            429 if response.text.contains("database space exceeded") => Err(DiskFull),
            status => panic!("{method} {path}: {status} {}", response.text),
        }
    }

    /// Waits until the node accepts a command. The wait is needed because the node reclaims the space of deleted data
    /// in the background.
    fn when_accepted<T>(
        &mut self,
        what: &str,
        mut send: impl FnMut(&mut Self) -> Result<T, DiskFull>,
    ) -> T {
        wait_for_within(FLUSH_WAIT_MAX, what, || send(self).ok())
    }

    /// Waits until everything that is applied now has been flushed to the disk.
    fn wait_until_flushed(&self) {
        let applied = self.node.cluster.status(0).unwrap()["applied"].as_u64().unwrap();
        let is_flushed = || self.node.cluster.metric(0, "archipel_tables_durable_index") >= applied;
        wait_until_within(FLUSH_WAIT_MAX, "a flush", is_flushed);
    }

    fn room_bytes(&self) -> u64 {
        self.node.cluster.metric(0, ROOM)
    }
}

fn filler(bytes: u64) -> String {
    "x".repeat(usize::try_from(bytes).unwrap())
}

fn seeds() -> std::ops::Range<u64> {
    seed()..seed() + number("ARCHIPEL_DISK_SEEDS", 3)
}

fn check<W: Workload>() {
    check_with::<W>(&[]);
}

fn check_with<W: Workload>(options: &[&str]) {
    for seed in seeds() {
        let mut trial = Trial::start_with(W::SYSTEM, seed, options);
        let mut workload = W::new(&mut trial);
        let mut steps = 0;
        let mut refusals = 0;
        while refusals < REFUSALS {
            refusals += u64::from(workload.step(&mut trial).is_err());
            trial.kill_sometimes(W::STEPS_PER_KILL);
            steps += 1;
        }
        report(&format!("{}, seed {seed}: full after {steps} steps", W::SYSTEM));
        trial.kill_sometimes(2);
        recover(&mut trial, &mut workload);
    }
}

/// Deletes all data, and writes half the disk.
fn recover<W: Workload>(trial: &mut Trial, workload: &mut W) {
    workload.delete_all(trial);
    (0..3).for_each(|_| trial.kill_sometimes(2));
    let mut written_bytes = 0;
    while written_bytes < HALF_BYTES {
        let what = format!("seed {}: a write after {written_bytes} bytes", trial.seed);
        written_bytes += trial.when_accepted(&what, |trial| workload.write(trial));
    }
    // Writes that are only in memory prove nothing about the disk. So the test waits for two more flushes, the second
    // of which is sure to include all these writes.
    let flushes = |trial: &Trial| trial.node.cluster.metric(0, "archipel_tables_flushes_total");
    let before = flushes(trial);
    while flushes(trial) < before + 2 {
        trial.when_accepted("a write until the next flush", |trial| workload.write(trial));
    }
    report(&format!("{}, seed {}: recovered, with {} kills", W::SYSTEM, trial.seed, trial.kills));
}
