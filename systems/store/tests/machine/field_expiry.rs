//! Fields of hashes that expire.

use std::{collections::BTreeMap, time::Duration};

use kernel::{Bytes, FormatVersion, Rng};
use store::{Command, Eviction, Invalidations, PubSubMessage, Setting, model::ModelReply};

use crate::replica::{Replica, parse_command, to_model_reply};

const START_MS: u64 = 1_800_000_000_000;

fn start() -> Replica {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.apply(&Command::Clock { wall_ms: START_MS });
    replica
}

/// Lets time pass, and applies one entry.
fn advance(replica: &mut Replica, ms: u64) {
    replica.now = replica.now.after(Duration::from_millis(ms));
    replica.run("ping");
}

/// `FIELDS` with these numbers as names, each followed by `suffix`.
fn fields(numbers: std::ops::Range<u64>, suffix: &str) -> String {
    let names: Vec<_> = numbers.map(|number| format!("{number}{suffix}")).collect();
    format!("fields {} {}", names.len(), names.join(" "))
}

fn sorted_numbers(reply: &[u8]) -> Vec<u64> {
    let ModelReply::List(items) = to_model_reply(reply) else { panic!("{reply:?}") };
    let mut numbers: Vec<u64> =
        items.iter().map(|item| String::from_utf8_lossy(item).parse().expect("a number")).collect();
    numbers.sort_unstable();
    numbers
}

/// The deadline of each field; `u64::MAX` for none.
type Deadlines = BTreeMap<u64, u64>;

fn change_fields(
    replica: &mut Replica,
    rng: &mut Rng,
    key: usize,
    hash: &mut Deadlines,
    now_ms: u64,
) {
    let first = rng.below(500);
    let ms = 1 + rng.below(60);
    let range = first..first + 1 + rng.below(300);
    let deadline = now_ms + ms;
    let names = fields(range.clone(), "");
    let pairs = fields(range.clone(), " v");
    let (request, new) = match rng.below(8) {
        0 => (format!("hsetex {key} px {ms} {pairs}"), Some(deadline)),
        1 => (format!("hsetex {key} pxat {deadline} {pairs}"), Some(deadline)),
        2 => (format!("hsetex {key} keepttl {pairs}"), None),
        3 => {
            (format!("hset {key} {}", pairs.splitn(3, ' ').last().expect("a part")), Some(u64::MAX))
        }
        4 => (format!("hpexpire {key} {ms} {names}"), Some(deadline)),
        5 => (format!("hgetex {key} pxat {deadline} {names}"), Some(deadline)),
        6 => (format!("hpersist {key} {names}"), Some(u64::MAX)),
        _ => (format!("hgetdel {key} {names}"), Some(0)),
    };
    replica.run(&request);
    for field in range {
        if request.starts_with("hset") || hash.contains_key(&field) {
            let old = hash.entry(field).or_insert(u64::MAX);
            *old = new.unwrap_or(*old);
        }
    }
}

/// Copies or moves the hash 0 or 1 to the other key.
fn transfer(replica: &mut Replica, rng: &mut Rng, from: usize, model: &mut [Deadlines; 2]) {
    let to = 1 - from;
    model[to] = model[from].clone();
    match rng.below(4) {
        0 => _ = replica.run(&format!("copy {from} {to} replace")),
        1 => {
            let dump = replica.run_read_only(&format!("dump {from}"));
            let ModelReply::Bytes(payload) = to_model_reply(&dump) else { panic!("{dump:?}") };
            let mut restore = parse_command(&format!("restore {to} 0 payload replace"));
            restore.0[3] = payload.into();
            assert_eq!(replica.run_all(vec![restore]), "+OK\r\n");
        }
        choice => {
            replica.run(&format!("rename {from} {to}"));
            model[from].clear();
            if choice == 2 {
                replica.run(&format!("move {to} 1"));
                replica.run("swapdb 0 1");
            }
        }
    }
}

