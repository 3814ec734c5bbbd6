//! The clients. They run in this process and are the same for all contestants.

mod keys;
mod rates;
mod renewals;
mod status;
mod unary;
mod waiters;
mod watchers;

pub(crate) use keys::{fill, wait_until_serving};
pub(crate) use rates::{Load, LoadKind, run};
pub(crate) use status::terms;
pub(crate) use waiters::{observe, wait_for_lock};
pub(crate) use watchers::{WatchResult, measure_watchers};

use std::{num::NonZero, thread};

use tokio::runtime::{Builder, Runtime};
use tonic::transport::{Channel, Endpoint};

/// The size of a value.
pub(crate) const VALUE_BYTES: usize = 256;

/// The runtime of the clients. It has half of the processors, because the servers run on the same machine.
///
/// # Errors
/// If its threads cannot be started.
pub(crate) fn runtime() -> Result<Runtime, String> {
    let threads = thread::available_parallelism().map_or(1, NonZero::get) / 2;
    let runtime = match threads {
        0 | 1 => Builder::new_current_thread().enable_all().build(),
        _ => Builder::new_multi_thread().worker_threads(threads).enable_all().build(),
    };
    runtime.map_err(|error| format!("no runtime: {error}"))
}

/// Opens `count` connections, distributed evenly over the members.
///
/// # Errors
/// If a member cannot be reached.
async fn connect(addresses: &[String], count: usize) -> Result<Vec<Channel>, String> {
    let mut channels = Vec::new();
    for address in addresses.iter().cycle().take(count) {
        let endpoint = Endpoint::from_shared(address.clone()).map_err(|error| error.to_string())?;
        let endpoint = endpoint.tcp_nodelay(true);
        let channel = endpoint.connect().await.map_err(|error| format!("{address}: {error}"))?;
        channels.push(channel);
    }
    Ok(channels)
}
