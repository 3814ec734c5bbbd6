//! Nodes that are started once with a wall clock that is wrong by decades or centuries.

use std::{fs, os::unix::fs::PermissionsExt, path::PathBuf};

use harness::{Cluster, command, http::Client, program, run};
use serde_json::json;

/// Makes a program that runs a node with a shifted wall clock.
fn shifted_program(cluster: &Cluster, years: i32) -> PathBuf {
    let library = cluster.folder.join("clock.so");
    let script = cluster.folder.join("shifted");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/operations/cluster/wrong_clock.c");
    run(command("cc")
        .args(["-shared", "-fPIC", &format!("-DSHIFT_YEARS={years}"), source, "-o"])
        .arg(&library))
    .success();
    let text = format!(
        "#!/bin/sh\nLD_PRELOAD='{}' exec '{}' \"$@\"\n",
        library.display(),
        program().display()
    );
    fs::write(&script, text).unwrap();
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();
    script
}

fn restart(cluster: &mut Cluster, program: PathBuf) -> Client {
    cluster.kill_all();
    cluster.nodes[0].program = program;
    cluster.start_all();
    Client::new(cluster.nodes[0].client_port)
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn starting_with_an_absurd_clock_delivers_no_delayed_task_early() {
    let mut cluster = Cluster::start("absurd-clock", 1, &["--system", "queue"]);
    cluster.wait_for_latest_format();
    let put = |client: &mut Client| {
        let task = json!({ "type": "email", "payload": 1, "delayMs": 3_600_000 });
        assert_eq!(client.post("/task", &task).unwrap().status, 202);
        assert_eq!(client.get("/dequeue?wait=1").unwrap().status, 204);
    };
    put(&mut Client::new(cluster.nodes[0].client_port));
    for years in [8000, 600, 100, -50, -100] {
        let shifted = shifted_program(&cluster, years);
        put(&mut restart(&mut cluster, shifted));
        put(&mut restart(&mut cluster, program().into()));
    }
    assert_eq!(cluster.nodes[0].lines().matches("The clock of this host shows").count(), 5);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn every_system_serves_http_after_the_year_9999() {
    for system in ["kv", "queue", "store", "chat", "dynamo"] {
        let mut cluster = Cluster::start("year-10000", 1, &["--system", system]);
        let shifted = shifted_program(&cluster, 8000);
        let mut client = restart(&mut cluster, shifted.clone());
        for path in ["/status", "/metrics"] {
            let response = client.get(path).unwrap();
            assert_eq!(response.status, 200, "{system} {path}");
            assert_eq!(response.header("date"), Some("Fri, 31 Dec 9999 23:59:59 GMT"));
        }
        run(command(shifted).args(["status", "--cluster", &cluster.addresses()])).success();
        assert!(!cluster.nodes[0].lines().contains("panic"), "{system}");
    }
}
