//! Overhead, which is everything other than user data, never evicts a key, is bounded, and is deleted without further
//! commands.

use kernel::{Bytes, FormatVersion, Incarnation, NodeId, StateMachine, TableId};
use store::{
    Batch, ChunkedArg, Command, Eviction, Invalidations, NodeReport, OverheadUsage, PubSubMessage,
    RespItem, Setting, SubscriptionKind,
};

use crate::replica::{Replica, parse_command, parse_commands};

const MIB: i64 = 1 << 20;

/// The last format that counts all rows towards `maxmemory`.
const EARLIER: FormatVersion = FormatVersion(14);

/// A cache with 100 keys, and room for a kilobyte more.
fn nearly_full_cache(format: FormatVersion) -> Replica {
    let mut replica = Replica::new(format);
    replica.run_all((0..100).map(|key| parse_command(&format!("set key{key} v"))).collect());
    let limit = Setting::MemoryBytesMax(used_bytes(&replica) + 1000);
    for setting in [limit, Setting::Eviction(Eviction::AnyOldest)] {
        replica.apply(&Command::Configure(setting));
    }
    replica
}

fn used_bytes(replica: &Replica) -> u64 {
    store::store_info(&replica.read_view()).expect("it can be read").used_bytes
}

/// Applies the ticks that the store asks for in the next two minutes, after which it must ask for none.
fn stay_idle(replica: &mut Replica) {
    for _ in 0..120 {
        replica.wait_ms(1000);
        replica.run_ticks();
    }
    assert_eq!(replica.deadline(), None);
    replica.check();
}

fn text(bytes: usize) -> String {
    "x".repeat(bytes)
}

fn report(replica: &mut Replica, node: u64, channels: impl IntoIterator<Item = String>) {
    let changes = channels.into_iter().map(|name| (SubscriptionKind::Channel, name.into(), 1));
    let node = NodeId(node);
    let incarnation = Incarnation(1);
    let changes = changes.collect();
    replica.apply(&Command::Report(NodeReport {
        node,
        incarnation,
        address: String::new(),
        changes,
    }));
}

fn send_chunk(replica: &mut Replica, object: u64, number: u32) -> u64 {
    let reply = replica.apply(&Command::Chunk { object, number, bytes: text(50_000).into() });
    let RespItem::Integer(object) = RespItem::next(&mut &reply[..]) else { panic!("{reply:?}") };
    object.unsigned_abs()
}

/// Runs a command whose second argument was sent in chunks.
fn run_with_chunks(replica: &mut Replica, command: &str, object: u64, chunks: u32) -> Bytes {
    let chunked_args = vec![ChunkedArg { command: 0, argument: 2, object, chunks }];
    let commands = parse_commands(&[command]);
    replica.apply(&Command::Batch(Batch { commands, chunked_args, ..Batch::default() }))
}

fn cause_temporary_rows(replica: &mut Replica) {
    replica.apply(&Command::Track);
    let classes = PubSubMessage::parse_event_classes(b"KEA").expect("these classes exist");
    replica.apply(&Command::Configure(Setting::Events(classes)));
    for _ in 0..1100 {
        replica.run("set key0 v");
    }
    for command in ["publish news", "spublish news", "importing 30"] {
        replica.run(&format!("{command} {}", text(50_000)));
    }
    let used = send_chunk(replica, 0, 0);
    assert_eq!(run_with_chunks(replica, "publish news _", used, 1), ":0\r\n");
    send_chunk(replica, 0, 0);
    report(replica, 1, (0..1000).map(|number| format!("channel{number}")));
}

fn long_script(number: u32) -> String {
    format!("return({number})--{}", text(1 << 20))
}

fn load(replica: &mut Replica, script: &str) -> String {
    replica.run(&format!("script load {script}"))[5..45].to_owned()
}

#[test]
fn temporary_rows_evict_no_key_and_are_deleted_in_an_idle_store() {
    let replica = &mut nearly_full_cache(FormatVersion::LATEST);
    let used = used_bytes(replica);
    let stored = replica.tables.growth_bytes();
    cause_temporary_rows(replica);
    assert_eq!(replica.run("set key0 v"), "+OK\r\n");
    assert_eq!((replica.run("dbsize"), used_bytes(replica)), (":100\r\n".to_owned(), used));
    replica.check();
    stay_idle(replica);
    assert!(replica.tables.growth_bytes() < stored + 100, "only the row of the node is left");
}

