//! The tables of the course whose numbers come from simulations. `UPDATE_GOLDENFILES=1` writes them again.

use std::{env, fmt::Write, fs, path::Path};

use book::{Leader, SimulatedRun};

/// The number of simulated clusters for each row.
const SEEDS: u32 = 30;

/// When the leader crashes, in milliseconds.
const CRASH_MS: u32 = 4_000;

fn run(scenario: &str, until_ms: u32) -> SimulatedRun {
    let mut run = SimulatedRun::open(scenario).expect("the scenario is valid");
    run.run_until(until_ms.into()).expect("the moment is valid");
    run
}

fn leader(run: &mut SimulatedRun, ms: u32) -> Option<Leader> {
    run.leader(ms.into()).expect("the run has reached this moment")
}

/// Measures one row: the spurious elections per minute, and how long a cluster is without a leader after a crash.
fn measure(election_ms: u32) -> String {
    let mut needless = 0;
    let mut waits_ms = Vec::new();
    for seed in 0..SEEDS {
        let heartbeat_ms = (election_ms / 3).clamp(1, 50);
        let scenario = format!(
            "--seed {seed} --no-faults --nodes 5 --spares 0 --clients 1 --scripted-clients \
             --heartbeat-interval {heartbeat_ms}ms \
             --election-timeout {election_ms}ms"
        );
        let mut quiet = run(&scenario, CRASH_MS);
        // The first half of the time is reserved for the initial election.
        let terms = [CRASH_MS / 2, CRASH_MS]
            .map(|ms| leader(&mut quiet, ms).map_or(0, |leader| leader.term));
        needless += terms[1].saturating_sub(terms[0]);
        let Some(Leader { node, term }) = leader(&mut quiet, CRASH_MS) else {
            continue;
        };
        let end_ms = CRASH_MS + 20 * election_ms.max(50);
        let mut crashed = run(&format!("{scenario} --actions {CRASH_MS}:power-cut:{node}"), end_ms);
        // With short timeouts, leaders come and go, so this looks for the first leader with a later term.
        let mut is_elected =
            |ms: &u32| leader(&mut crashed, *ms).is_some_and(|later| later.term > term);
        let elected = (CRASH_MS..end_ms).step_by(4).find(&mut is_elected).unwrap_or(end_ms);
        waits_ms.push(elected - CRASH_MS);
    }
    // Convert the count to a rate per minute. Each run was observed for two seconds before the crash.
    let a_minute = needless * 60 / u64::from(SEEDS * CRASH_MS / 2_000);
    let mean =
        waits_ms.iter().sum::<u32>() / u32::try_from(waits_ms.len().max(1)).expect("few runs");
    let longest = waits_ms.iter().max().copied().unwrap_or(0);
    format!("{election_ms:>7} ms   {a_minute:>19}   {mean:>8} ms   {longest:>8} ms\n")
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn the_table_of_election_timeouts_is_what_the_simulator_measures() {
    let mut table = String::from(
        "shortest     needless elections     without a leader after a crash\n\
         timeout            in a minute        mean         longest\n",
    );
    for election_ms in [10, 25, 50, 100, 150, 300, 1_000] {
        write!(table, "{}", measure(election_ms)).expect("memory can be written to");
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tables/election-timeouts.txt");
    if env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs::write(&path, &table).expect("the folder can be written to");
    }
    let known = fs::read_to_string(&path).unwrap_or_default();
    assert_eq!(table, known, "run this test again with UPDATE_GOLDENFILES=1");
}
