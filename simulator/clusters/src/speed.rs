//! Measures the speed of the simulator. The settings are fixed, so that measurements can be compared.

use std::{
    fmt,
    time::{Duration, Instant},
};

use engine::{
    ClientSettings, Counters, DiskSettings, Fault, FaultWeights, NetworkSettings, Settings,
    Simulation, SkippedFaults,
};
use log::Limits;

use crate::{KvCluster, stopwatch::Stopwatch};

const MICROSECOND: u64 = 1_000;
const MILLISECOND: u64 = 1_000 * MICROSECOND;

/// How long faults are injected in one run, in virtual time.
const CHAOS_NS: u64 = 60_000 * MILLISECOND;

/// The result of a measurement.
#[derive(Clone, Copy, Debug)]
pub struct Speed {
    /// The number of nodes in each cluster.
    pub nodes: u64,
    /// The number of runs.
    pub runs: u64,
    /// The event counters, summed over all runs.
    pub counters: Counters,
    /// How long it took, including setup and the check of the histories. This is CPU time where the system reports it,
    /// so that other processes do not matter.
    pub elapsed: Duration,
}

impl Speed {
    /// The rate per second of real time of something that happened `count` times.
    #[must_use]
    pub fn per_second(&self, count: u64) -> u64 {
        let nanoseconds = self.elapsed.as_nanos().max(1);
        u64::try_from(u128::from(count) * 1_000_000_000 / nanoseconds).unwrap_or(u64::MAX)
    }

    /// Seconds of virtual time per second of real time.
    #[must_use]
    pub fn cluster_seconds_per_second(&self) -> u64 {
        self.per_second(self.counters.virtual_ms) / 1_000
    }

    /// Operations of clients per 100 seconds of virtual time.
    #[must_use]
    pub const fn operations_per_100_s(&self) -> u64 {
        let Counters { reads, writes, mismatches, refused, unknown, .. } = self.counters;
        let operations = reads + writes + mismatches + refused + unknown;
        operations * 100_000
            / if self.counters.virtual_ms == 0 { 1 } else { self.counters.virtual_ms }
    }
}

impl fmt::Display for Speed {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operations = self.operations_per_100_s();
        write!(
            formatter,
            "{} nodes: {} virtual seconds a second, {} events a second; {}.{:02} operations and {} \
             events a cluster second",
            self.nodes,
            self.cluster_seconds_per_second(),
            self.per_second(self.counters.events),
            operations / 100,
            operations % 100,
            self.counters.events * 1_000 / self.counters.virtual_ms.max(1),
        )
    }
}

/// Simulates clusters of `nodes` nodes on this thread, one after the other, for at least `at_least`.
///
/// # Panics
/// If a run finds a bug.
#[must_use]
pub fn measure(nodes: u64, at_least: Duration) -> Speed {
    let started = Instant::now();
    let stopwatch = Stopwatch::start();
    let mut counters = Counters::default();
    let mut runs = 0;
    while started.elapsed() < at_least || runs == 0 {
        let cluster = KvCluster::with_defaults();
        let report = Simulation::new(cluster, settings(nodes, runs), None).run();
        let report = report.unwrap_or_else(|finding| panic!("run {runs}: {finding}"));
        counters.add(&report.counters);
        runs += 1;
    }
    Speed { nodes, runs, counters, elapsed: stopwatch.elapsed() }
}

/// Settings with the default timings (a heartbeat every 50 ms), fifty operations a second and every kind of fault.
/// Messages are not encoded.
#[must_use]
pub fn settings(nodes: u64, seed: u64) -> Settings {
    let mut settings = Settings {
        seed,
        nodes,
        spares: 1,
        chaos_ns: CHAOS_NS,
        network: network(),
        disk: disk(),
        clients: clients(),
        fault_weights: fault_weights(),
        skipped_faults: SkippedFaults::default(),
        fault_every_ns: 1_500 * MILLISECOND,
        fault_lasts_ns_max: 1_000 * MILLISECOND,
        applier_lag_ns_max: 100 * MICROSECOND,
        thread_lag_ns_max: 20 * MICROSECOND,
        apply_at_once_max: 1_000,
        flush_bytes: 64 << 10,
        drift_ppm_max: 100,
        wire: false,
        reports_unreachable: true,
        snapshot_chunk_bytes: 1 << 20,
        memory_flips_one_in: None,
        has_minority_trial: false,
        ..Settings::draw(seed)
    };
    settings.stay_repairable();
    settings
}

/// A network within one building that loses some messages.
const fn network() -> NetworkSettings {
    NetworkSettings {
        delay_minimum_ns: 100 * MICROSECOND,
        delay_mean_ns: MILLISECOND,
        loss_per_mille: 10,
        copy_per_mille: 10,
        hold_per_mille: 1,
        keeps_order: false,
        far_ns: 0,
    }
}

const fn disk() -> DiskSettings {
    DiskSettings {
        capacity_bytes: None,
        batch_minimum_ns: 50 * MICROSECOND,
        batch_mean_ns: 2 * MILLISECOND,
        flush_mean_ns: 20 * MILLISECOND,
        garbled_one_in: None,
        failed_read_one_in: 20,
        log: Limits { segment_bytes: 64 << 10, batch_bytes_max: 16 << 10 },
    }
}

/// As many clients as are needed for fifty operations a second, including the time without a leader.
const fn clients() -> ClientSettings {
    ClientSettings {
        count: 17,
        think_ns: 250 * MILLISECOND,
        are_idle: false,
        use_services: false,
        keys: 5,
        reads_percent: 40,
        sessions_percent: 50,
        homed_percent: 50,
        value_bytes_max: 16,
    }
}

/// All kinds of faults, equally often.
fn fault_weights() -> FaultWeights {
    let mut weights = FaultWeights::default();
    for fault in Fault::ALL {
        *weights.of_mut(fault) = 1;
    }
    weights
}
