//! The sections of `INFO` with the fields of Redis 7.4. Fields of features that this store does not have are zero.

use std::{
    fmt::Display,
    io,
    sync::{PoisonError, atomic::Ordering},
    time::{Duration, Instant},
};

use kernel::ReadView;
use store::{DATABASES, ExpiringKeys, StoreInfo, SubscriptionKind};

use super::process;
use crate::{Server, clients::ClientEntry};

/// All sections of `INFO`.
const SECTIONS: [&str; 13] = [
    "server",
    "clients",
    "memory",
    "persistence",
    "stats",
    "replication",
    "cpu",
    "modules",
    "commandstats",
    "errorstats",
    "latencystats",
    "cluster",
    "keyspace",
];

/// The sections of `INFO` without arguments.
pub(super) const DEFAULT_SECTIONS: [&str; 10] = [
    "server",
    "clients",
    "memory",
    "persistence",
    "stats",
    "replication",
    "cpu",
    "errorstats",
    "cluster",
    "keyspace",
];

/// The pause before expiring keys are counted again, as a multiple of the time that counting takes.
const COUNTING_PAUSE: u32 = 20;

/// A section: its name and its fields.
#[derive(Debug, Default)]
pub(super) struct Section {
    pub(super) name: &'static str,
    pub(super) lines: Vec<(String, String)>,
}

/// The last count of the keys that expire.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExpiryCount {
    counted_at: Instant,
    took: Duration,
    keys: [ExpiringKeys; DATABASES as usize],
}

impl Section {
    const fn new(name: &'static str) -> Self {
        Self { name, lines: Vec::new() }
    }

    fn with(mut self, name: &str, value: impl Display) -> Self {
        self.lines.push((name.to_owned(), value.to_string()));
        self
    }

    /// Adds fields that are always zero here.
    fn with_zeros(mut self, names: &str) -> Self {
        self.lines.extend(names.split_whitespace().map(|name| (name.to_owned(), "0".to_owned())));
        self
    }

    /// Adds a size both in bytes and in human-readable form.
    fn with_size(self, name: &str, bytes: u64) -> Self {
        self.with(name, bytes).with(&format!("{name}_human"), human(bytes))
    }
}

/// A size in the human-readable format of `INFO`.
fn human(bytes: u64) -> String {
    const UNITS: [&str; 5] = ["B", "K", "M", "G", "T"];
    let unit = (0..UNITS.len() - 1).take_while(|unit| bytes >> (10 * (unit + 1)) > 0).count();
    if unit == 0 {
        return format!("{bytes}B");
    }
    let hundredths = (u128::from(bytes) * 100) >> (10 * unit);
    format!("{}.{:02}{}", hundredths / 100, hundredths % 100, UNITS[unit])
}

/// A quotient with two decimals.
fn ratio(one: u64, other: u64) -> String {
    let hundredths = u128::from(one) * 100 / u128::from(other.max(1));
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}

impl Server {
    /// The selected sections in the order of Redis.
    pub(super) async fn sections(
        &self,
        view: &ReadView,
        is_selected: impl Fn(&str) -> bool,
    ) -> io::Result<Vec<Section>> {
        let failed = |fault: kernel::FatalError| io::Error::other(fault.to_string());
        let info = store::store_info(view).map_err(failed)?;
        let mut sections = Vec::new();
        for name in SECTIONS.into_iter().filter(|name| is_selected(name)) {
            sections.push(match name {
                "server" => self.server_section(),
                "clients" => self.clients_section(),
                "memory" => memory_section(view, &info).map_err(failed)?,
                "persistence" => self.persistence_section(),
                "stats" => self.stats_section(&info).await,
                "replication" => self.replication_section(),
                "cpu" => cpu_section(),
                "commandstats" => self.commandstats_section(),
                "errorstats" => self.errorstats_section(),
                "latencystats" => self.latencystats_section(),
                "cluster" => Section::new(name).with("cluster_enabled", 0),
                "keyspace" => {
                    keyspace_section(&info, &self.expiring_keys(view).await.map_err(failed)?)
                }
                // There are no modules.
                _ => Section::new(name),
            });
        }
        Ok(sections)
    }

