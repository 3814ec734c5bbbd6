//! Long requests and replies wait for memory, and are refused only if they can never fit.

use std::{thread, time::Duration};

use harness::holds_for;

use crate::{
    operations::limits::memory::peak_kib,
    redis::{
        resp::{Connection, Reply, encode, ok},
        servers::Server,
    },
};

const VALUE_BYTES: usize = 1_000_000;

/// The default of `--request-timeout`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// Starts a node with the least memory, and stores the key `a`.
fn start() -> Server {
    let server =
        Server::archipel_with(1, &["--memory-mib", "256", "--client-timeout-ms", "3600000"]);
    assert_eq!(server.open(0).execute(&["set", "a", &"x".repeat(VALUE_BYTES)]).unwrap(), ok());
    server
}

/// An `MGET` whose reply has this many megabytes.
fn mget(megabytes: usize) -> Vec<u8> {
    encode(&[vec!["mget"], vec!["a"; megabytes]].concat())
}

#[track_caller]
fn read_values(client: &mut Connection, count: usize) {
    let reply = client.read().unwrap();
    let is_whole = |value: &Reply| matches!(value, Reply::Bulk(text) if text.len() == VALUE_BYTES);
    let has_all = |values: &[Reply]| values.len() == count && values.iter().all(is_whole);
    assert!(
        matches!(&reply, Reply::List(values) if has_all(values)),
        "{:.200}",
        format!("{reply:?}")
    );
}

/// Makes a client hold the memory of a long reply, which it has not read.
fn hold_reply(server: &Server, megabytes: usize) -> Connection {
    let mut client = server.open(0);
    client.send_raw(&[encode(&["incr", "holders"]), mget(megabytes)].concat()).unwrap();
    assert!(matches!(client.read().unwrap(), Reply::Integer(_)));
    client
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn clients_that_each_read_a_quarter_of_the_memory_are_all_served_within_it() {
    let mut server = start();
    thread::scope(|scope| {
        for mut client in [(); 6].map(|()| server.open(0)) {
            scope.spawn(move || {
                client.send_raw(&mget(60)).unwrap();
                read_values(&mut client, 60);
            });
        }
    });
    let peak_mib = peak_kib(server.cluster()) >> 10;
    assert!(peak_mib <= 256, "{peak_mib} MiB at the peak");
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn long_reads_and_writes_wait_beyond_the_request_timeout_while_short_ones_are_served() {
    let server = start();
    let holders = [(); 2].map(|()| hold_reply(&server, 40));
    let mut reader = server.open(0);
    let mut writer = server.open(0);
    reader.send_raw(&mget(20)).unwrap();
    writer.send_raw(&[encode(&["incr", "holders"]), mget(20)].concat()).unwrap();
    thread::scope(|scope| {
        let reading = scope.spawn(|| read_values(&mut reader, 20));
        let writing = scope.spawn(|| {
            assert_eq!(writer.read().unwrap(), Reply::Integer(3));
            read_values(&mut writer, 20);
        });
        holds_for(2 * REQUEST_TIMEOUT, "both wait", || {
            !reading.is_finished() && !writing.is_finished()
        });
        let mut other = server.open(0);
        assert_eq!(other.execute(&["set", "b", "1"]).unwrap(), ok());
        other.send_raw(&mget(1)).unwrap();
        read_values(&mut other, 1);
        drop(holders);
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn a_reply_that_is_switched_off_or_precedes_a_wait_does_not_keep_its_memory() {
    let server = start();
    let mut muted = server.open(0);
    let skip = encode(&["client", "reply", "off"]);
    muted.send_raw(&[skip, mget(20), encode(&["client", "setname", "muted"])].concat()).unwrap();
    let mut client = server.open(0);
    harness::wait_until("the muted read has run", || {
        let list = client.execute(&["client", "list"]).unwrap();
        matches!(list, Reply::Bulk(text) if text.contains("name=muted"))
    });
    let mut waiting = server.open(0);
    waiting.send_raw(&[mget(20), encode(&["wait", "5", "0"])].concat()).unwrap();
    read_values(&mut waiting, 20);
    client.send_raw(&mget(20)).unwrap();
    read_values(&mut client, 20);
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn what_can_never_fit_is_refused_without_waiting() {
    let server = start();
    let _holder = hold_reply(&server, 40);
    let is_refusal = |reply: &Reply| {
        let Reply::Error(text) = reply else { return false };
        text.starts_with("OOM") && text.contains("is longer than")
    };
    let mut client = server.open(0);
    client.send_raw(&mget(70)).unwrap();
    assert!(is_refusal(&client.read().unwrap()));

    let value = "x".repeat(VALUE_BYTES);
    let request = [vec!["rpush", "list"], vec![value.as_str(); 150]].concat();
    let reply = client.execute(&request).unwrap();
    assert!(is_refusal(&reply), "{reply:?}");
    assert_eq!(server.open(0).execute(&["exists", "list"]).unwrap(), Reply::Integer(0));
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn a_long_value_is_read_over_http_unless_its_json_can_never_fit() {
    let mut server = start();
    // Each of these zeros takes six bytes in JSON.
    server.open(0).execute(&["setrange", "zeros", "6000000", "x"]).unwrap();
    let mut client = server.cluster().client(0);
    let response = client.get("/key/a").unwrap();
    assert_eq!(response.json()["value"].as_str().map(str::len), Some(VALUE_BYTES));
    let response = client.get("/key/zeros").unwrap();
    assert_eq!(response.status, 409);
    assert!(response.json()["error"].as_str().unwrap().contains("--memory-mib"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn the_longest_value_is_stored_with_512_mib_and_refused_with_less() {
    let small = start();
    let reply = small.open(0).execute(&["set", "long", &"x".repeat(64 << 20)]).unwrap();
    assert!(matches!(&reply, Reply::Error(text) if text.contains("the 32 MiB")), "{reply:?}");

    let server = Server::archipel_with(1, &["--memory-mib", "512"]);
    let mut client = server.open(0);
    for letter in ["x", "y"] {
        assert_eq!(client.execute(&["set", "long", &letter.repeat(64 << 20)]).unwrap(), ok());
    }
    assert_eq!(client.execute(&["strlen", "long"]).unwrap(), Reply::Integer(64 << 20));
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn a_script_that_exceeds_the_memory_of_one_member_is_stopped_on_all() {
    const SCRIPT: &str = "redis.call('incr', 'runs') local t = {} \
                          for i = 1, 50 do t[i] = string.rep('x', 1e6) .. i end return #t";
    let mut server = Server::archipel_with(3, &[]);
    assert_eq!(server.open(0).execute(&["eval", SCRIPT, "0"]).unwrap(), Reply::Integer(50));

    server.cluster().nodes[2].options.extend(["--memory-mib".to_owned(), "256".to_owned()]);
    server.restart_with(2, harness::program());
    // The small node's very first write must already be limited.
    for node in [2, 0, 1] {
        let reply = server.open(node).execute(&["eval", SCRIPT, "0"]).unwrap();
        assert!(
            matches!(&reply, Reply::Error(text) if text.contains("too much memory")),
            "{reply:?}"
        );
    }
    for node in 0..3 {
        assert_eq!(server.open(node).execute(&["get", "runs"]).unwrap(), Reply::Bulk("1".into()));
    }
}
