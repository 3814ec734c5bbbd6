//! Tests short requests whose results would fill the memory, and large data that must not be mistaken for such a
//! result.

use kernel::{
    AppliedResponses, Bytes, DiskId, Entry, EntryHead, EntryId, EntryKind, FormatVersion, Member,
    Membership, NodeId, Origin, PeerId, Term, Ticket, Wire, apply_with_limit, tables::WORK_MAX,
};
use store::{Batch, Command, CommandArgs};

use crate::replica::{Replica, parse_command};

const MIB: usize = 1 << 20;
const EARLIER: FormatVersion = FormatVersion(13);

/// Executes a transaction as a node does. Returns its reply; `None` if it is refused, and so has changed nothing.
pub(crate) fn execute(replica: &mut Replica, commands: Vec<CommandArgs>) -> Option<Bytes> {
    let replica = &mut **replica;
    let head = EntryHead {
        id: EntryId::new(Term(1), replica.tables.meta().applied.index.next()),
        kind: EntryKind::Command,
        cluster_time: replica.now,
        wall_ms: replica.wall_ms(),
        origin: Some(Origin { peer: PeerId::default(), ticket: Ticket(1) }),
        session: None,
    };
    let batch = Batch { commands, is_transaction: true, ..Batch::default() };
    let entry = Entry::new(head, &Command::Batch(batch).to_bytes());
    let digest = replica.tables.digest();
    let mut responses = AppliedResponses::default();
    let is_applied = apply_with_limit(
        &mut replica.machine,
        &entry,
        WORK_MAX,
        (&mut replica.tables, &mut responses),
    );
    assert!(is_applied.expect("the tables are whole") || replica.tables.digest() == digest);
    replica.tables.advance(entry.id(), entry.cluster_time());
    responses.take().pop().map(|(_, reply)| reply)
}

pub(crate) fn run(replica: &mut Replica, command: &str) -> Option<Bytes> {
    execute(replica, vec![parse_command(command)])
}

pub(crate) fn eval(replica: &mut Replica, script: &str) -> Option<String> {
    let args = ["eval", script, "0"].map(|arg| Bytes::copy_from_slice(arg.as_bytes()));
    let reply = execute(replica, vec![CommandArgs(args.into())])?;
    Some(String::from_utf8_lossy(&reply[..reply.len().min(200)]).into_owned())
}

/// A replica that holds a string, a field, a member and a stream entry of 1 MiB each.
fn with_long_values(format: FormatVersion) -> Replica {
    let mut replica = Replica::new(format);
    let long = "x".repeat(MIB);
    for command in
        ["set string", "hset hash field", "sadd set", "zadd sorted 1", "xadd stream 1 field"]
    {
        replica.run(&format!("{command} {long}"));
    }
    replica.run("xgroup create stream group 0");
    replica.run("xreadgroup group group consumer streams stream >");
    replica.run(&format!("rpush list{}", " ing".repeat(50_000)));
    replica
}

fn many(words: &str) -> String {
    format!(" {words}").repeat(50_000)
}

#[test]
fn a_reply_that_repeats_a_value_is_refused() {
    let replica = &mut with_long_values(FormatVersion::LATEST);
    let command = format!("mget{}", many("string"));
    assert!(replica.run_read_only(&command).starts_with(b"-OOM"));
    assert_eq!(execute(replica, vec![parse_command("set a 1"), parse_command(&command)]), None);
}

