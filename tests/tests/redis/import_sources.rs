//! `archipel import` from each kind of source: the newest Redis and Valkey, files, and a Redis Cluster.

use std::{fs, process::Command};

use harness::{Folder, command, free_port, run, run_with_input, wait_until};
use kernel::Rng;

use crate::redis::{
    import::{content, import, integer, random_key, summary},
    import_safety::{
        METHODS, execute_all, finish, import_until_switch, load_library, replies, reply,
        wait_for_changes,
    },
    resp::{Connection, Reply},
    servers::{Release, Server},
};

/// Writes a library, and keys of all types and encodings.
pub(super) fn fill(client: &mut Connection) {
    let mut rng = Rng::new(2);
    for number in 0..30 {
        assert!(!matches!(client.execute(&random_key(&mut rng, number)).unwrap(), Reply::Error(_)));
    }
    load_library(client, "mine", 7);
    execute_all(client, &["select 9", "set other 1 pxat 9000000000001", "select 0"]);
    // The stream and the hash `large` are too large for one step of an import.
    let script = "for n = 1, 600 do
        local text = '' for part = 1, 55 do text = text .. redis.sha1hex(n .. '.' .. part) end
        redis.call('xadd', 's', n, 'f' .. n % 3, text) redis.call('hset', 'large', n, text) end";
    assert_eq!(client.execute(&["eval", script, "0"]).unwrap(), Reply::Nothing);
    execute_all(
        client,
        &["xgroup create s g 0", "xreadgroup group g ann count 550 streams s >", "xdel s 2"],
    );
    execute_all(
        client,
        &["xgroup create empty g 0 mkstream", "hset h 1 a 2 b 3 c", "setrange long 600000 x"],
    );
}

pub(super) fn expire_fields(client: &mut Connection) {
    for key in ["h", "large"] {
        for field in [1, 2] {
            execute_all(
                client,
                &[&format!("hpexpireat {key} 900000000000{field} fields 1 {field}")],
            );
        }
    }
}

/// Asserts that two servers have the same keys, and the same details of what [`fill`] writes.
pub(super) fn assert_same(one: &Server, other: &Server, has_deadlines: bool) {
    let mut one = one.open(0);
    let mut other = other.open(0);
    let Reply::List(keys) = reply(&mut one, "keys *") else { panic!("KEYS returns a list") };
    for key in keys {
        let Reply::Bulk(key) = key else { panic!("{key:?}") };
        assert!(content(&mut one, &key) == content(&mut other, &key), "{key} differs");
    }
    let mut reads = vec!["dbsize", "xpending s g", "xpending empty g", "fcall mine 0"];
    if has_deadlines {
        reads.extend(["hpexpiretime h fields 4 1 2 3 4", "hpexpiretime large fields 3 1 2 3"]);
    }
    reads.extend(["select 9", "pexpiretime other"]);
    assert_eq!(replies(&mut one, &reads), replies(&mut other, &reads));
}

fn import_file(archipel: &Server, args: &[&str]) -> Command {
    let mut import = harness::archipel();
    import.args(["import", "--to", &archipel.ports[0].to_string()]).args(args);
    import
}

/// What `redis-cli --rdb -` prints.
fn fetch_rdb(redis: &Server) -> Vec<u8> {
    let mut fetch = command(Release::Redis7.program("redis-cli"));
    fetch.args(["-p", &redis.ports[0].to_string(), "--rdb", "-"]).output().unwrap().stdout
}

const NEW_IN_BOTH: [&str; 9] = [
    "hsetex h fnx ex 9000 fields 1 4 1",
    "hincrbyfloat h 4 1.5",
    "hgetex h persist fields 1 1",
    "hgetdel h fields 1 3",
    "hexpire large 9000 lt fields 2 2 3",
    "msetex 2 a 1 b 2 nx ex 9000",
    "set a 3 ifeq 1",
    "xreadgroup group g bob count 2 streams s >",
    "zadd z 5 a",
];

