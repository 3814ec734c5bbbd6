//! [`Watchdog`]: a thread that releases what a backup holds when a signal stops the command.
//!
//! The backup's own thread cannot clean up, because it may be blocked on a pipe or a disk. For the same reason, the
//! watchdog renews the backup's lease on the node. If the process is killed or its machine fails, the lease expires.

use std::{
    convert::Infallible,
    fs,
    io::{self, Write, stderr},
    path::{Path, PathBuf},
    process,
    sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc},
    thread,
    time::Duration,
};

use client::{Cluster, Request};
use command::{
    block_on,
    exit::CommandResult,
    stop_signals::{StopSignal, StopSignals},
};
use tokio::{
    task::spawn_blocking,
    time::{sleep, timeout},
};

use crate::output_file::OutputFile;

/// The time between two renewals of a lease.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);

/// How long each step of a stop may take.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// A handle to the watchdog thread. Once a signal has arrived, every method blocks until the process exits, so that the
/// backup neither restarts nor reports the effects of the cleanup as an error.
pub(super) struct Watchdog(Arc<Mutex<Held>>);

/// The resources that a backup holds.
#[derive(Default)]
struct Held {
    /// The incomplete file.
    part: Option<PathBuf>,
    lease: Option<Lease>,
}

/// A backup in progress at a node.
#[derive(Clone)]
struct Lease {
    cluster: Cluster,
    address: String,
    path: String,
}

impl Watchdog {
    /// Starts the thread, and returns when it listens for signals.
    pub(super) fn start() -> CommandResult<Self> {
        let held = Arc::<Mutex<Held>>::default();
        let watchdog = Self(Arc::clone(&held));
        let (listening, started) = mpsc::channel();
        thread::spawn(move || {
            let signal = block_on(async {
                let mut signals = StopSignals::listen()?;
                let _ = listening.send(Ok(()));
                tokio::select! {
                    signal = signals.next() => Ok(signal),
                    never = renew_leases(&held) => match never {},
                }
            });
            match signal {
                Ok(signal) => stop(&lock(&held), signal),
                Err(error) => drop(listening.send(Err(error))),
            }
        });
        started.recv().expect("the thread reports its start").map(|()| watchdog)
    }

    /// Creates a file that is deleted after a signal, unless it is complete.
    pub(super) fn create_file(&self, path: &Path) -> io::Result<OutputFile> {
        let mut held = lock(&self.0);
        let file = OutputFile::create(path)?;
        held.part.clone_from(&file.part);
        Ok(file)
    }

    /// Registers the backup whose lease the watchdog renews, and which it ends after a signal.
    pub(super) fn watch_lease(&self, cluster: &Cluster, address: &str, path: &str) {
        let address = address.to_owned();
        let path = path.to_owned();
        lock(&self.0).lease = Some(Lease { cluster: with_new_connections(cluster), address, path });
    }

    pub(super) fn forget_lease(&self) {
        lock(&self.0).lease = None;
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        *lock(&self.0) = Held::default();
    }
}

fn lock(held: &Mutex<Held>) -> MutexGuard<'_, Held> {
    held.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a client with an empty connection pool, for use on another event loop. A connection only works while the
/// event loop that opened it is running.
fn with_new_connections(cluster: &Cluster) -> Cluster {
    cluster.clone().with_connect_options(cluster.connect_options().clone())
}

async fn renew_leases(held: &Mutex<Held>) -> Infallible {
    loop {
        sleep(RENEWAL_INTERVAL).await;
        let lease = lock(held).lease.clone();
        if let Some(Lease { cluster, address, path }) = lease {
            // An error is ignored: if the lease has expired, the backup's request for its next part fails and reports
            // that.
            let renewal = Request::post(&path, "");
            let _ = cluster.send_idempotent_to(&address, &renewal, cluster.timeout()).await;
        }
    }
}

/// Releases everything, and ends the process with the code that a shell reports for the signal.
fn stop(held: &Held, signal: StopSignal) -> ! {
    let is_deleted = held.part.as_ref().is_some_and(|part| fs::remove_file(part).is_ok());
    let result = if is_deleted { " No file was written." } else { "" };
    let message = format!("archipel: Stopped by {}.{result}\n", signal.name());
    let _ = block_on::<()>(async {
        if let Some(Lease { cluster, address, path }) = &held.lease {
            let end = Request { method: "DELETE", path, body: "" };
            let _ = with_new_connections(cluster).send_to(address, &end, STOP_TIMEOUT).await;
        }
        // Standard error may also be a full pipe, so the write gets a timeout.
        let print = spawn_blocking(move || stderr().write_all(message.as_bytes()));
        let _ = timeout(STOP_TIMEOUT, print).await;
        process::exit(signal.exit_code())
    });
    process::exit(signal.exit_code())
}
