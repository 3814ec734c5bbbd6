//! When the memory is full, a transaction is executed completely or not at all, and so is a script.

use kernel::FormatVersion;
use store::{Batch, Command, Eviction, Setting};

use crate::replica::{Replica, parse_command, parse_commands};

const OOM: &str = "OOM command not allowed when used memory > 'maxmemory'.";

/// A replica with a full memory and a job in the set `todo`.
fn full_replica() -> Replica {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.run("sadd todo job1");
    replica.apply(&Command::Configure(Setting::MemoryBytesMax(1)));
    replica
}

fn script(replica: &mut Replica, text: &str) -> String {
    let mut call = parse_command("eval SCRIPT 2 todo done");
    call.0[1] = text.to_owned().into();
    String::from_utf8_lossy(&replica.run_all(vec![call])).into_owned()
}

#[test]
fn a_transaction_that_needs_memory_has_no_effect_when_memory_is_full() {
    let mut replica = full_replica();
    let reply = replica.exec(&[], &["sadd done job1", "srem todo job1"]);
    assert_eq!(reply, format!("-EXECABORT Transaction discarded because of: {OOM}\r\n"));
    assert_eq!(replica.run("sismember todo job1"), ":1\r\n");
    assert_eq!(replica.exec(&[], &["srem todo job1", "scard todo"]), "*2\r\n:1\r\n:0\r\n");
}

#[test]
fn a_transaction_that_starts_below_the_memory_limit_runs_to_completion() {
    let mut replica = full_replica();
    replica.apply(&Command::Configure(Setting::MemoryBytesMax(5_000)));
    let long = format!("set long {}", "x".repeat(6_000));
    assert_eq!(replica.exec(&[], &[&long, "sadd done job1"]), "*2\r\n+OK\r\n:1\r\n");
    assert_eq!(replica.run("sadd done job2"), format!("-{OOM}\r\n"));
}

#[test]
fn memory_is_checked_again_for_the_next_batch_of_an_entry() {
    let mut replica = full_replica();
    replica.apply(&Command::Configure(Setting::MemoryBytesMax(5_000)));
    let long = format!("set long {}", "x".repeat(6_000));
    let first =
        Batch { is_transaction: true, commands: parse_commands(&[&long]), ..Batch::default() };
    let second = Batch { commands: parse_commands(&["sadd done job1"]), ..Batch::default() };
    replica.apply(&Command::Batches(vec![first, second]));
    assert_eq!(replica.run("exists long done"), ":1\r\n");
}

#[test]
fn full_memory_stops_a_script_before_its_first_write() {
    let mut replica = full_replica();
    let moves = "redis.call('sadd', KEYS[2], 'job1') return redis.call('srem', KEYS[1], 'job1')";
    let reply = script(&mut replica, moves);
    assert!(reply.starts_with(&format!("-{OOM}")), "{reply}");
    assert_eq!(replica.run("sismember todo job1"), ":1\r\n");
    // A script that has written something is not stopped.
    let moves = "redis.call('srem', KEYS[1], 'job1') return redis.call('sadd', KEYS[2], 'job1')";
    assert_eq!(script(&mut replica, moves), ":1\r\n");
    assert_eq!(replica.run("sismember done job1"), ":1\r\n");
}

#[test]
fn a_script_with_the_allow_oom_flag_can_write_when_memory_is_full() {
    let mut replica = full_replica();
    let adds = "#!lua flags=allow-oom\nreturn redis.call('sadd', KEYS[2], 'job1')";
    assert_eq!(script(&mut replica, adds), ":1\r\n");
}

#[test]
fn a_script_in_a_transaction_is_checked_against_the_memory_used_before_the_transaction() {
    let mut replica = full_replica();
    let add = "eval return(redis.call('sadd','done','job1')) 0";
    let reply = replica.exec(&[], &["srem todo job1", add]);
    assert!(reply.starts_with(&format!("*2\r\n:1\r\n-{OOM}")), "{reply}");
}

#[test]
fn keys_are_evicted_to_make_room_for_a_transaction() {
    let mut replica = full_replica();
    replica.apply(&Command::Configure(Setting::Eviction(Eviction::AnyRandom)));
    replica.apply(&Command::Configure(Setting::MemoryBytesMax(60_000)));
    for key in 0..100 {
        let reply = replica.run(&format!("set key{key} {}", "x".repeat(1_000)));
        assert_eq!(reply, "+OK\r\n");
    }
    let long = format!("set long {}", "x".repeat(10_000));
    assert_eq!(replica.exec(&[], &[&long, &long, "get nothing"]), "*3\r\n+OK\r\n+OK\r\n$-1\r\n");
}

#[test]
fn in_format_5_full_memory_refuses_single_commands_instead_of_the_whole_transaction() {
    let mut replica = full_replica();
    replica.upgrade(FormatVersion(5));
    let reply = replica.exec(&[], &["sadd done job1", "srem todo job1"]);
    assert_eq!(reply, format!("*2\r\n-{OOM}\r\n:1\r\n"));
}

#[test]
fn commands_that_add_no_data_run_with_full_memory_once_all_members_are_upgraded() {
    let requests = [
        "smove todo done job1",
        "xgroup setid s g 0",
        "xgroup delconsumer s g c",
        "xgroup destroy s g",
    ];
    for (format, is_refused) in [(FormatVersion(14), true), (FormatVersion::LATEST, false)] {
        let mut replica = Replica::new(format);
        replica.run_all(parse_commands(&["sadd todo job1", "xgroup create s g 0 mkstream"]));
        replica.apply(&Command::Configure(Setting::MemoryBytesMax(1)));
        for request in requests {
            assert_eq!(replica.run(request).contains(OOM), is_refused, "{request}");
            assert_eq!(replica.exec(&[], &[request]).contains(OOM), is_refused, "{request}");
        }
        assert_eq!(replica.run("sismember todo job1") == ":1\r\n", is_refused);
        assert!(replica.run("xgroup create s other 0").contains(OOM));
    }
}

#[test]
fn publishing_first_does_not_exempt_a_script_from_the_memory_limit() {
    let adds = "redis.call('publish', 'news', 'x') return redis.call('sadd', KEYS[2], 'job1')";
    assert!(script(&mut full_replica(), adds).starts_with(&format!("-{OOM}")));
}

#[test]
fn a_transaction_that_loads_a_function_needs_memory() {
    let reply = full_replica().exec(&[], &["srem todo job1", "function load source"]);
    assert!(reply.starts_with("-EXECABORT"), "{reply}");
}

#[test]
fn an_empty_store_with_a_limit_of_one_byte_is_full() {
    let mut replica = full_replica();
    replica.run("del todo");
    assert_eq!(replica.run("set a 1"), format!("-{OOM}\r\n"));
}
