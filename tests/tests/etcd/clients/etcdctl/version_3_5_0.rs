//! The `etcdctl` of etcd 3.5.0. Its Go client sends the list of all endpoints as `:authority`.

use harness::{Node, foreign, run};

use crate::etcd::{
    clients::etcdctl_command,
    servers::{Cluster, Program},
};

#[test]
#[ignore = "needs etcdctl 3.5.0: `cargo xtask ci --only foreign` runs it"]
fn the_client_of_etcd_3_5_0_reads_writes_and_locks() {
    let program = foreign("etcd-3.5.0/bin/etcdctl");
    let cluster = Cluster::start(Program::under_test(), 3);
    let urls = cluster.urls();
    let addresses: Vec<String> = cluster.nodes.iter().map(Node::address).collect();
    for endpoints in [urls.join(","), urls[1].clone(), addresses.join(","), addresses[2].clone()] {
        let run = |args: &[&str]| run(etcdctl_command(&program, &endpoints).args(args)).success();
        assert_eq!(run(&["put", "greeting", &endpoints]), "OK\n");
        assert_eq!(run(&["get", "greeting"]), format!("greeting\n{endpoints}\n"));
        assert_eq!(run(&["member", "list"]).lines().count(), 3);
        assert_eq!(run(&["lock", "door", "echo", "open"]), "open\n");
        assert_eq!(run(&["del", "greeting"]), "1\n");
    }
}
