//! One step of the benchmark: a number of clients that run one operation for some time.

use std::{sync::Arc, time::Duration};

use client::{Connection, Response};
use command::exit::{CommandError, CommandResult, Exit};
use kernel::Rng;
use load::{ClosedLoop, Measurement};
use tokio::task::LocalSet;

use super::{
    client::{Client, Workload, encode_put},
    kv::Operation,
};

/// How many connections write the initial values.
const FILL_CONNECTIONS: u64 = 64;
/// The warm-up takes a tenth of a step.
const WARM_UP: u32 = 10;

/// The parameters of a step.
#[derive(Debug)]
pub(super) struct Step {
    pub(super) operation: Operation,
    pub(super) clients: u32,
    pub(super) addresses: Vec<String>,
    pub(super) length: Duration,
}

/// Runs one step.
pub(super) async fn run(step: &Step, workload: &Workload) -> Measurement {
    let load = ClosedLoop::start(step.length / WARM_UP, step.length);
    let workload = Arc::new(workload.clone());
    let all = LocalSet::new();
    let mut rng = Rng::new(u64::from(step.clients));
    for number in 0..step.clients as usize {
        let client = Client {
            address: step.addresses[number % step.addresses.len()].clone(),
            operation: step.operation,
            rng: rng.fork(),
            workload: Arc::clone(&workload),
            load: load.clone(),
        };
        all.spawn_local(client.run());
    }
    all.await;
    load.measurement()
}

/// Writes every key once, so that reads find a value.
pub(super) async fn fill(workload: &Workload, addresses: Vec<String>) -> CommandResult<()> {
    let all = LocalSet::new();
    let workers: Vec<_> = (0..FILL_CONNECTIONS.min(workload.keys.into()))
        .map(|worker_index| {
            let workload = workload.clone();
            let address = addresses[0].clone();
            all.spawn_local(async move {
                let mut connection =
                    Connection::open(&address, &workload.entry, Duration::from_secs(5)).await?;
                let mut request = Vec::new();
                let mut response = Response::default();
                for key in
                    (worker_index..u64::from(workload.keys)).step_by(FILL_CONNECTIONS as usize)
                {
                    encode_put(key, &workload, &mut request);
                    connection.exchange(&request, &mut response).await?;
                }
                Ok::<u16, std::io::Error>(response.status)
            })
        })
        .collect();
    all.await;
    for worker in workers {
        let status = worker.await.expect("the task does not panic").map_err(|error| {
            CommandError::new(Exit::Unavailable, format!("The keys cannot be written: {error}."))
        })?;
        if !matches!(status, 0 | 200) {
            let message =
                format!("The keys cannot be written: the node responded with status {status}.");
            return Err(CommandError::new(Exit::Unavailable, message));
        }
    }
    Ok(())
}
