//! The time and the peak memory of a backup and a restore; `docs/deploy/backups.md` has the command.

use std::{
    env, fs,
    process::Stdio,
    thread,
    time::{Duration, Instant},
};

use harness::{Node, Process, archipel, wait_for_within};

use super::call;
use crate::support::steady::start_node;

const VALUE_BYTES: usize = 62_500;
const WRITERS: usize = 16;

/// The memory limit for any process, however large the data is.
const MEMORY_MB_MAX: u64 = 600;

#[test]
#[ignore = "measures: `cargo xtask soak` runs it"]
fn benchmark_backup() {
    let megabytes: usize =
        env::var("ARCHIPEL_BACKUP_MB").map_or(1000, |text| text.parse().unwrap());
    let system = env::var("ARCHIPEL_BACKUP_SYSTEM").unwrap_or_else(|_| "store".to_owned());
    let (mut cluster, port) = start_node(&system, &[]);
    let keys = megabytes * 1_000_000 / VALUE_BYTES;
    let start = Instant::now();
    load(port, &system, keys);
    let file = cluster.folder.join("backup").display().to_string();
    let node = &mut cluster.nodes[0];
    println!("{keys} values of {VALUE_BYTES} bytes were loaded in {:.1?}", start.elapsed());

    // Restarts the node, so that its peak memory does not include the load.
    node.stop();
    start_and_report("node, started", node);
    let start = Instant::now();
    measure("backup", &["backup", &file, "--cluster", &port.to_string(), "--timeout", "90s"]);
    report("node, during the backup", start, peak_mb(node.process()));
    node.stop();
    let dir = node.folder.display().to_string();
    fs::remove_file(&file).unwrap();
    measure("backup --dir", &["backup", &file, "--dir", &dir]);
    println!("the file has {} MB", fs::metadata(&file).unwrap().len() / 1_000_000);
    fs::remove_dir_all(&dir).unwrap();

    measure("restore --check", &["restore", &file, "--check"]);
    measure(
        "restore",
        &["restore", &file, "--", "--system", &system, "--name", &node.name, "--dir", &dir],
    );
    start_and_report("node, restored", node);
    for key in [0, keys / 2, keys - 1] {
        let route = if system == "kv" { "kv" } else { "key" };
        assert!(call(port, &format!("GET /{route}/k{key}")).to_string().len() > VALUE_BYTES);
    }
}

fn load(port: u16, system: &str, keys: usize) {
    let value = "x".repeat(VALUE_BYTES);
    let put = |key| match system {
        "kv" => call(port, &format!(r#"POST /kv {{"key":"k{key}","value":"{value}"}}"#)),
        _ => call(port, &format!(r#"PUT /key/k{key} {{"value":"{value}"}}"#)),
    };
    thread::scope(|scope| {
        for first in 0..WRITERS {
            scope.spawn(move || (first..keys).step_by(WRITERS).for_each(|key| drop(put(key))));
        }
    });
}

fn start_and_report(what: &str, node: &mut Node) {
    let start = Instant::now();
    node.start();
    node.wait_until_ready();
    report(what, start, peak_mb(node.process()));
}

fn measure(what: &str, args: &[&str]) {
    let start = Instant::now();
    let mut peak = 0;
    let mut process = Process::start(archipel().args(args).stdout(Stdio::null()));
    let status = wait_for_within(Duration::from_secs(3600), what, || {
        peak = peak.max(peak_mb(&process));
        process.exit_status()
    });
    assert!(status.success(), "{what}: {status}");
    report(what, start, peak);
}

/// The peak resident memory of a process so far; 0 if it has exited.
fn peak_mb(process: &Process) -> u64 {
    process_table::proc_fs::peak_bytes(process.id()).unwrap_or(0) / 1_000_000
}

fn report(what: &str, start: Instant, peak_mb: u64) {
    println!("{what:24} {:7.1} s {peak_mb:5} MB", start.elapsed().as_secs_f64());
    assert!(peak_mb <= MEMORY_MB_MAX, "{what}");
}
