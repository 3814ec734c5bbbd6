//! Scripts of users with limited permissions.

use alloc::{string::String, vec::Vec};

use bytes::Bytes;
use kernel::{
    AppliedResponses, Entry, EntryHead, EntryId, EntryKind, Origin, PeerId, StateMachine, Tables,
    Term, Ticket, Wire as _,
};

use crate::{
    StoreMachine,
    command::{Batch, Command, CommandArgs},
    permissions::Permissions,
    testing::tables,
};

const NO_KEY: &str = "The user executing the script can't access at least one of the keys mentioned in the command \
                      arguments";
const NO_CHANNEL: &str =
    "The user executing the script can't publish to the channel mentioned in the command";

struct Store {
    machine: StoreMachine,
    tables: Tables,
}

impl Store {
    /// Executes commands in one step, and returns their encoded replies.
    fn run(&mut self, permissions: Option<&Permissions>, calls: &[&[&str]]) -> String {
        let call = |args: &&[&str]| {
            CommandArgs(args.iter().map(|arg| Bytes::copy_from_slice(arg.as_bytes())).collect())
        };
        let batch = Batch {
            commands: calls.iter().map(call).collect(),
            permissions: permissions.cloned(),
            ..Batch::default()
        };
        let index = self.tables.meta().applied.index.next();
        let head = EntryHead {
            id: EntryId { term: Term(1), index },
            kind: EntryKind::Command,
            cluster_time: Default::default(),
            wall_ms: 0,
            origin: Some(Origin { peer: PeerId::default(), ticket: Ticket(1) }),
            session: None,
        };
        let entry = Entry::new(head, &Command::Batch(batch).to_bytes());
        let mut outcome = AppliedResponses::default();
        self.machine.apply(&entry, &mut self.tables, &mut outcome).unwrap();
        self.tables.advance(entry.id(), entry.cluster_time());
        String::from_utf8(outcome.take().remove(0).1.to_vec()).unwrap()
    }
}

/// A store with a secret key, and the permissions of a user who must not access it.
fn store() -> (Store, Permissions) {
    let mut store = Store { machine: StoreMachine::default(), tables: tables() };
    store.run(None, &[&["set", "secret", "42"], &["set", "app:1", "1"]]);
    let app = || Vec::from([Bytes::from("app*")]);
    (store, Permissions { read: app(), write: app() })
}

#[test]
fn a_script_uses_only_what_its_user_may_use() {
    let (mut store, app) = store();
    for (script, refusal) in [
        ("return redis.call('get', 'secret')", NO_KEY),
        ("return redis.call('set', 'secret', '1')", NO_KEY),
        ("return redis.call('mget', 'app:1', 'secret')", NO_KEY),
        ("return redis.call('copy', 'secret', 'app:2')", NO_KEY),
        ("return redis.call('sunionstore', 'app:2', 'secret')", NO_KEY),
        ("return redis.call('zunion', 1, 'secret')", NO_KEY),
        ("return redis.call('xread', 'streams', 'secret', '0')", NO_KEY),
        ("return redis.call('keys', '*')", NO_KEY),
        ("return redis.call('scan', '0')", NO_KEY),
        ("return redis.call('dbsize')", NO_KEY),
        ("return redis.call('randomkey')", NO_KEY),
        ("return redis.call('flushall')", NO_KEY),
        ("redis.call('select', 3) return redis.call('flushdb')", NO_KEY),
        ("return redis.call('publish', 'news', 'x')", NO_CHANNEL),
        ("return redis.call('eval', 'return 1', 0)", "This Redis command is not allowed"),
    ] {
        let reply = store.run(Some(&app), &[&["eval", script, "1", "app:1"]]);
        assert!(reply.starts_with("-ERR ") && reply.contains(refusal), "{script}: {reply}");
    }
    assert_eq!(store.run(None, &[&["get", "secret"], &["dbsize"]]), "$2\r\n42\r\n:2\r\n");
    let caught = "return redis.pcall('get', 'secret').err";
    let reply = store.run(Some(&app), &[&["eval", caught, "0"]]);
    assert!(reply.ends_with(&alloc::format!("ERR {NO_KEY}\r\n")), "{reply}");
    for script in [
        "redis.call('set', 'app:2', redis.call('get', KEYS[1])) return redis.call('time') and 1",
        "return redis.call('publish', 'app:news', 'x') + 1",
        "return redis.call('incr', 'app' .. 'lications')",
        "return redis.acl_check_cmd('get', 'app:1') and not redis.acl_check_cmd('get', 'x')",
    ] {
        assert_eq!(store.run(Some(&app), &[&["eval", script, "1", "app:1"]]), ":1\r\n", "{script}");
    }
}

#[test]
fn permissions_apply_to_one_batch_only() {
    let (mut store, app) = store();
    let read = "return redis.call('get', 'secret')";
    assert_eq!(store.run(None, &[&["eval", read, "0"]]), "$2\r\n42\r\n");
    // A script has the permissions of the user who runs it, not of the one who loaded it.
    let loaded = store.run(None, &[&["script", "load", read]]);
    let digest = loaded.lines().nth(1).unwrap();
    let reply = store.run(Some(&app), &[&["evalsha", digest, "0"], &["get", "app:1"]]);
    assert!(reply.contains(NO_KEY) && reply.ends_with("$1\r\n1\r\n"), "{reply}");
    assert_eq!(store.run(None, &[&["evalsha", digest, "0"]]), "$2\r\n42\r\n");
}

#[test]
fn a_user_can_read_keys_without_permission_to_write_them() {
    let (mut store, mut app) = store();
    app.read.push("secret".into());
    let get = "return redis.call('get', 'secret')";
    assert_eq!(store.run(Some(&app), &[&["eval", get, "0"]]), "$2\r\n42\r\n");
    for script in [
        "return redis.call('incr', 'secret')",
        "return redis.call('del', 'secret')",
        "return redis.call('rename', 'secret', 'app:2')",
    ] {
        assert!(store.run(Some(&app), &[&["eval", script, "0"]]).contains(NO_KEY), "{script}");
    }
}

#[test]
fn a_warm_cache_changes_neither_replies_nor_work() {
    let library = "#!lua name=counter\nlocal calls, seen = 0, {}\n\
        redis.register_function('count', function(keys)\n\
          calls = calls + 1 seen[#seen + 1] = keys[1]\n\
          return {calls, seen, math.random(1000000), tostring(os.clock()), tostring({})} end)";
    let script = "local before = cjson.encode(1 / 3) cjson.encode_number_precision(2)\n\
        return {before, math.random(1000000), tostring(os.clock()), KEYS, ARGV}";
    let library_digest = super::hex(&super::library::program_digest(library.as_bytes()));
    let calls: [(&[&str], &str); 4] = [
        (&["function", "load", "replace", library], "$7"),
        (&["fcall", "count", "1", "a"], "*5\r\n:1\r\n*1"),
        (&["eval", script, "1", "a", "b"], "*5\r\n$16"),
        (&["evalsha", &library_digest, "0"], "-NOSCRIPT"),
    ];
    let mut warm = store().0;
    let mut cold = store().0;
    for (call, start) in calls.iter().cycle().take(12) {
        cold.machine.rebuild(&cold.tables.read_view()).unwrap();
        let reply = warm.run(None, &[call]);
        assert!(reply.starts_with(start), "{reply}");
        assert_eq!((reply, warm.tables.work()), (cold.run(None, &[call]), cold.tables.work()));
    }
}
