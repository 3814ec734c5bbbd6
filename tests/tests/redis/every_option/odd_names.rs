//! Names that are empty, too long or odd, as each argument of each command.

use super::{VALUES, calls, requests};
use crate::{
    operations::limits::odd_names::{assert_unharmed, names},
    redis::{
        differential::Request,
        resp::{Reply, encode},
        servers::Server,
    },
};

/// Commands that take a name and are not about keys. `$` stands for the name.
const OTHERS: &str = "$|auth $ x|hello 2 setname $|client setname $|client setinfo lib-name $|client kill user $|\
    client tracking on bcast prefix $|acl getuser $|acl cat $|command info $|command docs $|config get $|\
    config set $ 1|info $|latency history $|memory usage $|object encoding $|cluster keyslot $|script exists $|\
    function delete $|function list libraryname $|pubsub numsub $|pubsub channels $|sentinel master $|watch $|\
    subscribe $|psubscribe $|ssubscribe $|unsubscribe $";

/// The shortest request and the request with all options, with `$` substituted for each argument in turn.
fn with_placeholder(words: usize, valid: Vec<Request>) -> Vec<Request> {
    let mut all = Vec::new();
    for request in [&valid[0], &valid[valid.len() - 1]] {
        // With an unknown key, a request with `BLOCK` would wait for a long time.
        if request.iter().any(|arg| arg.eq_ignore_ascii_case("block")) {
            continue;
        }
        for index in words..request.len() {
            all.push([&request[..index], &["$".to_owned()], &request[index + 1..]].concat());
        }
    }
    all
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn the_commands_of_redis_survive_odd_names() {
    let mut server = Server::archipel(1);
    let mut connection = server.open(0);
    let docs = connection.execute(&["command", "docs"]).unwrap();
    let Reply::List(known) = connection.execute(&["command", "list"]).unwrap() else {
        panic!("no list")
    };
    let fill = |request: &Request, name: &str| -> Request {
        request.iter().map(|arg| arg.replace('$', name)).collect()
    };
    let all = calls::all(&docs, &known, with_placeholder);
    let names = names();
    assert!(all.len() > 500, "only {} requests were made", all.len());
    for request in &all {
        let mut pipeline = requests(VALUES);
        pipeline.extend(names.iter().map(|name| fill(request, name)));
        let bytes: Vec<Vec<u8>> = pipeline.iter().map(|request| encode(request)).collect();
        connection.send_raw(&bytes.concat()).unwrap();
        for _ in pipeline {
            connection.read().unwrap_or_else(|error| panic!("{request:?}: {error}"));
        }
    }
    for request in requests(OTHERS) {
        for name in &names {
            let reply = server.open(0).execute(&fill(&request, name));
            reply.unwrap_or_else(|error| panic!("{request:?}: {error}"));
        }
    }
    assert_unharmed(server.cluster());
}
