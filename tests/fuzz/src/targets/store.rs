//! The commands of Redis with any arguments, executed on the state machine of the store, and the entries of its log.
//!
//! An input is what a client sends. Three commands that the server would execute control the replica instead:
//!
//! ```text
//! wait 500         lets so many milliseconds pass
//! hello            changes between RESP2 and RESP3
//! config 5000      limits the memory to so many bytes, and evicts any keys
//! ```

use kernel::Bytes;
use store::{
    Batch, Command, CommandArgs, Eviction, ProtocolVersion, Reply, RespItem, Setting, StoreMachine,
    commands::{CommandSpec, lookup_command},
};

use crate::{check_codec, machine::Machine};
use redis::fuzzing::requests;

/// Asserts that the bytes are exactly one reply. Otherwise a client would match all later replies to the wrong
/// commands.
fn check_reply(mut reply: &[u8]) {
    RespItem::skip(&mut reply);
    assert!(reply.is_empty(), "a command has one reply");
}

fn execute(store: &mut Machine<StoreMachine>, args: Vec<Bytes>, version: ProtocolVersion) {
    let is_read = lookup_command(&args[0]).is_some_and(|spec| spec.has(CommandSpec::READONLY));
    let commands = vec![CommandArgs(args)];
    let batch = Batch { version, commands: commands.clone(), ..Batch::default() };
    let Some(reply) = store.apply(&Command::Batch(batch)) else { return };
    check_reply(&reply);
    // A read has no work limit, so a command runs as a read only if it stayed within the work limit as an entry.
    if is_read {
        let mut reply = Reply::new(version);
        store::run_read_only(&store.0.read_view(), 0, &commands, 0, &mut reply)
            .expect("no read stops a replica");
        check_reply(&reply.bytes);
    }
}

fn parse_number(arg: &[u8]) -> u32 {
    str::from_utf8(arg).ok().and_then(|text| text.parse().ok()).unwrap_or_default()
}

pub(super) fn run(data: &[u8]) {
    let mut store = Machine::<StoreMachine>::new();
    if let Some(command) = check_codec::<Command>(data) {
        store.apply(&command);
    }
    let mut version = ProtocolVersion::Resp2;
    for args in requests(data, usize::MAX, false).0 {
        match (&args[0][..], &args[1..]) {
            (b"wait", [wait_ms]) => store.wait(parse_number(wait_ms)),
            (b"hello", []) if version == ProtocolVersion::Resp2 => version = ProtocolVersion::Resp3,
            (b"hello", []) => version = ProtocolVersion::Resp2,
            (b"config", [bytes]) => {
                let limit = Setting::MemoryBytesMax(parse_number(bytes).into());
                store.apply(&Command::Configure(Setting::Eviction(Eviction::AnyRandom)));
                store.apply(&Command::Configure(limit));
            }
            _ => execute(&mut store, args, version),
        }
    }
    store.0.check();
}
