//! Tests do not depend on timing, and start processes only through the harness.

use crate::tidy::{finding::Finding, repository::File};

const HARNESS: &str = "tests/harness/";

/// The number of sleeps that each file may still contain. Each sleep either polls in async code, or makes elapsed time
/// an input of the test, such as the pace of a load or the delay of a link. So a slow machine cannot make the test
/// fail. These numbers may only decrease.
const SLEEPS: &[(&str, usize)] = &[
    ("tests/tests/browser/cluster_page/failing_nodes.rs", 1),
    ("client/src/attempts.rs", 1),
    ("servers/etcd/src/http2/tests/mod.rs", 1),
    ("servers/framework/src/head_timeout.rs", 2),
    // This file tests the timers themselves.
    ("host/event-loop/src/tests.rs", 3),
    ("simulator/clusters/src/stopwatch.rs", 1),
    ("cli/supervisor/src/controls/clients/experience.rs", 1),
    // These two files only define a virtual clock.
    ("services/service/src/retry_budget.rs", 1),
    ("simulator/clusters/tests/runs/waiters/node.rs", 1),
    ("tests/tests/deploy/load.rs", 1),
    ("tests/tests/etcd/clients/patroni.rs", 1),
    ("tests/tests/etcd/clients/workers.rs", 1),
    ("tests/tests/etcd/differential/endpoint.rs", 1),
    ("tests/tests/promises/library.rs", 1),
    ("tests/tests/chat/under_kills.rs", 2),
    ("tests/tests/dynamo/carts.rs", 1),
    ("tests/tests/operations/disks/file_systems.rs", 1),
    ("tests/tests/operations/cluster/kills.rs", 2),
    ("tests/tests/support/load.rs", 1),
    ("tests/tests/queue/crashes.rs", 1),
    ("tests/tests/queue/library.rs", 3),
    ("tests/tests/queue/under_kills.rs", 1),
    ("tests/tests/shop/checkouts.rs", 1),
    ("tests/tests/store/library.rs", 1),
    ("tests/tests/redis/import.rs", 1),
];

/// The violations in one file.
pub(super) fn check(file: &File) -> Vec<Finding> {
    check_with(file, SLEEPS)
}

fn check_with(file: &File, allowed: &[(&str, usize)]) -> Vec<Finding> {
    if file.path.starts_with(HARNESS) {
        return Vec::new();
    }
    let Some(rust) = &file.rust else {
        return Vec::new();
    };
    let find = |pieces: &[&str], message: &str| -> Vec<Finding> {
        let offsets = pieces.iter().flat_map(|piece| rust.source.offsets_of(piece));
        let lines =
            offsets.filter(|offset| rust.is_test(*offset)).map(|at| rust.source.line_of(at));
        lines.map(|line| Finding::new(&file.path, line, message)).collect()
    };
    let mut findings = find(
        &["sleep(", "sleep_until(", "park_timeout("],
        "a test does not sleep: wait for a condition with `harness::wait_for`",
    );
    let allowed =
        allowed.iter().find(|(path, _)| *path == file.path).map_or(0, |(_, count)| *count);
    if findings.len() == allowed {
        findings.clear();
    } else if findings.len() < allowed {
        let message = format!("a sleep is gone: lower this file's number in {}", file!());
        findings = vec![Finding::new(&file.path, 1, message)];
    }
    findings.extend(find(
        &[".spawn()"],
        "start a process with `harness::Process`, which ends it with the test",
    ));
    findings
}

#[cfg(test)]
mod tests {
    use super::{File, check_with};

    fn lines(path: &str, text: &str) -> Vec<usize> {
        let findings = check_with(&File::new(path, text.into()), &[("tests/load.rs", 1)]);
        findings.iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn a_test_neither_sleeps_nor_spawns() {
        let text = "thread::sleep(pause);\nthread::spawn(work);\ncommand.spawn();";
        assert_eq!(lines("cli/tests/up.rs", text), [1, 3]);
        assert_eq!(lines("cli/src/up.rs", text), [0; 0]);
        assert_eq!(lines("tests/harness/src/wait.rs", text), [0; 0]);
        assert_eq!(lines("cli/src/up.rs", "#[cfg(test)]\nmod tests {\nsleep(pause);\n}"), [3]);
    }

    #[test]
    fn a_file_must_contain_exactly_its_listed_number_of_sleeps() {
        assert_eq!(lines("tests/load.rs", "\nsleep(a);"), [0; 0]);
        assert_eq!(lines("tests/load.rs", "\nsleep(a);\nsleep(b);"), [2, 3]);
        assert_eq!(lines("tests/load.rs", "\n"), [1]);
    }
}