#[test]
fn random_commands_see_exactly_the_fields_that_have_not_expired() {
    let replica = &mut start();
    let rng = &mut Rng::new(1);
    let mut model = [Deadlines::new(), Deadlines::new()];
    let mut now_ms = START_MS;
    for _ in 0..400 {
        let key = usize::from(rng.ratio(1, 2));
        match rng.below(12) {
            0 => _ = replica.run_ticks(),
            1 | 2 if !model[key].is_empty() => transfer(replica, rng, key, &mut model),
            _ => change_fields(replica, rng, key, &mut model[key], now_ms),
        }
        let ms = rng.below(15);
        now_ms += ms;
        advance(replica, ms);
        replica.check();
        for (key, hash) in model.iter_mut().enumerate() {
            hash.retain(|_, deadline| *deadline > now_ms);
            let read =
                |request: &str| replica.run_read_only(&request.replace('K', &key.to_string()));
            let names: Vec<u64> = hash.keys().copied().collect();
            assert_eq!(sorted_numbers(&read("hkeys K")), names);
            assert_eq!(sorted_numbers(&read("hrandfield K 9999")), names);
            assert_eq!(sorted_numbers(&read("hscan K 0 count 9999 novalues"))[1..], names);
            assert_eq!(read("hlen K"), format!(":{}\r\n", names.len()));
            assert_eq!(read("exists K"), format!(":{}\r\n", names.len().min(1)));
            let field = rng.below(800);
            let deadline = hash.get(&field).map_or(-2, |ms| ms.cast_signed());
            assert_eq!(
                read(&format!("hpexpiretime K fields 1 {field}")),
                format!("*1\r\n:{deadline}\r\n")
            );
        }
    }
}

#[test]
fn an_entry_deletes_only_a_few_expired_fields_but_watch_detects_the_rest() {
    let replica = &mut start();
    let deleted =
        |replica: &Replica| store::store_info(&replica.read_view()).unwrap().expired_fields;
    replica.run(&format!("hsetex large px 5 {}", fields(0..5000, " v")));
    for request in ["hset large stays v", "hset small stays v", "hsetex small px 6 fields 1 a v"] {
        replica.run(request);
    }
    let watched = store::watch_keys(&replica.read_view(), 0, &["small".into()]).unwrap();
    advance(replica, 10);
    assert!((1..100).contains(&deleted(replica)));
    assert_eq!(replica.run_read_only("hlen large"), ":1\r\n");
    assert_eq!(replica.exec(&watched, &["ping"]), "*-1\r\n", "its timer has not fired yet");
    assert!(replica.run_ticks() >= 4);
    assert_eq!((deleted(replica), replica.deadline()), (5001, None));
}

#[test]
fn subscribers_and_caches_are_notified_of_expired_fields_only_after_an_import_ends() {
    let replica = &mut start();
    replica.run("hsetex h px 5 fields 1 a v");
    let messages = replica.subscribe();
    replica.run("importing 9");
    replica.apply(&Command::Track);
    replica.apply(&Command::Configure(Setting::Events(
        PubSubMessage::parse_event_classes(b"KA").unwrap(),
    )));
    advance(replica, 10);
    assert_eq!(replica.run("hlen h"), ":1\r\n");
    replica.run("importing 0");
    replica.run_ticks();
    assert_eq!(messages.payloads(), ["hexpired", "del"]);
    let (changes, _) = Invalidations::since(&replica.read_view(), 0).unwrap().unwrap();
    assert_eq!(changes[0].keys, [(0, Bytes::from("h"))]);
}

#[test]
fn field_timers_are_deleted_with_their_key() {
    for keys in [3, 600] {
        for request in ["flushall", "swapdb 0 1", "del 1", "set 1 v px 1", "pexpire 1 1", "evict"] {
            let replica = &mut start();
            replica.run_all(
                (0..keys)
                    .map(|key| parse_command(&format!("hsetex {key} px 5 fields 1 a v")))
                    .collect(),
            );
            if request == "evict" {
                replica.apply(&Command::Configure(Setting::Eviction(Eviction::AnyRandom)));
                replica.apply(&Command::Configure(Setting::MemoryBytesMax(1)));
            } else {
                replica.run(request);
            }
            replica.check();
            advance(replica, 10);
            replica.run_ticks();
            replica.check();
            let left: u64 = store::store_info(&replica.read_view()).unwrap().keys.iter().sum();
            assert_eq!((left, replica.deadline()), (0, None), "{request}");
        }
    }
}
