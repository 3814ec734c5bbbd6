//! Requests that arrive together are executed in one step: in one log entry, or on one read view.

use std::thread;

use harness::metric;
use kernel::tables::TURN_WORK_MAX;

use crate::redis::{
    event_loop::connect_to_event_loop,
    resp::{Connection, Reply, encode, ok, text},
    servers::Server,
};

/// The commands that end a pipeline. The page of the store names each.
const EXCEPTIONS: &str = "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin watch auth hello reset quit \
    level readonly readwrite monitor sync replconf config|set subscribe psubscribe ssubscribe unsubscribe punsubscribe \
    sunsubscribe client|caching client|kill client|pause client|tracking client|unblock client|unpause";

fn encode_all(requests: &[impl AsRef<str>]) -> Vec<u8> {
    requests.iter().flat_map(|line| encode(&line.as_ref().split(' ').collect::<Vec<_>>())).collect()
}

/// Sends the requests in one packet, and reads a reply for each.
fn pipeline(client: &mut Connection, requests: &[impl AsRef<str>]) -> Vec<Reply> {
    client.send_raw(&encode_all(requests)).unwrap();
    requests.iter().map(|_| client.read().unwrap()).collect()
}

fn list(reply: Reply) -> Vec<Reply> {
    let Reply::List(items) = reply else { panic!("{reply:?} is no list") };
    items
}

fn queued() -> Reply {
    Reply::Status("QUEUED".to_owned())
}

/// A request for each command and subcommand, with as many arguments as it needs.
fn all_requests(client: &mut Connection) -> Vec<(String, String)> {
    let names = list(client.execute(&["command", "list"]).unwrap());
    let request = |name: Reply| {
        let Reply::Bulk(name) = name else { panic!("{name:?}") };
        let info = list(list(client.execute(&["command", "info", &name]).unwrap()).remove(0));
        let Reply::Integer(arity) = info[1] else { panic!("{info:?}") };
        let mut words: Vec<&str> = name.split('|').collect();
        words.resize(usize::try_from(arity.abs()).unwrap(), "0");
        (words.join(" "), name)
    };
    names.into_iter().map(request).collect()
}

#[test]
fn every_command_in_a_pipeline_shares_one_log_entry_with_the_writes_around_it() {
    let server = Server::archipel(1);
    let mut client = server.open(0);
    let page = include_str!("../../../docs/store.md");
    let mut exceptions = 0;
    for (request, name) in all_requests(&mut client) {
        if EXCEPTIONS.split_whitespace().any(|exception| exception == name) {
            let shown = format!("`{}`", name.to_uppercase().replace('|', " "));
            assert!(page.contains(&shown), "docs/store.md does not name {shown}");
            exceptions += 1;
            continue;
        }
        // The self-test takes seconds.
        let request = if name == "pfselftest" { "pfselftest 0" } else { &request };
        for middle in [&[request, "discard"][..], &["multi", request, "exec"]] {
            // Inside a log entry, `REVISION` returns the index of that entry.
            let requests = [&["set a 1", "revision"], middle, &["set b 1", "revision"]].concat();
            let replies = pipeline(&mut client, &requests);
            let is_exception = middle.len() == 3 && (name == "select" || name == "client|reply");
            assert!(matches!(replies[1], Reply::Integer(_)), "{requests:?}: {replies:?}");
            assert_eq!(replies.last() != replies.get(1), is_exception, "{requests:?}: {replies:?}");
        }
    }
    assert_eq!(exceptions, EXCEPTIONS.split_whitespace().count());
}

#[test]
fn two_hundred_steps_of_a_mixed_pipeline_are_one_entry() {
    let mut server = Server::archipel(1);
    let steps: [&[&str]; 5] = [
        &["hset a-hash-with-a-long-name field value", "hgetall a-hash-with-a-long-name"],
        &["zadd z 1 member", "zrange z 0 4"],
        &[
            "multi",
            "incr a-counter-with-a-long-name",
            "expire a-counter-with-a-long-name 9",
            "exec",
        ],
        &["eval return(redis.call('incr','n')) 0", "keys n", "publish news 1"],
        &["select 1", "xadd s * a b", "xread count 1 streams s 0", "wait 0 0"],
    ];
    for mut client in [server.open(0), connect_to_event_loop(&server)] {
        for step in steps {
            let requests = [&["revision"], &step.repeat(200)[..], &["revision"]].concat();
            // The node is paused so that the whole pipeline has arrived when it reads, even though that takes several
            // calls.
            server.cluster().nodes[0].pause();
            client.send_raw(&encode_all(&requests)).unwrap();
            server.cluster().nodes[0].resume();
            let replies: Vec<_> = requests.iter().map(|_| client.read().unwrap()).collect();
            assert!(!replies.iter().any(|reply| matches!(reply, Reply::Error(_))), "{step:?}");
            assert_eq!(replies.first(), replies.last(), "{step:?}");
        }
    }
}

