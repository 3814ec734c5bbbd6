//! Measures the queues in turn, A B A B, so that other processes on the machine affect all of them alike.

use std::time::Duration;

use load::ClosedLoop;
use tokio::{
    runtime::Runtime,
    task::JoinSet,
    time::{sleep, sleep_until},
};

use super::{
    engine::Engine,
    outcome::{Load, Outcome, Work},
    plan::Plan,
    worker::Client,
};
use crate::process;

/// Connections and caches warm up before the measurement.
const WARM_UP: Duration = Duration::from_millis(300);

/// How many tasks a connection puts before it waits for the responses, while it fills the backlog.
const FILL_BATCH_TASKS: usize = 500;

/// How long a queue may work on a new backlog, for example to move it to its final files.
const SETTLE_TIME: Duration = Duration::from_secs(10);

/// The number of connections that fill the backlog.
const FILL_CLIENTS: usize = 16;

/// Measures everything in the plan.
///
/// # Errors
/// If a queue cannot be measured.
pub(crate) fn run(plan: &Plan) -> Result<Outcome, String> {
    let runtime = Runtime::new().map_err(|error| format!("no runtime: {error}"))?;
    let mut outcome = Outcome::new(plan);
    for round in 1..=plan.rounds {
        for (index, kind) in plan.contestants.iter().enumerate() {
            crate::report_round(round, plan.rounds, kind.name());
            let engine = Engine::start(plan, *kind)?;
            for load in Load::without_backlog() {
                let work = runtime.block_on(measure(&engine, load, plan));
                outcome.add(index, load, &work.map_err(|why| describe_failure(&engine, &why))?);
            }
        }
    }
    if plan.backlog > 0 {
        for (index, kind) in plan.contestants.iter().enumerate() {
            let engine = Engine::start(plan, *kind)?;
            let mut filled = 0;
            for load in Load::with_backlogs(plan.backlog) {
                eprintln!("a backlog of {}: {}", load.backlog, kind.name());
                let work = runtime.block_on(async {
                    fill(&engine, load.backlog - filled).await?;
                    sleep(SETTLE_TIME).await;
                    measure(&engine, load, plan).await
                });
                filled = load.backlog;
                outcome.add(index, load, &work.map_err(|why| describe_failure(&engine, &why))?);
            }
        }
    }
    Ok(outcome)
}

fn describe_failure(engine: &Engine, error: &str) -> String {
    format!("{} could not be measured: {error}", engine.kind.name())
}

/// Measures a queue under a load.
async fn measure(engine: &Engine, load: Load, plan: &Plan) -> Result<Work, String> {
    let clients = connect(engine, load.connections).await?;
    let running = ClosedLoop::start(WARM_UP, plan.duration);
    let workers: JoinSet<_> =
        clients.into_iter().map(|client| client.work(running.clone())).collect();
    sleep_until(running.measure_from.into()).await;
    let before = process::flushes(&plan.shared.folder);
    let cpu_before = engine.cpu_time();
    sleep_until((running.measure_from + plan.duration).into()).await;
    let after = process::flushes(&plan.shared.folder);
    let cpu_after = engine.cpu_time();
    workers.join_all().await.into_iter().collect::<Result<(), _>>()?;
    let flushes = after.zip(before).map_or(0, |(after, before)| after - before);
    let cpu_time = cpu_after.saturating_sub(cpu_before);
    Ok(Work { tasks: running.measurement(), flushes, cpu_time })
}

async fn connect(engine: &Engine, connections: usize) -> Result<Vec<Client>, String> {
    let addresses = engine.addresses();
    let mut clients = Vec::new();
    for number in 0..connections {
        let address = &addresses[number % addresses.len()];
        clients.push(Client::connect(engine.kind, address, number).await?);
    }
    Ok(clients)
}

/// Puts `tasks` tasks.
async fn fill(engine: &Engine, tasks: u64) -> Result<(), String> {
    let batches = usize::try_from(tasks)
        .expect("a backlog fits the memory")
        .div_ceil(FILL_CLIENTS * FILL_BATCH_TASKS);
    let mut clients = JoinSet::new();
    for mut client in connect(engine, FILL_CLIENTS).await? {
        clients.spawn(async move {
            for _ in 0..batches {
                client.put_many(FILL_BATCH_TASKS).await?;
            }
            Ok::<(), String>(())
        });
    }
    while let Some(result) = clients.join_next().await {
        result.map_err(|error| format!("a connection ended: {error}"))??;
    }
    Ok(())
}
