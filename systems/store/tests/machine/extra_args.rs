//! A command with unexpected extra arguments removes nothing, since the client may have meant something else.

use kernel::FormatVersion;

use crate::replica::Replica;

const BEFORE: [&str; 5] = [
    "rpush list a b c d",
    "sadd set a b c d",
    "zadd sorted 1 a 2 b 3 c 4 d",
    "xadd stream 1-1 a b",
    "xadd stream 2-1 a b",
];

const REQUESTS: [&str; 17] = [
    "flushall a b",
    "flushall async sync",
    "flushall a",
    "flushdb sync async",
    "lpop list 1 2",
    "rpop list 1 2",
    "spop set 1 2",
    "zpopmin sorted 1 2",
    "zpopmax sorted 1 2",
    "xtrim stream maxlen 1 2",
    "xtrim stream maxlen 1 limit 1",
    "xtrim stream maxlen ~ 1 limit -1",
    "xtrim stream maxlen 1 minid 2",
    "xadd stream maxlen 5 minid 2 3-1 a b",
    "xadd stream maxlen 1 limit 5 3-1 a b",
    "getdel list 1",
    "expire list -1 now",
];

fn filled(format: FormatVersion) -> Replica {
    let mut replica = Replica::new(format);
    BEFORE.iter().for_each(|args| _ = replica.run(args));
    replica
}

fn lengths(replica: &mut Replica) -> String {
    ["llen list", "scard set", "zcard sorted", "xlen stream"].map(|args| replica.run(args)).concat()
}

#[test]
fn a_command_with_extra_arguments_removes_nothing() {
    for request in REQUESTS {
        let mut replica = filled(FormatVersion::LATEST);
        let reply = replica.run(request);
        assert!(reply.starts_with("-ERR "), "{request}: {reply}");
        assert_eq!(lengths(&mut replica), ":4\r\n:4\r\n:4\r\n:2\r\n", "{request}");
    }
}

#[test]
fn extra_arguments_are_ignored_while_some_members_run_an_older_version() {
    let mut replica = filled(FormatVersion(5));
    assert_eq!(replica.run("lpop list 1 2"), "*1\r\n$1\r\na\r\n");
    assert_eq!(replica.run("xtrim stream maxlen 1 limit 1"), ":1\r\n");
    assert_eq!(replica.run("flushall a b"), "+OK\r\n");
    assert_eq!(replica.run("dbsize"), ":0\r\n");
}
