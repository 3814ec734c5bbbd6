//! The client commands and their exit codes.

use harness::{CommandResult, free_ports, wait_until};

use crate::real::cluster::{run, start_cluster};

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
    assert_eq!(shell.run(&["kv", "get", "a"]), (0, "1".to_owned()));
    assert_eq!(shell.run(&["kv", "put", "a", "2", "--if-absent"]).0, 1);
    assert_eq!(shell.run(&["kv", "put", "a", "2", "--if-value", "1"]).0, 0);
    let json = r#"{"key":"a","value":"2","revision":3}"#;
    assert_eq!(shell.run(&["kv", "get", "a", "--json"]), (0, json.to_owned()));
    assert!(shell.run(&["kv", "list"]).1.ends_with("a    3         2"));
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
        let report: serde_json::Value = serde_json::from_str(&report).unwrap();
        assert_eq!((code, report["steps"].as_array().map(Vec::len)), (0, Some(4)), "{report}");
        assert_eq!(report["steps"][0]["failed"], 0, "{report}");
        report["steps"][0]["perSecond"].as_f64().unwrap() > 1.0
    });
}

#[test]
fn an_unreachable_cluster_gives_exit_code_3() {
    let port = free_ports(1).to_string();
    let output = run(&["kv", "get", "a", "--cluster", &port, "--timeout", "1"]);
    let message = output.stderr;
    assert_eq!(output.code, Some(3), "{message}");
    assert!(message.contains("Is the cluster running"), "{message}");
    assert_eq!(run(&["kv", "get", "a", "--cluster", "x:y"]).code, Some(2));
    assert_eq!(run(&["kv", "fetch"]).code, Some(2));
}
