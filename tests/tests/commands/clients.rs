//! The client commands and their exit codes.

use harness::{Cluster, CommandResult, free_port, wait_until};
use serde_json::Value;

use crate::support::steady::{run, start_cluster};

struct Shell {
    cluster: String,
}

impl Shell {
    fn run(&self, args: &[&str]) -> (i32, String) {
        let mut all = args.to_vec();
        all.extend(["--cluster", &self.cluster, "--timeout", "80"]);
        let CommandResult { code, stdout, stderr, .. } = run(&all);
        let text = if stdout.is_empty() { stderr } else { stdout };
        (code.expect("no signal ended it"), text.trim_end().to_owned())
    }
}

#[test]
fn keys_are_written_read_listed_and_removed() {
    let (cluster, _) = start_cluster("kv", &[]);
    let shell = Shell { cluster: cluster.addresses() };
    assert_eq!(shell.run(&["kv", "put", "a", "1"]), (0, "Written at revision 2.".to_owned()));
    for level in [&[][..], &["--stale"]] {
        let get = [&["kv", "get", "a", "--cluster", &shell.cluster], level].concat();
        assert_eq!(run(&get).success(), "1\n");
    }
    let (code, message) = shell.run(&["kv", "put", "a", "2", "--if-absent"]);
    assert!(code == 1 && message.contains("nothing was changed"), "{message}");
    let written = shell.run(&["kv", "put", "a", "2", "--if-value", "1"]);
    assert_eq!(written, (0, "Written at revision 3.".to_owned()));
    let json = r#"{"key":"a","value":"2","revision":3}"#;
    assert_eq!(shell.run(&["kv", "get", "a", "--json"]), (0, json.to_owned()));
    assert!(shell.run(&["kv", "list"]).1.ends_with("a    3         2"));
    assert!(shell.run(&["kv", "list", "--prefix", "a"]).1.ends_with("a    3         2"));
    assert_eq!(shell.run(&["kv", "delete", "a"]), (0, "Deleted.".to_owned()));
    assert_eq!(shell.run(&["kv", "delete", "a"]).0, 1);
    let (code, message) = shell.run(&["kv", "get", "a"]);
    assert_eq!((code, message.contains("There is no key")), (1, true));

    let (code, status) = shell.run(&["status"]);
    assert_eq!((code, status.lines().count()), (0, 4), "{status}");
    assert_eq!(shell.run(&["member", "list"]).1.lines().count(), 4);
    let (code, moved) = shell.run(&["leader", "transfer"]);
    assert!(code == 0 && moved.contains(" is now the leader"), "{moved}");
    let bench = ["bench", "kv", "--clients", "1,4", "--operations", "put,mixed", "--seconds", "1"];
    let dir = cluster.folder.to_str().unwrap();
    let bench = [&bench[..], &["--json", "--keys", "5", "--dir", dir]].concat();
    // On a busy machine, a single write may take longer than the one-second run, which leaves nothing to measure. But
    // no write may fail.
    wait_until("the benchmark measures writes", || {
        let (code, report) = shell.run(&bench);
        let report: Value = serde_json::from_str(&report).unwrap();
        assert_eq!((code, report["steps"].as_array().map(Vec::len)), (0, Some(4)), "{report}");
        assert_eq!(report["steps"][0]["failed"], 0, "{report}");
        report["steps"][0]["perSecond"].as_f64().unwrap() > 1.0
    });
}

#[test]
fn the_nodes_and_members_are_shown() {
    let cluster = Cluster::start_steady("shown", 3, &[]);
    cluster.wait_for_leader();
    let first = cluster.nodes[0].address();
    let status = run(&["status", "--json", "--cluster", &first]);
    assert_eq!(status.code, Some(0), "{status:?}");
    let status: Value = serde_json::from_str(&status.stdout).unwrap();
    assert_eq!(status["nodes"].as_array().map(Vec::len), Some(3), "one node names the others");
    let list = run(&["member", "list", "--json", "--cluster", &first]);
    let list: Value = serde_json::from_str(&list.stdout).unwrap();
    assert_eq!(list["members"].as_array().map(Vec::len), Some(3));
    for args in [["status", "--cluster"], ["member list", "--cluster"]] {
        let args: Vec<&str> = args.iter().flat_map(|arg| arg.split(' ')).collect();
        let text = run(&[&args[..], &[&first]].concat());
        assert!(cluster.nodes.iter().all(|node| text.stdout.contains(&node.name)), "{text:?}");
    }
}

#[test]
fn exit_codes_distinguish_errors() {
    let nobody = format!("127.0.0.1:{}", free_port());
    let timeout = ["--timeout", "1", "--cluster", &nobody];
    let kv = |args: &[&str]| run(&[&["kv"], args, &timeout].concat());
    kv(&["put", "a", "1"]).expect(3, "Not done");
    let port = free_port().to_string();
    run(&["kv", "get", "a", "--cluster", &port, "--timeout", "1"])
        .expect(3, "Is the cluster running");
    assert_eq!(run(&["status", "--timeout", "1", "--cluster", &nobody]).code, Some(3));
    assert_eq!(run(&["kv", "get"]).code, Some(2));
    assert_eq!(run(&["kv", "fetch"]).code, Some(2));
    assert_eq!(run(&["kv", "get", "a", "--cluster", "x:y"]).code, Some(2));
    assert_eq!(run(&["fly"]).code, Some(2));
    run(&["kv", "get", "a", "--cluster", "no port:x"]).expect(2, "is not");
    assert_eq!(run(&["--help"]).code, Some(0));
}
