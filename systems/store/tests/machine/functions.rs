//! Functions are replicated state, and scripts follow the rules of Redis 7.

use kernel::{Bytes, FormatVersion};
use store::{CommandArgs, RespItem};

use crate::replica::Replica;

fn run(replica: &mut Replica, args: &[&[u8]]) -> Bytes {
    let args = args.iter().map(|arg| Bytes::copy_from_slice(arg)).collect();
    replica.run_all(vec![CommandArgs(args)])
}

fn text(replica: &mut Replica, args: &[&str]) -> String {
    let args: Vec<&[u8]> = args.iter().map(|arg| arg.as_bytes()).collect();
    String::from_utf8_lossy(&run(replica, &args)).into_owned()
}

const COUNTERS: &str = "#!lua name=counters\n\
    local function add(keys, args) return redis.call('incrby', keys[1], args[1]) end\n\
    redis.register_function('add', add)\n\
    redis.register_function{function_name='peek', callback=function(keys) return redis.call('get', keys[1]) end,\n\
      flags={'no-writes', 'allow-oom'}, description='reads'}";

#[test]
fn functions_are_loaded_called_and_listed() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    assert_eq!(text(replica, &["function", "load", COUNTERS]), "$8\r\ncounters\r\n");
    assert_eq!(text(replica, &["fcall", "add", "1", "n", "5"]), ":5\r\n");
    assert_eq!(text(replica, &["fcall_ro", "peek", "1", "n"]), "$1\r\n5\r\n");
    let refused = text(replica, &["fcall_ro", "add", "1", "n", "5"]);
    assert_eq!(refused, "-ERR Can not execute a script with write flag using *_ro command.\r\n");
    assert_eq!(text(replica, &["fcall", "none", "0"]), "-ERR Function not found\r\n");
    let list = text(replica, &["function", "list"]);
    assert!(
        list.contains("counters") && list.contains("reads") && list.contains("+no-writes"),
        "{list}"
    );
    assert!(text(replica, &["function", "list", "withcode"]).contains(COUNTERS));
    assert_eq!(text(replica, &["function", "list", "libraryname", "x*"]), "*0\r\n");
    let other = "#!lua name=other\nredis.register_function('add', function() end)";
    assert_eq!(text(replica, &["function", "load", other]), "-ERR Function add already exists\r\n");
    assert_eq!(text(replica, &["function", "delete", "counters"]), "+OK\r\n");
    assert_eq!(text(replica, &["fcall", "add", "1", "n", "5"]), "-ERR Function not found\r\n");
    assert_eq!(text(replica, &["function", "load", other]), "$5\r\nother\r\n");
}

#[test]
fn a_replaced_library_leaves_no_function_behind() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    text(replica, &["function", "load", COUNTERS]);
    let refused = text(replica, &["function", "load", COUNTERS]);
    assert_eq!(refused, "-ERR Library 'counters' already exists\r\n");
    let next = "#!lua name=counters\nredis.register_function('twice', function(_, args) return args[1] * 2 end)";
    assert_eq!(text(replica, &["function", "load", "replace", next]), "$8\r\ncounters\r\n");
    assert_eq!(text(replica, &["fcall", "add", "1", "n", "5"]), "-ERR Function not found\r\n");
    assert_eq!(text(replica, &["fcall", "twice", "0", "21"]), ":42\r\n");
}

#[test]
fn restoring_dumped_functions_is_all_or_nothing() {
    let source = &mut Replica::new(FormatVersion::LATEST);
    text(source, &["function", "load", COUNTERS]);
    let reply = run(source, &[b"function", b"dump"]);
    let RespItem::Bytes(payload) = RespItem::next(&mut &reply[..]) else { panic!("{reply:?}") };
    let target = &mut Replica::new(FormatVersion::LATEST);
    let clashing = "#!lua name=z\nredis.register_function('peek', function() end)";
    text(target, &["function", "load", clashing]);
    let refused = run(target, &[b"function", b"restore", payload]);
    assert_eq!(refused, "-ERR Function peek already exists\r\n");
    assert!(!text(target, &["function", "list"]).contains("counters"), "nothing was restored");
    assert_eq!(run(target, &[b"function", b"restore", payload, b"flush"]), "+OK\r\n");
    assert_eq!(text(target, &["fcall", "add", "1", "n", "2"]), ":2\r\n");
    let refused = run(target, &[b"function", b"restore", payload]);
    assert_eq!(refused, "-ERR Library counters already exists\r\n");
    for end in 0..payload.len() {
        let refused = run(target, &[b"function", b"restore", &payload[..end], b"replace"]);
        assert_eq!(refused, "-ERR DUMP payload version or checksum are wrong\r\n");
    }
}

