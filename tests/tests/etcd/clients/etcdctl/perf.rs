//! `check perf`: etcdctl's own load test. It takes a minute, and fails if the servers are slow.

use harness::{TIMEOUT, run_within};

use super::Etcdctl;

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_check_perf_passes_with_a_small_load() {
    let etcdctl = Etcdctl::start();
    let mut check = etcdctl.command(&["check", "perf", "--load=s"]);
    let text = run_within(2 * TIMEOUT, &mut check).success();
    // Only the last line is checked; the rest is a progress bar.
    assert!(text.trim_end().ends_with("PASS"), "{text}");
    assert_eq!(etcdctl.ok(&["get", "/etcdctl-check-perf/", "--prefix", "--keys-only"]), "");
}
