//! Runs of the work queue: their trace, their page, and the history of the clients.

use std::{cell::RefCell, rc::Rc};

use archipel_clusters::{
    ClientHistory, QueueCluster, Scenario, SystemKind, page::PageRecorder, shrink,
    trace::TraceWriter,
};
use engine::{Settings, run};

use crate::shared_text::SharedText;

const SEED: u64 = 3;

#[test]
fn a_trace_shows_operations_of_the_queue_and_changes_nothing() {
    let written = SharedText::default();
    let text = Box::new(TraceWriter::new(Box::new(written.clone())));
    let settings = || Settings { chaos_ns: 500_000_000, ..Settings::draw(SEED) };
    let report = run(QueueCluster::draw(SEED), settings(), Some(text)).expect("no finding");
    let trace = written.0.take();
    let is_client_request = |line: &&str| line.contains("client ") && line.contains("sends to");
    let client_requests: Vec<&str> = trace.lines().filter(is_client_request).collect();
    for operation in [": put q", ": take ", ": complete t", ": fail t", ": look", ": dead of q"] {
        assert!(
            client_requests.iter().any(|line| line.contains(operation)),
            "no client sends: {operation}"
        );
    }
    for operation in [":put(q", ":take(q", ":complete("] {
        let is_sent = |line: &str| line.contains("Append@") && line.contains(operation);
        assert!(trace.lines().any(is_sent), "no message has {operation}");
    }
    let unobserved = run(QueueCluster::draw(SEED), settings(), None);
    assert_eq!(unobserved.map(|report| report.hash), Ok(report.hash));
}

#[test]
fn a_page_contains_the_operations_of_workers() {
    let recorder = Rc::new(RefCell::new(PageRecorder::new()));
    let scenario = queue_scenario("--time-limit 500ms");
    let outcome = scenario.run(Some(Box::new(Rc::clone(&recorder))));
    let page = recorder.take().render("a queue", None, "archipel sim --system queue --seed 3");
    assert!(page.contains("\"put q") && page.contains("\"task 1\""), "operations and answers");
    let deliveries = outcome.system_counters.iter().find(|(name, _)| *name == "deliveries");
    assert!(deliveries.is_some_and(|(_, count)| *count > 0));
}

/// No client gets a response within a millisecond, so each run finds a cluster without progress.
#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_finding_can_be_shrunk_and_has_its_history() {
    let scenario = queue_scenario("--time-limit 500ms --recovery-timeout 1ms");
    let outcome = scenario.run(None);
    assert!(
        matches!(&outcome.history, ClientHistory::Queues(history) if !history.operations().is_empty())
    );
    let shrink_for =
        |ms| shrink(&scenario, &outcome, std::time::Duration::from_millis(ms), |_, _| {});
    let [shrunk, repeated, shorter] = [1000, 1000, 30].map(shrink_for);
    assert_eq!(shrunk.scenario.system, SystemKind::Queue);
    assert!(!shorter.is_minimal && shorter.tries < shrunk.tries);
    assert_ne!(shrunk.outcome.hash, outcome.hash);
    assert_eq!((repeated.tries, repeated.outcome.hash), (shrunk.tries, shrunk.outcome.hash));
    let again: Scenario = shrunk.scenario.to_string().parse().expect("it is a scenario");
    assert_eq!(again.run(None).hash, shrunk.outcome.hash);
}

fn queue_scenario(options: &str) -> Scenario {
    format!("--system queue --seed {SEED} {options}").parse().expect("it is a scenario")
}
