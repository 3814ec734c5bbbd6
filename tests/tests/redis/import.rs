//! Data of a real Redis in our store: payloads in both directions, and `archipel import` while clients write.

use std::{
    io,
    process::{Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use harness::{Process, Signal, holds_for, wait_for, wait_until};
use kernel::Rng;
use serde_json::Value;

use crate::redis::{
    resp::{Connection, Reply, ok},
    servers::Server,
};

/// For each type, the command that reads a whole value.
const READS: [(&str, &[&str]); 6] = [
    ("string", &["get", "K"]),
    ("list", &["lrange", "K", "0", "-1"]),
    ("hash", &["hgetall", "K"]),
    ("set", &["smembers", "K"]),
    ("zset", &["zrange", "K", "0", "-1", "withscores"]),
    ("stream", &["xrange", "K", "-", "+"]),
];

fn texts(args: &[&str]) -> Vec<String> {
    args.iter().map(|arg| (*arg).to_owned()).collect()
}

/// A command that creates a key of one type, with up to thousands of items, in any encoding of Redis.
pub(super) fn random_key(rng: &mut Rng, number: usize) -> Vec<String> {
    let kind = number % 6;
    let name = format!("key{number}");
    let count = [1, 5, 100, 600, 3000][usize::try_from(rng.below(5)).unwrap()];
    let longest = [3, 20, 70, 300][usize::try_from(rng.below(4)).unwrap()];
    let only_numbers = rng.ratio(1, 3);
    let word = |rng: &mut Rng, index: usize| {
        if only_numbers {
            return (rng.next() as i64 >> rng.below(63)).to_string();
        }
        let length = usize::try_from(rng.below(longest)).unwrap();
        // Redis compresses what is repetitive.
        let letters = "abcdefghijklmnopqrstuvwxyz é\u{1f600}\r\n";
        let unit: String = letters.chars().cycle().skip(index % 26).take(1 + index % 5).collect();
        format!("{index}{}", unit.repeat(length))
    };
    let mut command = texts(match kind {
        0 => &["set", "K"],
        1 => &["rpush", "K"],
        2 => &["hset", "K"],
        3 => &["sadd", "K"],
        4 => &["zadd", "K"],
        _ => &["xadd", "K", "*"],
    });
    command[1] = name;
    for index in 0..if matches!(kind, 0 | 5) { 1 } else { count } {
        if kind == 4 {
            command.push(["-inf", "1.5", "0.1", "-3", "1e300"][index % 5].to_owned());
        }
        command.push(word(rng, index));
        if matches!(kind, 2 | 5) {
            command.push(word(rng, index + 1));
        }
    }
    command
}

pub(super) fn content(server: &mut Connection, key: &str) -> Reply {
    let kind = match server.execute(&["type", key]).unwrap() {
        Reply::Status(kind) => kind,
        other => panic!("{key}: {other:?}"),
    };
    let Some((_, read)) = READS.iter().find(|(name, _)| *name == kind) else {
        return Reply::Nothing;
    };
    let args: Vec<&str> = read.iter().map(|arg| if *arg == "K" { key } else { arg }).collect();
    match (kind.as_str(), server.execute(&args).unwrap()) {
        // The items of these types have no defined order.
        ("set", Reply::List(mut items)) => {
            items.sort();
            Reply::List(items)
        }
        ("hash", Reply::List(items)) => {
            let mut pairs: Vec<&[Reply]> = items.chunks(2).collect();
            pairs.sort();
            Reply::List(pairs.concat())
        }
        // Redis 7.0 writes 0.1 as 0.10000000000000001, later versions and ours write 0.1.
        ("zset", Reply::List(mut items)) => {
            for score in items.iter_mut().skip(1).step_by(2) {
                let Reply::Bulk(text) = score else { panic!("{key}: {score:?}") };
                *text = text.parse::<f64>().unwrap().to_string();
            }
            Reply::List(items)
        }
        (_, reply) => reply,
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn payloads_round_trip_between_redis_and_our_store() {
    let redis = Server::redis();
    let archipel = Server::archipel(1);
    let mut theirs = Connection::open(redis.ports[0]).unwrap();
    let mut ours = Connection::open(archipel.ports[0]).unwrap();
    let mut rng = Rng::new(1);
    for number in 0..180 {
        let command = random_key(&mut rng, number);
        let key = &command[1];
        let copy = format!("copy{number}");
        assert!(!matches!(theirs.execute(&command).unwrap(), Reply::Error(_)));
        if number % 6 == 5 {
            for _ in 0..rng.below(300) {
                let mut entry = random_key(&mut rng, number);
                entry.truncate(5);
                theirs.execute(&entry).unwrap();
            }
        }
        let payload = theirs.execute_raw(&["dump", key]).unwrap();
        let restore: [&[u8]; 4] = [b"restore", key.as_bytes(), b"0", &payload];
        assert_eq!(ours.execute(&restore).unwrap(), ok(), "{key}");
        assert!(content(&mut ours, key) == content(&mut theirs, key), "{key} differs in our store");
        let payload = ours.execute_raw(&["dump", key]).unwrap();
        let restore: [&[u8]; 4] = [b"restore", copy.as_bytes(), b"0", &payload];
        assert_eq!(theirs.execute(&restore).unwrap(), ok(), "{key}");
        assert!(
            content(&mut theirs, &copy) == content(&mut theirs, key),
            "{key} came back changed"
        );
    }
}

/// A client that writes to the source until it is told to switch.
struct Writer {
    has_switched: Arc<AtomicBool>,
    thread: thread::JoinHandle<i64>,
}

/// A script that writes several keys.
const SCRIPT: &str = "local n = redis.call('incr', KEYS[1]) redis.call('rpush', KEYS[2], n) \
                      redis.call('set', KEYS[3], n, 'px', 1000 + n % 7) return n";

impl Writer {
    fn start(port: u16) -> Self {
        let has_switched = Arc::new(AtomicBool::new(false));
        let stop = Arc::clone(&has_switched);
        let thread = thread::spawn(move || {
            let mut client = Connection::open(port).unwrap();
            let group = ["xgroup", "create", "stream", "readers", "0", "mkstream"];
            assert_eq!(client.execute(&group).unwrap(), ok());
            let mut round = 0_i64;
            while !stop.load(Ordering::Relaxed) {
                round += 1;
                let number = round.to_string();
                let account = format!("account{}", round % 5);
                for command in [
                    &["incr", "counter"][..],
                    &["lpush", "pushed", &number],
                    &["xadd", "stream", "*", "n", &number],
                    &[
                        "xreadgroup",
                        "group",
                        "readers",
                        "me",
                        "count",
                        "2",
                        "streams",
                        "stream",
                        ">",
                    ],
                    &["pfadd", "sketch", &number],
                    // These sessions live for a moment, and are extended again and again.
                    &["set", "session", &number, "px", "700"],
                    &["expire", "session", "1"],
                    &["setnx", "kept", "1"],
                    &["pexpire", "kept", "400"],
                    &["multi"],
                    &["decrby", "account0", "3"],
                    &["incrby", &account, "3"],
                    &["exec"],
                    &["eval", SCRIPT, "3", "scripted", "results", "recent"],
                    &["select", "5"],
                    &["incrbyfloat", "sum", "0.5"],
                    &["select", "0"],
                ] {
                    let reply = client.execute(command).unwrap();
                    assert!(!matches!(reply, Reply::Error(_)), "{command:?}: {reply:?}");
                }
                // Sleep: it paces the load, which leaves CPU time for the import.
                thread::sleep(Duration::from_millis(2));
            }
            round
        });
        Self { has_switched, thread }
    }

    /// Stops writing. Returns how many rounds the client has written.
    fn switch(self) -> i64 {
        self.has_switched.store(true, Ordering::Relaxed);
        self.thread.join().unwrap()
    }
}

pub(super) fn import(redis: &Server, archipel: &Server, options: &[&str]) -> Process {
    let mut import = import_command(redis.ports[0], archipel, options);
    Process::start(import.arg("--json").stdout(Stdio::piped()))
}

pub(super) fn import_command(source_port: u16, archipel: &Server, options: &[&str]) -> Command {
    let to: Vec<String> = archipel.ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    let mut import = harness::archipel();
    import.args(["import", "--from", &format!("redis://127.0.0.1:{source_port}")]);
    import.args(["--to", &to.join(",")]).args(options);
    import
}

/// Waits for the end of an import, and returns its summary, which is short enough for the pipe.
pub(super) fn summary(mut import: Process) -> (i32, Value) {
    let status = import.wait().code().unwrap_or(-1);
    let printed = io::read_to_string(import.take_stdout()).unwrap();
    (status, serde_json::from_str(&printed).expect(&printed))
}

/// The source's time of the last entry of the writer's stream, in milliseconds.
fn last_entry_ms(client: &mut Connection) -> Option<u64> {
    let reply = client.execute(&["xrevrange", "stream", "+", "-", "count", "1"]).unwrap();
    let Reply::List(entries) = reply else { panic!("{reply:?}") };
    let Reply::List(entry) = entries.first()? else { panic!("{entries:?}") };
    let Reply::Bulk(id) = &entry[0] else { panic!("{entry:?}") };
    id.split_once('-')?.0.parse().ok()
}

/// Waits until the writer's keys have expired, so that no key expires while an import compares both sides.
fn wait_for_expiry(source: &mut Connection) {
    wait_until("the writer's keys have expired", || {
        integer(source, &["exists", "session", "kept", "recent"]) == 0
    });
}

pub(super) fn integer(client: &mut Connection, args: &[&str]) -> i64 {
    match client.execute(args).unwrap() {
        Reply::Integer(number) => number,
        Reply::Bulk(text) => text.parse().unwrap(),
        other => panic!("{args:?}: {other:?}"),
    }
}

/// Asserts that our store contains everything that the client wrote in `rounds` rounds, exactly once.
fn assert_complete(client: &mut Connection, rounds: i64) {
    assert_eq!(client.execute(&["select", "0"]).unwrap(), ok());
    for (args, expected) in [
        (&["get", "counter"][..], rounds),
        (&["llen", "pushed"], rounds),
        (&["xlen", "stream"], rounds),
        (&["get", "scripted"], rounds),
        (&["llen", "results"], rounds),
    ] {
        assert_eq!(integer(client, args), expected, "{args:?}");
    }
    let accounts = (0..5).map(|number| integer(client, &["get", &format!("account{number}")]));
    assert_eq!(accounts.sum::<i64>(), 0);
    let Reply::List(pushed) = client.execute(&["lrange", "pushed", "0", "-1"]).unwrap() else {
        panic!("a list");
    };
    let expected = (1..=rounds).rev().map(|number| Reply::Bulk(number.to_string()));
    assert!(pushed.into_iter().eq(expected), "each item was copied once, in order");
    assert_eq!(client.execute(&["select", "5"]).unwrap(), ok());
    let Reply::Bulk(sum) = client.execute(&["get", "sum"]).unwrap() else { panic!("a number") };
    assert!((sum.parse::<f64>().unwrap() * 2.0 - rounds as f64).abs() < 0.1);
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn nothing_is_lost_or_duplicated_when_clients_switch() {
    let redis = Server::redis();
    let archipel = Server::archipel(3);
    let mut source = Connection::open(redis.ports[0]).unwrap();
    let mut rng = Rng::new(2);
    for number in 0..600 {
        source.execute(&random_key(&mut rng, number)).unwrap();
    }
    let library =
        "#!lua name=mine\nredis.register_function('mine', function(_, args) return args[1] end)";
    source.execute(&["function", "load", library]).unwrap();
    // A collection that is copied in parts.
    for first in (0..40_000).step_by(1000) {
        let mut push = texts(&["rpush", "large"]);
        push.extend((first..first + 1000).map(|number: u32| format!("{number:0100}")));
        source.execute(&push).unwrap();
    }
    let writer = Writer::start(redis.ports[0]);
    // As with the default settings, the source sends empty lines while it waits for more replicas.
    assert_eq!(source.execute(&["config", "set", "repl-diskless-sync-delay", "2"]).unwrap(), ok());
    let import = import(&redis, &archipel, &[]);
    let mut target = archipel.open(0);
    wait_until("keys are copied", || integer(&mut target, &["llen", "results"]) >= 500);
    // Keys whose expiry is constantly extended must not expire during the import. The source itself deletes them if the
    // client is slow.
    let begin_ms = wait_for("the source has an entry", || last_entry_ms(&mut source));
    wait_until("the changes of two more seconds are copied", || {
        last_entry_ms(&mut target) >= Some(begin_ms + 2000)
    });
    wait_until("keys that live for a second are copied", || {
        integer(&mut target, &["exists", "session", "kept"]) == 2
    });
    let rounds = writer.switch();
    wait_for_expiry(&mut source);
    wait_until("the last round is copied", || integer(&mut target, &["llen", "results"]) >= rounds);
    import.signal(Signal::INT);
    let (status, summary) = summary(import);
    assert_eq!(
        (status, &summary["skipped"], &summary["different"]),
        (0, &0.into(), &0.into()),
        "{summary}"
    );
    assert_complete(&mut target, rounds);
    assert_eq!(target.execute(&["select", "0"]).unwrap(), ok());
    assert_eq!(integer(&mut target, &["llen", "large"]), 40_000);
    assert_eq!(target.execute(&["fcall", "mine", "0", "x"]).unwrap(), Reply::Bulk("x".to_owned()));
    for number in 0..600 {
        let key = format!("key{number}");
        assert!(content(&mut target, &key) == content(&mut source, &key), "{key} differs");
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn an_interrupted_import_resumes_where_it_stopped() {
    let redis = Server::redis();
    let archipel = Server::archipel(1);
    // By default the source's backlog holds about a second of these changes, and the import may lag further behind.
    let backlog = ["config", "set", "repl-backlog-size", "1gb"];
    assert_eq!(Connection::open(redis.ports[0]).unwrap().execute(&backlog).unwrap(), ok());
    let writer = Writer::start(redis.ports[0]);
    let port = archipel.ports[0];
    let length = || {
        let mut target = Connection::open(port).unwrap();
        match target.execute(&["llen", "results"]).unwrap() {
            Reply::Integer(length) => length,
            other => panic!("{other:?}"),
        }
    };
    for _ in 0..3 {
        let mut import = import(&redis, &archipel, &[]);
        // The first import makes a full copy of the existing data, and cannot be resumed until that copy is complete.
        wait_until("keys are copied", || length() > 0);
        let before = length();
        wait_until("changes are copied", || length() > before + 200);
        import.kill();
    }
    let rounds = writer.switch();
    wait_for_expiry(&mut redis.open(0));
    let (status, summary) = summary(import(&redis, &archipel, &["--until-idle", "1"]));
    assert_eq!((status, &summary["different"]), (0, &0.into()), "{summary}");
    assert_eq!(summary["keys"], 0, "no key was copied again");
    assert_complete(&mut Connection::open(port).unwrap(), rounds);
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn an_import_until_idle_continues_while_the_source_changes() {
    let redis = Server::redis();
    let archipel = Server::archipel(1);
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    let mut import = import(&redis, &archipel, &["--until-idle", "2"]);
    let mut written_at = Instant::now();
    let mut was_idle = false;
    let mut count = 0;
    holds_for(Duration::from_secs(4), "the import continues", || {
        let has_ended = import.exit_status().is_some();
        count = integer(&mut source, &["incr", "count"]);
        // On a busy machine this client may itself pause for long enough to make the source look idle.
        was_idle |= written_at.elapsed() > Duration::from_secs(1);
        written_at = Instant::now();
        !has_ended || was_idle
    });
    let (status, summary) = summary(import);
    assert!(
        was_idle || status == 0 && integer(&mut target, &["get", "count"]) == count,
        "{summary}"
    );
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_store_with_keys_is_not_overwritten() {
    let redis = Server::redis();
    let archipel = Server::archipel(1);
    let mut source = Connection::open(redis.ports[0]).unwrap();
    let mut target = Connection::open(archipel.ports[0]).unwrap();
    source.execute(&["set", "both", "new"]).unwrap();
    target.execute(&["mset", "both", "old", "mine", "1"]).unwrap();
    let (status, refused) = summary(import(&redis, &archipel, &["--once"]));
    assert_eq!(status, 2);
    assert!(refused["error"].as_str().unwrap().contains("already has 2 keys"), "{refused}");
    let (status, tried) = summary(import(&redis, &archipel, &["--dry-run"]));
    assert_eq!((status, &tried["keys"]), (0, &1.into()));
    assert_eq!(target.execute(&["get", "both"]).unwrap(), Reply::Bulk("old".to_owned()));
    // Keys that exist only in our store are reported.
    let (status, replaced) =
        summary(import(&redis, &archipel, &["--once", "--existing", "replace"]));
    assert_eq!((status, &replaced["different"]), (1, &1.into()), "{replaced}");
    assert_eq!(replaced["differentKeys"][0]["key"], "mine");
    assert_eq!(
        target.execute(&["mget", "both", "mine"]).unwrap(),
        Reply::List(vec![Reply::Bulk("new".to_owned()), Reply::Bulk("1".to_owned()),])
    );
    let (status, _) = summary(import(&redis, &archipel, &["--once", "--existing", "delete"]));
    assert_eq!((status, integer(&mut target, &["dbsize"])), (0, 1));
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_source_that_does_not_list_its_keys_is_not_mistaken_for_empty() {
    let redis = Server::redis();
    let archipel = Server::archipel(1);
    let mut source = Connection::open(redis.ports[0]).unwrap();
    for command in [
        &["set", "key", "1"][..],
        &["config", "set", "notify-keyspace-events", "AE"],
        &["acl", "setuser", "default", "-scan"],
    ] {
        assert_eq!(source.execute(command).unwrap(), ok());
    }
    for method in ["scan", "replica"] {
        let options = ["--once", "--existing", "replace", "--method", method];
        let (status, refused) = summary(import(&redis, &archipel, &options));
        let error = refused["error"].as_str().unwrap_or_default();
        assert!(status != 0 && error.contains("refuses to list its keys"), "{refused}");
    }
}
