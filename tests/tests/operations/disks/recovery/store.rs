//! The Redis-compatible store, in which a short command can write more than the disk can hold.

use std::thread;

use harness::wait_until;

use super::{DiskFull, Trial, VALUE_BYTES, Workload, check, check_with, filler, recover};
use crate::redis::resp::Reply;

/// A script that writes a given number of keys with values of a given size.
const SCRIPT: &str =
    "for i=1,ARGV[1] do redis.call('SET',ARGV[3]..':'..i,string.rep('x',ARGV[2])) end";

struct Store;

fn execute(trial: &Trial, args: &[&str]) -> Result<Reply, DiskFull> {
    match trial.node.redis(0).execute(args).unwrap() {
        Reply::Error(error) if error.starts_with("MISCONF") => Err(DiskFull),
        Reply::Error(error) => panic!("{}: {error}", args[0]),
        reply => Ok(reply),
    }
}

fn execute_line(trial: &Trial, line: &str) -> Result<Reply, DiskFull> {
    execute(trial, &line.split_ascii_whitespace().collect::<Vec<_>>())
}

impl Workload for Store {
    const SYSTEM: &str = "store";
    const STEPS_PER_KILL: u64 = 60;

    fn new(_: &mut Trial) -> Self {
        Self
    }

    fn step(&mut self, trial: &mut Trial) -> Result<(), DiskFull> {
        let id = trial.next_id();
        let bytes = trial.size(8000);
        let count = (1_000_000 / bytes).min(2000);
        let value = filler(bytes);
        let items = |before: &str, after: &str| {
            (0..count)
                .map(|item| format!("{before}{id}:{item}{after}"))
                .collect::<Vec<_>>()
                .join(" ")
        };
        let source = *trial.rng.pick(&["list", "hash", "set", "sorted", "stream"]).unwrap();
        let line = match trial.rng.below(24) {
            0..4 => format!("MSET {}", items("key", &format!(" {value}"))),
            4..6 => format!("MSET {}", items(&value, " 1")),
            6..12 => format!("RPUSH list {}", items("", &value)),
            12..14 => format!("HSET hash {}", items("", &format!(" {value}"))),
            14 => format!("SADD set {}", items("", &value)),
            15 => format!("ZADD sorted {}", items("1 ", &value)),
            16 => format!("XADD stream * {}", items("field ", &value)),
            17 | 18 => format!("COPY {source} result{id}"),
            19 => format!("ZUNIONSTORE result{id} 2 set sorted"),
            20 => format!("SETRANGE result{id} {} x", trial.size(60_000_000)),
            21 => format!("EXPIRE {source} 100000"),
            22 => format!("LTRIM list {count} -1"),
            _ => {
                let [count, bytes, id] =
                    [count * trial.size(20), bytes, id].map(|number| number.to_string());
                return execute(trial, &["EVAL", SCRIPT, "0", &count, &bytes, &id]).map(drop);
            }
        };
        execute_line(trial, &line).map(drop)
    }

    fn delete_all(&mut self, trial: &mut Trial) {
        trial.when_accepted("the deletion", |trial| execute_line(trial, "FLUSHALL"));
    }

    fn write(&mut self, trial: &mut Trial) -> Result<u64, DiskFull> {
        let key = format!("new{}", trial.next_id());
        execute(trial, &["SET", &key, &filler(VALUE_BYTES)]).map(|_| VALUE_BYTES)
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn deleting_recovers_from_a_full_disk() {
    check::<Store>();
}

/// Such a node postpones its merges while the disk has room, so replaced values take more space.
#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn deleting_recovers_from_a_full_disk_with_the_data_in_memory() {
    check_with::<Store>(&["--memory-mib", "512"]);
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_result_that_does_not_fit_is_refused() {
    let mut trial = Trial::start(Store::SYSTEM, 1);
    let item = filler(VALUE_BYTES);
    for _ in 0..1400 {
        execute(&trial, &["RPUSH", "list", &item]).unwrap();
    }
    let script = ["EVAL", SCRIPT, "0", "1000", "64000", "result"];
    for _ in 0..2 {
        for line in ["COPY list copy", "SORT list BY none STORE copy", "SETRANGE copy 60000000 x"] {
            assert!(execute_line(&trial, line).is_err(), "{line}");
        }
        assert!(execute(&trial, &script).is_err());
        assert_eq!(execute_line(&trial, "DBSIZE").unwrap(), Reply::Integer(1));
        execute_line(&trial, "RPUSH list more").unwrap();
        trial.node.restart();
    }
    execute_line(&trial, "LTRIM list 0 199").unwrap();
    trial.when_accepted("a copy that fits", |trial| execute_line(trial, "COPY list copy"));
    assert_eq!(execute_line(&trial, "LLEN copy").unwrap(), Reply::Integer(200));
    recover(&mut trial, &mut Store);
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn results_that_fit_one_by_one_do_not_exceed_the_disk_together() {
    let trial = &Trial::start(Store::SYSTEM, 1);
    let write = |id| execute_line(trial, &format!("SETRANGE result{id} 20000000 x")).is_ok();
    let accepted = thread::scope(|scope| {
        let clients = Vec::from_iter((0..12).map(|id| scope.spawn(move || write(id))));
        clients.into_iter().map(|client| u64::from(client.join().unwrap())).sum::<u64>()
    });
    assert!(accepted < 8, "{accepted} results of 20 MB were accepted");
    trial.wait_until_flushed();
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn small_keys_that_need_a_page_each_can_be_deleted() {
    let mut trial = Trial::start(Store::SYSTEM, 1);
    for batch in 0..140 {
        execute(&trial, &["EVAL", SCRIPT, "0", "200", "4000", &batch.to_string()]).unwrap();
    }
    let script = ["EVAL", SCRIPT, "0", "60000", "100", "small"];
    trial.when_accepted("the small keys", |trial| execute(trial, &script));
    wait_until("growth is refused", || trial.room_bytes() == 0);
    trial.node.restart();
    assert_eq!(execute_line(&trial, "DBSIZE").unwrap(), Reply::Integer(88_000));
    recover(&mut trial, &mut Store);
}
