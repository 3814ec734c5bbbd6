//! A restored cluster never reuses a number that a client received after the backup.

use std::fs;

use client::{Chat, Cluster};
use harness::{
    http::{get, post, put_key, send},
    wait_for,
};
use serde_json::{Value, json};

use super::{back_up, call, call_with, pipe_backup, run, run_ok};
use crate::support::steady::start_node;

fn number(text: &Value) -> u64 {
    text.as_str().unwrap().parse().unwrap()
}

#[test]
fn restoring_an_etcd_snapshot_warns_of_reused_revisions_unless_bump_skips_them() {
    let (old, port) = start_node("kv", &[]);
    put_key(port, "k", "first");
    let file = back_up(&old);
    for (options, revision) in [(&[][..], 2), (&["--bump", "40"], 42)] {
        let dir = old.folder.join(format!("restored-{revision}")).display().to_string();
        let output = run(&[&["restore", &file], options, &["--", "--dir", &dir]].concat());
        assert_eq!(output.stderr.contains("will be used again"), options.is_empty());
        let summary = run_ok(&["backup", &format!("{dir}.backup"), "--dir", &dir, "--json"]);
        assert_eq!(serde_json::from_str::<Value>(&summary).unwrap()["revision"], revision);
    }
}

#[test]
fn keys_keep_their_revisions_and_lost_revisions_are_compacted() {
    let (old, port) = start_node("kv", &[]);
    put_key(port, "k", "first");
    put_key(port, "k", "second");
    let piped = old.folder.join("piped.backup").display().to_string();
    fs::write(&piped, pipe_backup(&old)).unwrap();
    let read_at = |port, revision: u64| {
        post(port, "/v3/kv/range", &json!({ "key": "aw==", "revision": revision }).to_string())
    };
    for file in [back_up(&old), piped] {
        let (new, port) = start_node("kv", &["--restore", &file]);
        assert_eq!(read_at(port, 0).body["kvs"][0]["mod_revision"], "3");
        assert!(read_at(port, 4).text.contains("compacted"));
        // The skipped revisions stay skipped, although no key carries such a revision.
        let (_again, port) = start_node("kv", &["--restore", &back_up(&new)]);
        put_key(port, "k", "third");
        assert_eq!(read_at(port, 0).body["kvs"][0]["mod_revision"], "2000000004");

        let (_unchanged, port) = start_node("kv", &["--restore", &file, "--restore-bump", "0"]);
        let first = read_at(port, 2).body;
        assert_eq!(
            (number(&first["header"]["revision"]), number(&first["kvs"][0]["version"])),
            (3, 1)
        );
    }
}

#[test]
fn after_a_restore_task_ids_and_fencing_tokens_keep_rising_and_retries_are_still_deduplicated() {
    let put = |port, serial: u32| {
        let session = format!("x-client-id: producer\r\nx-serial: {serial}\r\n");
        number(
            &call_with(port, &session, r#"POST /task {"type":"a","payload":1,"leaseMs":3600000}"#)
                ["taskId"],
        )
    };
    let take = |port| number(&call(port, "POST /dequeue")["lease"]);
    let complete = |port, task: u64, lease: u64| {
        post(port, &format!("/complete/{task}"), &json!({ "lease": lease }).to_string()).status
    };
    let (old, port) = start_node("queue", &[]);
    let reserved = put(port, 1);
    let ready = put(port, 2);
    let early_lease = take(port);
    let file = back_up(&old);
    let mut ids = vec![put(port, 3)];
    let mut leases = vec![take(port)];
    for options in [&[][..], &["--cluster-token", "again"]] {
        let (_new, port) = start_node("queue", &[&["--restore", &file], options].concat());
        assert_eq!(put(port, 2), ready, "the request is not executed again");
        ids.push(put(port, 3));
        let lease = take(port);
        assert_eq!(complete(port, reserved, early_lease), 409);
        assert!(leases.iter().all(|lost| complete(port, ready, *lost) == 409));
        assert_eq!(complete(port, ready, lease), 200);
        leases.push(lease);
    }
    assert!(
        [&ids, &leases].iter().all(|numbers| numbers.is_sorted_by(|a, b| a < b)),
        "{ids:?} {leases:?}"
    );
}

#[test]
fn the_revisions_of_the_replicated_store_rise_above_the_lost_ones() {
    let put = |port| {
        send(port, "PUT", "/key/k", "", "1").header("x-revision").unwrap().parse::<u64>().unwrap()
    };
    let (old, port) = start_node("store", &[]);
    let kept = put(port).to_string();
    let file = back_up(&old);
    let lost = (0..50).map(|_| put(port)).max().unwrap();
    let (_new, port) = start_node("store", &["--restore", &file]);
    assert_eq!(get(port, "/key/k").header("x-revision"), Some(&*kept));
    assert!(put(port) > lost);
}

#[test]
fn a_restored_room_has_a_new_epoch_even_with_the_options_of_the_old_cluster() {
    let (old, port) = start_node("chat", &["--cluster-token", "same"]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let cluster = Cluster::at(&old.addresses()).unwrap();
    let mut chat =
        wait_for("ada joins", || runtime.block_on(Chat::join(&cluster, "ada", "general")).ok());
    runtime.block_on(chat.say("hello")).unwrap();
    let before = call(port, "GET /rooms/general/messages");
    let (_new, port) =
        start_node("chat", &["--cluster-token", "same", "--restore", &back_up(&old)]);
    let after = call(port, "GET /rooms/general/messages");
    assert_eq!(after["messages"][0]["content"], "hello");
    assert_ne!(after["epoch"], before["epoch"]);
}
