//! A backup from a running cluster, over the routes of [`framework::backup`].

use std::{
    collections::BTreeMap,
    path::PathBuf,
    time::{Duration, Instant},
};

use api::node::{BACKUP_LEASE_SECONDS_MAX, BegunBackup, Members};
use client::{Cluster, Reply, Request, SendError};
use command::{
    exit::{CommandError, CommandResult, Exit},
    survey::{NodeView, Survey},
    table::escape_line,
};
use node::{backup::summary::Summary, system};
use tokio::time::sleep;

use super::{
    BackupOptions, FinishedBackup, etcd_snapshot, origin::Origin, output::Output,
    watchdog::Watchdog,
};

/// A node that responds later than this is tried last.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// The pause before a request is retried.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The minimum lease duration, regardless of the timeout. It allows a few renewals to be late.
const LEASE_SECONDS_MIN: u64 = 5;

/// The warning for a backup that was read without asking a majority.
const STALE_WARNING: &str = "The backup was read from one node without consulting a majority, so it may lack \
     acknowledged writes.";

/// Tries one node after the other until one delivers a complete backup.
pub(super) async fn back_up(
    cluster: &Cluster,
    options: &BackupOptions,
    watchdog: &Watchdog,
) -> CommandResult<FinishedBackup> {
    let mut first_error = None;
    for address in &preferred_first(cluster).await {
        let node = Node { cluster, address };
        let mut may_start_again = true;
        match node.back_up(options, watchdog, &mut may_start_again).await {
            Ok(((file, summary), origin)) => {
                if !options.stale {
                    record_backup(cluster, &origin).await;
                }
                let missing_writes = options.stale.then(|| String::from(STALE_WARNING));
                return Ok(FinishedBackup {
                    file,
                    from: node.address.to_owned(),
                    origin,
                    summary,
                    missing_writes,
                });
            }
            Err(error) if error.exit == Exit::Unavailable && may_start_again => {
                first_error.get_or_insert(error);
            }
            Err(error) => return Err(error),
        }
    }
    Err(first_error.expect("a cluster has at least one address"))
}

/// The nodes in the order of a [`Survey`]. Those that do not respond quickly come after the others, because a node that
/// hangs would delay the backup for long. A fenced node lacks the cluster's data, so it is a source only if no other
/// node responds.
async fn preferred_first(cluster: &Cluster) -> Vec<String> {
    let Survey { views, silent } = Survey::once(&cluster.clone().with_timeout(PROBE_TIMEOUT)).await;
    let (serving, mut fenced): (Vec<_>, Vec<_>) = views.into_iter().partition(NodeView::is_serving);
    if !serving.is_empty() {
        fenced.clear();
    }
    let address = |view: NodeView| view.address;
    serving.into_iter().map(address).chain(silent).chain(fenced.into_iter().map(address)).collect()
}

/// Tells the nodes of the backed-up cluster that the backup was stored. The alert uses the latest time reported by any
/// node, so it is harmless if some nodes miss this.
async fn record_backup(cluster: &Cluster, origin: &Origin) {
    for address in cluster.addresses() {
        let members = Node { cluster, address }.probe(cluster.timeout()).await;
        if members.is_some_and(|members| members.cluster == origin.cluster) {
            let request = Request::post("/last-backup", "");
            let _ = cluster.send_idempotent_to(address, &request, cluster.timeout()).await;
        }
    }
}

/// A node that is asked for a backup.
#[derive(Clone, Copy)]
pub(super) struct Node<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) address: &'a str,
}

