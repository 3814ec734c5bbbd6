//! What commands say of themselves, compared with Redis.

use std::collections::BTreeMap;

use crate::redis::{
    resp::{Connection, Reply},
    servers::Server,
};

/// Commands and subcommands that Redis 7.0 does not have.
const OWN: [&str; 7] =
    ["client|no-touch", "client|setinfo", "importing", "level", "revision", "sentinel", "waitaof"];

/// Removes the notes to the keys, and sorts everything, because flags and categories are sets.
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

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn every_command_is_described_as_in_redis() {
    let (redis, archipel) = (Server::redis(), Server::archipel(1));
    let (redis, archipel) = (descriptions(&redis), descriptions(&archipel));
    for (name, description) in &redis {
        assert_eq!(archipel.get(name), Some(description), "{name}");
    }
    let own: Vec<&str> =
        archipel.keys().filter(|name| !redis.contains_key(*name)).map(String::as_str).collect();
    assert_eq!(own, OWN);
}
