//! Commands that follow Redis 7 since format 7, and what a batch returns about its scripts.

use std::time::Duration;

use kernel::{ClusterTime, FormatVersion};
use store::{Batch, Command, CommandArgs, ProtocolVersion, ScriptTrace};

use crate::replica::{Replica, parse_command};

#[test]
fn only_a_key_that_expires_asks_for_ticks() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    replica.run("set a 1");
    assert_eq!(replica.deadline(), None, "an idle store writes nothing");
    replica.run("set a 1 ex 100");
    assert_eq!(replica.deadline(), Some(replica.now.after(Duration::from_secs(100))));
    replica.now = replica.now.after(Duration::from_secs(98));
    replica.run("get a");
    assert_eq!(replica.deadline(), Some(ClusterTime(replica.now.0 + 2_000_000_000)));
}

#[test]
fn a_batch_can_return_the_commands_of_its_scripts() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    let script =
        "redis.call('select', 2) redis.call('set', 'a', ARGV[1]) return redis.call('get', 'a')";
    let script = CommandArgs(["eval", script, "0", "x"].map(Into::into).to_vec());
    let batch = Batch {
        commands: vec![parse_command("set b 1"), script],
        traces_scripts: true,
        ..Batch::default()
    };
    let (trace, replies) = ScriptTrace::split(replica.apply(&Command::Batch(batch))).unwrap();
    assert_eq!(replies, "+OK\r\n$1\r\nx\r\n");
    let calls = [(0, "select 2"), (2, "set a x"), (2, "get a")];
    assert_eq!(trace.calls, calls.map(|(database, call)| (database, parse_command(call))));
    assert!(trace.revision > 0);
}

#[test]
fn pfdebug_shows_the_internals_of_a_sketch() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    replica.run("pfadd a 1 2 3");
    assert_eq!(replica.run("pfdebug encoding a"), "+sparse\r\n");
    let runs = replica.run("pfdebug decode a");
    assert!(runs.contains("Z:") && runs.matches("v:").count() == 3, "{runs}");
    assert_eq!(replica.run("pfdebug todense a"), ":1\r\n");
    assert_eq!(replica.run("pfdebug encoding a"), "+dense\r\n");
    assert!(replica.run("pfdebug getreg a").starts_with("*16384\r\n"));
    assert_eq!(replica.run("pfcount a"), ":3\r\n");
    assert_eq!(replica.run("pfselftest"), "+OK\r\n");
}

#[test]
fn earlier_formats_keep_their_replies() {
    for (format, encoding, bits) in [(6, "listpack", "0"), (7, "quicklist", "255")] {
        let replica = &mut Replica::new(FormatVersion(format));
        replica.run("rpush a 1");
        let reply = format!("${}\r\n{encoding}\r\n", encoding.len());
        assert_eq!(replica.run("object encoding a"), reply);
        replica.run("bitfield b overflow sat set u8 0 -1");
        assert_eq!(replica.run("bitfield b get u8 0"), format!("*1\r\n:{bits}\r\n"));
    }
}

#[test]
fn a_script_decides_how_its_booleans_are_written() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    let mut run = |version, script: &'static str| {
        let commands = vec![CommandArgs(["eval", script, "0"].map(Into::into).to_vec())];
        replica.apply(&Command::Batch(Batch { version, commands, ..Batch::default() }))
    };
    assert_eq!(run(ProtocolVersion::Resp3, "return redis.call('get', 'none')"), "_\r\n");
    assert_eq!(run(ProtocolVersion::Resp3, "return true"), ":1\r\n");
    assert_eq!(run(ProtocolVersion::Resp3, "redis.setresp(3) return false"), "#f\r\n");
    assert_eq!(run(ProtocolVersion::Resp2, "redis.setresp(3) return false"), ":0\r\n");
    assert_eq!(run(ProtocolVersion::Resp2, "return false"), "$-1\r\n");
}
