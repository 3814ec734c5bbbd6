//! A script has exactly the permissions of the user who runs it. The scripts here resemble those of BullMQ: they build
//! most key names from a prefix in their arguments.

use harness::{Folder, archipel, run, run_within, wait_until};

use crate::redis::{
    clients::{PROGRAM_TIMEOUT, python},
    resp::{Connection, Reply, ok, text},
    servers::Server,
};

const PASSWORD: &str = "correct horse";

const REFUSED: &str = "The user executing the script can't access at least one of the keys mentioned in the command \
                       arguments";

/// Adds a job: increments the id and stores the job as a hash beside the queue's own keys.
const ADD: &str = "
    local id = redis.call('INCR', KEYS[1])
    local job = ARGV[1] .. id
    if redis.call('EXISTS', job) == 1 then return redis.error_reply('JobExists') end
    redis.call('HMSET', job, 'name', ARGV[2], 'data', ARGV[3], 'timestamp', redis.call('TIME')[1])
    redis.call(redis.call('HEXISTS', ARGV[1] .. 'meta', 'paused') == 1 and 'RPUSH' or 'LPUSH', KEYS[2], id)
    redis.call('XADD', KEYS[3], 'MAXLEN', '~', 1000, '*', 'event', 'added', 'jobId', id)
    return tostring(id)";

/// Takes the next job and locks it.
const TAKE: &str = "
    local id = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
    if not id then return false end
    local options = cmsgpack.unpack(cmsgpack.pack({ms = tonumber(ARGV[3])}))
    redis.call('SET', ARGV[1] .. id .. ':lock', ARGV[2], 'PX', options.ms)
    redis.call('HINCRBY', ARGV[1] .. id, 'attempts', 1)
    return {id, redis.call('HGET', ARGV[1] .. id, 'data')}";

/// Completes a job that the caller has locked.
const FINISH: &str = "
    local job = ARGV[1] .. ARGV[2]
    if redis.call('GET', job .. ':lock') ~= ARGV[3] then return -6 end
    redis.call('DEL', job .. ':lock')
    if redis.call('LREM', KEYS[1], -1, ARGV[2]) == 0 then return -3 end
    redis.call('ZADD', KEYS[2], redis.call('TIME')[1], ARGV[2])
    redis.call('HSET', job, 'returnvalue', ARGV[4])
    redis.call('XADD', KEYS[3], '*', 'event', 'completed', 'jobId', ARGV[2])
    redis.call('PUBLISH', ARGV[1] .. 'news', ARGV[2])
    return redis.call('ZCARD', KEYS[2])";

/// A cluster with two users: `root` may do everything, `worker` may use the keys of the queues.
struct Cluster {
    server: Server,
    _folder: Folder,
}

impl Cluster {
    fn start(test: &str, count: usize) -> Self {
        let folder = Folder::new(test);
        let file = folder.join("users").display().to_string();
        for arguments in [
            &["role", "workers", "read:bull:*", "write:bull:*"][..],
            &["add", "worker", "workers"],
            &["add", "guest"],
            &["add", "root", "root"],
        ] {
            let mut command = archipel();
            command.arg("user").args(arguments).args(["--file", &file]);
            run(command.env("ARCHIPEL_PASSWORD", PASSWORD)).success();
        }
        let server = Server::archipel_with(count, &["--users", &file]);
        let cluster = Self { server, _folder: folder };
        // Members of a new cluster take a moment to announce which format they support.
        for node in 0..count {
            let mut worker = cluster.client("worker", node);
            wait_until("a worker may run scripts", || {
                worker.execute(&["eval", "return 1", "1", "bull:a"]).unwrap() == Reply::Integer(1)
            });
        }
        cluster
    }

    fn client(&self, user: &str, node: usize) -> Connection {
        let mut client = Connection::open(self.server.ports[node]).unwrap();
        assert_eq!(client.execute(&["auth", user, PASSWORD]).unwrap(), ok());
        client
    }
}

#[track_caller]
fn assert_refused(reply: &Reply) {
    assert!(matches!(reply, Reply::Error(text) if text.contains(REFUSED)), "{reply:?}");
}

