//! `--keep`, and the problems that an unattended backup runs into.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use harness::{Folder, metric, wait_until};
use serde_json::{Value, json};

use super::run_ok;
use crate::support::steady::{run, start_node};

/// The arguments of the systemd service and of the CronJob, changed to keep two backups in `folder`.
fn scheduled_commands(folder: &str) -> [String; 2] {
    let line = |text: &'static str, start| {
        text.lines().find_map(|line| line.trim().strip_prefix(start)).unwrap()
    };
    let unit =
        line(include_str!("../../../../deploy/archipel-backup.service"), "ExecStart=archipel ");
    let job = line(include_str!("../../../../deploy/kubernetes-backup.yaml"), "args: [");
    [
        unit.replace("${BACKUP_KEEP}", "2").replace("${BACKUP_FOLDER}", folder),
        job.replace([',', ']'], "").replace("14", "2").replace("/backups", folder),
    ]
}

/// Makes a backup from `source` and keeps the last `keep`. Returns its file and the whole result.
#[track_caller]
fn rotate(folder: &Path, keep: &str, source: [&str; 2]) -> (PathBuf, Value) {
    let args = ["backup", folder.to_str().unwrap(), "--keep", keep, "--json", "--timeout", "90s"];
    let result: Value = serde_json::from_str(&run_ok(&[&args[..], &source].concat())).unwrap();
    (result["file"].as_str().unwrap().into(), result)
}

fn record_of(backup: &Path) -> PathBuf {
    backup.with_file_name(format!(".{}.json", backup.file_name().unwrap().display()))
}

#[test]
fn scheduled_backups_keep_the_newest_files_and_update_the_last_backup_metric() {
    let folder = Folder::new("rotation");
    let (mut cluster, port) = start_node("queue", &[]);
    let last_backup = || metric(port, "archipel_last_backup_timestamp_seconds").unwrap();
    assert!(last_backup() < 1.0);
    let others = ["queue-monday", "chat-20200101T000000.000Z", "queue-20200101T000000.000Z"];
    let mut kept = others.map(|name| folder.join(format!("{name}.backup"))).to_vec();
    kept.iter().for_each(|file| fs::write(file, "").unwrap());
    let (old, _) = rotate(&folder, "2", ["--cluster", &port.to_string()]);
    let path = folder.display().to_string();
    for command in scheduled_commands(&path) {
        assert!(old.exists(), "it is one of the last two");
        let output = run_ok(&format!("{command} --cluster {port}").split(' ').collect::<Vec<_>>());
        let file = PathBuf::from(output.split(' ').next().unwrap());
        kept.extend([record_of(&file), file]);
    }
    cluster.kill_all();
    assert_eq!(
        run(&["backup", &path, "--keep", "1", "--cluster", &port.to_string()]).code,
        Some(3)
    );
    assert!(kept.iter().all(|file| file.exists()));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), kept.len());
    cluster.start_all();
    assert!(last_backup() > 1e9, "the time survives a restart");
}

#[test]
fn a_node_that_returns_empty_does_not_delete_the_backups_of_its_old_data() {
    for system in ["kv", "store", "dynamo"] {
        let options: &[&str] = if system == "dynamo" { &["--replicas=1"] } else { &[] };
        let folder = Folder::new("returns");
        let (mut cluster, port) = start_node(system, options);
        let port = port.to_string();
        let dir = cluster.nodes[0].folder.display().to_string();
        let (live, _) = rotate(&folder, "1", ["--cluster", &port]);
        cluster.kill_all();
        let (real, result) = rotate(&folder, "1", ["--dir", &dir]);
        assert_eq!(result["deleted"], json!([live]), "{system}: it is the same cluster");

        // With the same options, the new cluster even has the same id.
        fs::remove_dir_all(&dir).unwrap();
        cluster.start_all();
        let (first, _) = rotate(&folder, "1", ["--cluster", &port]);
        let (_, result) = rotate(&folder, "1", ["--cluster", &port]);
        assert_eq!((&result["deleted"], &result["foreign"]), (&json!([first]), &json!([real])));
        assert!(real.exists(), "{system}");
    }
}

#[test]
fn backups_count_as_the_same_cluster_if_their_common_nodes_have_the_same_disks() {
    let folder = Folder::new("origins");
    let (_node, port) = start_node("bank", &[]);
    let source = ["--cluster", &port.to_string()];
    let (first, _) = rotate(&folder, "1", source);
    let record: Value = serde_json::from_slice(&fs::read(record_of(&first)).unwrap()).unwrap();
    let (node, disk) = record["disks"].as_object().unwrap().iter().next().unwrap();
    let add = |year: u32, number: u64, disks: Value| {
        let file = folder.join(format!("bank-{year}0101T000000.000Z.backup"));
        let record = json!({ "cluster": record["cluster"], "number": number, "disks": disks });
        fs::write(&file, "").unwrap();
        fs::write(record_of(&file), record.to_string()).unwrap();
        file
    };
    let of_replaced_nodes = add(2001, 2, json!({ "7": "a" }));
    let from_the_future = add(2999, 3, json!({ node: disk, "7": "a" }));
    let of_another_disk = add(2002, 4, json!({ node: "b", "8": "c" }));
    add(2003, 5, json!({ node: disk, "8": "c" }));
    let (_, result) = rotate(&folder, "2", source);
    assert_eq!(result["deleted"], json!([first, of_replaced_nodes, from_the_future]));
    assert_eq!(result["foreign"], json!([of_another_disk]));
}

#[test]
fn leftovers_of_a_killed_run_are_deleted_before_the_next_run_needs_the_space() {
    let folder = Folder::new("abandoned");
    let (mut cluster, _) = start_node("bank", &[]);
    let [killed, running] =
        [2020, 2021].map(|year| folder.join(format!("bank-{year}0101T000000.000Z.backup.part")));
    fs::write(&killed, "").unwrap();
    let writer = File::create(&running).unwrap();
    writer.lock().unwrap();
    // The missing tables make this run fail after it has deleted the leftovers.
    cluster.kill_all();
    let dir = &cluster.nodes[0].folder;
    fs::remove_dir_all(dir.join("tables")).unwrap();
    let args = ["backup", folder.to_str().unwrap(), "--keep", "1", "--dir", dir.to_str().unwrap()];
    assert_eq!(run(&args).code, Some(6));
    assert_eq!((killed.exists(), running.exists()), (false, true));
}

#[test]
fn a_backup_comes_from_the_cluster_with_the_most_addresses_and_is_recorded_only_there() {
    let folder = Folder::new("two-clusters");
    let (_real, real) = start_node("bank", &[]);
    let (_other, other) = start_node("bank", &["--cluster-token=other"]);
    let has_backup = |port| metric(port, "archipel_last_backup_timestamp_seconds").unwrap() > 1.0;
    let addresses = format!("127.0.0.1:{other},127.0.0.1:{real},localhost:{real}");
    let mut has_used_other = false;
    // A node that responds slowly is tried last, so on a busy machine the backup may need several attempts.
    wait_until("the backup is of the real cluster", || {
        let is_other = rotate(&folder, "1", ["--cluster", &addresses]).1["from"]
            == format!("127.0.0.1:{other}");
        has_used_other |= is_other;
        !is_other
    });
    assert_eq!((has_backup(real), has_backup(other)), (true, has_used_other));
}
