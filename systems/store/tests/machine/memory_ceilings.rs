//! All replicas refuse what does not fit into the memory of the smallest member.

use kernel::{DiskId, FormatVersion, Member, Membership, MemoryCeiling, NodeId, Wire};
use store::{CEILINGS, Command, ReadConditions, Reply, ReplyLimits, run_read_only_within};

use crate::{
    memory_limits::{eval, execute, run},
    replica::{Replica, parse_command},
};

const MIB: u64 = 1 << 20;

/// A script whose values take 3 MB.
const SCRIPT: &str = "local t = {} for i = 1, 30 do t[i] = string.rep('x', 1e5) .. i end return #t";

pub(crate) fn set_members(replica: &mut Replica, nodes: &[u64]) {
    let member = Member {
        name: String::new(),
        peer_address: String::new(),
        client_address: String::new(),
        disk: DiskId::default(),
    };
    let members = nodes.iter().map(|node| (NodeId(*node), member.clone()));
    replica.tables.set_membership(Membership::of_voters(members.collect()));
}

fn announce(replica: &mut Replica, node: u64, mib: Option<u64>) {
    let ceiling = MemoryCeiling { node: NodeId(node), bytes: mib.map(|mib| mib * MIB) };
    replica.apply(&Command::Ceiling(ceiling));
    assert_eq!(CEILINGS.announced_by(ceiling.node, &replica.tables.read_view()), Ok(ceiling));
}

/// A replica of three members, without ceilings.
fn replica() -> Replica {
    let mut replica = Replica::new(FormatVersion::LATEST);
    set_members(&mut replica, &[1, 2, 3]);
    replica
}

fn is_script_stopped(replica: &mut Replica) -> bool {
    let reply = eval(replica, SCRIPT).expect("a stopped script gets a reply");
    assert!(reply == "*1\r\n:30\r\n" || reply.contains("--memory-mib"), "{reply}");
    reply.contains("too much memory")
}

/// Adds 5,000 members of 100 bytes to a set and to a sorted set.
fn add_collections(replica: &mut Replica) {
    let members = || (0..5000).map(|number| format!(" {number:0100}"));
    replica.run(&format!("sadd set{}", members().collect::<String>()));
    replica.run(&format!("zadd sorted 1{}", members().collect::<Vec<_>>().join(" 1")));
}

/// Reads at a node whose ceiling is `bytes`.
fn read_within(replica: &mut Replica, command: &str, bytes: usize) -> String {
    let limits = ReplyLimits { reply_bytes_max: Some(bytes), ..ReplyLimits::NONE };
    let view = replica.tables.read_view();
    let commands = [parse_command(command), parse_command("scard set")];
    let mut reply = Reply::default();
    run_read_only_within(&view, 0, &commands, ReadConditions::default(), &mut reply, limits)
        .expect("the tables are whole");
    let text = String::from_utf8_lossy(&reply.bytes);
    text.strip_suffix(":5000\r\n").expect("the next command is not affected").to_owned()
}

#[test]
fn the_bytes_of_an_announcement_never_change() {
    let command = Command::Ceiling(MemoryCeiling { node: NodeId(2), bytes: Some(259) });
    assert_eq!(command.to_bytes(), [8, 2, 0, 0, 0, 0, 0, 0, 0, 3, 1, 0, 0, 0, 0, 0, 0][..]);
}

#[test]
fn the_lowest_ceiling_of_the_current_members_applies() {
    let replica = &mut replica();
    assert!(!is_script_stopped(replica));
    announce(replica, 1, Some(64));
    assert!(!is_script_stopped(replica));
    announce(replica, 2, Some(4));
    assert!(is_script_stopped(replica), "the interpreter in the cache has the earlier limit");
    announce(replica, 2, None);
    assert!(!is_script_stopped(replica));
    announce(replica, 3, Some(4));
    assert!(is_script_stopped(replica));
    set_members(replica, &[1, 2]);
    assert!(!is_script_stopped(replica));
}

