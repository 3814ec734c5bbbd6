//! `DUMP` and `RESTORE`: a value survives the round trip, and a damaged payload changes nothing.

use kernel::{Bytes, FormatVersion, Rng};
use store::RespItem;

use crate::replica::{Replica, parse_command};

/// Commands that read a whole value, for keys of each type, both small and with thousands of items.
const READS: [&str; 13] = [
    "get text",
    "get long",
    "lrange list 0 -1",
    "lrange items 0 -1",
    "hgetall hash",
    "hgetall fields",
    "smembers set",
    "smembers members",
    "zrange sorted 0 -1 withscores",
    "zrange scores 0 -1 withscores",
    "xrange stream - +",
    "xrange entries - +",
    "xinfo stream entries full count 0",
];

fn filled() -> Replica {
    let mut replica = Replica::new(FormatVersion::LATEST);
    let mut rng = Rng::new(7);
    for command in [
        "set text 12",
        "rpush list a -5 70000 b",
        "hset hash f v",
        "sadd set 1 2 300",
        "zadd sorted -inf a 1.5 b inf c",
        "xadd stream 5-1 a 1 b 2",
        "xadd stream 5-2 a 1 c 2",
        "setrange long 200000 end",
    ] {
        assert!(!replica.run(command).starts_with('-'), "{command}");
    }
    for number in 0..3000 {
        let value = "x".repeat(usize::try_from(rng.below(200)).expect("it is small"));
        replica.run(&format!("rpush items {value}{number}"));
        replica.run(&format!("hset fields f{number} {value}"));
        replica.run(&format!("sadd members {value}{number}"));
        replica.run(&format!("zadd scores {} m{number}", rng.below(100)));
        replica.run(&format!("xadd entries {}-{number} f{} {value}", 1 + number / 5, number % 3));
    }
    replica.run("xdel entries 3-12 4-15");
    for command in [
        "xgroup create entries workers 20-0",
        "xgroup create entries idle 0",
        "xreadgroup group idle done count 1 streams entries >",
        "xack entries idle 1-0",
        "xreadgroup group workers ann count 700 streams entries >",
        "xreadgroup group workers bob count 900 streams entries >",
        "xack entries workers 22-107 30-146",
    ] {
        assert!(!replica.run(command).starts_with('-'), "{command}");
    }
    replica
}

fn key_of(read: &str) -> &str {
    let mut words = read.split(' ').skip(1);
    words
        .find(|word| *word != "stream" || read == "xrange stream - +")
        .expect("each read has a key")
}

fn dump(replica: &Replica, key: &str) -> Bytes {
    let reply = replica.run_read_only(&format!("dump {key}"));
    match RespItem::next(&mut &reply[..]) {
        RespItem::Bytes(payload) => Bytes::copy_from_slice(payload),
        other => panic!("{key}: {other:?}"),
    }
}

