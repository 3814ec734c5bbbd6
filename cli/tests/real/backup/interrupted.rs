//! A restore or an import that is interrupted is never taken for a finished one, and can be repeated.

use std::{
    fs::{self, File},
    io::Write,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use harness::{Cluster, Node, Process, Signal, archipel, holds_for, run_with_input, wait_until};
use kernel::Rng;
use serde_json::Value;

use super::{TO_REDIS, back_up, call, options_of, redis, run, run_ok};
use crate::real::{cluster::start_node, http::put_key};

const SIGNALS: [Signal; 3] = [Signal::INT, Signal::TERM, Signal::KILL];
const SEED: u64 = 1;

/// A node with so many values of 500 kB. Half of one is more than a pipe holds.
fn start_with_values(system: &str, count: usize) -> Cluster {
    let ((cluster, port), value) = (start_node(system, &[]), "x".repeat(500_000));
    for number in 0..count {
        match system {
            "kv" => put_key(port, &format!("k{number}"), &value),
            _ => drop(call(port, &format!("PUT /key/k{number} \"{value}\""))),
        }
    }
    cluster
}

fn new_node(root: &Path, name: &str, system: &str) -> Node {
    let mut node = Node::new(root, name);
    node.add_options(&["--system", system]);
    node
}

fn command_for(node: &Node, args: [&str; 2]) -> Command {
    let mut command = archipel();
    command.args(args).arg("--").args(options_of(node));
    command
}

#[test]
fn a_node_does_not_start_after_an_interrupted_restore_until_that_is_repeated() {
    for (system, signal, path) in
        [("kv", Signal::KILL, "/kv/k0"), ("store", Signal::INT, "/key/k0")]
    {
        let old = start_with_values(system, 1);
        let (file, temporary) = (back_up(&old), old.folder.join("tmp"));
        let (bytes, mut node) = (fs::read(&file).unwrap(), new_node(&old.folder, "new", system));
        fs::create_dir(&temporary).unwrap();
        let mut command = command_for(&node, ["restore", "-"]);
        let mut restore = Process::start(command.stdin(Stdio::piped()).env("TMPDIR", &temporary));
        let mut pipe = restore.take_stdin();
        pipe.write_all(&bytes[..bytes.len() / 2]).unwrap();
        restore.signal(signal);
        assert!(!restore.wait().success());
        assert_eq!(fs::read_dir(&temporary).unwrap().count(), 0, "no copy of the backup is left");

        // A file that is refused does not make the folder usable.
        harness::run(&mut command_for(&node, ["restore", "missing"])).expect(2, "cannot be read");
        harness::run(node.command().arg("--check")).expect(2, "is unfinished");
        harness::run(&mut node.command()).expect(2, "repeat that command");
        let doctor = run(&["doctor", "--json", "--dir", node.folder.to_str().unwrap()]);
        assert!(doctor.stdout.contains("unfinished-restore"), "{doctor:?}");

        match system {
            "kv" => node.add_options(&["--import", &file]),
            _ => drop(run_with_input(&mut command, bytes).success()),
        }
        node.start();
        call(node.client_port, &format!("GET {path}"));
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_data_folder_is_whole_or_unfinished_after_a_signal_at_any_moment() {
    let mut rng = seeded_rng();
    for (system, commands) in
        [("kv", &["restore", "-", "import"][..]), ("store", &["restore", "-"])]
    {
        let old = start_with_values(system, 3);
        let file = back_up(&old);
        for kind in commands {
            let create = |node: &Node| {
                let args = if *kind == "-" { ["restore", "-"] } else { [kind, file.as_str()] };
                let mut command = command_for(node, args);
                command.stdin(File::open(&file).unwrap());
                command
            };
            let whole = new_node(&old.folder, "new", system);
            let duration = time(|| finish(&mut create(&whole)));
            let expected = take_contents(&whole);
            for signal in SIGNALS.repeat(2) {
                let node = new_node(&old.folder, "new", system);
                interrupt(&mut create(&node), signal, duration, &mut rng);
                let check = harness::run(node.command().arg("--check"));
                if !check.stdout.contains("The data of new is in") {
                    if fs::read_dir(&node.folder).is_ok_and(|mut files| files.next().is_some()) {
                        check.expect(2, "is unfinished");
                    }
                    finish(&mut create(&node));
                }
                assert_eq!(take_contents(&node), expected, "{system}, {kind}, {signal:?}");
            }
        }
    }
}

/// How many keys the file of [`store_with_rdb`] has: enough for several steps of an import.
const RDB_KEYS: usize = 6000;

/// An empty store, the port of its Redis protocol, and a command that imports a file into it.
fn store_with_rdb() -> (Cluster, u16, impl Fn() -> Command) {
    let (store, port) = start_node("store", &[]);
    let (port, file) = (port + TO_REDIS, store.folder.join("dump.rdb"));
    // Version 9, keys with the value 1, and the checksum 0, which stands for none.
    let keys = (0..RDB_KEYS).flat_map(|number| format!("\0\x05{number:05}\x011").into_bytes());
    fs::write(
        &file,
        [&b"REDIS0009\xfe\0"[..], &keys.collect::<Vec<_>>(), b"\xff", &[0; 8]].concat(),
    )
    .unwrap();
    let import = move || {
        let mut command = archipel();
        command.arg("import").arg(&file).args(["--to", &format!("127.0.0.1:{port}")]);
        command
    };
    (store, port, import)
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn an_import_of_redis_is_whole_or_unfinished_after_a_signal_at_any_moment() {
    let (mut rng, (_store, port, import)) = (seeded_rng(), store_with_rdb());
    let whole = format!(":{RDB_KEYS}\r\n");
    let duration = time(|| finish(&mut import()));
    for signal in SIGNALS.into_iter().map(Some).chain([None]) {
        redis(port, &["flushall"]);
        match signal {
            Some(signal) => interrupt(&mut import(), signal, duration, &mut rng),
            // A random moment may be before the first key or after the last one.
            None => {
                let mut process = Process::start(&mut import());
                wait_until("keys arrive", || redis(port, &["dbsize"]) != ":0\r\n");
                process.kill();
            }
        }
        if redis(port, &["dbsize"]) != whole {
            let next = harness::run(&mut import());
            if !next.status.success() {
                next.expect(2, "An import was interrupted before it had copied everything");
                finish(import().args(["--existing", "delete"]));
            }
            assert_eq!(redis(port, &["select 15", "dbsize"]), "+OK\r\n:0\r\n");
        }
        assert_eq!(redis(port, &["dbsize"]), whole, "{signal:?}");
    }
}

fn seeded_rng() -> Rng {
    Rng::new(std::env::var("ARCHIPEL_SEED").map_or(SEED, |seed| seed.parse().unwrap()))
}

fn time(work: impl FnOnce()) -> Duration {
    let start = Instant::now();
    work();
    start.elapsed()
}

#[track_caller]
fn finish(command: &mut Command) {
    assert!(Process::start(command.stdout(Stdio::null())).wait().success());
}

/// Sends a signal at a random moment of a command that usually takes `duration`, and waits for its end.
fn interrupt(command: &mut Command, signal: Signal, duration: Duration, rng: &mut Rng) {
    let mut process = Process::start(command.stdout(Stdio::null()));
    let percent = u32::try_from(rng.below(100)).unwrap();
    holds_for(duration * percent / 100, "time passes", || true);
    process.signal(signal);
    process.wait();
}

/// Summarizes the data of a stopped node, and deletes it.
fn take_contents(node: &Node) -> [Value; 3] {
    let (folder, file) = (node.folder.display().to_string(), node.folder.with_extension("backup"));
    let summary = run_ok(&["backup", file.to_str().unwrap(), "--dir", &folder, "--json"]);
    fs::remove_dir_all(folder).unwrap();
    fs::remove_file(file).unwrap();
    let mut summary: Value = serde_json::from_str(&summary).unwrap();
    ["revision", "changes", "counts"].map(|field| summary[field].take())
}
