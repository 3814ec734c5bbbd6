//! Checks running nodes against their OpenAPI documents: schemathesis sends valid and invalid requests and validates
//! every response.

use std::time::Duration;

use harness::{command, foreign, run_within};

use crate::real::{
    cluster::Cluster,
    report::{is_long, seed},
};

/// The excluded checks, with reasons.
const SETTINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/foreign/schemathesis.toml");

/// Hundreds of examples for each operation take minutes.
const RUN_TIMEOUT: Duration = Duration::from_secs(1800);

fn check_against_document(system: &str) {
    let mut schemathesis = command(foreign("python-schemathesis/bin/schemathesis"));
    let name = format!("interface-{system}");
    let cluster = Cluster::start_steady(&name, 1, &["--system", system]);
    let examples = if is_long() { "300" } else { "3" };
    schemathesis
        .args(["--config-file", SETTINGS, "run"])
        .arg(format!("http://{}/openapi.json", cluster.nodes[0].address()))
        .args(["--max-examples", examples, "--seed", &seed().to_string()])
        .current_dir(cluster.folder.path());
    run_within(RUN_TIMEOUT, &mut schemathesis).success();
    assert!(cluster.status(0).is_some(), "the node is still there");
}

#[test]
#[ignore = "needs schemathesis: `cargo xtask ci --only real` runs it"]
fn the_store_answers_as_its_openapi_document_says() {
    check_against_document("kv");
}

#[test]
#[ignore = "needs schemathesis: `cargo xtask ci --only real` runs it"]
fn the_work_queue_answers_as_its_openapi_document_says() {
    check_against_document("queue");
}