/// A replica must apply an entry with excessive writes if other members may run a version that does. A single-member
/// cluster refuses the entry, because it must be able to start.
#[test]
fn in_an_earlier_format_only_a_single_member_cluster_refuses_excessive_writes() {
    let script = "for i = 1, 5 do redis.call('setrange', 'key' .. i, 60e6, 'x') end return 1";
    assert_eq!(eval(&mut Replica::new(FormatVersion::LATEST), script), None);
    assert_eq!(eval(&mut Replica::new(EARLIER), script).as_deref(), Some("*1\r\n:1\r\n"));
    let mut single = Replica::new(EARLIER);
    let name = String::new;
    let member = Member {
        name: name(),
        peer_address: name(),
        client_address: name(),
        disk: DiskId::default(),
    };
    single.tables.set_membership(Membership::of_voters([(NodeId(1), member)].into()));
    assert_eq!(eval(&mut single, script), None);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn in_an_earlier_format_commands_with_an_excessive_reply_still_take_effect() {
    let replica = &mut with_long_values(EARLIER);
    let with_reply = |mib| {
        vec![parse_command("incr a"), parse_command(&format!("mget{}", " string".repeat(mib)))]
    };
    let reply = execute(replica, with_reply(1000)).expect("a GiB is within the work limit");
    assert!(
        reply.starts_with(b"*2\r\n:1\r\n-ERR The command was executed"),
        "{} bytes",
        reply.len()
    );
    assert_eq!(execute(replica, with_reply(1030)), None);
    assert_eq!(replica.run("get a"), "$1\r\n1\r\n");
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn no_command_takes_far_more_memory_than_its_input() {
    let replica = &mut with_long_values(FormatVersion::LATEST);
    for read in [
        format!("hmget hash{}", many("field")),
        "hrandfield hash -1000000 withvalues".into(),
        "srandmember set -1000000".into(),
        "zrandmember sorted -1000000".into(),
        "sort_ro list alpha get str*".into(),
        "sort_ro list by str* alpha".into(),
        format!("sort_ro list alpha{}", many("get nothing")),
        format!("sunion{}", many("set")),
        format!("zintercard 50000{}", many("sorted")),
        format!("xread streams{}{}", many("stream"), many("0")),
    ] {
        assert!(replica.run_read_only(&read).starts_with(b"-OOM"), "{read:.40}");
        assert!(run(replica, &read).is_none(), "{read:.40}");
    }
    for write in [
        "sort list alpha get str* store copy".into(),
        format!("sort list alpha{} store copy", many("get nothing")),
        format!("hgetex hash fields 50000{}", many("field")),
        format!("xclaim stream group other 0{}", many("1")),
        format!("xreadgroup group group consumer streams{}{}", many("stream"), many("0")),
    ] {
        assert!(run(replica, &write).is_none(), "{write:.40}");
    }
    for script in [
        "for i = 1, 1e5 do redis.call('copy', 'string', 'copy' .. i) end",
        "for i = 1, 1e5 do redis.call('rpush', 'list', s) end",
        "for i = 1, 1e5 do redis.call('publish', 'channel', s) end",
        "for i = 1, 1e5 do redis.call('hset', 'a', 'field', s .. i) redis.call('hset', 'b', 'field', i) end",
        "for i = 1, 1e5 do redis.call('setrange', i, 6e7, 'x') redis.call('bitcount', i) end",
        "local t = {} for i = 1, 7000 do t[i] = s end redis.call('exists', unpack(t))",
    ] {
        assert_eq!(
            eval(replica, &format!("local s = ('x'):rep(2 ^ 20) {script}")),
            None,
            "{script}"
        );
    }
    let error = parse_command("eval error(('x'):rep(5e7)) 0");
    assert!(execute(replica, vec![error; 100]).is_none());
    // These need no more memory than their longest argument.
    let reply = run(replica, &format!("bitop xor both{}", " string".repeat(400)));
    assert_eq!(reply.as_deref(), Some(&b"*1\r\n:1048576\r\n"[..]));
    let reply = eval(replica, "local t = {} for i = 1, 2e6 do t[i] = 1 end t[1] = t return t");
    assert!(reply.is_some_and(|reply| reply.contains("nested too deeply")));
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn data_that_is_larger_than_the_allowance_can_be_returned_copied_and_read_often() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    replica.applies_twice = false;
    let push = format!("rpush list {}", "x".repeat(MIB));
    (0..300).for_each(|_| drop(replica.run(&push)));
    assert!(replica.run_read_only("lrange list 0 -1").len() > 300 * MIB);
    assert!(run(replica, "lrange list 0 -1").is_some_and(|reply| reply.len() > 300 * MIB));
    assert_eq!(run(replica, "copy list copy").as_deref(), Some(&b"*1\r\n:1\r\n"[..]));
    let script = "for i = 1, 300 do redis.call('lindex', 'list', 0) end return 1";
    assert_eq!(eval(replica, script).as_deref(), Some("*1\r\n:1\r\n"));
}

#[test]
fn a_library_cannot_register_one_long_description_many_times() {
    let source = "#!lua name=long\nlocal text = 'x' for i = 1, 24 do text = text .. text end \
                  for i = 1, 1e4 do redis.register_function{function_name = 'f' .. i, callback = function() end, \
                  description = text} end";
    let load = CommandArgs(["function", "load", source].map(Bytes::from).into());
    let reply =
        execute(&mut Replica::new(FormatVersion::LATEST), vec![load]).expect("it is only stopped");
    assert!(reply.ends_with(b"it needs too much memory\r\n"), "{reply:?}");
}
