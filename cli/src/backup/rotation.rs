//! `--keep`: a folder with the last backups, named by their system and their time.
//!
//! ```text
//! kv-20261227T030000.412Z.backup          a backup
//! .kv-20261227T030000.412Z.backup.json    its record: the cluster that it was read from, and its number
//! kv-20261228T030000.377Z.backup.part     a backup that is being written, and locked by its writer
//! ```
//! Only a backup whose record names the same cluster is ever deleted.

use std::{
    cmp::Reverse,
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use command::exit::{CommandError, CommandResult};
use node::system::System;
use serde_json::{Value, json};

use super::origin::Origin;

/// What happened to the earlier backups of a system.
#[derive(Default)]
pub(super) struct Rotation {
    pub(super) deleted: Vec<String>,
    /// The backups that were kept because they belong to another cluster or have no record.
    pub(super) foreign: Vec<String>,
}

/// The metadata stored beside a backup.
struct Record {
    origin: Origin,
    /// A sequence number, higher than that of any earlier backup. File names may sort differently if the clock was
    /// wrong.
    number: u64,
}

impl Record {
    fn path(backup: &Path) -> PathBuf {
        backup.with_file_name(format!(".{}.json", name_of(backup)))
    }

    fn read(backup: &Path) -> Option<Self> {
        let mut json: Value = serde_json::from_slice(&fs::read(Self::path(backup)).ok()?).ok()?;
        let disks = serde_json::from_value(json.get_mut("disks")?.take()).ok()?;
        let origin = Origin { cluster: json["cluster"].as_str()?.to_owned(), disks };
        Some(Self { origin, number: json["number"].as_u64()? })
    }

    fn write(&self, backup: &Path) -> io::Result<()> {
        let Origin { cluster, disks } = &self.origin;
        let json = json!({ "cluster": cluster, "disks": disks, "number": self.number });
        let mut file = File::create(Self::path(backup))?;
        file.write_all(format!("{json}\n").as_bytes())?;
        file.sync_all()
    }
}

/// The path for a backup that begins now.
pub(super) fn next_file(folder: &Path, system: System) -> PathBuf {
    folder.join(file_name(system, host_io::wall_ms()))
}

/// Names sort by time. They have no colons, which some file systems refuse.
fn file_name(system: System, time_ms: u64) -> String {
    // The formatter stops at the year 9999. Wrap around, or all backups after that would get the same name.
    let time_ms = time_ms % irc::server_time::MS_MAX;
    format!("{system}-{}.backup", irc::server_time::format(time_ms).replace([':', '-'], ""))
}

fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// The files in `folder` whose names are a result of [`file_name`], followed by `suffix`.
fn list(folder: &Path, system: System, suffix: &str) -> io::Result<Vec<PathBuf>> {
    let pattern = |name: &str| name.replace(|character: char| character.is_ascii_digit(), "0");
    let wanted = pattern(&file_name(system, 0)) + suffix;
    let paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| pattern(&name_of(path)) == wanted);
    paths.sort_unstable();
    Ok(paths)
}

/// Deletes the leftovers of killed backups. This runs before the next backup, which may need the disk space.
pub(super) fn delete_abandoned(folder: &Path, system: System) {
    for path in list(folder, system, ".part").unwrap_or_default() {
        if File::options().write(true).open(&path).is_ok_and(|part| part.try_lock().is_ok())
            && fs::remove_file(&path).is_ok()
        {
            eprintln!(
                "archipel: {} was left by an interrupted backup, and has been deleted.",
                path.display()
            );
        }
    }
}

/// Records the origin of `newest`, and deletes the oldest backups of the same cluster until `keep` are left.
pub(super) fn rotate(
    newest: &Path,
    system: System,
    origin: Origin,
    keep: usize,
) -> CommandResult<Rotation> {
    try_rotate(newest, system, origin, keep).map_err(|error| {
        CommandError::usage(format!(
            "{} was written, but older backups cannot be deleted: {error}.",
            newest.display()
        ))
    })
}

fn try_rotate(newest: &Path, system: System, origin: Origin, keep: usize) -> io::Result<Rotation> {
    let folder = newest.parent().expect("the backup is in a folder");
    // The existing records are read before the new record is written. So at most one of two concurrent runs sees the
    // other's record, and they cannot delete each other's backups.
    let earlier = list(folder, system, "")?.into_iter().filter(|path| path != newest);
    let mut earlier: Vec<_> = earlier.map(|path| (Record::read(&path), path)).collect();
    let number_of = |record: &Option<Record>| record.as_ref().map_or(0, |record| record.number);
    earlier.sort_by_key(|(record, _)| Reverse(number_of(record)));
    let number = earlier.first().map_or(0, |(record, _)| number_of(record)).saturating_add(1);
    let mut own = Record { origin, number };
    own.write(newest)?;

    let mut rotation = Rotation::default();
    let mut kept = 1;
    let mut errors = Vec::new();
    for (record, path) in earlier {
        let Some(record) = record.filter(|record| own.origin.is_same_cluster(&record.origin))
        else {
            rotation.foreign.push(path.display().to_string());
            continue;
        };
        // Also remember this backup's nodes, so that an even older backup is still recognised if all of its nodes have
        // since been replaced.
        own.origin.disks.extend(record.origin.disks);
        if kept < keep {
            kept += 1;
            continue;
        }
        match fs::remove_file(&path) {
            Ok(()) => {
                rotation.deleted.push(path.display().to_string());
                let _ = fs::remove_file(Record::path(&path));
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            // One undeletable file must not stop the others from being deleted, or the disk would fill up.
            Err(error) => errors.push(format!("{}: {error}", path.display())),
        }
    }
    rotation.deleted.reverse();
    if errors.is_empty() { Ok(rotation) } else { Err(io::Error::other(errors.join("; "))) }
}
