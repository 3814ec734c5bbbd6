//! [`StorageLimit`]: the limits on what a cluster stores, as the status, the metrics, the log and the doctor report
//! them. `docs/deploy/overhead.md` lists them.
//!
//! Storage limits do not affect `GET /ready`. All nodes reach a limit together, and a load balancer that removed them
//! all would also stop the reads and deletions that still work.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

pub use api::node::LimitUsage;
use tokio::time::sleep;

use super::MetricsPage;
use crate::node_server::{CommonServer, NodeServer};

/// How often the limits of the system are measured.
const INTERVAL: Duration = Duration::from_secs(1);

/// A limit counts as reached a little early: under load, each row that expires makes room for a moment.
const REACHED_PERCENT: u64 = 99;
const NEAR_PERCENT: u64 = 90;
/// Hysteresis: a limit is logged again only after its use has fallen below this.
const CLEARED_PERCENT: u64 = 80;

/// A limit on what a cluster stores.
#[derive(Clone, Copy, Debug)]
pub struct StorageLimit {
    name: &'static str,
    /// True if requests are refused at the limit.
    pub(crate) refuses: bool,
    /// What happens at the limit, and what to do.
    pub(crate) advice: &'static str,
}

impl StorageLimit {
    const IDEMPOTENCY_KEYS: Self = Self {
        name: "idempotency_key_bytes",
        refuses: true,
        advice: "At the limit, writes of new clients are refused if they have an idempotency key. Keys expire after an \
                 hour. Make clients reuse their X-Client-Id or chat session, or enlarge the disks.",
    };
    /// The quota of the key/value store.
    pub const QUOTA: Self = Self {
        name: "quota_bytes",
        refuses: true,
        advice: "At the limit, writes that need space are refused. Delete keys and compact, shorten --history or raise \
                 --quota-mib. Then run `etcdctl alarm disarm`.",
    };
    /// The nicknames of the chat.
    pub const NICKNAMES: Self = Self {
        name: "nicknames",
        refuses: true,
        advice: "At the limit, new nicknames are refused until reservations end. Make clients reuse their nicknames.",
    };
    /// The rooms of the chat.
    pub const ROOMS: Self = Self {
        name: "rooms",
        refuses: true,
        advice: "At the limit, new rooms and direct conversations are refused. Delete rooms that are not needed.",
    };
    /// The chunks of the store's large requests.
    pub const CHUNKS: Self = Self {
        name: "request_chunk_bytes",
        refuses: true,
        advice: "At the limit, requests above 1 MiB are refused. Send fewer of them at a time.",
    };
    /// The store's subscriber counts.
    pub const SUBSCRIPTIONS: Self = Self {
        name: "subscription_bytes",
        refuses: false,
        advice: "At the limit, the subscribers of further channels are not counted. Use fewer channels or shorter \
            channel names.",
    };
    /// The store's scripts from `SCRIPT LOAD`.
    pub const LOADED_SCRIPTS: Self = Self {
        name: "loaded_script_bytes",
        refuses: false,
        advice: "At the limit, the least recently used scripts are evicted. Pass values to scripts as arguments, and \
                 run SCRIPT FLUSH.",
    };

    /// The limit that a measurement refers to. A node of a later version may report limits that this version does not
    /// define.
    pub(crate) fn of(usage: &LimitUsage) -> Self {
        let all = [
            Self::IDEMPOTENCY_KEYS,
            Self::QUOTA,
            Self::NICKNAMES,
            Self::ROOMS,
            Self::CHUNKS,
            Self::SUBSCRIPTIONS,
            Self::LOADED_SCRIPTS,
        ];
        let unknown = Self { name: "", refuses: true, advice: "See the log of a node." };
        all.into_iter().find(|limit| limit.name == usage.name).unwrap_or(unknown)
    }

    /// A measurement of this limit.
    #[must_use]
    pub fn usage(self, used: u64, max: u64) -> LimitUsage {
        let usage = LimitUsage { name: self.name.into(), used, max, reached: false };
        LimitUsage { reached: percent(&usage) >= REACHED_PERCENT, ..usage }
    }
}

fn percent(usage: &LimitUsage) -> u64 {
    usage.used.saturating_mul(100) / usage.max.max(1)
}

/// A sentence about a limit that is reached, or nearly so.
pub(crate) fn describe(usage: &LimitUsage) -> Option<String> {
    let LimitUsage { name, used, max, reached } = usage;
    let state = if *reached { "has been reached" } else { "is nearly reached" };
    (*reached || percent(usage) >= NEAR_PERCENT)
        .then(|| format!("The limit {name} {state}: {used} of {max} are used."))
}

/// The current usage of all limits. This reads no tables, so it works even while the disk hangs.
pub(super) fn current(server: &NodeServer) -> Vec<LimitUsage> {
    let used = server.node.session_bytes();
    let max = server.node.session_bytes_max();
    let mut all = vec![StorageLimit::IDEMPOTENCY_KEYS.usage(used, max)];
    all.extend_from_slice(&server.system_limits.borrow());
    all
}

pub(super) fn write_metrics(server: &NodeServer, page: &mut MetricsPage) {
    let all = current(server);
    let mut write = |name, help, value: fn(&LimitUsage) -> u64| {
        page.describe(name, help, "gauge");
        for usage in &all {
            page.sample(name, &[("limit", &usage.name)], value(usage));
        }
    };
    write("limit_used", "Current usage of a storage limit of the cluster.", |limit| limit.used);
    write("limit_max", "Maximum that a storage limit allows.", |limit| limit.max);
    write("limit_reached", "1 while a storage limit is reached.", |limit| limit.reached.into());
}

/// Measures the limits of a system with a leader, and logs those that are reached, until the task is aborted.
pub(crate) async fn watch(server: Arc<CommonServer>) {
    let Some(server) = server.of_replica() else { return };
    let mut logged = BTreeMap::new();
    loop {
        // The last measurement stays while the tables cannot be read.
        if let Ok(view) = server.node.read_local().await
            && let Ok(usage) = server.system.limit_usage(&server, &view)
        {
            server.system_limits.send_replace(usage);
        }
        for usage in current(&server) {
            log_change(usage, &mut logged);
        }
        sleep(INTERVAL).await;
    }
}

/// Logs when a limit is approached, reached or cleared. `logged` contains each limit that has caused a warning, and
/// whether the limit was reached at that time.
fn log_change(usage: LimitUsage, logged: &mut BTreeMap<String, bool>) {
    if let Some(sentence) = describe(&usage) {
        if logged.get(&usage.name).is_none_or(|was_reached| usage.reached && !was_reached) {
            tracing::warn!("{sentence} {}", StorageLimit::of(&usage).advice);
            logged.insert(usage.name, usage.reached);
        }
    } else if percent(&usage) < CLEARED_PERCENT && logged.remove(&usage.name).is_some() {
        tracing::info!("The cluster is well below the limit {} again.", usage.name);
    }
}