const NEW_IN_REDIS: [&str; 15] = [
    "xadd i idmp producer 1 * a b",
    "xadd i idmp producer 1 * a b",
    "xadd i idmpauto producer acked maxlen ~ 100 limit 5 * a b",
    "xcfgset i idmp-duration 50",
    "xackdel s g ids 1 3",
    "xdelex s delref ids 1 4",
    "xnack s g silent ids 1 5",
    "xreadgroup group g bob count 3 claim 0 streams s >",
    "increx n byint 2 ex 9000",
    "multi",
    "bitop diff d a b",
    "zunionstore counted 2 z z aggregate count",
    "copy counted derived",
    "exec",
    "delex b ifeq 2",
];

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn the_newest_redis_and_valkey_are_copied_and_followed() {
    for (release, changes) in
        [(Release::Redis8, &NEW_IN_REDIS[..]), (Release::Valkey9, &["delifeq b 2"])]
    {
        for method in METHODS {
            let redis = Server::release(release, &["--notify-keyspace-events", "AE"]);
            let archipel = Server::archipel(1);
            let mut source = redis.open(0);
            let mut target = archipel.open(0);
            fill(&mut source);
            expire_fields(&mut source);
            if release == Release::Redis8 {
                execute_all(
                    &mut source,
                    &["xadd i idmp producer 0 * a b", "xnack s g fail ids 1 1"],
                );
            }
            let import = import_until_switch(&redis, &archipel, &["--method", method]);
            execute_all(&mut source, &[&NEW_IN_BOTH, changes].concat());
            let payload = source.execute_raw(&["dump", "h"]).unwrap();
            source.execute(&[&b"restore"[..], b"restored", b"0", &payload]).unwrap();
            wait_for_changes(&mut source, &mut target);
            let (code, output) = finish(import);
            assert!(
                code == Some(0) && output.contains("all are equal."),
                "{release:?} {method}: {output}"
            );
            assert_eq!(output.contains("XADD IDMP"), release == Release::Redis8, "{output}");
            assert_same(&redis, &archipel, true);
        }
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn what_cannot_be_copied_is_named_before_the_store_changes() {
    let redis =
        Server::release(Release::Redis8, &["--notify-keyspace-events", "AE", "--databases", "20"]);
    let archipel = Server::archipel(1);
    let mut source = redis.open(0);
    let mut target = archipel.open(0);
    execute_all(
        &mut source,
        &["set plain 1", "vadd vectors values 2 1 1 e", "arinsert array a 1 1.5 a-longer-text"],
    );
    execute_all(&mut source, &["select 19", "set far 1"]);
    for method in METHODS {
        execute_all(&mut target, &["flushall", "set mine 1"]);
        let options = ["--strict", "--once", "--existing", "delete", "--method", method];
        for (options, left) in [(&options[..], "mine"), (&options[1..], "plain")] {
            let (code, summary) = summary(import(&redis, &archipel, options));
            let skipped = summary["skippedKeys"].to_string();
            assert_eq!(
                (code, &summary["skipped"], &summary["keys"]),
                (1, &3.into(), &1.into()),
                "{summary}"
            );
            assert!(
                ["vectorset", "arrays", "0 to 15"].iter().all(|cause| skipped.contains(cause)),
                "{skipped}"
            );
            assert_eq!(reply(&mut target, "keys *"), Reply::List(vec![Reply::Bulk(left.into())]));
        }
    }
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn files_are_imported_plain_or_compressed_and_damaged_ones_change_nothing() {
    let folder = Folder::new("import-files");
    let archipel = Server::archipel(1);
    let path = folder.join("dump.rdb").display().to_string();
    for (release, compresses) in
        [(Release::Redis7, "no"), (Release::Redis8, "yes"), (Release::Valkey9, "yes")]
    {
        let redis = Server::release(
            release,
            &["--dir", folder.path().to_str().unwrap(), "--rdbcompression", compresses],
        );
        fill(&mut redis.open(0));
        if release != Release::Redis7 {
            expire_fields(&mut redis.open(0));
        }
        execute_all(&mut redis.open(0), &["save"]);
        let import = |file| import_file(&archipel, &[file, "--existing", "delete"]);
        let gzip = command("gzip").args(["-1c", &path]).output().unwrap().stdout;
        match release {
            Release::Redis7 => run_with_input(&mut import("-"), fetch_rdb(&redis)).success(),
            Release::Redis8 => run_with_input(&mut import("-"), gzip.clone()).success(),
            Release::Valkey9 => run(&mut import(&path)).success(),
        };
        let whole = fs::read(&path).unwrap();
        let (last, rest) = whole.split_last().unwrap();
        for (bytes, cause) in [
            (whole[..whole.len() / 2].to_vec(), "truncated"),
            ([rest, &[!last]].concat(), "checksum"),
            ([&whole[..], b"*1\r\n$5\r\nmulti\r\n"].concat(), "append-only"),
            (gzip[..gzip.len() / 2].to_vec(), "cannot be decompressed"),
            (b"<html>".to_vec(), "not an RDB file"),
        ] {
            fs::write(&path, bytes).unwrap();
            run(&mut import(&path)).expect(2, cause);
        }
        assert_same(&redis, &archipel, release != Release::Redis7);
        fs::remove_file(&path).unwrap();
    }
}

/// Three shards, which have the hash tags `{b}`, `{c}` and `{a}`.
fn start_cluster() -> [Server; 3] {
    let mut meetings: Vec<String> = Vec::new();
    let shards = ["0 5000", "5001 10000", "10001 16383"].map(|slots| {
        let bus = free_port().to_string();
        let options =
            ["--cluster-enabled", "yes", "--cluster-port", &bus, "--notify-keyspace-events", "AE"];
        let shard = Server::release(Release::Redis8, &options);
        execute_all(&mut shard.open(0), &[&format!("cluster addslotsrange {slots}")]);
        meetings.iter().for_each(|meet| execute_all(&mut shard.open(0), &[meet]));
        meetings.push(format!("cluster meet 127.0.0.1 {} {bus}", shard.ports[0]));
        load_library(&mut shard.open(0), "mine", 7);
        shard
    });
    wait_until("the cluster serves", || {
        shards.iter().all(|shard| {
            format!("{:?}", reply(&mut shard.open(0), "cluster info")).contains("state:ok")
        })
    });
    shards
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn all_shards_of_a_cluster_are_copied_followed_and_resumed_by_one_command() {
    let shards = start_cluster();
    let archipel = Server::archipel(1);
    let mut target = archipel.open(0);
    let increment = || {
        let counts = shards
            .iter()
            .zip(["b", "c", "a"])
            .map(|(shard, key)| integer(&mut shard.open(0), &["incr", key]));
        Reply::List(counts.map(|count| Reply::Bulk(count.to_string())).collect())
    };
    for method in METHODS {
        execute_all(&mut target, &["set earlier 1"]);
        increment();
        let options = ["--existing", "delete", "--method", method];
        let mut import = import_until_switch(&shards[1], &archipel, &options);
        let counts = increment();
        wait_until("all shards are followed", || reply(&mut target, "mget b c a") == counts);
        execute_all(&mut target, &["set switched 1"]);
        if method == "replica" {
            import.kill();
            increment();
            import = import_until_switch(&shards[1], &archipel, &options);
        }
        let counts = increment();
        let (code, output) = finish(import);
        assert!(
            code == Some(0)
                && output.contains("3 keys with the source: all are equal, except for 1"),
            "{output}"
        );
        assert_eq!(
            replies(&mut target, &["mget b c a", "dbsize", "fcall mine 0"]),
            [counts, Reply::Integer(4), Reply::Integer(7)]
        );
    }
    let Reply::Bulk(id) = reply(&mut shards[1].open(0), "cluster myid") else {
        panic!("a node has an id")
    };
    execute_all(&mut shards[0].open(0), &[&format!("cluster setslot 1 migrating {id}")]);
    let (code, refused) =
        summary(import(&shards[2], &archipel, &["--once", "--existing", "delete"]));
    assert_eq!((code, integer(&mut target, &["dbsize"])), (5, 4), "{refused}");
}