    fn server_section(&self) -> Section {
        let uptime = self.started.elapsed().as_secs();
        let wall_ms = host_io::wall_ms();
        Section::new("server")
            .with("redis_version", self.redis_version())
            .with("redis_git_sha1", "00000000")
            .with("redis_git_dirty", 0)
            .with("redis_build_id", "0")
            .with("redis_mode", "standalone")
            .with("archipel_version", env!("CARGO_PKG_VERSION"))
            .with("os", format!("{} {}", std::env::consts::OS, std::env::consts::ARCH))
            .with("arch_bits", usize::BITS)
            .with("multiplexing_api", "epoll")
            .with("process_id", std::process::id())
            .with("process_supervised", "no")
            .with("run_id", format!("{:040x}", self.node_server.node.me().node.0))
            .with("tcp_port", self.port.load(Ordering::Relaxed))
            .with("server_time_usec", wall_ms.saturating_mul(1000))
            .with("uptime_in_seconds", uptime)
            .with("uptime_in_days", uptime / 86_400)
            .with("hz", 10)
            .with("configured_hz", 10)
            .with("lru_clock", (wall_ms / 1000) & 0x00ff_ffff)
            .with("executable", std::env::current_exe().unwrap_or_default().display())
            .with("config_file", "")
            .with("io_threads_active", 0)
    }

    fn clients_section(&self) -> Section {
        let count = |is_counted: fn(&ClientEntry) -> bool| {
            self.clients().values().filter(|client| is_counted(client)).count()
        };
        let subscribed = count(|client| client.kind() == "pubsub");
        let watching = count(|client| client.control.state().watched > 0);
        Section::new("clients")
            .with("connected_clients", self.clients().len())
            .with("cluster_connections", 0)
            .with("maxclients", self.node_server.limits.connections_max)
            .with_zeros("client_recent_max_input_buffer client_recent_max_output_buffer")
            .with("blocked_clients", self.service.blocked_count())
            .with("tracking_clients", self.service.tracking_counts().clients)
            .with("pubsub_clients", subscribed)
            .with("watching_clients", watching)
            .with("clients_in_timeout_table", 0)
    }

    fn persistence_section(&self) -> Section {
        let metrics = self.node_server.node.metrics();
        Section::new("persistence")
            .with_zeros(
                "loading async_loading current_cow_peak current_cow_size current_cow_size_age \
                 current_fork_perc current_save_keys_processed current_save_keys_total \
                 rdb_changes_since_last_save rdb_bgsave_in_progress",
            )
            .with("rdb_last_save_time", host_io::wall_ms() / 1000)
            .with("rdb_last_bgsave_status", "ok")
            .with("rdb_last_bgsave_time_sec", -1)
            .with("rdb_current_bgsave_time_sec", -1)
            .with_zeros(
                "rdb_saves rdb_last_cow_size rdb_last_load_keys_expired rdb_last_load_keys_loaded",
            )
            .with("aof_enabled", 1)
            .with_zeros("aof_rewrite_in_progress aof_rewrite_scheduled")
            .with("aof_last_rewrite_time_sec", -1)
            .with("aof_current_rewrite_time_sec", -1)
            .with("aof_last_bgrewrite_status", "ok")
            .with_zeros("aof_rewrites aof_rewrites_consecutive_failures")
            .with(
                "aof_last_write_status",
                if self.node_server.node.status().disk_full { "err" } else { "ok" },
            )
            .with_zeros("aof_last_cow_size module_fork_in_progress module_fork_last_cow_size")
            .with("aof_current_size", metrics.log_bytes_written)
            .with("aof_base_size", self.node_server.node.tables_used_bytes())
            .with("aof_pending_rewrite", 0)
            .with("aof_buffer_length", metrics.log_queue_bytes)
            .with_zeros("aof_rewrite_buffer_length aof_pending_bio_fsync aof_delayed_fsync")
    }

