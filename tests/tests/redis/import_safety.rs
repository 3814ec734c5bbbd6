//! `archipel import` loses nothing: neither what clients write after the switch, nor what the store held before a
//! failure, nor the state that Redis does not send to its replicas.

use harness::{Process, Signal, free_port, wait_until};

use crate::redis::{
    import::{import, import_command, integer, summary},
    resp::{Connection, Reply},
    servers::Server,
};

pub(super) const METHODS: [&str; 2] = ["replica", "scan"];

/// The reply to a command whose arguments are separated by spaces.
pub(super) fn reply(client: &mut Connection, line: &str) -> Reply {
    client.execute(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

pub(super) fn execute_all(client: &mut Connection, lines: &[&str]) {
    for line in lines {
        let reply = reply(client, line);
        assert!(!matches!(reply, Reply::Error(_)), "{line}: {reply:?}");
    }
}

pub(super) fn replies(client: &mut Connection, lines: &[&str]) -> Vec<Reply> {
    lines.iter().map(|line| reply(client, line)).collect()
}

pub(super) fn load_library(client: &mut Connection, name: &str, result: u32) {
    let code = format!(
        "#!lua name={name}\nredis.register_function('{name}', function() return {result} end)"
    );
    let loaded = client.execute(&["function", "load", "replace", &code]).unwrap();
    assert_eq!(loaded, Reply::Bulk(name.to_owned()));
}

/// A Redis that both methods can copy, and an empty store.
fn servers() -> (Server, Server) {
    (Server::redis_with(&["--notify-keyspace-events", "AE"]), Server::archipel(1))
}

/// Starts an import, and waits until it asks for the switch.
pub(super) fn import_until_switch(redis: &Server, archipel: &Server, options: &[&str]) -> Process {
    let import = Process::watch(&mut import_command(redis.ports[0], archipel, options));
    import.wait_for_line("Switch your clients");
    import
}

/// Presses Ctrl-C. Returns the exit code and the output.
pub(super) fn finish(mut import: Process) -> (Option<i32>, String) {
    import.signal(Signal::INT);
    (import.wait().code(), import.wait_for_output())
}

/// Waits until the import has handled what the source has done so far.
pub(super) fn wait_for_changes(source: &mut Connection, target: &mut Connection) {
    let mark = source.info("stats", "total_commands_processed").unwrap();
    execute_all(source, &[&format!("set mark {mark}")]);
    wait_until("the changes are copied", || reply(target, "get mark") == Reply::Bulk(mark.clone()));
}

fn wait_for_a_lock_to_expire(target: &mut Connection) {
    execute_all(target, &["set lock 1 px 1"]);
    wait_until("the lock expires", || integer(target, &["exists", "lock"]) == 0);
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn writes_after_the_switch_survive_and_are_not_reported_as_differences() {
    for method in METHODS {
        let (redis, archipel) = servers();
        let mut source = redis.open(0);
        let mut target = archipel.open(0);
        execute_all(&mut source, &["mset set 1 extended 1 kept 1 deleted 1 changed 1 unused 1"]);
        execute_all(&mut source, &["hset hash a 1", "xadd s 1 a 1", "xgroup create s g 0"]);
        execute_all(&mut source, &["xreadgroup group g ann streams s >"]);
        load_library(&mut source, "mine", 1);
        let import = import_until_switch(&redis, &archipel, &["--method", method]);
        execute_all(&mut target, &["set set 2 ex 9000", "expire extended 9000", "append kept 2"]);
        execute_all(&mut target, &["del deleted", "incr changed", "hset hash b 2", "xack s g 1"]);
        execute_all(&mut target, &["select 3", "set new 1", "select 0", "set new 1"]);
        load_library(&mut target, "mine", 2);
        let reads = [
            "mget set extended kept deleted changed new",
            "hlen hash",
            "xpending s g",
            "fcall mine 0",
        ];
        let written = replies(&mut target, &reads);
        // These deletions stand in for expiries, which Redis replicates as deletions.
        execute_all(&mut source, &["del set extended", "unlink kept unused hash"]);
        wait_for_changes(&mut source, &mut target);
        let (code, output) = finish(import);
        assert_eq!(replies(&mut target, &reads), written, "{method}");
        assert_eq!(integer(&mut target, &["exists", "unused"]), 0, "{method}");
        assert!(code == Some(0) && output.contains("all are equal"), "{method}: {output}");
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_late_change_at_the_source_is_applied_or_reported_but_never_overwrites_a_client_write() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    execute_all(&mut source, &["mset a old b old gone old count 1"]);
    let import = import_until_switch(&redis, &archipel, &[]);
    // Swaps give keys new revisions, which must not be mistaken for client writes.
    execute_all(&mut source, &["swapdb 0 15", "swapdb 0 15", "mset a 1 b 1 gone 1 own 1"]);
    wait_for_changes(&mut source, &mut target);
    execute_all(&mut source, &["swapdb 0 0"]);
    wait_for_changes(&mut source, &mut target);
    execute_all(&mut source, &["set own 2"]);
    execute_all(&mut target, &["mset a new b new", "del gone", "incr count"]);
    let reads = ["mget a b gone", "ttl b"];
    let written = replies(&mut target, &reads);
    execute_all(&mut source, &["mset a late other 1", "expire b 9000", "set gone late"]);
    execute_all(&mut source, &["incr count", "rename other a", "swapdb 0 1", "flushall"]);
    wait_for_changes(&mut source, &mut target);
    let (code, output) = finish(import);
    assert_eq!(replies(&mut target, &reads), written);
    assert_eq!(["count", "own"].map(|key| integer(&mut target, &["get", key])), [3, 2]);
    assert_eq!(code, Some(1), "{output}");
    for name in ["MSET", "PEXPIREAT", "SET", "RENAME", "SWAPDB", "FLUSHALL"] {
        assert!(output.contains(&format!(" {name} was not copied")), "{name}: {output}");
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn keys_expire_after_an_import_is_killed_and_the_import_resumes_without_loss() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    execute_all(&mut source, &["mset before old during old unused old", "hset session a 1"]);
    let mut first = import_until_switch(&redis, &archipel, &[]);
    execute_all(&mut target, &["set before new"]);
    // Only the first of two expiry times reaches the store.
    execute_all(&mut source, &["pexpire session 8000", "set unused newer"]);
    wait_for_changes(&mut source, &mut target);
    first.kill();
    execute_all(&mut source, &["hset session b 2", "persist session", "del before during unused"]);
    execute_all(&mut target, &["set during new"]);
    wait_for_a_lock_to_expire(&mut target);
    let (code, summary) = summary(import(&redis, &archipel, &["--once"]));
    assert_eq!((code, &summary["keys"]), (0, &0.into()), "{summary}");
    assert_eq!(integer(&mut target, &["exists", "before", "during", "unused"]), 2);
    assert_eq!(reply(&mut target, "hlen session"), reply(&mut source, "hlen session"));
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_source_that_refuses_or_disconnects_leaves_the_store_unchanged() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    execute_all(&mut source, &["mset a 1 b 2"]);
    execute_all(&mut target, &["set mine 1"]);
    load_library(&mut target, "mine", 1);
    let reads = ["keys *", "fcall mine 0", "importing"];
    let before = replies(&mut target, &reads);
    let mut assert_unchanged = |import: Process| {
        let (code, failed) = summary(import);
        assert_eq!(replies(&mut target, &reads), before, "{failed}");
        assert!(code > 1 && failed["error"].as_str().unwrap().contains("not changed"), "{failed}");
    };
    for (method, command) in
        [("replica", "psync"), ("scan", "psubscribe"), ("scan", "scan"), ("scan", "dump")]
    {
        execute_all(&mut source, &[&format!("acl setuser default +@all -{command}")]);
        let options = ["--once", "--existing", "delete", "--method", method];
        assert_unchanged(import(&redis, &archipel, &options));
    }
    execute_all(&mut source, &["acl setuser default +@all"]);
    // The snapshot begins at once, and would take minutes.
    execute_all(&mut source, &["config set rdb-key-save-delay 200000 rdbcompression no"]);
    let fill = "for key = 1, 1000 do redis.call('setrange', key, 20000, 'x') end";
    assert_eq!(source.execute(&["eval", fill, "0"]).unwrap(), Reply::Nothing);
    for is_stopped in [true, false] {
        wait_until("no snapshot is written", || {
            source.info("persistence", "rdb_bgsave_in_progress").unwrap() == "0"
        });
        let import = import(&redis, &archipel, &["--existing", "delete"]);
        wait_until("the snapshot has begun", || {
            source.info("persistence", "rdb_bgsave_in_progress").unwrap() == "1"
        });
        if is_stopped {
            import.signal(Signal::TERM);
        } else {
            execute_all(&mut source, &["client kill type replica"]);
        }
        assert_unchanged(import);
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn an_import_that_fails_removes_an_incomplete_copy_and_keeps_a_complete_one() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    for number in 0..30 {
        execute_all(&mut source, &[&format!("set key{number} {}", "x".repeat(10_000))]);
    }
    load_library(&mut source, "mine", 1);
    execute_all(&mut source, &["config set rdbcompression no", "select 1", "set last 1"]);
    execute_all(&mut target, &["config set maxmemory 100000"]);
    let reads = ["info keyspace", "function list", "importing"];
    let before = replies(&mut target, &reads);
    for method in METHODS {
        let (code, failed) = summary(import(&redis, &archipel, &["--once", "--method", method]));
        assert_eq!((code, replies(&mut target, &reads)), (5, before.clone()), "{failed}");
    }
    execute_all(&mut target, &["config set maxmemory 0"]);
    let import = import_until_switch(&redis, &archipel, &[]);
    drop(redis);
    let (code, output) = finish(import);
    assert!(code == Some(3) && output.contains("keeps the keys"), "{output}");
    assert_eq!(integer(&mut target, &["dbsize"]), 30);
    assert_eq!(reply(&mut target, "importing"), Reply::Nothing);
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn one_shard_of_a_cluster_is_not_mistaken_for_all_data() {
    let bus_port = free_port().to_string();
    let redis = Server::redis_with(&["--cluster-enabled", "yes", "--cluster-port", &bus_port]);
    let archipel = Server::archipel(1);
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    execute_all(&mut source, &["config set cluster-require-full-coverage no"]);
    execute_all(&mut source, &["cluster addslotsrange 0 8000"]);
    wait_until("the shard serves", || !matches!(reply(&mut source, "set b 1"), Reply::Error(_)));
    let (code, refused) = summary(import(&redis, &archipel, &["--once"]));
    assert_eq!((code, integer(&mut target, &["dbsize"])), (2, 0), "{refused}");
    assert!(refused["error"].as_str().unwrap().contains("Redis Cluster"), "{refused}");
    execute_all(&mut target, &["set a of-another-shard"]);
    let options = ["--once", "--one-shard", "--existing", "replace"];
    let (code, copied) = summary(import(&redis, &archipel, &options));
    assert_eq!((code, integer(&mut target, &["dbsize"])), (0, 2), "{copied}");
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn streams_and_functions_arrive_with_all_that_a_client_can_read() {
    for method in METHODS {
        let (redis, archipel) = servers();
        let mut source = redis.open(0);
        let mut target = archipel.open(0);
        execute_all(&mut source, &["xadd s 1 a 1", "xadd s 2 a 1", "xgroup create s g 0"]);
        execute_all(&mut source, &["xreadgroup group g ann count 1 streams s >"]);
        load_library(&mut source, "old", 1);
        let import = import_until_switch(&redis, &archipel, &["--method", method]);
        execute_all(&mut source, &["xadd s MAXLEN ~ 1000 LIMIT 100 3 limit 1"]);
        execute_all(&mut source, &["xadd s nomkstream limit 5 minid ~ 0 4 a 1"]);
        execute_all(&mut source, &["xadd t 1 a 1", "xtrim t maxlen ~ 0 limit 100"]);
        wait_for_changes(&mut source, &mut target);
        // None of these commands publishes a keyspace event.
        execute_all(&mut source, &["xreadgroup group g ann count 2 streams s >", "xack s g 1 2"]);
        execute_all(&mut source, &["function delete old"]);
        load_library(&mut source, "new", 2);
        let reads = ["xrange s - +", "xlen t", "xpending s g", "fcall old 0", "fcall new 0"];
        wait_until("they are copied before the switch", || {
            replies(&mut target, &reads) == replies(&mut source, &reads)
        });
        // Redis does not even replicate these changes: a second delivery, and a consumer without entries.
        execute_all(&mut source, &["xreadgroup group g ann streams s 0"]);
        execute_all(&mut source, &["xreadgroup group g bob streams s 0"]);
        let (code, output) = finish(import);
        assert_eq!(code, Some(0), "{method}: {output}");
        assert_eq!(reply(&mut target, "xinfo groups s"), reply(&mut source, "xinfo groups s"));
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_one_time_import_by_scan_ends_even_if_a_key_keeps_changing() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    execute_all(&mut source, &["mset quiet 1 busy 1"]);
    let mut import = import(&redis, &archipel, &["--once", "--method", "scan"]);
    wait_until("the import ends", || {
        execute_all(&mut source, &["incr busy"]);
        import.exit_status().is_some()
    });
    let (code, summary) = summary(import);
    assert!(code == 0 || summary["differentKeys"][0]["key"] == "busy", "{summary}");
    assert_eq!(integer(&mut archipel.open(0), &["exists", "quiet", "busy"]), 2);
}

/// Starts an import and waits until it asks for the switch. Then runs `meanwhile`, lets the import catch up, and kills
/// it.
fn interrupt_import(redis: &Server, archipel: &Server, options: &[&str], meanwhile: impl FnOnce()) {
    let mut import = import_until_switch(redis, archipel, options);
    meanwhile();
    wait_for_changes(&mut redis.open(0), &mut archipel.open(0));
    import.kill();
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn rerunning_the_command_resumes_an_import_with_any_policy_for_existing_keys() {
    for existing in ["delete", "replace"] {
        let (redis, archipel) = servers();
        let mut source = redis.open(0);
        let mut target = archipel.open(0);
        execute_all(&mut source, &["set both 1"]);
        execute_all(&mut target, &["set both 0"]);
        let options = ["--existing", existing, "--once"];
        let write = |target: &mut Connection| execute_all(target, &["mset both 2 new 2"]);
        interrupt_import(&redis, &archipel, &options[..2], || write(&mut target));
        let written = reply(&mut target, "mget both new");
        interrupt_import(&redis, &archipel, &options[..2], || {});
        assert_eq!(reply(&mut target, "mget both new"), written, "{existing}");

        execute_all(&mut source, &["config set repl-backlog-size 16384"]);
        wait_until("the source has no replica", || {
            source.info("replication", "connected_slaves").unwrap() == "0"
        });
        for _ in 0..50 {
            execute_all(&mut source, &[&format!("set large {}", "x".repeat(20_000))]);
        }
        let (code, refused) = summary(import(&redis, &archipel, &options));
        assert_eq!((code, reply(&mut target, "mget both new")), (2, written), "{refused}");
        let bookmark = format!("archipel:import:127.0.0.1:{}", redis.ports[0]);
        let error = refused["error"].as_str().unwrap();
        assert!(error.contains("clients have switched") && error.contains(&bookmark), "{error}");
        execute_all(&mut target, &["del new", "select 15", &format!("del {bookmark}"), "select 0"]);
        let (code, copied) = summary(import(&redis, &archipel, &options));
        assert_eq!((code, integer(&mut target, &["get", "both"])), (0, 1), "{copied}");
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_flush_of_the_source_spares_the_keys_that_the_store_had() {
    for options in [&["--existing", "replace"][..], &["--existing", "replace", "--one-shard"]] {
        let (redis, archipel) = servers();
        let mut source = redis.open(0);
        let mut target = archipel.open(0);
        execute_all(&mut target, &["set earlier 1"]);
        let changes = ["flushdb", "flushall", "swapdb 0 1"];
        interrupt_import(&redis, &archipel, options, || execute_all(&mut source, &changes));
        let import = import_until_switch(&redis, &archipel, options);
        execute_all(&mut source, &changes);
        let (code, output) = finish(import);
        assert_eq!((code, integer(&mut target, &["exists", "earlier"])), (Some(1), 1), "{output}");
        for name in ["FLUSHDB", "FLUSHALL", "SWAPDB"] {
            assert!(output.contains(&format!(" {name} was not copied")), "{name}: {output}");
        }
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_resumed_import_distinguishes_earlier_client_writes_from_its_own() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    execute_all(&mut source, &["set session 1"]);
    interrupt_import(&redis, &archipel, &[], || {
        execute_all(&mut source, &["set unused 1"]);
        // Before and after the client's write, the import runs more transactions than the bookmark can list, with other
        // log entries between them.
        for round in 0..300 {
            execute_all(&mut target, &[if round == 150 { "set session 2" } else { "del missing" }]);
            wait_for_changes(&mut source, &mut target);
        }
    });
    execute_all(&mut source, &["del session unused"]);
    let (code, summary) = summary(import(&redis, &archipel, &["--once"]));
    let found = ["session", "unused"].map(|key| integer(&mut target, &["exists", key]));
    assert_eq!((code, found), (0, [1, 0]), "{summary}");
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn a_key_deleted_by_a_client_stays_deleted_even_if_another_key_has_expired() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    execute_all(&mut source, &["set deleted 1", "set later 1 ex 9000"]);
    let import = import_until_switch(&redis, &archipel, &[]);
    execute_all(&mut target, &["del deleted later", "set lock 1 px 1"]);
    wait_until("the store has removed an expired key", || {
        execute_all(&mut target, &["importing 0"]);
        target.info("stats", "expired_keys").unwrap() != "0"
    });
    execute_all(&mut source, &["set deleted late", "set later late"]);
    let (code, output) = finish(import);
    let found = integer(&mut target, &["exists", "deleted", "later"]);
    assert_eq!((code, found), (Some(1), 0), "{output}");
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn functions_that_were_not_compared_are_not_reported_as_equal() {
    let (redis, archipel) = servers();
    execute_all(&mut redis.open(0), &["set a 1", "acl setuser default -function"]);
    let (code, output) = finish(import_until_switch(&redis, &archipel, &[]));
    assert!(code == Some(0) && output.contains("functions were not compared"), "{output}");
    assert!(!output.contains("all are equal"), "{output}");
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn keys_evicted_before_an_import_resumes_are_reported_as_differences() {
    let (redis, archipel) = servers();
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    for number in 0..30 {
        execute_all(&mut source, &[&format!("set key{number} {}", "x".repeat(10_000))]);
    }
    interrupt_import(&redis, &archipel, &[], || {
        for number in 0..30 {
            execute_all(&mut source, &[&format!("expire key{number} 900")]);
        }
    });
    // The bookmark itself must not be evicted.
    let persist = format!("persist archipel:import:127.0.0.1:{}", redis.ports[0]);
    execute_all(&mut target, &["select 15", &persist, "select 0"]);
    execute_all(
        &mut target,
        &["config set maxmemory-policy volatile-ttl", "config set maxmemory 250000"],
    );
    wait_until("a key is evicted", || {
        reply(&mut target, "set trigger 1");
        target.info("stats", "evicted_keys").unwrap() != "0"
    });
    execute_all(&mut target, &["config set maxmemory 0"]);
    let (code, summary) = summary(import(&redis, &archipel, &["--once"]));
    assert!(code == 1 && summary["different"] != 0, "{summary}");
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn shards_that_get_the_same_functions_are_imported_at_once() {
    let shards = [Server::redis(), Server::redis()];
    let archipel = Server::archipel(1);
    let options = ["--one-shard", "--existing", "replace"];
    let imports = shards.each_ref().map(|shard| import_until_switch(shard, &archipel, &options));
    let mut target = archipel.open(0);
    for (shard, name) in [(0, "a"), (1, "b"), (0, "b"), (1, "a")] {
        load_library(&mut shards[shard].open(0), name, 1);
    }
    for import in imports {
        let (code, output) = finish(import);
        assert_eq!(code, Some(0), "{output}");
    }
    assert_eq!(integer(&mut target, &["fcall", "b", "0"]), 1);
}
