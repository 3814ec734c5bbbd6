//! Compares the command descriptions that `COMMAND` returns with those of Redis.

use std::collections::BTreeMap;

use crate::redis::{
    resp::{Connection, Reply},
    servers::{Release, Server},
};

/// Commands that Redis does not have.
const OWN: [&str; 4] = ["importing", "level", "revision", "sentinel"];

/// Removes the notes from the key specifications, and sorts everything, because flags and categories are sets.
fn sorted(reply: Reply) -> Reply {
    let Reply::List(mut items) = reply else {
        return match reply {
            Reply::Status(text) => Reply::Bulk(text),
            reply => reply,
        };
    };
    if items.first() == Some(&Reply::Bulk("notes".to_owned())) {
        items.drain(..2);
    }
    let mut items: Vec<Reply> = items.into_iter().map(sorted).collect();
    items.sort();
    Reply::List(items)
}

/// The descriptions of all commands and subcommands by their names.
fn describe(items: Vec<Reply>, found: &mut BTreeMap<String, Reply>) {
    for item in items {
        let Reply::List(mut fields) = item else { panic!("{item:?} describes no command") };
        let Some(Reply::List(subcommands)) = fields.pop() else { panic!("{fields:?}") };
        let Reply::Bulk(name) = fields[0].clone() else { panic!("{fields:?} has no name") };
        found.insert(name, sorted(Reply::List(fields)));
        describe(subcommands, found);
    }
}

fn descriptions(server: &Server) -> BTreeMap<String, Reply> {
    let reply = Connection::open(server.ports[0]).unwrap().execute(&["command"]).unwrap();
    let Reply::List(items) = reply else { panic!("{reply:?}") };
    let mut found = BTreeMap::new();
    describe(items, &mut found);
    found
}

/// True if a command was added after Redis 7.4. The store implements only some of these commands.
pub(super) fn is_of_redis_8(redis: &Server, name: &str) -> bool {
    let docs = format!("{:?}", redis.open(0).execute(&["command", "docs", name]).unwrap());
    let since = docs.split_once(r#"Bulk("since"), Bulk(""#);
    docs.contains(r#"Bulk("group"), Bulk("module")"#)
        || since.is_some_and(|(_, version)| version.starts_with('8'))
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn every_command_is_described_as_in_redis() {
    let server = Server::release(Release::Redis8, &[]);
    let archipel = Server::archipel(1);
    let redis = descriptions(&server);
    let archipel = descriptions(&archipel);
    for (name, description) in &redis {
        match archipel.get(name) {
            Some(ours) => assert_eq!(ours, description, "{name}"),
            None => assert!(is_of_redis_8(&server, name), "{name} is missing"),
        }
    }
    let own: Vec<&str> =
        archipel.keys().filter(|name| !redis.contains_key(*name)).map(String::as_str).collect();
    assert_eq!(own, OWN);
}