/// Libraries that Redis refuses, with its reasons.
#[test]
fn a_library_that_is_refused_is_not_stored() {
    let replica = &mut Replica::new(FormatVersion::LATEST);
    for (source, reason) in [
        ("return 1", "Missing library metadata"),
        ("#!lua\nreturn 1", "Library name was not given"),
        ("#!js name=a\n", "Engine 'js' not found"),
        ("#!lua name=a nope=1\n", "Invalid metadata value given: nope=1"),
        ("#!lua name=a\n", "No functions registered"),
        (
            "#!lua name=a\n x",
            "Error compiling function: user_function:2: '=' expected near '<eof>'",
        ),
        (
            "#!lua name=a\nredis.register_function('f')",
            "Error registering functions: ERR calling redis.register_function with a single argument is only \
             applicable to Lua table (representing named arguments).",
        ),
        (
            "#!lua name=a\nredis.call('set', 'a', 1)",
            "Error registering functions: ERR user_function:2: Script attempted to access nonexistent global variable \
             'call'",
        ),
        (
            "#!lua name=a\nlocal x = error",
            "Error registering functions: ERR user_function:2: Script attempted to access nonexistent global variable \
             'error'",
        ),
    ] {
        let reply = text(replica, &["function", "load", source]);
        assert_eq!(reply, format!("-ERR {reason}\r\n"), "{source}");
    }
    let endless = text(replica, &["function", "load", "#!lua name=a\nwhile true do end"]);
    assert!(endless.contains("too many steps"), "{endless}");
    assert_eq!(text(replica, &["function", "list"]), "*0\r\n");
}

/// Tests each rule in both formats of a group. The replies in the earlier format must not change.
#[test]
fn scripts_follow_the_rules_of_redis_once_all_members_are_upgraded() {
    let new = &mut Replica::new(FormatVersion(7));
    let old = &mut Replica::new(FormatVersion(6));
    for (script, before, after) in [
        (
            "#!lua flags=no-writes\nreturn redis.call('set', 'a', 1)",
            "+OK",
            "-ERR Write commands are not allowed",
        ),
        ("#!lua flags=nope\nreturn 1", ":1", "-ERR Unexpected flag in script shebang: nope"),
        ("#!lua name=x\nreturn 1", ":1", "-ERR Unknown lua shebang option: name=x"),
        (
            "return redis.call('blpop', 'x', 0)",
            "$-1",
            "-ERR This Redis command is not allowed from script",
        ),
        ("return redis.call('blmpop', 0, 1, 'x', 'left')", "$-1", "$-1"),
        (
            "return redis.call('xread', 'block', 0, 'streams', 'x', 0)",
            "$-1",
            "-ERR xread command is not allowed with BLOCK option from scripts",
        ),
        (
            "return coroutine.wrap(function() return 7 end)()",
            "-ERR user_script:1: Script attempted to access nonexistent global variable 'coroutine'",
            ":7",
        ),
    ] {
        for (replica, expected) in [(&mut *old, before), (&mut *new, after)] {
            let reply = text(replica, &["eval", script, "0"]);
            assert!(reply.starts_with(expected), "{script}: {reply}");
        }
    }
    let random = "return tostring(math.random())";
    assert_eq!(text(old, &["eval", random, "0"]), text(old, &["eval", random, "0"]));
    assert_ne!(text(new, &["eval", random, "0"]), text(new, &["eval", random, "0"]));
    let seeded = "math.randomseed(5) return tostring(math.random())";
    assert_eq!(text(new, &["eval", seeded, "0"]), "$16\r\n0.52483957937213\r\n");
    let without_flag = "#!lua\nreturn redis.call('get', 'a')";
    assert!(text(new, &["eval_ro", without_flag, "0"]).starts_with("-ERR Can not execute"));
}

#[test]
fn a_function_that_an_upgrade_has_removed_from_its_library_is_an_error() {
    let replica = &mut Replica::new(FormatVersion(10));
    let library = "#!lua name=versions\n\
        redis.register_function(redis.REDIS_VERSION_NUM < 0x070400 and 'old' or 'new', function() return 1 end)";
    text(replica, &["function", "load", library]);
    assert_eq!(text(replica, &["fcall", "old", "0"]), ":1\r\n");
    replica.upgrade(FormatVersion::LATEST);
    let reply = text(replica, &["fcall", "old", "0"]);
    assert!(reply.starts_with("-ERR The library no longer registers"), "{reply}");
}