#[test]
fn deleted_keys_leave_nothing_that_counts_towards_maxmemory() {
    let replica = &mut nearly_full_cache(FormatVersion::LATEST);
    for key in 0..500 {
        replica.run_all(parse_commands(&[&format!("set {key} v"), &format!("del {key}")]));
    }
    assert_eq!(replica.run("dbsize"), ":100\r\n");
}

#[test]
fn a_store_that_messages_have_filled_recovers_after_an_upgrade() {
    for is_idle in [false, true] {
        let replica = &mut nearly_full_cache(EARLIER);
        cause_temporary_rows(replica);
        replica.run("flushall");
        stay_idle(replica);
        assert!(replica.run("set a 1").starts_with("-OOM"), "old replicas refuse it too");
        replica.upgrade(FormatVersion::LATEST);
        if is_idle {
            stay_idle(replica);
            assert_eq!(used_bytes(replica), 0);
            assert!(replica.tables.growth_bytes() < 2000);
        }
        assert_eq!(replica.run("set a 1"), "+OK\r\n");
        replica.check();
    }
}

#[test]
fn a_value_in_chunks_may_arrive_during_an_upgrade() {
    let replica = &mut Replica::new(EARLIER);
    let object = send_chunk(replica, 0, 0);
    send_chunk(replica, 0, 0);
    replica.upgrade(FormatVersion::LATEST);
    send_chunk(replica, object, 1);
    assert_eq!(run_with_chunks(replica, "append a _", object, 2), ":100000\r\n");
    replica.run("del a");
    stay_idle(replica);
    assert_eq!(used_bytes(replica), 0);
}

#[test]
fn chunks_beyond_their_limit_are_refused_until_earlier_ones_expire() {
    const METADATA: TableId = TableId(54);
    let replica = &mut nearly_full_cache(FormatVersion::LATEST);
    let usage = |replica: &Replica| OverheadUsage::of(&replica.read_view()).unwrap().chunks;
    // Set the fifth counter of this row, instead of storing gigabytes of chunks.
    let mut row = replica.tables.get(METADATA, b"overhead").unwrap().unwrap().to_vec();
    let other_bytes = usage(replica).1 - 60_000;
    row[32..40].copy_from_slice(&other_bytes.to_le_bytes());
    replica.tables.put(METADATA, b"overhead", &row).unwrap();
    let view = replica.read_view();
    replica.machine.rebuild(&view).unwrap();

    send_chunk(replica, 0, 0);
    let chunk = Command::Chunk { object: 0, number: 0, bytes: text(50_000).into() };
    assert!(replica.apply(&chunk).starts_with(b"-ERR Too many large"));
    assert_eq!(replica.run("del key0"), ":1\r\n");
    replica.wait_ms(61_000);
    replica.run_ticks();
    assert_eq!(usage(replica).0, other_bytes);
    send_chunk(replica, 0, 0);
}

#[test]
fn invalidations_beyond_their_limit_are_reported_as_missed() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    replica.apply(&Command::Track);
    for _ in 0..400 {
        replica.run(&format!("set {} v", text(50_000)));
    }
    assert!(replica.tables.growth_bytes() < 17 * MIB);
    assert!(Invalidations::since(&replica.read_view(), 0).unwrap().is_none());
    assert_eq!(Invalidations::since(&replica.read_view(), 399).unwrap().unwrap().0.len(), 1);
}

#[test]
fn subscriptions_have_a_limit_and_only_those_of_a_silent_node_are_deleted() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    report(replica, 1, ["news".to_owned()]);
    report(replica, 2, (0..700).map(|number| format!("{number}{}", text(100_000))));
    assert!(replica.tables.growth_bytes() < 65 * MIB);
    let (bytes, bytes_max) = OverheadUsage::of(&replica.read_view()).unwrap().subscriptions;
    assert!(bytes >= bytes_max, "the limit is reported");
    for _ in 0..6 {
        replica.wait_ms(5000);
        report(replica, 1, []);
        replica.run_ticks();
    }
    assert!(replica.tables.growth_bytes() < 1000);
    assert_eq!(replica.run("publish news x"), ":1\r\n");
}

