//! Checks running nodes against their OpenAPI documents: schemathesis sends valid and invalid requests and validates
//! every response.

use std::time::Duration;

use harness::{Cluster, command, foreign, run_within};

use crate::support::report::{is_long, seed};

/// The excluded checks, with reasons.
const SETTINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/foreign/schemathesis.toml");

/// Hundreds of examples for each operation take minutes.
const RUN_TIMEOUT: Duration = Duration::from_secs(1800);

/// The routes that all systems share. They are checked once on a leader-based system, and once on the leaderless store.
const COMMON_PATHS: &str = "^/($|openapi|status|health|livez|ready|metrics|cluster|token$|access|members|leader|\
                            recording|backups|last-backup)";

fn check_against_document(system: &str) {
    let mut schemathesis = command(foreign("python-schemathesis/bin/schemathesis"));
    let name = format!("interface-{system}");
    // The leaderless store has fixed timeouts, so it cannot be started with the steady ones.
    let start = if system == "dynamo" { Cluster::start } else { Cluster::start_steady };
    let cluster = start(&name, 1, &["--system", system]);
    // The phase `coverage` tries the limits of every field, which takes most of the time.
    let (examples, phases) =
        if is_long() { ("300", "coverage,fuzzing,stateful") } else { ("2", "fuzzing") };
    schemathesis
        .args(["--config-file", SETTINGS, "run"])
        .arg(format!("http://{}/openapi.json", cluster.nodes[0].address()))
        .args(["--phases", phases, "--max-examples", examples, "--seed", &seed().to_string()])
        .current_dir(cluster.folder.path());
    if !matches!(system, "kv" | "dynamo") {
        schemathesis.args(["--exclude-path-regex", COMMON_PATHS]);
    }
    run_within(RUN_TIMEOUT, &mut schemathesis).success();
    assert!(cluster.status(0).is_some(), "the node is still there");
}

#[test]
#[ignore = "needs schemathesis: `cargo xtask ci --only real` runs it"]
fn the_stores_answer_as_their_openapi_documents_say() {
    ["kv", "store", "dynamo"].into_iter().for_each(check_against_document);
}

#[test]
#[ignore = "needs schemathesis: `cargo xtask ci --only real` runs it"]
fn the_other_systems_answer_as_their_openapi_documents_say() {
    ["queue", "chat", "market"].into_iter().for_each(check_against_document);
    // The market already covers the routes of both the shop and the bank.
    if is_long() {
        ["shop", "bank"].into_iter().for_each(check_against_document);
    }
}