fn load(client: &mut Connection, script: &str) -> String {
    match client.execute(&["script", "load", script]).unwrap() {
        Reply::Bulk(digest) => digest,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_worker_runs_the_scripts_of_its_queue() {
    let cluster = Cluster::start("queue", 3);
    let mut one = cluster.client("worker", 1);
    let mut other = cluster.client("worker", 2);
    let [add, take, finish] = [ADD, TAKE, FINISH].map(|script| load(&mut one, script));
    let digests = ["script", "exists", &add, &take, &finish];
    assert_eq!(other.execute(&digests).unwrap(), Reply::List(vec![Reply::Integer(1); 3]));
    for number in 1..=3 {
        let id = number.to_string();
        let keys = ["bull:q:id", "bull:q:wait", "bull:q:events"];
        let args = [&["evalsha", &add, "3"][..], &keys, &["bull:q:", "mail", &id]].concat();
        assert_eq!(one.execute(&args).unwrap(), text(&id));
    }
    for number in 1..=3 {
        let id = number.to_string();
        let keys = ["bull:q:wait", "bull:q:active"];
        let args = [&["evalsha", &take, "2"][..], &keys, &["bull:q:", "token", "3600000"]].concat();
        assert_eq!(other.execute(&args).unwrap(), Reply::List(vec![text(&id), text(&id)]));
        let keys = ["bull:q:active", "bull:q:completed", "bull:q:events"];
        let args =
            [&["evalsha", &finish, "3"][..], &keys, &["bull:q:", &id, "token", "done"]].concat();
        assert_eq!(other.execute(&args).unwrap(), Reply::Integer(number));
    }
    assert_eq!(one.execute(&["xlen", "bull:q:events"]).unwrap(), Reply::Integer(6));
}

#[test]
#[ignore = "needs BullMQ: `cargo xtask ci --only foreign` runs it"]
fn bullmq_needs_the_keys_of_its_queues_and_nothing_else() {
    let mut python = python("python-bullmq", "bullmq_calls.py");
    let cluster = Cluster::start("bullmq", 3);
    run_within(
        PROGRAM_TIMEOUT,
        python.args(["worker", PASSWORD, &cluster.server.ports[1].to_string()]),
    )
    .success();
}

#[test]
fn a_script_does_not_extend_a_workers_permissions() {
    let cluster = Cluster::start("others", 1);
    let mut root = cluster.client("root", 0);
    let mut worker = cluster.client("worker", 0);
    assert_eq!(root.execute(&["set", "secret1", "42"]).unwrap(), ok());
    let get = "return redis.call('get', 'secret1')";
    let set = "return redis.call('set', 'secret1', '1')";
    for round in 0..2 {
        for script in [get, set] {
            assert_refused(&worker.execute(&["eval", script, "1", "bull:a"]).unwrap());
            assert_refused(&worker.execute(&["eval", script, "0"]).unwrap());
            let digest = load(&mut root, script);
            assert_refused(&worker.execute(&["evalsha", &digest, "1", "bull:a"]).unwrap());
            assert_eq!(worker.execute(&["multi"]).unwrap(), ok());
            let queued = Reply::Status("QUEUED".to_owned());
            assert_eq!(worker.execute(&["evalsha", &digest, "0"]).unwrap(), queued);
            assert_eq!(worker.execute(&["incr", "bull:count"]).unwrap(), queued);
            match worker.execute(&["exec"]).unwrap() {
                Reply::List(replies) => {
                    assert_refused(&replies[0]);
                    assert!(matches!(replies[1], Reply::Integer(_)));
                }
                other => panic!("{other:?}"),
            }
        }
        assert_refused(&worker.execute(&["eval_ro", get, "0"]).unwrap());
        // The prefix is passed as an ordinary argument.
        let args =
            ["eval", ADD, "3", "bull:q:id", "bull:q:wait", "bull:q:events", "other:", "", ""];
        assert_refused(&worker.execute(&args).unwrap());
        for command in ["keys', '*", "dbsize", "randomkey", "flushall", "scan', '0"] {
            let script = format!("return redis.call('{command}')");
            assert_refused(&worker.execute(&["eval", &script, "0"]).unwrap());
        }
        // A client that sends key commands for a while is moved to the event loop.
        for _ in 0..if round == 0 { 20 } else { 0 } {
            assert_eq!(worker.execute(&["set", "bull:a", "1"]).unwrap(), ok());
        }
    }
    let mut guest = cluster.client("guest", 0);
    for args in [&["eval", "return 1", "0"][..], &["script", "load", "return 1"]] {
        let reply = guest.execute(args).unwrap();
        assert!(matches!(&reply, Reply::Error(text) if text.starts_with("NOPERM")), "{reply:?}");
    }
    assert_eq!(root.execute(&["get", "secret1"]).unwrap(), text("42"));
    assert_eq!(root.execute(&["eval", get, "0"]).unwrap(), text("42"), "root may do everything");
}

#[test]
fn a_worker_can_use_every_database_and_end_a_watch() {
    let cluster = Cluster::start("select", 1);
    let mut worker = cluster.client("worker", 0);
    for _ in 0..2 {
        for args in [&["select", "1"][..], &["watch", "bull:a"], &["unwatch"], &["multi"]] {
            assert_eq!(worker.execute(args).unwrap(), ok(), "{args:?}");
        }
        for args in [&["select", "2"][..], &["unwatch"], &["set", "bull:a", "1"]] {
            assert_eq!(worker.execute(args).unwrap(), Reply::Status("QUEUED".to_owned()));
        }
        assert_eq!(worker.execute(&["exec"]).unwrap(), Reply::List(vec![ok(); 3]));
        // The event loop serves the client from here on.
        for _ in 0..20 {
            assert_eq!(worker.execute(&["set", "bull:a", "1"]).unwrap(), ok());
        }
    }
    assert_eq!(worker.execute(&["acl", "whoami"]).unwrap(), text("worker"));
    for args in [&["client", "pause", "1"][..], &["acl", "list"], &["monitor"]] {
        let reply = worker.execute(args).unwrap();
        assert!(matches!(&reply, Reply::Error(text) if text.starts_with("NOPERM")), "{reply:?}");
    }
}