#[test]
fn eval_evicts_unused_scripts_but_no_loaded_one_and_no_key() {
    let replica = &mut nearly_full_cache(FormatVersion::LATEST);
    // Turn off the trial run of each entry: its rollback would clear the cache of compiled scripts, and hide a script
    // that outlives its rows.
    replica.applies_twice = false;
    let scripts = ["return(1)", "return(2)", "return(3)"];
    let [unused, used, loaded] = scripts.map(|script| load(replica, script));
    replica.run("script flush");
    for script in scripts {
        replica.run(&format!("eval {script} 0"));
    }
    load(replica, scripts[2]);
    for number in 0..12 {
        replica.run(&format!("eval {} 0", long_script(number)));
        assert_eq!(replica.run(&format!("evalsha {used} 0")), ":2\r\n");
    }
    assert!(replica.tables.growth_bytes() < 8 * MIB);
    assert!(replica.run(&format!("evalsha {unused} 0")).starts_with("-NOSCRIPT"));
    assert_eq!(replica.run(&format!("evalsha {loaded} 0")), ":3\r\n");
    assert_eq!(replica.run("dbsize"), ":100\r\n");
    replica.check();
}

#[test]
fn loaded_scripts_have_a_limit_even_if_an_earlier_format_has_stored_them() {
    let replica = &mut Replica::new(EARLIER);
    replica.applies_twice = false;
    for number in 0..65 {
        load(replica, &long_script(number));
    }
    replica.upgrade(FormatVersion::LATEST);
    let count = |replica: &Replica| store::cached_scripts(&replica.read_view()).unwrap().0;
    replica.run_ticks();
    assert_eq!((count(replica), used_bytes(replica)), (63, 0));
    let [first, second] = [65, 66].map(|number| load(replica, &long_script(number)));
    assert_eq!(replica.run(&format!("script exists {first} {second}")), "*2\r\n:1\r\n:1\r\n");
    assert_eq!(count(replica), 63);
    let (bytes, bytes_max) = OverheadUsage::of(&replica.read_view()).unwrap().loaded_scripts;
    assert_eq!((bytes >> 20, bytes_max >> 20), (63, 64));
    replica.check();
}

#[test]
fn a_script_that_is_rolled_back_publishes_nothing() {
    for format in [EARLIER, FormatVersion::LATEST] {
        let replica = &mut Replica::new(format);
        let messages = replica.subscribe();
        let endless_reply = "eval redis.call('publish','news','undone')KEYS[1]=KEYS;return(KEYS) 0";
        replica.run_all(parse_commands(&["publish news 1", endless_reply, "publish news 2"]));
        assert_eq!(messages.payloads(), ["1", "2"]);
        assert_eq!(PubSubMessage::next(&replica.read_view()).unwrap(), 2);
    }
}

#[test]
fn a_ttl_of_zero_during_an_import_does_not_stop_keys_from_expiring_afterwards() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    let other = format!("set other v pxat {}", replica.wall_ms() + 20_000);
    replica.run_all(parse_commands(&[&other, "set a v", "importing 9", "expire a 0"]));
    stay_idle(replica);
    assert_eq!(used_bytes(replica), 0);
}

#[test]
#[ignore = "needs 5 GiB of memory: `cargo xtask soak` runs it"]
fn soak_unfinished_requests_reach_the_limit_of_chunks_and_leave_nothing_behind() {
    let replica = &mut nearly_full_cache(FormatVersion::LATEST);
    replica.applies_twice = false;
    let stored = replica.tables.growth_bytes();
    let usage = |replica: &Replica| OverheadUsage::of(&replica.read_view()).unwrap().chunks;
    let chunk = Command::Chunk { object: 0, number: 0, bytes: text(1 << 20).into() };
    let accepted = (0..5000).take_while(|_| replica.apply(&chunk).starts_with(b":")).count();
    assert_eq!(accepted, 4095, "each row has a key, too");
    assert!(replica.apply(&chunk).starts_with(b"-ERR Too many large"));
    let (bytes, bytes_max) = usage(replica);
    assert!((bytes_max / 100 * 99..=bytes_max).contains(&bytes), "the limit is reported: {bytes}");
    assert_eq!(replica.run("set key0 w"), "+OK\r\n");
    assert_eq!(replica.run("del key0"), ":1\r\n");
    assert_eq!(replica.run("dbsize"), ":99\r\n");
    stay_idle(replica);
    assert_eq!(usage(replica).0, 0);
    assert!(replica.tables.growth_bytes() < stored + 100);
    send_chunk(replica, 0, 0);
}