fn restore(replica: &mut Replica, key: &str, payload: &Bytes, options: &str) -> String {
    let mut command = parse_command(&format!("restore {key} 0 payload{options}"));
    command.0[3] = payload.clone();
    String::from_utf8_lossy(&replica.run_all(vec![command])).into_owned()
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_restored_value_equals_the_dumped_value() {
    let source = filled();
    let mut target = Replica::new(FormatVersion::LATEST);
    for read in READS {
        let key = key_of(read);
        let payload = dump(&source, key);
        assert_eq!(restore(&mut target, key, &payload, " replace"), "+OK\r\n");
        assert!(target.run_read_only(read) == source.run_read_only(read), "{key} differs");
        assert_eq!(dump(&target, key), payload);
        assert!(restore(&mut target, key, &payload, "").starts_with("-BUSYKEY"));
        assert_eq!(restore(&mut target, key, &payload, " replace freq 3"), "+OK\r\n");
    }
    // Restored trees can be changed further.
    for change in [
        "lpop items 500",
        "hdel fields f7",
        "zremrangebyrank scores 5 900",
        "xtrim entries maxlen 9",
    ] {
        assert!(!target.run(change).starts_with('-'), "{change}");
    }
    assert_eq!(target.run("xadd entries 1-1 a b").split(' ').next(), Some("-ERR"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_damaged_payload_changes_nothing() {
    let source = filled();
    let mut target = Replica::new(FormatVersion::LATEST);
    target.run("set key before");
    for read in READS {
        let payload = dump(&source, key_of(read));
        let step = (payload.len() / 20).max(1);
        for end in (0..payload.len()).step_by(step) {
            let reply = restore(&mut target, "key", &payload.slice(..end), " replace");
            assert_eq!(reply, "-ERR DUMP payload version or checksum are wrong\r\n");
            let mut flipped = payload.to_vec();
            flipped[end] ^= 1 << (end % 8);
            let reply = restore(&mut target, "key", &flipped.into(), " replace");
            assert_eq!(reply, "-ERR DUMP payload version or checksum are wrong\r\n");
            // The content is validated even if the checksum is correct.
            if let Some(content) = payload.len().checked_sub(10).filter(|length| end < *length) {
                let cut = rdb::seal(payload[..end.min(content)].to_vec());
                let reply = restore(&mut target, "key", &cut.into(), " replace");
                assert_eq!(reply, "-ERR Bad data format\r\n");
            }
        }
    }
    assert_eq!(target.run("get key"), "$6\r\nbefore\r\n");
    // The same member twice, and a set without members.
    for content in ["\x02\x02\x01a\x01a", "\x02\x00", "\x05\x01\x01a\0\0\0\0\0\0\u{f8}\u{7f}"] {
        let payload = rdb::seal(content.chars().map(|byte| byte as u8).collect());
        let reply = restore(&mut target, "key", &payload.into(), " replace");
        assert_eq!(reply, "-ERR Bad data format\r\n", "{content:?}");
    }
}

#[test]
fn a_restored_key_expires() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.run("set text 1");
    let payload = dump(&replica, "text");
    let restore = |replica: &mut Replica, key: &str, ttl: u64, options: &str| {
        let mut command = parse_command(&format!("restore {key} {ttl} payload{options}"));
        command.0[3] = payload.clone();
        String::from_utf8_lossy(&replica.run_all(vec![command])).into_owned()
    };
    let wall_ms = replica.wall_ms();
    assert_eq!(restore(&mut replica, "relative", 5000, ""), "+OK\r\n");
    assert_eq!(restore(&mut replica, "absolute", wall_ms + 5000, " absttl"), "+OK\r\n");
    assert_eq!(restore(&mut replica, "past", 5000, " absttl"), "+OK\r\n");
    assert_eq!(restore(&mut replica, "text", 5000, " absttl replace"), "+OK\r\n");
    assert_eq!(replica.run("exists relative absolute past text"), ":2\r\n");
    assert_eq!(replica.run("pttl relative"), ":5000\r\n");
    assert_eq!(replica.run("pexpiretime absolute"), format!(":{}\r\n", wall_ms + 5000));
    replica.wait_ms(5001);
    assert_eq!(replica.run("dbsize"), ":0\r\n");
}

#[test]
fn an_import_keeps_keys_whose_date_may_still_change() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    assert_eq!(replica.run("importing"), "*-1\r\n");
    assert_eq!(replica.run("importing 60 here"), "+OK\r\n");
    let soon = replica.wall_ms() + 1000;
    replica.run(&format!("set session 1 pxat {soon}"));
    replica.run(&format!("set other 1 pxat {soon}"));
    replica.wait_ms(30_000);
    assert_eq!(replica.run("importing"), "*2\r\n:30\r\n$4\r\nhere\r\n");
    assert_eq!(replica.run(&format!("pexpireat session {}", soon + 100_000)), ":1\r\n");
    assert_eq!(replica.run("dbsize"), ":2\r\n");
    assert_eq!(replica.run("importing 0"), "+OK\r\n");
    assert_eq!(replica.run("exists session other"), ":1\r\n");
    // An abandoned import ends by itself.
    replica.run("importing 60 here");
    replica.wait_ms(61_000);
    assert_eq!(replica.run("importing"), "*-1\r\n");
    replica.wait_ms(61_000);
    assert_eq!(replica.run("dbsize"), ":0\r\n");
}

#[test]
fn an_import_keeps_the_times_of_a_source_whose_clock_is_ahead() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.run("xadd stream 1-1 a 1");
    replica.run("xgroup create stream group 0");
    let ahead = replica.wall_ms() + 500;
    let claim = |replica: &mut Replica| {
        replica.run(&format!("xclaim stream group me 0 1-1 time {ahead} force"));
        replica.run("xinfo stream stream full").contains(&format!(":{ahead}\r\n"))
    };
    assert!(!claim(&mut replica), "as in Redis, a time in the future means now");
    replica.run("importing 60 here");
    assert!(claim(&mut replica));
}

#[test]
fn dump_and_restore_are_unavailable_while_some_members_run_an_older_version() {
    let mut replica = Replica::new(FormatVersion(6));
    replica.run("set key 1");
    for command in ["dump key", "restore other 0 x", "importing", "function list", "fcall f 0"] {
        assert!(replica.run(command).starts_with("-ERR unknown command"), "{command}");
    }
}
