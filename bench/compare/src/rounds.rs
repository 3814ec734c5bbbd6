//! Measures the contestants in turn, A B A B, so that other processes on the machine affect all of them alike.

use std::time::{Duration, Instant};

use tokio::runtime::Runtime;

use crate::{
    contestant::{Contestant, ContestantKind},
    load::{self, Load, LoadKind},
    outcome::{ContestantResult, LoadResult, Outcome},
    plan::Plan,
    process,
};

/// How long the first election may take.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(30);
/// After the last write, memory and disk need some time to settle.
const SETTLE_TIME: Duration = Duration::from_secs(3);

/// The loads, in the order in which they are measured.
pub(crate) const LOADS: [Load; 5] = [
    Load::new(LoadKind::Puts, 1),
    Load::new(LoadKind::Puts, 64),
    Load::new(LoadKind::Puts, 256),
    Load::new(LoadKind::Reads, 64),
    Load::new(LoadKind::Renewals, 64),
];

/// Measures everything in the plan.
///
/// # Errors
/// If a contestant cannot be measured.
pub(crate) fn run(plan: &Plan) -> Result<Outcome, String> {
    let runtime = load::runtime()?;
    let mut outcome = Outcome::new(&plan.contestants);
    for round in 1..=plan.rounds {
        for (kind, result) in plan.contestants.iter().zip(&mut outcome.results) {
            crate::report_round(round, plan.rounds, kind.name());
            measure_contestant(&runtime, plan, *kind, result)?;
        }
    }
    if plan.keys > 0 {
        for (kind, result) in plan.contestants.iter().zip(&mut outcome.results) {
            if *kind != ContestantKind::Null {
                eprintln!("{} keys: {}", plan.keys, kind.name());
                measure_keys(&runtime, plan, *kind, result)?;
            }
        }
    }
    Ok(outcome)
}

/// Measures a contestant in one round.
fn measure_contestant(
    runtime: &Runtime,
    plan: &Plan,
    kind: ContestantKind,
    result: &mut ContestantResult,
) -> Result<(), String> {
    let contestant = Contestant::start(plan, kind)?;
    let addresses = contestant.addresses();
    let terms = terms_after_start(runtime, &contestant)?;
    for (load_index, load) in LOADS.into_iter().enumerate() {
        let before = contestant.cpu_times();
        let own_before = process::cpu_time(std::process::id());
        let measured = runtime.block_on(load::run(&addresses, load, plan))?;
        let cpu_times = contestant.cpu_times().into_iter().zip(before);
        let member_cpu_times =
            cpu_times.map(|(after, before)| after.saturating_sub(before)).collect();
        let client_cpu_time = process::cpu_time(std::process::id()).saturating_sub(own_before);
        result.add(load_index, LoadResult { load, measured, member_cpu_times, client_cpu_time });
    }
    if plan.watchers > 0 {
        let watch_result = runtime.block_on(load::measure_watchers(&addresses, plan.watchers))?;
        result.watch_results.push(watch_result);
    }
    if kind != ContestantKind::Null {
        let after = runtime.block_on(load::terms(&addresses))?;
        if after != terms {
            let name = kind.name();
            let message = format!("{name} held an election under load: {terms:?} became {after:?}");
            result.elections.push(message);
        }
    }
    Ok(())
}

/// Waits until all members know the leader, and returns their terms.
pub(crate) fn terms_after_start(
    runtime: &Runtime,
    contestant: &Contestant,
) -> Result<Vec<(u64, u64)>, String> {
    if contestant.kind == ContestantKind::Null {
        return Ok(Vec::new());
    }
    let deadline = Instant::now() + ELECTION_TIMEOUT;
    loop {
        let terms = runtime.block_on(load::terms(&contestant.addresses()))?;
        let agrees = terms.iter().all(|term| term.1 != 0 && *term == terms[0]);
        if agrees {
            return Ok(terms);
        }
        if Instant::now() > deadline {
            return Err(format!("{} elects no leader: {terms:?}", contestant.kind.name()));
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Measures the memory with many keys, and how long a restart takes.
fn measure_keys(
    runtime: &Runtime,
    plan: &Plan,
    kind: ContestantKind,
    result: &mut ContestantResult,
) -> Result<(), String> {
    let mut contestant = Contestant::start(plan, kind)?;
    let addresses = contestant.addresses();
    terms_after_start(runtime, &contestant)?;
    let start = Instant::now();
    runtime.block_on(load::fill(&addresses, plan.keys))?;
    result.fill = Some(start.elapsed());
    std::thread::sleep(SETTLE_TIME);
    result.resident_bytes = contestant.resident_bytes();
    contestant.kill_all();
    let start = Instant::now();
    contestant.start_all()?;
    runtime.block_on(load::wait_until_serving(&addresses))?;
    result.restart = Some(start.elapsed());
    result.resident_bytes_after_restart = contestant.resident_bytes();
    Ok(())
}