    async fn stats_section(&self, info: &StoreInfo) -> Section {
        let stats = &self.stats;
        let rates = self.stats.rates();
        let tracking = self.service.tracking_counts();
        let metrics = self.node_server.node.metrics();
        let mut subscriptions = [0; 3];
        let kinds = [SubscriptionKind::Channel, SubscriptionKind::Pattern, SubscriptionKind::Shard];
        for (count, kind) in subscriptions.iter_mut().zip(kinds) {
            *count = self.service.subscriptions(kind).await.map_or(0, |found| found.len());
        }
        let load = |counter: &std::sync::atomic::AtomicU64| counter.load(Ordering::Relaxed);
        let errors: u64 = stats.errors().values().sum();
        Section::new("stats")
            .with("total_connections_received", load(&stats.connections))
            .with("total_commands_processed", load(&stats.command_count))
            .with("instantaneous_ops_per_sec", rates.commands)
            .with("waiter_wakeups", self.service.wakeup_count())
            .with("total_net_input_bytes", load(&stats.input_bytes))
            .with("total_net_output_bytes", load(&stats.output_bytes))
            .with("total_net_repl_input_bytes", metrics.message_bytes_in)
            .with("total_net_repl_output_bytes", metrics.message_bytes_out)
            .with("instantaneous_input_kbps", ratio(rates.input_bytes, 1 << 10))
            .with("instantaneous_output_kbps", ratio(rates.output_bytes, 1 << 10))
            .with_zeros("instantaneous_input_repl_kbps instantaneous_output_repl_kbps")
            .with("rejected_connections", load(&self.node_server.traffic.refused_connections))
            .with_zeros("sync_full sync_partial_ok sync_partial_err")
            .with("expired_subkeys", info.expired_fields).with("expired_keys", info.expired_keys)
            .with("expired_stale_perc", "0.00")
            .with_zeros("expired_time_cap_reached_count expire_cycle_cpu_milliseconds")
            .with("evicted_keys", info.evicted_keys)
            .with_zeros("evicted_clients total_eviction_exceeded_time current_eviction_exceeded_time")
            .with("keyspace_hits", load(&stats.hits))
            .with("keyspace_misses", load(&stats.misses))
            .with("pubsub_channels", subscriptions[0])
            .with("pubsub_patterns", subscriptions[1])
            .with("pubsubshard_channels", subscriptions[2])
            .with_zeros(
                "latest_fork_usec total_forks migrate_cached_sockets slave_expires_tracked_keys \
                 active_defrag_hits active_defrag_misses active_defrag_key_hits active_defrag_key_misses \
                 total_active_defrag_time current_active_defrag_time",
            )
            .with("tracking_total_keys", tracking.keys)
            .with("tracking_total_items", tracking.items)
            .with("tracking_total_prefixes", tracking.prefixes)
            .with("unexpected_error_replies", 0)
            .with("total_error_replies", errors)
            .with_zeros(
                "dump_payload_sanitizations total_reads_processed total_writes_processed \
                 io_threaded_reads_processed io_threaded_writes_processed reply_buffer_shrinks \
                 reply_buffer_expands",
            )
    }

    fn replication_section(&self) -> Section {
        let status = framework::effective_status(&self.node_server.node);
        let section = Section::new("replication");
        let section = if self.is_cut_off() {
            section
                .with("role", "slave")
                .with("master_host", "?")
                .with("master_port", 0)
                .with("master_link_status", "down")
                .with("connected_slaves", 0)
        } else {
            let others = status.membership.members.len().saturating_sub(1);
            section.with("role", "master").with("connected_slaves", others)
        };
        section
            .with("master_failover_state", "no-failover")
            .with("master_replid", format!("{:040x}", self.node_server.cluster.0))
            .with("master_replid2", format!("{:040x}", 0))
            .with("master_repl_offset", status.applied.0)
            .with("second_repl_offset", -1)
            .with_zeros(
                "repl_backlog_active repl_backlog_size repl_backlog_first_byte_offset repl_backlog_histlen",
            )
            .with("raft_role", format!("{:?}", status.role).to_lowercase())
            .with("raft_term", status.term.0)
            .with("raft_leader", status.leader.map_or(0, |leader| leader.0))
    }

    fn commandstats_section(&self) -> Section {
        let mut section = Section::new("commandstats");
        for (spec, stats) in self.stats.used_commands() {
            let [calls, ns, rejected, failed] =
                [&stats.calls, &stats.ns, &stats.rejected, &stats.failed]
                    .map(|counter| counter.load(Ordering::Relaxed));
            let text = format!(
                "calls={calls},usec={},usec_per_call={},rejected_calls={rejected},failed_calls={failed}",
                ns / 1000,
                ratio(ns / 1000, calls),
            );
            section = section.with(&format!("cmdstat_{}", spec.name), text);
        }
        section
    }

    fn errorstats_section(&self) -> Section {
        let errors = self.stats.errors().clone();
        errors.into_iter().fold(Section::new("errorstats"), |section, (code, count)| {
            section.with(&format!("errorstat_{code}"), format!("count={count}"))
        })
    }

    fn latencystats_section(&self) -> Section {
        let used =
            self.stats.used_commands().filter(|(_, stats)| stats.calls.load(Ordering::Relaxed) > 0);
        used.fold(Section::new("latencystats"), |section, (spec, stats)| {
            let [half, most, nearly_all] = [500, 990, 999].map(|part| stats.percentile(part));
            let text = format!("p50={half}.000,p99={most}.000,p99.9={nearly_all}.000");
            section.with(&format!("latency_percentiles_usec_{}", spec.name), text)
        })
    }

