//! Membership changes.

use harness::{
    Process, archipel, free_ports,
    http::{get, post, put_key, read_key},
    wait_until,
};

use crate::support::steady::{run, start_cluster};

#[test]
fn a_fourth_node_joins_and_leaves() {
    let (cluster, port) = start_cluster("kv", &[]);
    put_key(port, "foo", "bar");
    let own = free_ports(1);
    let mut command = archipel();
    command.args(["node", "--name", "node4", "--port", &own.to_string()]);
    command.args(["--join", &format!("127.0.0.1:{}", port + 1)]);
    command.arg("--dir").arg(cluster.folder.join("fourth"));
    let mut fourth = Process::watch(&mut command);
    fourth.wait_for_line("is a voter now");
    assert_eq!(read_key(own, "foo"), "bar");
    wait_until("there are four voters", || parts(port) == ["voter"; 4]);

    let cluster = cluster.addresses();
    let removed = run(&["member", "remove", "node4", "--cluster", &cluster]);
    assert!(removed.status.success(), "{}", removed.stderr);
    wait_until("there are three members", || parts(port).len() == 3);
    fourth.stop();
    assert_eq!(post(port, "/kv", r#"{"key":"foo","value":"baz"}"#).status, 200);
}

fn parts(port: u16) -> Vec<String> {
    let members = get(port, "/members").body["members"].as_array().cloned().unwrap_or_default();
    members.iter().filter_map(|member| member["part"].as_str().map(str::to_owned)).collect()
}
