//! `archipel export` and `redis-cli --rdb` write files that Redis and Valkey load.

use std::{fs, os::unix::fs::PermissionsExt, process::Command};

use harness::{Folder, Process, command, run, wait_until};

use crate::redis::{
    import::integer,
    import_safety::{execute_all, reply},
    import_sources::{assert_same, expire_fields, fill},
    resp::Reply,
    servers::{Release, Server},
};

fn export(port: u16, folder: &Folder) -> Command {
    let mut export = harness::archipel();
    export.args(["export", "--from", &port.to_string(), "--rdb"]).arg(folder.join("dump.rdb"));
    export
}

/// Starts a server with the exported file, which must have this header.
fn load(release: Release, folder: &Folder, header: &str) -> Server {
    assert_eq!(&fs::read(folder.join("dump.rdb")).unwrap()[..9], header.as_bytes());
    Server::release(
        release,
        &["--dir", folder.path().to_str().unwrap(), "--sanitize-dump-payload", "yes"],
    )
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn an_export_uses_the_oldest_rdb_version_that_can_hold_the_data() {
    let folder = Folder::new("export");
    let archipel = Server::archipel(1);
    let port = archipel.ports[0];
    fill(&mut archipel.open(0));
    for release in [Release::Redis7, Release::Redis8, Release::Valkey9] {
        let mut fetch = command(release.program("redis-cli"));
        run(fetch.args(["-p", &port.to_string(), "--rdb"]).arg(folder.join("dump.rdb"))).success();
        assert_same(&archipel, &load(release, &folder, "REDIS0010"), false);
    }
    expire_fields(&mut archipel.open(0));
    run(&mut export(port, &folder)).success();
    assert_same(&archipel, &load(Release::Redis8, &folder, "REDIS0012"), true);
    let piped = harness::archipel()
        .args(["export", "--valkey", "--from", &port.to_string(), "--rdb", "-"])
        .output();
    fs::write(folder.join("dump.rdb"), piped.unwrap().stdout).unwrap();
    assert_same(&archipel, &load(Release::Valkey9, &folder, "VALKEY080"), true);
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn an_export_is_a_consistent_snapshot_that_includes_all_acknowledged_writes() {
    let folder = Folder::new("export-moment");
    let archipel = Server::archipel(3);
    let mut client = archipel.open(0);
    execute_all(&mut client, &["select 1", "setrange between 8000000 x", "expire between 9000"]);
    let mut increment =
        || execute_all(&mut client, &["multi", "select 0", "incr n", "select 2", "incr n", "exec"]);
    increment();
    let mut export = Process::watch(&mut export(archipel.ports[2], &folder));
    wait_until("the export ends", || {
        increment();
        export.exit_status().is_some()
    });
    let redis = load(Release::Redis7, &folder, "REDIS0009");
    let mut loaded = redis.open(0);
    let first = integer(&mut loaded, &["get", "n"]);
    execute_all(&mut loaded, &["select 2"]);
    assert_eq!(integer(&mut loaded, &["get", "n"]), first);
    execute_all(&mut loaded, &["select 1"]);
    assert!((1..10_000).contains(&integer(&mut loaded, &["ttl", "between"])));
}

#[test]
fn only_root_exports_and_a_refusal_keeps_the_earlier_file() {
    const PASSWORD: &str = "a-long-password";
    let folder = Folder::new("export-users");
    let users = folder.join("users").display().to_string();
    let file = folder.join("dump.rdb");
    for args in [["role", "readers", "read:*"], ["add", "ann", "readers"], ["add", "root", "root"]]
    {
        let mut user = harness::archipel();
        run(user
            .arg("user")
            .args(args)
            .args(["--file", &users])
            .env("ARCHIPEL_PASSWORD", PASSWORD))
        .success();
    }
    let archipel = Server::archipel_with(1, &["--users", &users]);
    let export_as = |user| {
        run(export(archipel.ports[0], &folder)
            .args(["--user", user])
            .env("ARCHIPEL_PASSWORD", PASSWORD))
    };
    let mut client = archipel.open(0);
    execute_all(&mut client, &[&format!("auth root {PASSWORD}")]);
    wait_until("the node has its format", || {
        !matches!(reply(&mut client, "replconf capa eof rdb-only 1"), Reply::Error(_))
    });
    execute_all(&mut client, &[&format!("auth ann {PASSWORD}")]);
    assert!(matches!(reply(&mut client, "sync"), Reply::Error(text) if text.starts_with("NOPERM")));
    export_as("root").success();
    let exported = fs::read(&file).unwrap();
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    export_as("ann").expect(5, "NOPERM");
    run(&mut export(archipel.ports[0], &folder)).expect(5, "NOAUTH");
    assert!(fs::read(&file).unwrap() == exported && !folder.join("dump.rdb.part").exists());
}
