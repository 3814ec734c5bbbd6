//! The crate mainline: its clients with our nodes, and our clients with its nodes.

use std::process::{Command, Stdio};

use harness::{Process, command, foreign};

use crate::dht::network::{Network, output, run_dht};

const SECRET: &str = "0202020202020202020202020202020202020202020202020202020202020202";
const PUBLIC: &str = "8139770ea87d175f56a35466c34c7ecccb8d8a91b4ee37a25df60f5b8fc9b394";
const HASH: &str = "0123456789abcdef0123456789abcdef01234567";

fn mainline() -> Command {
    command(foreign("rust/debug/mainline-calls"))
}

/// Checks that each client finds, through `node`, what the other client has stored.
fn check_both_directions(node: &str) {
    let mainline_client = |arguments: &[&str]| output(mainline().arg(node).args(arguments));
    let archipel_client = |arguments: &[&str]| run_dht(node, arguments);

    assert_eq!(
        mainline_client(&["get", &archipel_client(&["put", "from archipel"])]),
        "from archipel"
    );
    assert_eq!(
        archipel_client(&["get", &mainline_client(&["put", "from mainline"])]),
        "from mainline"
    );

    let key = archipel_client(&["put", "one", "--sign", SECRET]);
    assert_eq!(mainline_client(&["signed", PUBLIC]), "1 one");
    assert_eq!(mainline_client(&["sign", SECRET, "2", "two"]), key);
    assert_eq!(archipel_client(&["get", &key]), "two");

    mainline_client(&["announce", HASH, "4001"]);
    archipel_client(&["announce", HASH, "4002"]);
    let both = "127.0.0.1:4001\n127.0.0.1:4002";
    assert_eq!(archipel_client(&["peers", HASH]), both);
    let response = mainline_client(&["peers", HASH]);
    assert!(both.lines().all(|peer| response.contains(peer)), "{response}");
}

#[test]
#[ignore = "needs the crate mainline: `cargo xtask ci --only foreign` runs it"]
fn both_clients_interoperate_on_archipel_nodes() {
    let network = Network::up(10);
    check_both_directions(&format!("127.0.0.1:{}", network.port(4)));
}

#[test]
#[ignore = "needs the crate mainline: `cargo xtask ci --only foreign` runs it"]
fn both_clients_interoperate_on_mainline_nodes() {
    // The nodes exit when their standard input is closed.
    let nodes = Process::watch(mainline().args(["nodes", "10"]).stdin(Stdio::piped()));
    check_both_directions(&nodes.wait_for_line("127.0.0.1:"));
}