#[test]
fn workers_that_read_and_trim_a_list_get_each_job_once() {
    let server = Server::archipel(1);
    let jobs: Vec<String> = (0..1000).map(|job| format!("{job:04}")).collect();
    pipeline(&mut server.open(0), &[format!("rpush jobs {}", jobs.join(" "))]);
    let work = |mut client: Connection| {
        let mut take =
            || list(pipeline(&mut client, &["lrange jobs 0 9", "ltrim jobs 10 -1"]).remove(0));
        std::iter::from_fn(|| Some(take()).filter(|jobs| !jobs.is_empty()))
            .flatten()
            .collect::<Vec<_>>()
    };
    let workers =
        [(); 4].map(|()| server.open(0)).map(|client| thread::spawn(move || work(client)));
    let mut done: Vec<_> = workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect();
    done.sort();
    assert!(done == jobs.iter().map(|job| text(job)).collect::<Vec<_>>(), "{} jobs", done.len());
}

#[test]
fn the_replies_of_a_mixed_pipeline_keep_their_order() {
    let server = Server::archipel(1);
    let mut client = connect_to_event_loop(&server);
    let number = Reply::Integer;
    let error = |text: &str| Reply::Error(text.to_owned());
    let expected = [
        ("incr a", Some(number(1))),
        ("client setname one", Some(ok())),
        ("get", Some(error("ERR wrong number of arguments for 'get' command"))),
        ("select 1", Some(ok())),
        ("multi", Some(ok())),
        ("incr a", Some(queued())),
        ("client getname", Some(queued())),
        ("get a", Some(queued())),
        ("exec", Some(Reply::List(vec![number(1), text("one"), text("1")]))),
        ("client reply skip", None),
        ("incr a", None),
        ("multi", Some(ok())),
        ("nothing", Some(error("ERR unknown command 'nothing'"))),
        ("incr a", Some(queued())),
        ("exec", Some(error("EXECABORT Transaction discarded because of previous errors."))),
        ("multi", Some(ok())),
        ("exec", Some(Reply::List(Vec::new()))),
        ("client reply off", None),
        ("multi", None),
        ("incr a", None),
        ("exec", None),
        ("get a", None),
        ("client reply on", Some(ok())),
        ("watch a", Some(ok())),
        ("incr a", Some(number(4))),
        ("multi", Some(ok())),
        ("select 2", Some(queued())),
        ("exec", Some(Reply::Nothing)),
        ("get a", Some(text("4"))),
        ("select 0", Some(ok())),
        ("get a", Some(text("1"))),
        ("client getname", Some(text("one"))),
        ("multi", Some(ok())),
        ("get a", Some(queued())),
    ];
    client.send_raw(&encode_all(&expected.each_ref().map(|(request, _)| request))).unwrap();
    for (request, reply) in expected {
        assert!(reply.is_none_or(|reply| client.read().unwrap() == reply), "{request}");
    }
    assert_eq!(client.execute(&["exec"]).unwrap(), Reply::List(vec![text("1")]));
}

#[test]
fn reads_whose_replies_are_sent_in_parts_share_one_read_view() {
    let server = Server::archipel(1);
    let mut reader = server.open(0);
    let mut writer = server.open(0);
    let long = "x".repeat(1 << 20);
    assert_eq!(writer.execute(&["mset", "long", &long, "a", "old"]).unwrap(), ok());
    // These replies exceed the socket buffers.
    let requests = [&["get long"; 24][..], &["select 0", "keys b", "get a"]].concat();
    reader.send_raw(&encode_all(&requests)).unwrap();
    assert!(reader.read().unwrap() == text(&long));
    assert_eq!(writer.execute(&["mset", "a", "new", "b", "new"]).unwrap(), ok());
    let last: Vec<_> = requests[1..].iter().map(|_| reader.read().unwrap()).skip(23).collect();
    assert_eq!(last, [ok(), Reply::List(Vec::new()), text("old")]);
}

