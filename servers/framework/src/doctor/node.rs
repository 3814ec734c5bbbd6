//! Problems of single nodes: a replica that is far behind, a full or slow disk, too little memory, a certificate that
//! expires, a wrong clock, ports that are open to everybody, limits that are reached.

use std::cmp::Reverse;

use api::node::Machine;

use super::{
    finding::{Finding, Severity},
    node_report::NodeReport,
};
use crate::{
    exposure::{open_administration, open_peer_port},
    observe::storage_limits::{self, StorageLimit},
};

/// A larger lag is more than the entries in flight.
const LAG_ENTRIES_MAX: u64 = 10_000;
/// With less room, a node may soon refuse writes.
const ROOM_BYTES_MIN: u64 = 1 << 30;
/// Slower flushes come close to the election timeout.
const FLUSH_MICROSECONDS_MAX: u64 = 100_000;
/// With fewer flushes, the 99th percentile means nothing.
const FLUSHES_MIN: u64 = 100;
/// How long before it expires a certificate is reported.
const CERTIFICATE_LEFT_MS_MIN: u64 = 14 * DAY_MS;
const DAY_MS: u64 = 24 * 60 * 60 * 1000;
/// With a larger difference, times that one node records and another one displays look wrong.
const CLOCK_DIFFERENCE_MS_MAX: i64 = 1000;

/// Checks each node on its own, and then the clocks of all.
pub(super) fn check(reports: &[NodeReport]) -> Vec<Finding> {
    let responding: Vec<&NodeReport> = reports.iter().filter(|report| report.responded()).collect();
    let commit = responding.iter().map(|report| report.status.commit).max().unwrap_or_default();
    let mut findings = Vec::new();
    for report in &responding {
        findings.extend(check_lag(report, commit));
        findings.extend(check_log(report));
        findings.extend(check_disk_space(report));
        findings.extend(check_flush_time(report));
        findings.extend(check_memory(report));
        findings.extend(check_certificate(report));
    }
    findings.extend(check_limits(&responding));
    findings.extend(check_clocks(&responding));
    findings.extend(check_exposure(&responding));
    findings
}

/// One finding for each limit, from the node that uses most of it.
fn check_limits(responding: &[&NodeReport]) -> Vec<Finding> {
    let statuses = || responding.iter().map(|report| &report.status);
    // A rolling upgrade waits for the doctor after each node, and may be the remedy.
    let is_upgrading = statuses().any(|status| status.format.writes < status.format.reads);
    let mut all: Vec<_> = statuses().flat_map(|status| status.limits.iter().flatten()).collect();
    all.sort_by_key(|usage| (&usage.name, Reverse((usage.reached, usage.used))));
    all.dedup_by_key(|usage| &usage.name);
    let findings = all.into_iter().filter_map(|usage| {
        let limit = StorageLimit::of(usage);
        let finding = Finding::problem("limit", storage_limits::describe(usage)?, limit.advice);
        let is_problem = usage.reached && limit.refuses && !is_upgrading;
        Some(if is_problem { finding } else { finding.with(Severity::Warning) })
    });
    findings.collect()
}

/// One finding for all nodes. The ports for nodes matter only once those for clients are protected.
fn check_exposure(responding: &[&NodeReport]) -> Option<Finding> {
    let nodes = |address: fn(&Machine) -> &Option<String>| {
        let nodes = responding.iter().filter_map(|report| {
            Some(format!("{} at {}", report.name(), address(&report.status.machine).as_ref()?))
        });
        nodes.reduce(|list, node| format!("{list} or {node}"))
    };
    match nodes(|machine| &machine.open_address) {
        Some(nodes) => Some(open_administration(&nodes, &responding.first()?.status.system)),
        None => nodes(|machine| &machine.open_peer_address).as_deref().map(open_peer_port),
    }
}

fn check_lag(report: &NodeReport, commit: u64) -> Option<Finding> {
    let behind = commit.saturating_sub(report.status.applied);
    (behind > LAG_ENTRIES_MAX).then(|| {
        Finding::problem(
            "lag",
            format!("{} is {behind} log entries behind.", report.name()),
            "Check again in a minute: a node that was offline catches up by itself. If the lag grows, the node's disk \
             or processor is too slow for the write load.",
        )
    })
}

fn check_log(report: &NodeReport) -> Option<Finding> {
    report.status.uncertain.then(|| {
        Finding::problem(
            "doubt",
            format!(
                "Acknowledged entries may be missing at the end of the log of {}, so it does not vote.",
                report.name()
            ),
            "The node votes again after it has heard from a leader. Make sure that a majority of the other nodes is \
             running.",
        )
    })
}

