//! `archipel kv lock`: locks that are compatible with `etcdctl lock` and etcd's client libraries.

use std::{cell::Cell, process, time::Duration};

use clap::Args;
use client::{Cluster, Request, Value};
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
    table::print_json,
};
use etcd_messages::{
    etcdserverpb::{
        LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
        LeaseRevokeRequest,
    },
    v3lockpb::{LockRequest, LockResponse},
};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::supervise::Supervised;

/// The time to live of the lock's lease, in seconds. Other clients wait this long if this process dies.
const TTL_S: u64 = 10;
/// How often the lease is extended. Two attempts may fail before it expires.
const KEEPALIVE_INTERVAL: Duration = Duration::from_millis(2500);
/// If the lease cannot be extended, the command is killed this long before others may get the lock.
const SAFETY_MARGIN: Duration = Duration::from_secs(1);
/// How long to wait for a lock.
const LOCK_TIMEOUT: Duration = Duration::from_secs(365 * 86_400);

/// Hold a lock while a command runs.
///
/// Without a command, the lock is held until Ctrl-C.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel kv lock nightly -- ./backup.sh --all
  archipel kv lock deploy

The lock is granted in the order of the requests, including those of `etcdctl lock` and etcd's client libraries. The \
environment variable ARCHIPEL_LOCK_KEY tells the command the lock's key, and ARCHIPEL_LOCK_REVISION is a fencing \
token: a number that grows with each holder. The exit code is that of the command.

The lock is held until the command has ended. SIGTERM is passed on to the command and its child processes. They are \
killed if archipel is killed, or if it cannot reach the cluster for nine seconds, because a second later another \
client may acquire the lock.")]
pub(crate) struct LockOptions {
    /// The lock's name.
    name: String,
    /// The command and its arguments, after two dashes.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<String>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// The lease to which the lock is attached.
struct HeldLease<'a> {
    cluster: &'a Cluster,
    id: i64,
    /// Nobody else can acquire the lock before this time.
    valid_until: Cell<Instant>,
}

pub(super) async fn run(options: &LockOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let sent_at = Instant::now();
    let grant = LeaseGrantRequest { ttl: TTL_S.cast_signed(), id: 0 };
    let grant = call_gateway(&cluster, "lease/grant", &grant, Duration::ZERO).await?;
    let LeaseGrantResponse { id, .. } = api::read(&grant);
    let lease = HeldLease { cluster: &cluster, id, valid_until: Cell::new(sent_at) };
    lease.extend(sent_at, TTL_S);
    let lock_request = LockRequest { name: options.name.clone().into(), lease: id };
    // One listener for waiting and holding, so that no signal is lost in between.
    let mut signals = StopSignals::listen()?;
    let lock = tokio::select! {
        lock = call_gateway(&cluster, "lock/lock", &lock_request, LOCK_TIMEOUT) => lock,
        error = lease.keep_alive() => Err(error),
        _ = signals.next() => Err(CommandError::new(Exit::Refused, "Stopped waiting for the lock.")),
    };
    let result = match lock {
        Ok(lock) => hold_lock(options, &lease, &api::read(&lock), &mut signals).await,
        Err(error) => Err(error),
    };
    // If this request fails, the lock is released when the lease expires.
    let _ =
        call_gateway(&cluster, "lease/revoke", &LeaseRevokeRequest { id }, Duration::ZERO).await;
    match result? {
        0 => Ok(Exit::Success),
        code => process::exit(code),
    }
}

/// Holds the lock while the command runs, and returns the command's exit code.
async fn hold_lock(
    options: &LockOptions,
    lease: &HeldLease<'_>,
    lock: &LockResponse,
    signals: &mut StopSignals,
) -> CommandResult<i32> {
    let key = api::text(&lock.key);
    let revision = lock.header.unwrap_or_default().revision.to_string();
    if options.command.is_empty() {
        match options.cluster.json {
            true => print_json(&json!({ "key": key, "revision": revision })),
            false => println!("Locked, as {key}. Press Ctrl-C to release the lock."),
        }
        return tokio::select! {
            error = lease.keep_alive() => Err(error),
            _ = signals.next() => Ok(0),
        };
    }
    let variables = [("ARCHIPEL_LOCK_KEY", key), ("ARCHIPEL_LOCK_REVISION", revision)];
    let wait_error = |error| {
        CommandError::new(
            Exit::InternalError,
            format!("The command's exit code is unknown: {error}."),
        )
    };
    let mut command = Supervised::start(&options.command, variables)
        .map_err(|error| CommandError::usage(format!("The command cannot be started: {error}.")))?;
    let error = tokio::select! {
        error = lease.keep_alive() => error,
        status = command.wait() => return status.map_err(wait_error),
    };
    command.kill().await;
    Err(error)
}

impl HeldLease<'_> {
    /// Extends the lease until that fails, and returns the error.
    async fn keep_alive(&self) -> CommandError {
        loop {
            let valid_until = self.valid_until.get();
            sleep(KEEPALIVE_INTERVAL.min(valid_until.saturating_duration_since(Instant::now())))
                .await;
            let sent_at = Instant::now();
            let request = LeaseKeepAliveRequest { id: self.id };
            let response = tokio::time::timeout_at(
                valid_until,
                call_gateway(
                    self.cluster,
                    "lease/keepalive?timeLeft=true",
                    &request,
                    Duration::ZERO,
                ),
            );
            let ttl_of = |body: Value| api::read::<LeaseKeepAliveResponse>(&body["result"]).ttl;
            match response.await.map(|response| response.map(ttl_of)) {
                Ok(Ok(ttl_s @ 1..)) => self.extend(sent_at, ttl_s.unsigned_abs()),
                Ok(Err(_)) if Instant::now() < valid_until => {}
                _ => {
                    let message = "The lock is lost: the cluster could not be reached in time. Another client may \
                         hold it now.";
                    return CommandError::new(Exit::Unavailable, message);
                }
            }
        }
    }

    /// Records that the lease had `ttl_s` seconds left when the node replied. The time is counted from `sent_at`, when
    /// the request was sent, which errs on the safe side.
    fn extend(&self, sent_at: Instant, ttl_s: u64) {
        self.valid_until.set(sent_at + Duration::from_secs(ttl_s.min(TTL_S)) - SAFETY_MARGIN);
    }
}

async fn call_gateway(
    cluster: &Cluster,
    method: &str,
    body: &impl api::Serialize,
    wait: Duration,
) -> CommandResult<Value> {
    let path = format!("/v3/{method}");
    let body = api::to_json(body);
    Ok(cluster.send_long_poll(&Request::post(&path, &body), wait).await?.error_for_status()?.body)
}