#[test]
fn a_pipeline_with_too_long_replies_is_executed_request_by_request() {
    let server = Server::archipel(1);
    let mut client = server.open(0);
    let long = "x".repeat(8 << 20);
    assert_eq!(client.execute(&["rpush", "long", &long]).unwrap(), Reply::Integer(1));
    let first = ["incr a", "revision"];
    let last = ["multi", "incr a", "exec", "revision"];
    let replies = pipeline(&mut client, &[&first[..], &["lrange long 0 -1"; 9], &last].concat());
    assert!(replies[2..11].iter().all(|reply| *reply == Reply::List(vec![text(&long)])));
    assert_eq!(replies[0], Reply::Integer(1));
    assert_eq!(replies[11..14], [ok(), queued(), Reply::List(vec![Reply::Integer(2)])]);
    assert!(replies[1] < replies[14]);
}

#[test]
fn a_long_read_between_writes_stays_within_the_budget_of_a_turn() {
    let mut server = Server::archipel(1);
    let mut client = connect_to_event_loop(&server);
    let script = "for i = 1, 50000 do redis.call('rpush', 'list', i) end";
    assert_eq!(client.execute(&["eval", script, "0"]).unwrap(), Reply::Nothing);
    // After a short entry, the next one is tried on the consensus thread again.
    let mut client = connect_to_event_loop(&server);
    let reads = ["lpos list none"; 20];
    let replies =
        pipeline(&mut client, &[&["revision", "incr a"], &reads[..], &["revision"]].concat());
    assert_eq!(replies.first(), replies.last());
    let port = server.cluster().client_ports()[0];
    let work = metric(port, "archipel_consensus_turn_work_max").unwrap();
    assert!(work <= 3.0 * TURN_WORK_MAX as f64, "{work}");
}

#[test]
#[ignore = "needs 1,000 open files: `cargo xtask ci --only foreign` or `--only faults` runs it"]
fn a_subscriber_gets_all_messages_of_many_pipelines() {
    harness::require_open_files(1000);
    let server = Server::archipel(1);
    let mut subscriber = server.open(0);
    subscriber.execute(&["subscribe", "c"]).unwrap();
    // Together these clients publish more messages than the store retains.
    let mut clients = [(); 25].map(|()| server.open(0));
    let requests = encode_all(&["publish c x"; 1000]);
    clients.iter_mut().for_each(|client| client.send_raw(&requests).unwrap());
    let message = Reply::List(["message", "c", "x"].map(text).to_vec());
    (0..25_000).for_each(|_| assert_eq!(subscriber.read().unwrap(), message));
}

#[test]
fn consistency_level_all_loses_no_item_while_a_node_is_down() {
    let mut server = Server::archipel_with(3, &["--request-timeout-ms", "500"]);
    server.cluster().wait_for_latest_format();
    let leader = server.cluster().wait_for_leader();
    let [mut client, mut blocked, mut other] = [(); 3].map(|()| server.open(leader));
    assert_eq!(pipeline(&mut client, &["level all"]), [ok()]);
    assert_eq!(pipeline(&mut blocked, &["level all"]), [ok()]);
    blocked.send(&["blpop", "later", "0"]).unwrap();
    other.wait_until_blocked(1);
    server.kill((leader + 1) % 3);
    let has_code = |reply: &Reply, code| matches!(reply, Reply::Error(it) if it.starts_with(code));

    let replies = pipeline(&mut client, &["set a 1", "rpush jobs x y", "get a"]);
    assert!(has_code(&replies[0], "NOTALL"), "{replies:?}");
    assert!(matches!(&replies[1], Reply::Error(text) if text.ends_with("Its reply is 2")));
    assert_eq!(replies[2], text("1"));
    let script = "eval return(redis.call('lpop','jobs')) 0";
    for requests in
        [&["lpop jobs"][..], &["blpop jobs 0"], &[script], &["multi", "lpop jobs", "exec"]]
    {
        let last = pipeline(&mut client, requests).pop().unwrap();
        assert!(has_code(&last, "NOREPLICAS"), "{requests:?}: {last:?}");
    }
    assert_eq!(pipeline(&mut other, &["llen jobs", "rpush later z"])[0], Reply::Integer(2));
    assert_eq!(blocked.read().unwrap(), Reply::List(vec![text("later"), text("z")]));
}
