//! The leaderless store with a link that stays cut, while both of its ends reach the other nodes.

use harness::{Cluster, http::Client, wait_for, wait_until};
use serde_json::json;

use crate::support::steady::run;

fn put(client: &mut Client, path: &str) -> bool {
    let body = json!({ "value": "milk" }).to_string();
    client.request("PUT", path, &[], body.as_bytes()).is_ok_and(|response| response.status == 200)
}

fn wait_for_doctor(cluster: &Cluster, finding: &str) {
    wait_until(finding, || {
        run(&["doctor", "--cluster", &cluster.addresses()]).stdout.contains(finding)
    });
}

/// Waits until 32 writes in a row succeed at both ends of the link.
fn write_at_both_ends(cluster: &Cluster, prefix: &str) {
    for index in [0, 1] {
        let mut client = cluster.client_without_retries(index);
        wait_until("32 writes", || {
            (0..32).all(|key| put(&mut client, &format!("/key/{prefix}{key}")))
        });
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn doctor_reports_a_cut_link_and_writes_are_routed_around_it() {
    let cluster = Cluster::start_with_network("dynamo-link", 5, &["--system", "dynamo"]);
    let one = &cluster.nodes[0].name;
    let other = &cluster.nodes[1].name;
    cluster.network().cut(0, 1);
    wait_for_doctor(&cluster, &format!("The link from {one} to {other} is cut"));
    write_at_both_ends(&cluster, "one-way");
    cluster.network().cut(1, 0);
    wait_for_doctor(&cluster, &format!("The link between {one} and {other} is cut"));
    write_at_both_ends(&cluster, "both-ways");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_strict_delete_without_a_context_also_deletes_writes_from_the_other_side_of_a_cut_link() {
    let cluster = Cluster::start_with_network("dynamo-delete", 3, &["--system", "dynamo"]);
    cluster.network().cut(0, 1);
    cluster.network().cut(1, 0);
    let [mut remover, mut writer] = [0, 1].map(|index| cluster.client_without_retries(index));
    let mut deleted = 0;
    for key in 0..20 {
        let path = format!("/key/{key}?w=2&r=2&strict=true");
        // A write that has failed may still arrive after the deletion.
        if !put(&mut writer, &path) {
            continue;
        }
        let response = wait_for("a deletion", || {
            remover.delete(&path).ok().filter(|response| response.status == 200)
        });
        assert_eq!(response.json()["deleted"], true);
        let read =
            wait_for("a read", || writer.get(&path).ok().filter(|response| response.status < 500));
        assert_eq!(read.status, 404, "{}", read.text);
        deleted += 1;
    }
    assert!(deleted > 0, "no write has succeeded");
}