    /// The keys of each database that expire. In a large store they are counted only now and then.
    async fn expiring_keys(
        &self,
        view: &ReadView,
    ) -> Result<[ExpiringKeys; DATABASES as usize], kernel::FatalError> {
        let last = *self.expiry_count.lock().unwrap_or_else(PoisonError::into_inner);
        let is_recent = |last: &ExpiryCount| last.counted_at.elapsed() < last.took * COUNTING_PAUSE;
        if let Some(last) = last.filter(is_recent) {
            return Ok(last.keys);
        }
        let view = view.clone();
        let started = Instant::now();
        let counting = tokio::task::spawn_blocking(move || store::expiring_keys(&view));
        let keys = counting.await.expect("counting does not panic")?;
        let count = ExpiryCount { counted_at: Instant::now(), took: started.elapsed(), keys };
        *self.expiry_count.lock().unwrap_or_else(PoisonError::into_inner) = Some(count);
        Ok(keys)
    }
}

fn memory_section(view: &ReadView, info: &StoreInfo) -> Result<Section, kernel::FatalError> {
    let (scripts, script_bytes) = store::cached_scripts(view)?;
    let (libraries, functions, function_bytes) = store::stored_functions(view)?;
    let memory = process::memory();
    let used = info.used_bytes.max(store::USED_BYTES_MIN);
    let resident = memory.resident_bytes;
    let max = info.settings.memory_bytes_max;
    let overhead = resident.saturating_sub(used);
    let section = Section::new("memory")
        .with_size("used_memory", used)
        .with_size("used_memory_rss", resident)
        .with_size("used_memory_peak", memory.peak_bytes)
        .with("used_memory_peak_perc", ratio(used.saturating_mul(100), memory.peak_bytes) + "%")
        .with("used_memory_overhead", overhead)
        .with("used_memory_startup", 0)
        .with("used_memory_dataset", used)
        .with("used_memory_dataset_perc", "100.00%")
        .with("allocator_allocated", resident)
        .with("allocator_active", resident)
        .with("allocator_resident", resident)
        .with_size("total_system_memory", memory.total_bytes)
        .with_size("used_memory_lua", 0)
        .with("used_memory_vm_eval", 0)
        .with("used_memory_scripts_eval", script_bytes)
        .with("number_of_cached_scripts", scripts)
        .with("number_of_functions", functions)
        .with("number_of_libraries", libraries)
        .with("used_memory_vm_functions", 0)
        .with_size("used_memory_vm_total", 0)
        .with("used_memory_functions", function_bytes)
        .with_size("used_memory_scripts", script_bytes + function_bytes)
        .with_size("maxmemory", max)
        .with("maxmemory_policy", info.settings.eviction.name())
        .with("allocator_frag_ratio", "1.00")
        .with("allocator_frag_bytes", 0)
        .with("allocator_rss_ratio", "1.00")
        .with("allocator_rss_bytes", 0)
        .with("rss_overhead_ratio", "1.00")
        .with("rss_overhead_bytes", 0)
        .with("mem_fragmentation_ratio", ratio(resident, used))
        .with("mem_fragmentation_bytes", overhead)
        .with_zeros(
            "mem_not_counted_for_evict mem_replication_backlog mem_total_replication_buffers mem_clients_slaves \
             mem_clients_normal mem_cluster_links mem_aof_buffer",
        )
        .with("mem_allocator", "mimalloc")
        .with_zeros("active_defrag_running lazyfree_pending_objects lazyfreed_objects");
    Ok(section)
}

fn cpu_section() -> Section {
    let process::CpuTime { system_s, user_s } = process::cpu_time();
    Section::new("cpu")
        .with("used_cpu_sys", format!("{system_s:.6}"))
        .with("used_cpu_user", format!("{user_s:.6}"))
        .with("used_cpu_sys_children", "0.000000")
        .with("used_cpu_user_children", "0.000000")
        .with("used_cpu_sys_main_thread", format!("{system_s:.6}"))
        .with("used_cpu_user_main_thread", format!("{user_s:.6}"))
}

fn keyspace_section(info: &StoreInfo, expiring: &[ExpiringKeys; DATABASES as usize]) -> Section {
    let mut section = Section::new("keyspace");
    for (number, (keys, expiring)) in info.keys.iter().zip(expiring).enumerate() {
        if *keys > 0 {
            let average = expiring.remaining_ms.checked_div(expiring.count).unwrap_or_default();
            let text = format!(
                "keys={keys},expires={},avg_ttl={average},subexpiry={}",
                expiring.count, expiring.hashes
            );
            section = section.with(&format!("db{number}"), text);
        }
    }
    section
}

#[cfg(test)]
mod tests {
    use super::{human, ratio};

    #[test]
    fn sizes_are_readable() {
        assert_eq!(
            [0, 1023, 1024, 1_572_864, 5 << 40].map(human),
            ["0B", "1023B", "1.00K", "1.50M", "5.00T"]
        );
        assert_eq!((ratio(1, 0), ratio(7, 2)), ("1.00".to_owned(), "3.50".to_owned()));
    }
}
