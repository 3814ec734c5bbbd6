//! All nodes are stopped and restarted, and nothing is lost. The tests in `chaos` kill them all under load.

use harness::Cluster;

#[test]
fn nothing_is_lost_when_all_nodes_are_asked_to_stop() {
    let mut cluster = Cluster::start("clean-stop", 3, &[]);
    for number in 0..20 {
        let key = format!("key{number}");
        assert_eq!(cluster.client(number % 3).put(&key, "1").unwrap().status, 200);
    }
    for node in &mut cluster.nodes {
        let status = node.stop();
        assert_eq!(status.code(), Some(0), "{}", node.last_lines());
    }
    cluster.start_all();
    assert_eq!(cluster.wait_until_replicas_agree().len(), 20);
}
