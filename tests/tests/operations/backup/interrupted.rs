//! An interrupted backup, restore, import or export is never mistaken for a finished one, and can be rerun.

use std::{
    fs::{self, File},
    io::Write,
    path::Path,
    process::{Command, Stdio},
};

use harness::{Node, Process, Signal, archipel, run_with_input, wait_until};
use serde_json::Value;

use super::{
    TO_REDIS, back_up, call,
    interrupter::{FAULTS, Fault, Interrupter, finish},
    options_of, redis,
    release::wait_for_release,
    run, run_ok, start_with_values,
};
use crate::support::steady::new_cluster;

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
fn a_node_does_not_start_after_an_interrupted_restore_until_the_restore_is_rerun() {
    for (system, signal, path) in
        [("kv", Signal::KILL, "/kv/k0"), ("store", Signal::INT, "/key/k0")]
    {
        let old = start_with_values(system, 1);
        let file = back_up(&old);
        let temporary = old.folder.join("tmp");
        let bytes = fs::read(&file).unwrap();
        let mut node = new_node(&old.folder, "new", system);
        fs::create_dir(&temporary).unwrap();
        let mut command = command_for(&node, ["restore", "-"]);
        let mut restore = Process::start(command.stdin(Stdio::piped()).env("TMPDIR", &temporary));
        let mut pipe = restore.take_stdin();
        pipe.write_all(&bytes[..bytes.len() / 2]).unwrap();
        restore.signal(signal);
        assert!(!restore.wait().success());
        assert_eq!(fs::read_dir(&temporary).unwrap().count(), 0, "no copy of the backup is left");

        // A second restore that is refused does not make the unfinished folder usable.
        harness::run(&mut command_for(&node, ["restore", "missing"])).expect(2, "cannot be read");
        harness::run(node.command().arg("--check")).expect(2, "is unfinished");
        harness::run(&mut node.command()).expect(2, "no longer running, repeat it");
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
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_data_folder_is_whole_or_unfinished_after_an_interruption_at_any_moment() {
    for (system, commands) in
        [("kv", &["restore", "-", "import"][..]), ("store", &["restore", "-"])]
    {
        let old = start_with_values(system, 3);
        let file = back_up(&old);
        let mut interrupter = Interrupter::new(&old.folder);
        let mut node = new_node(&interrupter.disk.path, "new", system);
        node.add_options(&["--segment-mib", "8"]);
        for kind in commands {
            let create = || {
                let args = if *kind == "-" { ["restore", "-"] } else { [kind, file.as_str()] };
                let mut command = command_for(&node, args);
                command.stdin(File::open(&file).unwrap()).stdout(Stdio::null());
                command
            };
            interrupter.measure(&mut create());
            let expected = take_contents(&node);
            for fault in FAULTS.repeat(2) {
                let (status, _) = interrupter.interrupt(&mut create(), fault);
                let check = harness::run(node.command().arg("--check"));
                if !check.stdout.contains("The data of new is in") {
                    assert!(!status.success(), "{check:?}");
                    if fs::read_dir(&node.folder).is_ok_and(|mut files| files.next().is_some()) {
                        check.expect(2, "is unfinished");
                    }
                    finish(&mut create());
                }
                assert_eq!(take_contents(&node), expected, "{system}, {kind}, {fault:?}");
            }
        }
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_backup_is_whole_or_refused_after_an_interruption_at_any_moment() {
    for system in ["kv", "store"] {
        let mut cluster = start_with_values(system, 6);
        let mut interrupter = Interrupter::new(&cluster.folder);
        let address = cluster.addresses();
        let read = |file: &Path| {
            let check = run(&["restore", file.to_str().unwrap(), "--check", "--json"]);
            if check.status.success() {
                return Some(contents_of(&check.stdout));
            }
            assert_eq!(check.code, Some(2), "{check:?}");
            None
        };
        let live = ["--cluster", &address, "--timeout", "30s"];
        interrupt_output(&mut interrupter, &["backup"], &live, read);
        wait_for_release(cluster.nodes[0].client_port);
        assert!(cluster.nodes[0].stop().success());
        let stopped = ["--dir", cluster.nodes[0].folder.to_str().unwrap()];
        interrupt_output(&mut interrupter, &["backup"], &stopped, read);
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn an_export_is_whole_or_refused_after_an_interruption_at_any_moment() {
    let cluster = start_with_values("store", 6);
    let port = cluster.nodes[0].client_port;
    let address = format!("127.0.0.1:{}", port + TO_REDIS);
    let read = |file: &Path| {
        let check = run(&["import", file.to_str().unwrap(), "--dry-run", "--to", &address]);
        assert!(matches!(check.code, Some(0 | 2)), "{check:?}");
        check.status.success().then(|| fs::read(file).unwrap())
    };
    let mut interrupter = Interrupter::new(&cluster.folder);
    interrupt_output(&mut interrupter, &["export", "--rdb"], &["--from", &address], read);
    wait_for_release(port);
}

/// Interrupts a command that writes to a file, and then the same command writing to `-`. It takes the arguments before
/// and after the file name. `read` returns a file's contents, unless the reading command refuses the file.
fn interrupt_output<T: PartialEq>(
    interrupter: &mut Interrupter,
    before: &[&str],
    after: &[&str],
    read: impl Fn(&Path) -> Option<T>,
) {
    let file = interrupter.disk.path.join("output");
    let part = file.with_extension("part");
    for is_piped in [false, true] {
        let write = || {
            let mut command = archipel();
            match is_piped {
                true => command.args(before).arg("-").stdout(File::create(&file).unwrap()),
                false => command.args(before).arg(&file).stdout(Stdio::null()),
            };
            command.args(after);
            command
        };
        interrupter.measure(&mut write());
        let expected = Some(read(&file).expect("an undisturbed command writes a whole file"));
        for fault in FAULTS.repeat(2) {
            fs::remove_file(&file).unwrap();
            let (status, errors) = interrupter.interrupt(&mut write(), fault);
            let context =
                format!("{before:?} {after:?}, piped: {is_piped}, {fault:?}, {status}: {errors}");
            assert!(fault == Fault::Signal(Signal::KILL) || !part.exists(), "{context}");
            if read(&file).is_none() {
                assert!(!status.success() && (is_piped || !file.exists()), "{context}");
                finish(&mut write());
            }
            assert!(read(&file) == expected && !part.exists(), "{context}");
        }
        fs::remove_file(&file).unwrap();
    }
}

/// How many keys the file of [`write_rdb`] has: enough for several steps of an import.
const RDB_KEYS: usize = 6000;

/// Writes a version 9 RDB file with 2 KiB values and a checksum of 0, which means no checksum.
fn write_rdb(file: &Path) {
    let value = format!("\x48\0{}", "x".repeat(2048));
    let keys = (0..RDB_KEYS).flat_map(|number| format!("\0\x05{number:05}{value}").into_bytes());
    let keys: Vec<u8> = keys.collect();
    fs::write(file, [&b"REDIS0009\xfe\0"[..], &keys, b"\xff", &[0; 8]].concat()).unwrap();
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn an_import_of_redis_is_whole_or_unfinished_after_an_interruption_at_any_moment() {
    let (mut cluster, port) = new_cluster("store", 1, &["--segment-mib", "8"]);
    let mut interrupter = Interrupter::new(&cluster.folder);
    let file = cluster.folder.join("dump.rdb");
    write_rdb(&file);
    cluster.nodes[0].folder = interrupter.disk.path.join("node");
    cluster.start_all();
    cluster.wait_for_latest_format();
    let port = port + TO_REDIS;
    let address = format!("127.0.0.1:{port}");
    let import = || {
        let mut command = archipel();
        command.arg("import").arg(&file).args(["--to", &address]).stdout(Stdio::null());
        command
    };
    interrupter.measure(&mut import());
    let whole = format!(":{RDB_KEYS}\r\n");
    for fault in FAULTS.into_iter().map(Some).chain([None]) {
        assert_eq!(redis(port, &["flushall"]), "+OK\r\n");
        match fault {
            Some(fault) => {
                let (_, errors) = interrupter.interrupt(&mut import(), fault);
                assert!(!errors.contains("is not copied"), "keys are skipped: {errors}");
            }
            // A random moment may fall before the first key or after the last one, so this case kills the import as
            // soon as keys arrive.
            None => {
                let mut process = Process::start(&mut import());
                wait_until("keys arrive", || redis(port, &["dbsize"]) != ":0\r\n");
                process.kill();
            }
        }
        wait_until("the node accepts writes", || redis(port, &["set none 1 xx"]) == "$-1\r\n");
        if redis(port, &["dbsize"]) != whole {
            let next = harness::run(&mut import());
            if !next.status.success() {
                next.expect(2, "An import was interrupted before it had copied everything");
                finish(import().args(["--existing", "delete"]));
            }
            assert_eq!(redis(port, &["select 15", "dbsize"]), "+OK\r\n:0\r\n");
        }
        assert_eq!(redis(port, &["dbsize"]), whole, "{fault:?}");
    }
}

/// Summarizes the data of a stopped node, and deletes it.
fn take_contents(node: &Node) -> [Value; 3] {
    let folder = node.folder.display().to_string();
    let file = node.folder.with_extension("backup");
    let summary = run_ok(&["backup", file.to_str().unwrap(), "--dir", &folder, "--json"]);
    fs::remove_dir_all(folder).unwrap();
    fs::remove_file(file).unwrap();
    contents_of(&summary)
}

/// The fields of a backup's summary that do not depend on when it was made.
fn contents_of(summary: &str) -> [Value; 3] {
    let mut summary: Value = serde_json::from_str(summary).unwrap();
    let contents = ["revision", "changes", "counts"].map(|field| summary[field].take());
    assert!(contents.iter().any(|field| !field.is_null()), "{summary}");
    contents
}
