//! Compares the trace of a small run with a golden file. `UPDATE_GOLDENFILES=1 cargo test-crate archipel-clusters`
//! rewrites the file; review the diff. The trace changes whenever the same seed leads to different random choices.

use std::{env, fs, path::Path};

use archipel_clusters::{KvCluster, trace::TraceWriter};
use engine::{Observer, Settings, TraceEvent, run};
use kernel::{Incarnation, NodeId, PeerId};

use crate::shared_text::SharedText;

const GOLDEN: &str = "tests/golden/small_run.txt";
const SEED: u64 = 8;

/// Three nodes and two clients, with half a second of faults.
fn settings() -> Settings {
    let mut settings = Settings::draw(SEED);
    settings.nodes = 3;
    settings.spares = 0;
    settings.fault_weights.change = 0;
    settings.disk.garbled_one_in = None;
    settings.clients.count = 2;
    settings.clients.think_ns = 40_000_000;
    settings.clients.value_bytes_max = 4;
    settings.network.delay_mean_ns = 1_000_000;
    settings.network.loss_per_mille = 50;
    settings.chaos_ns = 500_000_000;
    settings.fault_every_ns = 80_000_000;
    settings.fault_lasts_ns_max = 100_000_000;
    settings
}

fn trace() -> (u64, String) {
    let written = SharedText::default();
    let text = TraceWriter::new(Box::new(written.clone()));
    let report = run(KvCluster::draw(SEED), settings(), Some(Box::new(text)));
    let report = report.unwrap_or_else(|finding| panic!("{finding}"));
    (report.hash, written.0.take())
}

#[test]
fn a_small_run_equals_its_golden_file() {
    let (_, trace) = trace();
    let healed = trace.find("everything is healed").expect("every run is healed");
    let (chaos, _) = trace.split_at(healed);
    let path = Path::new(GOLDEN);
    if env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs::write(path, chaos).unwrap();
    }
    let golden = fs::read_to_string(path).unwrap();
    for (number, (line, expected)) in chaos.lines().zip(golden.lines()).enumerate() {
        assert_eq!(line, expected, "line {}", number + 1);
    }
    assert_eq!(chaos.len(), golden.len(), "one of them is longer");
}

#[test]
fn an_observer_does_not_change_a_run() {
    let (observed_hash, first_trace) = trace();
    let unobserved = run(KvCluster::draw(SEED), settings(), None);
    assert_eq!(unobserved.map(|report| report.hash), Ok(observed_hash));
    assert_eq!(trace(), (observed_hash, first_trace), "the same seed has the same trace");
}

#[test]
fn pending_lines_are_written_when_a_panic_ends_the_run() {
    let written = SharedText::default();
    let mut text = TraceWriter::new(Box::new(written.clone()));
    let node = PeerId { node: NodeId(2), incarnation: Incarnation(1) };
    let took = TraceEvent::InputHandled { node, text: "2 timeout".into(), is_routine: true };
    text.observe(5_000_000, &took);
    assert_eq!(*written.0.borrow(), "", "a routine input without effects is not shown");
    let said = TraceEvent::EffectEmitted {
        node,
        to: Some(NodeId(1)),
        text: "→ 1 Commit@1 commit 3".into(),
    };
    text.observe(5_000_000, &said);
    drop(text);
    let expected = "       5.000  2 timeout\n                → 1 Commit@1 commit 3\n";
    assert_eq!(*written.0.borrow(), expected);
}
