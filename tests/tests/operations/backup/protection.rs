//! A restored cluster is protected as the old one was, or the restore warns.

use harness::{
    Cluster, Node, Up, archipel, free_ports,
    http::{put_key, retry},
    wait_until,
};
use serde_json::Value;

use super::{back_up, call, call_with, options_of, run_ok};
use crate::{
    operations::access::users::{ROOT_PASSWORD, auth_header, queue_user},
    support::steady::start_node,
};

/// A store with authentication and the key `secret`, and a snapshot of it.
fn snapshot_with_auth() -> (Cluster, String) {
    let (mut old, port) = start_node("kv", &[]);
    put_key(port, "secret", "1");
    call(
        port,
        &format!(r#"POST /v3/auth/user/add {{"name":"root","password":"{ROOT_PASSWORD}"}}"#),
    );
    call(port, r#"POST /v3/auth/role/add {"name":"root"}"#);
    call(port, r#"POST /v3/auth/user/grant {"user":"root","role":"root"}"#);
    call(port, "POST /v3/auth/enable {}");
    old.kill_all();
    let file = old.folder.join("auth.backup").display().to_string();
    run_ok(&["backup", &file, "--dir", old.nodes[0].folder.to_str().unwrap()]);
    (old, file)
}

fn create(args: &[&str], node: &Node) -> String {
    harness::run(archipel().args(args).arg("--").args(options_of(node))).success()
}

/// The status of the first definite response to a read without a login.
fn read_anonymously(node: &Node) -> u16 {
    retry(node.client_port, "GET", "/kv/secret?consistency=stale", "", "").status
}

#[test]
fn keep_auth_protects_the_first_request_and_a_late_member_does_not_undo_a_change_by_root() {
    let (_old, file) = snapshot_with_auth();
    let mut new = Cluster::new("keep-auth", 3);
    new.add_options(&["--cluster-token", "new"]);
    for (command, node) in ["restore", "import"].into_iter().zip(&new.nodes) {
        let output = create(&[command, &file, "--keep-auth"], node);
        assert!(!output.contains("Authentication"), "{output}");
    }
    new.nodes[2].add_options(&["--import", &file, "--keep-auth"]);
    new.nodes[..2].iter_mut().for_each(Node::start);
    assert_eq!([&new.nodes[0], &new.nodes[1]].map(read_anonymously), [401; 2]);
    let ports = new.client_ports();
    let root = auth_header("root", ROOT_PASSWORD);
    let token = call_with(ports[0], &root, "POST /token");
    let bearer = format!("authorization: Bearer {}\r\n", token["token"].as_str().unwrap());
    assert_eq!(call_with(ports[1], &bearer, "GET /kv/secret")["value"], "1");

    call_with(ports[0], &bearer, "POST /v3/auth/disable {}");
    new.nodes[2].start();
    assert_eq!(read_anonymously(&new.nodes[2]), 200, "a late member changes nothing");
}

#[test]
fn a_restore_turns_authentication_off_with_a_warning_unless_the_nodes_options_require_it() {
    let (old, file) = snapshot_with_auth();
    for command in ["restore", "import"] {
        let output = create(&[command, &file], &Node::new(&old.folder, command));
        assert!(output.contains("is off now") && output.contains("--keep-auth"), "{output}");
    }
    let mut open = Node::new(&old.folder, "open");
    open.add_options(&["--import", &file]);
    open.start();
    assert_eq!(read_anonymously(&open), 200);
    assert!(open.lines().contains("is off now"));

    let certs = old.folder.join("certs").display().to_string();
    run_ok(&["certs", "node", "tls", "127.0.0.1", "--dir", &certs]);
    let cacert = format!("--cacert={certs}/ca.crt");
    let mut node = Node::new(&old.folder, "tls");
    node.add_options(&[&cacert, &format!("--cert={certs}/tls.crt")]);
    node.add_options(&["--listen=0.0.0.0", "--cluster-token=new"]);
    assert!(!create(&["restore", &file], &node).contains("is off now"));
    node.start();
    let mut get = archipel();
    get.args(["kv", "get", "secret", &cacert, "--cluster", &node.address(), "--user", "root"]);
    wait_until("root reads", || {
        assert_eq!(node.exit_status(), None);
        harness::run(get.env("ARCHIPEL_PASSWORD", ROOT_PASSWORD)).stdout == "1\n"
    });
}

#[test]
fn a_restore_names_the_security_options_that_the_node_lacks() {
    for system in ["store", "queue", "dynamo"] {
        let (old, _) = start_node(system, &[]);
        let file = back_up(&old);
        let users = old.folder.join("users").display().to_string();
        queue_user(&users, &["add", "root", "root", "--certificate"], "");
        let warning = |name: &str, options: &[&str]| {
            let mut node = Node::new(&old.folder, name);
            node.add_options(&[&["--system", system], options].concat());
            let output = create(&["restore", &file, "--json"], &node);
            serde_json::from_str::<Value>(&output).unwrap()["warning"].to_string()
        };
        assert!(warning("open", &[]).contains("lack --users."), "{system}");
        if system == "store" {
            assert_eq!(warning("closed", &["--users", &users]), "null");
            let trusting = warning("trusting", &["--trust-network"]);
            assert!(trusting.contains("lack --users, --cacert and --require-client-certs."));
            let options = ["--restore", &file];
            let port = free_ports(1);
            let output_of_up = || {
                let up = Up::start_with(
                    &["--system", system],
                    &old.folder.join("up"),
                    port,
                    1,
                    &options,
                );
                let output = up.process.output();
                up.stop();
                output
            };
            let first = output_of_up();
            assert!(first.contains("lack --users.") && !first.contains("is not loaded"), "{first}");
            assert!(output_of_up().contains("The backup is not loaded"));
        }
    }
}
