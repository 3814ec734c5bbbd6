//! The statistics pages, with the same lines as beanstalkd 1.12.

use kernel::ClusterTime;
use queue::{
    Counts, QueueStats, State, TaskDetails,
    protocol::{CommandName, Dictionary},
};

use super::{JOB_BYTES_MAX, Server, connection_stats::TubeStats};

const MS_PER_S: u64 = 1000;
const NS_PER_S: u64 = 1_000_000_000;

/// The version of beanstalkd whose protocol is spoken.
const VERSION: &str = "\"1.12\"";

/// The page of `stats-job`.
pub(super) fn job_stats(details: &TaskDetails, now: ClusterTime) -> String {
    let task = &details.task;
    let (state, until) = match task.state {
        State::Ready => ("ready", now),
        State::Delayed { until } => ("delayed", until),
        State::Reserved { deadline, .. } => ("reserved", deadline),
        State::Buried { .. } => ("buried", now),
        State::Completed { .. } | State::Expired { .. } => {
            unreachable!("a completed or expired task is never shown as a job")
        }
    };
    Dictionary::default()
        .line("id", details.id)
        .name_line("tube", &task.queue)
        .line("state", state)
        .line("pri", task.priority)
        .line("age", seconds(now, task.created))
        .line("delay", task.delay_ms / MS_PER_S)
        .line("ttr", task.lease_ms.div_ceil(MS_PER_S))
        .line("time-left", seconds(until, now))
        .line("file", 0)
        .line("reserves", task.deliveries)
        .line("timeouts", task.timeouts)
        .line("releases", task.releases)
        .line("buries", task.buries)
        .line("kicks", task.kicks)
        .into_page()
}

/// The page of `stats-tube`.
pub(super) fn tube_stats(stats: &QueueStats, clients: TubeStats, now: ClusterTime) -> String {
    let counts = &stats.counts;
    let pause_ns = stats.paused_until.map_or(0, |until| until.0.saturating_sub(now.0));
    Dictionary::default()
        .name_line("name", &stats.queue)
        .line("current-jobs-urgent", counts.urgent)
        .line("current-jobs-ready", counts.ready)
        .line("current-jobs-reserved", counts.reserved)
        .line("current-jobs-delayed", counts.delayed)
        .line("current-jobs-buried", counts.buried)
        .line("total-jobs", counts.puts)
        .line("current-using", clients.using)
        .line("current-watching", clients.watching)
        .line("current-waiting", clients.waiting)
        .line("cmd-delete", counts.deletions)
        .line("cmd-pause-tube", counts.pauses)
        .line("pause", pause_ns.div_ceil(NS_PER_S))
        .line("pause-time-left", pause_ns / NS_PER_S)
        .into_page()
}

/// The page of `stats`. Jobs are counted in the whole cluster, clients and commands on this node.
pub(super) fn server_stats(server: &Server, counts: &Counts, tubes: usize) -> String {
    let totals = server.stats.without_tubes();
    let mut page = Dictionary::default()
        .line("current-jobs-urgent", counts.urgent)
        .line("current-jobs-ready", counts.ready)
        .line("current-jobs-reserved", counts.reserved)
        .line("current-jobs-delayed", counts.delayed)
        .line("current-jobs-buried", counts.buried);
    for (name, command) in COMMANDS {
        page = page.line(name, totals.commands.get(&command).copied().unwrap_or_default());
    }
    page.line("job-timeouts", counts.timeouts)
        .line("total-jobs", counts.puts)
        .line("max-job-size", JOB_BYTES_MAX)
        .line("current-tubes", tubes)
        .line("current-connections", totals.connections)
        .line("current-producers", totals.producers)
        .line("current-workers", totals.workers)
        .line("current-waiting", totals.waiting)
        .line("total-connections", totals.connections_total)
        .line("pid", std::process::id())
        .line("version", VERSION)
        // Processor time is not measured here.
        .line("rusage-utime", "0.000000")
        .line("rusage-stime", "0.000000")
        .line("uptime", server.started.elapsed().as_secs())
        .line("binlog-oldest-index", 0)
        .line("binlog-current-index", 0)
        .line("binlog-records-migrated", 0)
        .line("binlog-records-written", server.node_server.node.status().last)
        .line("binlog-max-size", 0)
        .line("draining", false)
        .line("id", format_args!("{:016x}", server.node_server.node.me().node.0))
        .name_line("hostname", server.node_server.name.as_bytes())
        .line("os", std::env::consts::OS)
        .line("platform", std::env::consts::ARCH)
        .into_page()
}

/// The counted commands, with their names on the page.
const COMMANDS: [(&str, CommandName); 22] = [
    ("cmd-put", CommandName::Put),
    ("cmd-peek", CommandName::Peek),
    ("cmd-peek-ready", CommandName::PeekReady),
    ("cmd-peek-delayed", CommandName::PeekDelayed),
    ("cmd-peek-buried", CommandName::PeekBuried),
    ("cmd-reserve", CommandName::Reserve),
    ("cmd-reserve-with-timeout", CommandName::ReserveWithTimeout),
    ("cmd-delete", CommandName::Delete),
    ("cmd-release", CommandName::Release),
    ("cmd-use", CommandName::Use),
    ("cmd-watch", CommandName::Watch),
    ("cmd-ignore", CommandName::Ignore),
    ("cmd-bury", CommandName::Bury),
    ("cmd-kick", CommandName::Kick),
    ("cmd-touch", CommandName::Touch),
    ("cmd-stats", CommandName::Stats),
    ("cmd-stats-job", CommandName::StatsJob),
    ("cmd-stats-tube", CommandName::StatsTube),
    ("cmd-list-tubes", CommandName::ListTubes),
    ("cmd-list-tube-used", CommandName::ListTubeUsed),
    ("cmd-list-tubes-watched", CommandName::ListTubesWatched),
    ("cmd-pause-tube", CommandName::PauseTube),
];

/// The whole seconds between two times.
const fn seconds(later: ClusterTime, earlier: ClusterTime) -> u64 {
    later.0.saturating_sub(earlier.0) / NS_PER_S
}
