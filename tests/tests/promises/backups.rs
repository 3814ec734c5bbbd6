//! This build must restore the backups that earlier builds wrote, with all their data.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use client::Value;
use harness::{Folder, Process, Up, archipel, free_ports, run};
use kernel::FormatVersion;

use crate::promises::{
    is_promising,
    packed::{pack, unpack},
    requests::request,
    stored::{KINDS, Kind, StoredResponses, first_difference, without_varying_fields},
};

/// The first format with backups of all systems.
const FIRST_FORMAT: u16 = 11;

#[test]
fn every_backup_is_restored_with_all_its_data() {
    let backups = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("promises/backups");
    for format in FIRST_FORMAT..=FormatVersion::LATEST.0 {
        for kind in &KINDS {
            let packed = backups.join(format!("format-{format}/{}.packed", kind.system));
            if !packed.exists() && is_promising() {
                create(kind, &packed);
            }
            restore(kind, &packed);
        }
    }
}

fn restore(kind: &Kind, packed: &Path) {
    let folder = Folder::new(&format!("{}-backup", kind.system));
    unpack(&fs::read(packed).expect("tests/promises/README.md says how it is made"), &folder);
    let stored = fs::read(folder.join("responses.json")).expect("it was packed");
    let stored: StoredResponses = serde_json::from_slice(&stored).expect("it is JSON");
    let files: &[&str] = if kind.system == "kv" { &["backup", "snapshot"] } else { &["backup"] };
    for name in files {
        let file = folder.join(name).display().to_string();
        let up = start(
            kind,
            &folder.join(format!("from-{name}")),
            &["--restore", &file, "--restore-bump", "0"],
        );
        // An etcd snapshot contains no sessions, so the retried writes are checked only for our own backup format.
        for (line, stored) in
            stored.iter().filter(|(line, _)| *name == "backup" || !line.starts_with("SERIAL"))
        {
            let found = request(&up.addresses()[0], line);
            assert_eq!(
                first_difference(stored, &found),
                None,
                "{}, {name}, {line}",
                packed.display()
            );
        }
    }
}

fn start(kind: &Kind, data: &Path, node_options: &[&str]) -> Up {
    let port = free_ports(kind.nodes);
    let first = port.to_string();
    let nodes = kind.nodes.to_string();
    let options = ["--system", kind.system, "--port", &first, "--nodes", &nodes, "--"];
    Up::start_on_fixed_ports(data, port, kind.nodes, &[&options, node_options].concat())
}

/// Packs a backup of this build with the responses of its cluster.
fn create(kind: &Kind, packed: &Path) {
    let data = Folder::new("backup-source");
    let files = Folder::new("backup-made");
    let up = start(kind, &data, &[]);
    let lines = (kind.fill)(&up.addresses()[0]).into_iter().filter(|line| *line != "GET /members");
    let respond = |line| without_epochs(without_varying_fields(request(&up.addresses()[0], line)));
    let stored: StoredResponses = lines.map(|line| (line.to_owned(), respond(line))).collect();
    up.stop();
    let stored = serde_json::to_vec_pretty(&stored).expect("it is JSON");
    fs::write(files.join("responses.json"), stored).expect("there is room");
    let folders = || (1..=kind.nodes).map(|node| format!("--dir={}/node{node}", data.display()));
    let file = File::create(files.join("backup")).expect("there is room");
    assert!(
        Process::start(archipel().args(["backup", "-"]).args(folders()).stdout(file))
            .wait()
            .success()
    );
    if kind.system == "kv" {
        run(archipel().arg("backup").arg(files.join("snapshot")).args(folders())).success();
    }
    fs::create_dir_all(packed.parent().expect("it is in a folder")).expect("there is room");
    fs::write(packed, pack(&files)).expect("there is room");
}

/// A response without the epoch of a chat room and the ids of its messages, which a restore changes.
fn without_epochs(mut response: Value) -> Value {
    if response.as_object_mut().and_then(|fields| fields.remove("epoch")).is_some() {
        for message in response["messages"].as_array_mut().into_iter().flatten() {
            message.as_object_mut().map(|fields| fields.remove("id"));
        }
    }
    response
}
