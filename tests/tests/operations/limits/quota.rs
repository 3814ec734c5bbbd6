//! When the quota is exceeded, the advice in the error message works immediately and without a restart.

use std::fs;

use harness::{
    http::{get, post, send},
    metric, wait_until,
};

use crate::support::steady::start_node;

/// The quota in MiB, which the test fills.
const QUOTA_MIB: usize = 20;

#[test]
fn deleting_keys_frees_quota_without_a_restart() {
    let (node, port) = start_node("kv", &["--quota-mib", &QUOTA_MIB.to_string()]);
    let value = "v".repeat(256 << 10);
    let put =
        |key: usize| post(port, "/kv", &format!(r#"{{"key":"k{key}","value":"{value}"}}"#)).status;
    let taken = (0..1000).take_while(|key| put(*key) == 200).count();
    let full = QUOTA_MIB * 4;
    assert!((full - 4..=full + 1).contains(&taken), "{taken} values of a quarter of a MiB");
    assert_eq!(put(0), 507);
    let reached = || metric(port, r#"archipel_limit_reached{limit="quota_bytes"}"#);
    wait_until("the quota is reported", || reached() == Some(1.0));

    let request = |path: &str, body: &str| {
        let response = post(port, &format!("/v3/{path}"), body);
        assert_eq!(response.status, 200, "{path}: {}", response.text);
        response.body
    };
    let deleted = request("kv/deleterange", r#"{"key":"aw==","range_end":"bA=="}"#);
    assert_eq!(deleted["deleted"], taken.to_string());
    let revision = deleted["header"]["revision"].as_str().unwrap().to_owned();
    request("kv/compaction", &format!(r#"{{"revision":"{revision}"}}"#));
    request("maintenance/defragment", "{}");
    let alarms = request("maintenance/alarm", r#"{"action":"GET"}"#);
    let member = alarms["alarms"][0]["memberID"].as_str().unwrap().to_owned();
    let alarm = format!(r#"{{"action":"DEACTIVATE","memberID":"{member}","alarm":"NOSPACE"}}"#);
    request("maintenance/alarm", &alarm);
    assert_eq!((put(0), put(1)), (200, 200), "there is room again");

    let status = request("maintenance/status", "{}");
    let number = |name: &str| status[name].as_str().unwrap().parse::<usize>().unwrap();
    assert!(number("dbSizeInUse") < 1 << 20, "{status}");
    assert!(number("dbSize") < 4 << 20, "{status}");
    let tables = node.folder.join("node1/tables");
    let files = || fs::read_dir(&tables).unwrap().count();
    wait_until("the file that was written anew is alone", || files() == 1);
    assert_eq!(get(port, "/kv/k1").status, 200);
}

#[test]
fn stored_responses_do_not_count_towards_the_quota() {
    let (_node, port) = start_node("kv", &["--quota-mib", "1"]);
    let put = |key: &str, bytes: usize| {
        post(port, "/kv", &format!(r#"{{"key":"{key}","value":"{}"}}"#, "v".repeat(bytes))).status
    };
    assert_eq!(put("large", (1 << 20) - 8000), 200);
    for client in 0..200 {
        let headers = format!("x-client-id: {client}\r\nx-serial: 1\r\n");
        assert!(matches!(send(port, "DELETE", "/kv/none", &headers, "").status, 200 | 404));
    }
    let status = post(port, "/v3/maintenance/status", "{}").body;
    assert!(status["dbSizeInUse"].as_str().unwrap().parse::<u64>().unwrap() > 1 << 20, "{status}");
    assert_eq!(put("small", 1), 200);
}
