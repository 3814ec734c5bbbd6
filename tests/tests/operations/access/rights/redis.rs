//! The access table for Redis commands.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{Read, Write},
    net::TcpStream,
};

use harness::TIMEOUT;
use store::commands::COMMAND_TABLE;

use super::{ENTRY_POINTS, table::OF_REDIS};
use crate::operations::access::users::{PASSWORD, ROOT_PASSWORD};

/// Commands that need valid arguments before their keys are known.
const SPECIAL: &[(&str, &str)] = &[
    ("acl", "list"),
    ("blmpop", "0.1 1 mail1 left"),
    ("bzmpop", "0.1 1 mail1 min"),
    ("client", "id"),
    ("cluster", "info"),
    ("config", "get maxmemory"),
    ("eval", "'return 1' 1 mail1"),
    ("eval_ro", "'return 1' 1 mail1"),
    ("evalsha", "0 1 mail1"),
    ("evalsha_ro", "0 1 mail1"),
    ("fcall", "f 1 mail1"),
    ("fcall_ro", "f 1 mail1"),
    ("function", "flush"),
    ("latency", "latest"),
    ("lmpop", "1 mail1 left"),
    ("memory", "usage mail1"),
    ("module", "list"),
    ("msetex", "1 mail1 x"),
    ("object", "encoding mail1"),
    ("pubsub", "channels"),
    ("script", "flush"),
    ("sintercard", "1 mail1"),
    ("slowlog", "len"),
    ("xgroup", "destroy mail1 g"),
    ("xinfo", "stream mail1"),
    ("xread", "streams mail1 0"),
    ("xreadgroup", "group g c streams mail1 0"),
    ("zdiff", "1 mail1"),
    ("zinter", "1 mail1"),
    ("zintercard", "1 mail1"),
    ("zmpop", "1 mail1 min"),
    ("zunion", "1 mail1"),
];

/// Logs in, runs commands and returns all replies.
pub(super) fn replies(port: u16, name: &str, password: &str, commands: &str) -> String {
    let entry = ENTRY_POINTS.iter().find(|entry| entry.server == "redis").unwrap();
    let mut stream = TcpStream::connect(("127.0.0.1", port + entry.offset)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let requests = format!("AUTH {name} {password}\r\n{commands}\r\nQUIT\r\n");
    stream.write_all(requests.as_bytes()).unwrap();
    let mut replies = String::new();
    stream.read_to_string(&mut replies).unwrap();
    replies
}

/// The outcome of a command as a letter of the table.
fn outcome_of(port: u16, name: &str, password: &str, command: &str) -> char {
    let entry = ENTRY_POINTS.iter().find(|entry| entry.server == "redis").unwrap();
    let mut stream = TcpStream::connect(("127.0.0.1", port + entry.offset)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let login = if name.is_empty() { String::new() } else { format!("AUTH {name} {password}\r\n") };
    stream.write_all(format!("{login}{command}\r\n").as_bytes()).unwrap();
    let mut reply = String::new();
    let mut piece = [0; 64 << 10];
    let lines = if name.is_empty() { 1 } else { 2 };
    while reply.lines().count() < lines || !reply.ends_with('\n') {
        match stream.read(&mut piece).unwrap() {
            0 => break,
            count => reply.push_str(&String::from_utf8_lossy(&piece[..count])),
        }
    }
    let response = reply.lines().nth(lines - 1).unwrap_or_default();
    // A refused `EXEC` returns the code `EXECABORT`, followed by the actual reason.
    match response.strip_prefix("-EXECABORT Transaction discarded because of: ") {
        Some(reason) if reason.starts_with("NOAUTH") => 'w',
        _ if response.starts_with("-NOAUTH ") => 'w',
        _ if response.starts_with("-NOPERM ") => 'n',
        _ => 'y',
    }
}

/// Checks a node against the rows. Its users are eve without a role, ann with a role for `mail*`, and root.
pub(super) fn check(port: u16) {
    let callers = [("", ""), ("eve", PASSWORD), ("ann", PASSWORD), ("root", ROOT_PASSWORD)];
    let mut found = BTreeMap::<String, Vec<&str>>::new();
    for word in COMMAND_TABLE {
        let special = SPECIAL.iter().find(|(name, _)| *name == word.name);
        let words = usize::try_from(word.arity.unsigned_abs()).unwrap() - 1;
        let words =
            special.map_or_else(|| vec!["mail1"; words].join(" "), |(_, words)| (*words).into());
        let outcomes = callers.map(|(name, password)| {
            outcome_of(port, name, password, &format!("{} {words}", word.name))
        });
        found.entry(String::from_iter(outcomes)).or_default().push(word.name);
    }
    let known = OF_REDIS.iter().map(|(outcomes, names)| {
        ((*outcomes).to_owned(), names.split(' ').collect::<BTreeSet<_>>())
    });
    let found = found.into_iter().map(|(outcomes, names)| (outcomes, names.into_iter().collect()));
    assert_eq!(found.collect::<BTreeMap<_, _>>(), known.collect());
}