fn check_disk_space(report: &NodeReport) -> Option<Finding> {
    let name = report.name();
    let machine = &report.status.machine;
    if report.status.disk_full || machine.tables_lack_room || machine.growth_room_bytes == Some(0) {
        return Some(Finding::problem(
            "full-disk",
            format!(
                "The disk of {name} is full. Requests that need space are refused, and reads fail too if {name} falls \
                 behind the other nodes."
            ),
            "Delete data, or free some space on that disk. The node then continues by itself. `archipel docs disks` \
             lists the commands.",
        ));
    }
    // Earlier versions report only the free space.
    let room_bytes = machine.growth_room_bytes.or(machine.room_bytes)?;
    (room_bytes < ROOM_BYTES_MIN).then(|| {
        Finding::problem(
            "little-room",
            format!("The disk of {name} has room for only {} MiB more.", room_bytes >> 20),
            "Delete data or add space soon: once the disk is full, writes that add data are refused.",
        )
    })
}

/// Only a warning, because the node still serves every request.
fn check_memory(report: &NodeReport) -> Option<Finding> {
    let memory = report.status.machine.memory.as_ref()?;
    let recommended_mib = memory.recommended_mib?.min(host_io::MemoryLimit::MIB_MAX);
    let advice = match memory.container_limit_mib {
        Some(container_mib) if container_mib < recommended_mib => format!(
            "The node's container (cgroup) allows only {container_mib} MiB. For full speed, raise that limit to \
             {recommended_mib} MiB and restart the node with --memory-mib {recommended_mib}, or delete data."
        ),
        _ if recommended_mib > memory.limit_mib => format!(
            "For full speed, restart the node with --memory-mib {recommended_mib}, or delete data."
        ),
        _ => "For full speed, delete data: --memory-mib is already at its maximum.".to_owned(),
    };
    let finding = Finding::problem(
        "little-memory",
        format!(
            "Not all data of {} is in its {} MiB of memory, so some requests wait for the disk. After a deletion or a \
             burst of large requests, the node needs a few minutes to reload what fits.",
            report.name(),
            memory.limit_mib
        ),
        advice,
    );
    Some(finding.with(Severity::Warning))
}

/// Uses the node's own clock, because the other nodes' clocks should agree with it.
fn check_certificate(report: &NodeReport) -> Option<Finding> {
    let expires_ms = report.status.machine.certificate_ends_ms?;
    let left_ms = expires_ms.saturating_sub(report.status.machine.wall_ms);
    (left_ms < CERTIFICATE_LEFT_MS_MIN).then(|| {
        Finding::problem(
            "certificate",
            format!("The certificate of {} expires in {} days.", report.name(), left_ms / DAY_MS),
            "Replace the certificate, for example with `archipel certs node`; the node reloads it automatically. Once \
             the certificate has expired, neither nodes nor clients can connect.",
        )
    })
}

fn check_flush_time(report: &NodeReport) -> Option<Finding> {
    let p99 = report.status.machine.flush_microseconds_p99;
    let is_slow = report.status.machine.flushes >= FLUSHES_MIN && p99 > FLUSH_MICROSECONDS_MAX;
    is_slow.then(|| slow_disk(report.name(), p99))
}

/// The finding for a disk on which one flush in a hundred takes this long.
#[must_use]
pub fn slow_disk(owner: &str, p99_microseconds: u64) -> Finding {
    Finding::problem(
        "slow-disk",
        format!(
            "On the disk of {owner}, one flush in a hundred takes longer than {} ms.",
            p99_microseconds / 1000
        ),
        "Give the log a disk of its own, or a faster one. Until then, raise the timeouts to avoid needless elections: \
         --heartbeat-interval, --min-election-timeout and --max-election-timeout.",
    )
}

/// True if flushes are so slow that it is worth reporting.
#[must_use]
pub const fn is_slow(p99_microseconds: u64) -> bool {
    p99_microseconds > FLUSH_MICROSECONDS_MAX
}