impl Node<'_> {
    /// The node's system and cluster, if it responds. An etcd server reports neither, but can still be backed up.
    pub(super) async fn probe(self, wait: Duration) -> Option<Members> {
        let reply =
            self.cluster.send_to(self.address, &Request::get("/members"), wait).await.ok()?;
        Some(api::read(&reply.body))
    }

    /// Writes a backup. Once part of it has gone to standard output, it must not be restarted from another node.
    async fn back_up(
        self,
        options: &BackupOptions,
        watchdog: &Watchdog,
        may_start_again: &mut bool,
    ) -> CommandResult<((PathBuf, Summary), Origin)> {
        let Members { system, cluster, .. } =
            self.probe(self.cluster.timeout()).await.unwrap_or_default();
        let system = system::by_name(&system).map_err(|reason| {
            CommandError::usage(format!("{} cannot be backed up: {reason}.", self.address))
        })?;
        let mut output = options.open_output(system, watchdog)?;
        if options.writes_etcd_snapshot(system) {
            let has_disks = options.keep.is_some() && !cluster.is_empty();
            let disks = if has_disks {
                self.disks(options.stale, watchdog).await?
            } else {
                BTreeMap::new()
            };
            etcd_snapshot::receive(self, options.stale, &mut output).await?;
            return Ok((output.finish_etcd_snapshot()?, Origin { cluster, disks }));
        }
        let (path, BegunBackup { estimated_bytes, disks }) =
            self.begin(options.stale, watchdog).await?;
        output.meter.total_bytes = estimated_bytes;
        *may_start_again = !options.is_piped();
        let received = self.receive(&path, &mut output).await;
        self.end(&path, watchdog).await;
        received?;
        Ok((output.finish()?, Origin { cluster, disks }))
    }

    /// The disk ids of the node's cluster, which an etcd snapshot does not include.
    async fn disks(
        self,
        is_stale: bool,
        watchdog: &Watchdog,
    ) -> CommandResult<BTreeMap<String, String>> {
        match self.begin(is_stale, watchdog).await {
            Ok((path, begun)) => {
                self.end(&path, watchdog).await;
                Ok(begun.disks)
            }
            // A node of an earlier version lacks this route, so its disk ids are unknown.
            Err(error) if error.exit == Exit::Usage => Ok(BTreeMap::new()),
            Err(error) => Err(error),
        }
    }

    /// Begins a backup in the common format, and returns its URL path. The lease duration is derived from the client's
    /// timeout.
    async fn begin(
        self,
        is_stale: bool,
        watchdog: &Watchdog,
    ) -> CommandResult<(String, BegunBackup)> {
        let path = format!("/backups/{:016x}", host_io::random_u64());
        watchdog.watch_lease(self.cluster, self.address, &path);
        let seconds = self.cluster.timeout().as_secs();
        let seconds = seconds.clamp(LEASE_SECONDS_MIN, BACKUP_LEASE_SECONDS_MAX.into());
        let plain = format!("{path}?stale={is_stale}");
        let leased = format!("{plain}&leaseSeconds={seconds}");
        let put = |path| Request { method: "PUT", path, body: "" };
        let (mut reply, _) = self.send(&put(&leased)).await?;
        // A node of an earlier version rejects `leaseSeconds`, so retry without a lease.
        if reply.code() == "bad_query" {
            (reply, _) = self.send(&put(&plain)).await?;
        }
        let begun = api::read(&reply.body);
        self.require_success(&reply)?;
        Ok((path, begun))
    }

    async fn end(self, path: &str, watchdog: &Watchdog) {
        let end = Request { method: "DELETE", path, body: "" };
        // An error is ignored: the node also ends the backup when its lease expires.
        let _ = self.cluster.send_idempotent_to(self.address, &end, PROBE_TIMEOUT).await;
        watchdog.forget_lease();
    }

    async fn receive(self, path: &str, output: &mut Output) -> CommandResult<()> {
        for number in 0_u64.. {
            let (reply, part) = self.send(&Request::get(&format!("{path}?part={number}"))).await?;
            self.require_success(&reply)?;
            if part.is_empty() {
                break;
            }
            output.append(&part)?;
        }
        Ok(())
    }

    /// Sends a request, and retries it until the timeout if the node is busy or the response is lost.
    async fn send(self, request: &Request<'_>) -> CommandResult<(Reply, Vec<u8>)> {
        let start = Instant::now();
        let timeout = self.cluster.timeout();
        loop {
            let reason = match self.cluster.send_raw_to(self.address, request, timeout).await {
                Ok((reply, _)) if matches!(reply.status, 429 | 503 | 504) => {
                    reply.error().to_owned()
                }
                Ok(response) => return Ok(response),
                Err(SendError::NotSent(reason)) => return Err(self.unreachable(&reason)),
                Err(SendError::Lost(reason)) => reason,
            };
            if start.elapsed() >= timeout {
                return Err(self.unavailable(&reason));
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    fn require_success(self, reply: &Reply) -> CommandResult<()> {
        if reply.status == 200 { Ok(()) } else { Err(self.reply_error(reply)) }
    }

    fn reply_error(self, reply: &Reply) -> CommandError {
        match reply.status {
            401 | 403 => self.refused(reply.error()),
            404 if reply.code() != "not_found" => CommandError::usage(format!(
                "{} runs a version that does not support live backups. Upgrade it, or stop it and read its data \
                 folder with --dir.",
                self.address
            )),
            _ => self.unavailable(reply.error()),
        }
    }

    pub(super) fn unreachable(self, reason: &str) -> CommandError {
        let message =
            format!("{} cannot be reached ({reason}). Is the cluster running?", self.address);
        CommandError::new(Exit::Unavailable, message)
    }

    pub(super) fn unavailable(self, reason: &str) -> CommandError {
        let message = format!(
            "{} cannot deliver a backup now: {}. If the majority is lost for good, use --stale, or stop the node and \
             read its data folder with --dir.",
            self.address,
            escape_line(reason.trim_end_matches('.'))
        );
        CommandError::new(Exit::Unavailable, message)
    }

    pub(super) fn refused(self, reason: &str) -> CommandError {
        let message = format!(
            "{} refused the backup: {}. If the cluster uses authentication, log in as a user with the role root: \
             --user root, with the password in ARCHIPEL_PASSWORD.",
            self.address,
            escape_line(reason.trim_end_matches('.'))
        );
        CommandError::new(Exit::Refused, message)
    }
}