#[test]
fn writes_and_replies_above_the_ceiling_are_refused_and_change_nothing() {
    let replica = &mut replica();
    announce(replica, 1, Some(4));
    assert!(run(replica, "setrange long 3000000 x").is_some());
    assert_eq!(run(replica, "bitop not inverse long"), None);
    assert_eq!(run(replica, "setrange longer 5000000 x"), None);
    let with_reply = |command| vec![parse_command("incr counter"), parse_command(command)];
    assert!(execute(replica, with_reply("mget long")).is_some());
    assert_eq!(execute(replica, with_reply("mget long long")), None);
    let short_keys = |count| format!("for i = 1, {count} do redis.call('set', i, 1) end");
    assert!(eval(replica, &short_keys(10_000)).is_some());
    assert_eq!(eval(replica, &short_keys(30_000)), None);
}

#[test]
fn a_row_counts_even_if_it_replaces_another_but_only_once() {
    let replica = &mut replica();
    let overwrite = |keys| {
        format!("for i = 1, 3000 do redis.call('set', i % {keys}, string.rep('x', 2000)) end")
    };
    assert!(eval(replica, &overwrite(3000)).is_some());
    announce(replica, 1, Some(4));
    assert_eq!(eval(replica, &overwrite(3000)), None);
    assert!(eval(replica, &overwrite(10)).is_some());
}

#[test]
fn a_ceiling_never_keeps_data_from_being_deleted() {
    let replica = &mut replica();
    add_collections(replica);
    replica.run("setrange long 5000000 x");
    replica.run("set other 1");
    announce(replica, 1, Some(1));
    assert_eq!(run(replica, "del long set sorted").unwrap(), "*1\r\n:3\r\n");
    assert_eq!(run(replica, "flushall").unwrap(), "*1\r\n+OK\r\n");
    announce(replica, 1, None);
}

#[test]
fn a_read_that_copies_more_than_its_nodes_ceiling_is_refused() {
    let replica = &mut replica();
    add_collections(replica);
    for command in [
        "sintercard 1 set",
        "sdiff set set",
        "zdiff 2 sorted set",
        "sort_ro set alpha limit 0 1",
        "sscan set 0 count 5000 match none",
    ] {
        assert!(read_within(replica, command, 900_000).starts_with("-OOM"), "{command}");
        assert!(!read_within(replica, command, 3_000_000).starts_with('-'), "{command}");
    }
}

#[test]
fn a_member_that_several_sets_share_counts_once() {
    let replica = &mut replica();
    add_collections(replica);
    for command in
        [format!("sunion{}", " set".repeat(10)), format!("zunion 10{}", " sorted set".repeat(5))]
    {
        assert!(read_within(replica, &command, 3_000_000).starts_with("*5000\r\n"), "{command}");
    }
}

#[test]
fn a_scan_keeps_the_names_of_its_keys_but_not_their_values() {
    let replica = &mut replica();
    add_collections(replica);
    for key in 0..100 {
        replica.run(&format!("setrange key{key} 30000 x"));
    }
    assert!(read_within(replica, "scan 0 count 1000000", 900_000).contains("*102\r\n"));
    for key in 0..10_000 {
        replica.run(&format!("set short{key} x"));
    }
    assert!(read_within(replica, "scan 0 count 1000000 match none", 900_000).starts_with("-OOM"));
    assert_eq!(read_within(replica, "keys none", 900_000), "*0\r\n");
}

#[test]
fn lists_of_ids_and_positions_count_against_the_ceiling_from_format_22_on() {
    let fill = "for i = 1, 4000 do redis.call('xadd', 'stream', '*', 'a', 1) \
                redis.call('rpush', 'list', 1, 1) end";
    for (format, is_refused) in [(21, false), (22, true)] {
        let replica = &mut Replica::new(FormatVersion(format));
        set_members(replica, &[1]);
        assert!(eval(replica, fill).is_some());
        replica.run("xgroup create stream group 0");
        replica.run("xreadgroup group group reader streams stream >");
        let ceiling = MemoryCeiling { node: NodeId(1), bytes: Some(100_000) };
        replica.apply(&Command::Ceiling(ceiling));

        for command in
            ["lpos list 1 rank 8000", "lrem list 0 1", "xgroup delconsumer stream group reader"]
        {
            assert_eq!(run(replica, command).is_none(), is_refused, "{command} in format {format}");
        }
        assert!(run(replica, "xtrim stream maxlen 0 delref").is_some());
    }
}
