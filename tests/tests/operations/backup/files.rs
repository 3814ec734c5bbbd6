//! Backups as files and streams: pipes, damage, and folders that cannot be written.

use std::{
    collections::BTreeMap,
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use harness::{
    Cluster, Node, archipel,
    http::{begin, get, put_key},
    run_with_input, wait_until,
};

use super::{back_up, call, pipe_backup};
use crate::support::steady::{run, start_node};

#[test]
fn a_piped_backup_restores_and_a_damaged_one_leaves_no_data() {
    let (old, port) = start_node("store", &[]);
    let value = "x".repeat(500_000);
    for number in 0..6 {
        call(port, &format!("PUT /key/k{number} \"{value}\""));
    }
    let bytes = pipe_backup(&old);
    let checked = run_with_input(archipel().args(["restore", "-", "--check"]), &*bytes).success();
    assert!(
        checked.contains("the system redis at") && checked.contains("with 6 keys."),
        "{checked}"
    );

    let mut new = Cluster::new("piped", 1);
    let dir = new.nodes[0].folder.clone();
    let file = new.folder.join("file").display().to_string();
    let restore = |file: &str, system: &str, input: &[u8]| {
        let args = ["restore", file, "--", "--name", "node1", "--system", system, "--dir"];
        run_with_input(archipel().args(args).arg(&dir), input)
    };
    let mut flipped = bytes.clone();
    flipped[bytes.len() - 1000] ^= 1;
    for (input, system, message) in [
        (&flipped[..], "redis", "is damaged"),
        (&bytes[..bytes.len() - 1], "redis", "is truncated"),
        (&[], "redis", "is empty"),
        (&bytes, "queue", "--system redis"),
    ] {
        fs::write(&file, input).unwrap();
        restore(&file, system, &[]).expect(2, message);
        assert!(!dir.exists(), "{message}");
        restore("-", system, input).expect(2, message);
        harness::run(&mut new.nodes[0].command()).expect(2, "is unfinished");
        assert_eq!(fs::read_dir(dir.join("tables")).map_or(0, Iterator::count), 0, "{message}");
        fs::remove_dir_all(&dir).unwrap();
    }
    restore("-", "redis", &bytes).success();
    restore("-", "redis", &bytes).expect(2, "already contains");
    new.add_options(&["--system", "redis"]);
    new.start_all();
    assert!(call(new.nodes[0].client_port, "GET /key/k5").to_string().contains(&value));
}

#[test]
fn a_snapshot_of_etcd_is_read_from_a_pipe() {
    let (old, port) = start_node("kv", &[]);
    put_key(port, "key", "value");
    let bytes = fs::read(back_up(&old)).unwrap();
    let check = |bytes: &[u8]| run_with_input(archipel().args(["restore", "-", "--check"]), bytes);
    assert!(check(&bytes).success().contains("revision 2,"));
    check(&bytes[..5000]).expect(2, "Standard input does not end with a hash");
}

#[test]
fn a_restored_node_keeps_later_writes_and_sends_its_data_to_a_new_member() {
    let (old, port) = start_node("store", &[]);
    call(port, "PUT /key/before 1");
    let (mut new, port) = start_node("store", &["--restore", &back_up(&old)]);
    call(port, "PUT /key/after 1");
    new.kill_all();
    new.start_all();
    let mut joiner = Node::new(&new.folder, "joiner");
    joiner.add_options(&["--system", "store", "--join", &new.addresses()]);
    joiner.start();
    joiner.wait_until_ready();
    call(joiner.client_port, "GET /key/before");
    call(joiner.client_port, "GET /key/after");
}

#[test]
fn nodes_that_were_restored_differently_refuse_each_other() {
    let (old, _) = start_node("bank", &[]);
    let mut new = Cluster::new("restored-differently", 2);
    new.add_options(&["--system", "bank", "--restore", &back_up(&old)]);
    new.nodes[1].add_options(&["--restore-bump", "7"]);
    new.nodes.iter_mut().for_each(Node::start);
    wait_until("a node says why", || new.nodes[0].lines().contains("the same backup and bump"));
}

#[test]
fn a_backup_part_can_be_requested_again_and_opening_a_fifth_backup_closes_the_first() {
    let (_node, port) = start_node("bank", &[]);
    let part = |number: u32| begin(port, "GET", &format!("/backups/first?part={number}"), "", "").0;
    call(port, "PUT /backups/first");
    assert_eq!([0, 1, 1, 3, 0, 2].map(part), [200, 200, 200, 400, 400, 200]);
    assert_eq!(get(port, "/backups/first?part=3").text, "");
    for number in 0..4 {
        call(port, &format!("PUT /backups/other{number}"));
    }
    assert_eq!(part(3), 404);
}

/// Sets the mode of a folder and of everything in it, and returns its files with their content.
fn set_mode(path: &Path, mode: u32) -> BTreeMap<PathBuf, Vec<u8>> {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| set_mode(&entry.unwrap().path(), mode)).collect(),
        Err(_) => [(path.to_owned(), fs::read(path).unwrap())].into(),
    }
}

#[test]
fn a_backup_of_a_read_only_folder_has_its_data_and_changes_nothing() {
    for (system, write, expected) in [
        ("kv", r#"POST /kv {"key":"a","value":"1"}"#, "revision 2,"),
        ("store", "PUT /key/a 1", "with 1 key"),
        ("dynamo", r#"PUT /key/a {"value":"1"}"#, "with 1 key"),
    ] {
        let options: &[&str] = if system == "dynamo" { &["--replicas=1"] } else { &[] };
        let (mut cluster, port) = start_node(system, options);
        call(port, write);
        let dir = cluster.nodes[0].folder.clone();
        let file = cluster.folder.join("backup");
        let args = ["backup", file.to_str().unwrap(), "--dir", dir.to_str().unwrap()];
        assert_eq!(run(&args).code, Some(2), "the node is running");
        // The node is killed, not stopped, so that its tables need a repair when the backup opens them.
        cluster.kill_all();
        let before = set_mode(&dir, 0o500);
        let result = run(&args);
        assert!(before == set_mode(&dir, 0o700), "{system}: the folder has changed");
        let output = result.success();
        assert!(output.contains(expected), "{output}");
    }
}