fn check_clocks(responding: &[&NodeReport]) -> Option<Finding> {
    let slowest = responding.iter().min_by_key(|report| report.ahead_ms)?;
    let fastest = responding.iter().max_by_key(|report| report.ahead_ms)?;
    let difference_ms = fastest.ahead_ms - slowest.ahead_ms;
    (difference_ms > CLOCK_DIFFERENCE_MS_MAX).then(|| {
        Finding::problem(
            "clocks",
            format!("The clock of {} is {difference_ms} ms ahead of the clock of {}.", fastest.name(), slowest.name()),
            "The cluster works correctly anyway, but displayed times are wrong. Synchronize the clocks of both hosts \
             (NTP).",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::{Severity, StorageLimit, check};
    use crate::doctor::node_report::NodeReport;
    use serde_json::{Value, json};

    fn node(name: &str, change: impl FnOnce(&mut Value)) -> NodeReport {
        let mut status = json!({
            "node": { "name": name }, "commit": 20_000, "applied": 20_000, "uncertain": false, "diskFull": false,
            "machine": {
                "roomBytes": 1u64 << 40, "tablesLackRoom": false, "flushes": 200, "flushMicrosecondsP99": 900,
            },
        });
        change(&mut status);
        NodeReport::of(status)
    }

    fn codes(reports: &[NodeReport]) -> Vec<&'static str> {
        check(reports).into_iter().map(|finding| finding.code).collect()
    }

    #[test]
    fn each_problem_has_its_own_code() {
        assert_eq!(codes(&[node("a", |_| ())]), [""; 0]);
        let codes_after = |change: fn(&mut Value)| codes(&[node("a", |_| ()), node("b", change)]);
        assert_eq!(codes_after(|status| status["applied"] = 9_000.into()), ["lag"]);
        assert_eq!(codes_after(|status| status["uncertain"] = true.into()), ["doubt"]);
        assert_eq!(codes_after(|status| status["diskFull"] = true.into()), ["full-disk"]);
        assert_eq!(
            codes_after(|status| status["machine"]["roomBytes"] = 5.into()),
            ["little-room"]
        );
        assert_eq!(
            codes_after(|status| status["machine"]["certificateEndsMs"] = 5.into()),
            ["certificate"]
        );
        assert_eq!(
            codes_after(|status| status["machine"]["flushMicrosecondsP99"] = 120_000.into()),
            ["slow-disk"]
        );
    }

    #[test]
    fn data_that_does_not_fit_into_memory_is_a_warning_that_names_the_option() {
        let findings =
            |memory: Value| check(&[node("a", |status| status["machine"]["memory"] = memory)]);
        assert!(findings(json!({ "limitMib": 256, "dataFits": true })).is_empty());
        let found = findings(json!({ "limitMib": 256, "dataFits": false, "recommendedMib": 640 }));
        assert_eq!((found[0].code, found[0].severity), ("little-memory", Severity::Warning));
        assert!(found[0].advice.contains("--memory-mib 640"), "{}", found[0].advice);
        let advice_at = |limit_mib: u64| {
            let memory =
                json!({ "limitMib": limit_mib, "dataFits": false, "recommendedMib": 90_000 });
            findings(memory).remove(0).advice
        };
        assert!(advice_at(40_000).contains("--memory-mib 65536,"));
        assert!(advice_at(65_536).contains("already at its maximum"));
        let advice_in = |container_mib: u64| {
            let memory = json!({
                "limitMib": 256, "containerLimitMib": container_mib, "dataFits": false, "recommendedMib": 896,
            });
            findings(memory).remove(0).advice
        };
        assert!(advice_in(320).contains("only 320 MiB. For full speed, raise that limit to 896"));
        assert!(!advice_in(896).contains("container"));
    }

    #[test]
    fn a_limit_is_a_problem_once_it_refuses_requests_but_does_not_hold_up_an_upgrade() {
        let severities = |limit: StorageLimit, used: u64, writes: u64| {
            let nodes = [used - 1, used].map(|used| {
                node("a", |status| {
                    status["limits"] = json!([limit.usage(used, 100)]);
                    status["format"] = json!({ "reads": 17, "writes": writes });
                })
            });
            check(&nodes).iter().map(|finding| finding.severity).collect::<Vec<_>>()
        };
        assert_eq!(severities(StorageLimit::ROOMS, 89, 17), []);
        assert_eq!(severities(StorageLimit::ROOMS, 90, 17), [Severity::Warning]);
        assert_eq!(severities(StorageLimit::ROOMS, 99, 17), [Severity::Problem]);
        assert_eq!(severities(StorageLimit::ROOMS, 100, 16), [Severity::Warning]);
        assert_eq!(severities(StorageLimit::LOADED_SCRIPTS, 100, 17), [Severity::Warning]);
    }

    #[test]
    fn the_clocks_of_nodes_are_compared_with_each_other() {
        let mut a = node("a", |_| ());
        let mut b = node("b", |_| ());
        a.ahead_ms = 90_000;
        b.ahead_ms = 90_400;
        assert_eq!(codes(&[a.clone(), b.clone()]), [""; 0]);
        b.ahead_ms = 92_000;
        assert_eq!(check(&[a, b])[0].problem, "The clock of b is 2000 ms ahead of the clock of a.");
    }
}
