//! Tries empty, overlong and unusual names in every position of every protocol. A node may accept or refuse them, but
//! it never panics and never reports an internal error. Positions that take an address are skipped, because a node
//! would connect to the address.

mod http;
mod sockets;

use harness::Cluster;

/// Lengths around the limits of the systems, and around the limits of one-byte and two-byte length fields.
const LENGTHS: [usize; 9] = [0, 33, 65, 200, 255, 256, 300, 4097, 65_536];

pub(crate) fn names() -> Vec<String> {
    let odd = [" ", "\0", "..", "a/b", "%", "*", "@", "#", ",", ":", "-", "\u{202e}"];
    // Truncating at any byte offset splits a character in one of these names. The last name gets longer when it is
    // lowercased.
    let wide = ["é".repeat(128), format!("a{}", "é".repeat(128)), "İ".repeat(100)];
    let long = LENGTHS.map(|length| "n".repeat(length));
    long.into_iter().chain(odd.map(String::from)).chain(wide).collect()
}

/// Starts one node of a system. `port_option` opens a second port, which is returned instead of the HTTP port.
fn start(system: &str, port_option: Option<&str>) -> (Cluster, u16) {
    let mut cluster = Cluster::new(&format!("odd-names-{system}"), 1);
    let port = match port_option {
        Some(option) => cluster.add_ports(option)[0],
        None => cluster.client_ports()[0],
    };
    // The leaderless store has fixed timeouts, so it cannot be started with the steady ones.
    if system == "dynamo" {
        cluster.add_options(&["--system", system]);
        cluster.start_all();
    } else {
        cluster.start_all_steady(&["--system", system]);
        cluster.wait_for_latest_format();
    }
    (cluster, port)
}

#[track_caller]
pub(crate) fn assert_unharmed(cluster: &Cluster) {
    let log = cluster.nodes[0].lines();
    assert_eq!(log.lines().find(|line| line.contains("panicked")), None);
    assert!(cluster.status(0).is_some(), "the node is still there");
}
