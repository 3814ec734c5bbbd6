//! Applies the undo log to a node's folder. No other part of the power cut simulation modifies files.

use std::{
    collections::BTreeMap,
    fs::{self, File, Metadata, Permissions},
    io::{self, ErrorKind},
    ops::Range,
    os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt, PermissionsExt},
    path::{Path, PathBuf},
};

use rustix::fs::{IFlags, StatVfsMountFlags, fstatvfs, ioctl_getflags};

use super::undo_log::{Exemption, FileId, Rename, Undo, UndoLog, identify};
use crate::disk::{Loss, LossKind, PowerCut, Spared};

/// A drive writes a sector completely or not at all.
const SECTOR_BYTES: u64 = 512;

pub(super) fn roll_back(log: &UndoLog) -> io::Result<PowerCut> {
    let mut cut = PowerCut::default();
    let is_link = fs::symlink_metadata(&log.folder)?.is_symlink();
    let exemption_of_all = match log.exemption {
        None if is_link => Some(Exemption::LinkedOutside),
        exemption => exemption,
    };
    if let Some(exemption) = exemption_of_all {
        let reason = explain(exemption);
        cut.notes.insert(format!("A power cut left all files unchanged: {reason}."));
        cut.spared.push(Spared { path: None, description: format!("any file: {reason}") });
        return Ok(cut);
    }

    // Restore the contents of files first, because restoring a name copies the content of its earlier file.
    let mut kept: BTreeMap<Exemption, Vec<PathBuf>> = BTreeMap::new();
    for (id, (metadata, paths)) in list_files(&log.folder)? {
        let state = log.state(id);
        let mut exemption = match state.exemption {
            Some(Exemption::Synchronous) if state.is_dirty => Some(Exemption::PartlySynchronous),
            other => other,
        };
        if let Some(undo) = log.unflushed.get(&id) {
            match open(&metadata, &paths) {
                Ok(file) => cut.losses.extend(undo_file(log, &file, &paths, undo)?),
                Err(reason) => exemption = Some(reason),
            }
        }
        if let Some(exemption) = exemption {
            kept.entry(exemption).or_default().push(paths[0].clone());
        }
        if state.is_inside.is_some() && matches!(exemption, None | Some(Exemption::Synchronous)) {
            cut.observed.extend(paths);
        }
    }

    for (path, earlier) in log.names.iter().flat_map(|names| &names.earlier) {
        cut.losses.extend(undo_name(log, path, earlier.as_ref())?);
    }

    // A story shows only the first few losses, so the largest go first.
    cut.losses.sort_by(|one, other| (other.bytes, &one.file).cmp(&(one.bytes, &other.file)));
    kept.insert(Exemption::Outside, log.outside.iter().cloned().collect());
    for (exemption, paths) in kept {
        report_kept(&mut cut, log, exemption, paths);
    }
    Ok(cut)
}

fn report_kept(cut: &mut PowerCut, log: &UndoLog, exemption: Exemption, mut paths: Vec<PathBuf>) {
    paths.retain(|path| path.is_file());
    paths.sort();
    let reason = explain(exemption);
    // Files outside the folder get no note, because many servers create new temporary files at every start.
    if let Some(first) = paths.first()
        && exemption != Exemption::Outside
    {
        let name = short_name(log, first);
        let others = if paths.len() > 1 { " and other files" } else { "" };
        cut.notes.insert(format!("A power cut left {name:?}{others} unchanged: {reason}."));
    }
    if exemption != Exemption::Synchronous {
        cut.spared.extend(paths.into_iter().map(|path| Spared {
            description: format!("{:?}: {reason}", short_name(log, &path)),
            path: Some(path),
        }));
    }
}

fn short_name(log: &UndoLog, path: &Path) -> PathBuf {
    path.strip_prefix(&log.folder).unwrap_or(path).to_owned()
}

const fn explain(exemption: Exemption) -> &'static str {
    match exemption {
        Exemption::Synchronous => "synchronous writes, as with O_SYNC, need no flush",
        Exemption::PartlySynchronous => {
            "ordinary writes that are mixed with O_SYNC writes cannot be undone"
        }
        Exemption::Direct => "writes with O_DIRECT may be durable without a flush",
        Exemption::Mapped => "writes through mmap cannot be observed",
        Exemption::AsynchronousIo => "flushes through io_uring or io_submit cannot be observed",
        Exemption::OtherArchitecture => "the flushes of a 32-bit program cannot be observed",
        Exemption::Inaccessible => "the test has no access to the process or the file",
        Exemption::TooLarge => "over 64 MiB were overwritten without a flush",
        Exemption::LinkedOutside => "a link leads out of the node's {folder}",
        Exemption::Outside => "the file is outside the node's {folder}",
    }
}

/// Lists the regular files under a folder, each with all its hard links in that folder. Symbolic links are not
/// followed.
fn list_files(root: &Path) -> io::Result<BTreeMap<FileId, (Metadata, Vec<PathBuf>)>> {
    let mut files = BTreeMap::new();
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        let entries = match fs::read_dir(folder) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => continue,
            entries => entries?,
        };
        for entry in entries {
            let path = entry?.path();
            let metadata = fs::symlink_metadata(&path)?;
            if metadata.is_dir() {
                folders.push(path);
            } else if metadata.is_file() {
                files.entry(identify(&metadata)).or_insert((metadata, Vec::new())).1.push(path);
            }
        }
    }
    Ok(files)
}

fn open(metadata: &Metadata, paths: &[PathBuf]) -> Result<File, Exemption> {
    // Rolling back a file with a hard link elsewhere would change data outside the node's folder.
    if metadata.nlink() > paths.len() as u64 {
        return Err(Exemption::LinkedOutside);
    }
    let file = open_despite_mode(&paths[0], metadata);
    let is_same =
        |file: &File| file.metadata().is_ok_and(|opened| identify(&opened) == identify(metadata));
    let file = file.ok().filter(is_same).ok_or(Exemption::Inaccessible)?;
    // `chattr +S` and `mount -o sync` have the effect of `O_SYNC`.
    let is_synchronous = ioctl_getflags(&file).is_ok_and(|flags| flags.contains(IFlags::SYNC))
        || fstatvfs(&file).is_ok_and(|mount| mount.f_flag.contains(StatVfsMountFlags::SYNCHRONOUS));
    if is_synchronous { Err(Exemption::Synchronous) } else { Ok(file) }
}

/// Opens a file for writing even if it is read-only. A server can write such a file through the descriptor that created
/// it.
fn open_despite_mode(path: &Path, metadata: &Metadata) -> io::Result<File> {
    let open = || File::options().read(true).write(true).custom_flags(libc::O_NOFOLLOW).open(path);
    match open() {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            fs::set_permissions(path, Permissions::from_mode(0o600))?;
            let file = open();
            fs::set_permissions(path, metadata.permissions())?;
            file
        }
        opened => opened,
    }
}

fn undo_file(
    log: &UndoLog,
    file: &File,
    paths: &[PathBuf],
    undo: &Undo,
) -> io::Result<Option<Loss>> {
    let metadata = file.metadata()?;
    let state = log.state(identify(&metadata));
    let mut loss = Loss {
        kind: LossKind::Writes,
        file: short_name(log, &paths[0]),
        bytes: 0,
        is_emptied: false,
        flushed: state.flushed,
        unfinished_flush: state.unfinished_flush,
    };
    if let Some(rename) = &undo.rename {
        // Undo the rename only if the file is at its destination. Otherwise the rename failed, or the file has been
        // renamed again.
        if paths == [rename.path.as_path()] {
            loss.bytes = undo_rename(file, rename)?;
            loss.flushed = rename.flushed;
        }
    } else if log.tears_writes
        && let Some(part) = surviving_part(undo, metadata.len())
    {
        loss.kind = LossKind::TornWrite;
        loss.bytes = undo_writes_except(file, undo, part)?;
    } else {
        loss.bytes = undo_writes(file, undo)?;
    }
    loss.is_emptied = is_empty_or_missing(&paths[0]);
    Ok((loss.bytes > 0).then_some(loss))
}

fn is_empty_or_missing(path: &Path) -> bool {
    !fs::symlink_metadata(path).is_ok_and(|file| file.len() > 0)
}

/// Returns the part of the first unflushed write that survives when the write is torn. An overwrite tears only at a
/// sector boundary. An append may tear anywhere, because the file size is stored separately.
fn surviving_part(undo: &Undo, file_bytes: u64) -> Option<Range<u64>> {
    let start = undo.first_write.start;
    let end = undo.first_write.end.min(file_bytes);
    let middle = start.midpoint(end);
    let is_within = |offset: &u64| start < *offset && *offset < end;
    let sector = middle - middle % SECTOR_BYTES;
    match [sector, sector.saturating_add(SECTOR_BYTES)].into_iter().find(is_within) {
        Some(boundary) => Some(start - start % SECTOR_BYTES..boundary),
        None => (start >= undo.size && is_within(&middle)).then_some(start..middle),
    }
}

/// Undoes the unflushed writes outside `part`, and returns the number of bytes lost.
fn undo_writes_except(file: &File, undo: &Undo, part: Range<u64>) -> io::Result<u64> {
    // A huge write tears after its first megabyte, which bounds the memory.
    let mut survivor = vec![0; (part.end - part.start).min(1 << 20) as usize];
    file.read_exact_at(&mut survivor, part.start)?;
    let lost = undo_writes(file, undo)?;
    let mut old = vec![0; survivor.len()];
    let old_bytes = file.read_at(&mut old, part.start)?;
    let unchanged = old[..old_bytes].iter().zip(&survivor).filter(|(old, new)| old == new).count();
    file.write_all_at(&survivor, part.start)?;
    Ok(lost.saturating_sub((survivor.len() - unchanged) as u64))
}

/// Restores the file that was at `path` at the folder's last flush, or removes `path` if it did not exist then.
fn undo_name(log: &UndoLog, path: &Path, earlier: Option<&File>) -> io::Result<Option<Loss>> {
    // Leave the path alone if its folder is gone, or if a symbolic link has taken the folder's place.
    let is_real = |folder: &Path| folder.canonicalize().is_ok_and(|real| real == folder);
    let current = fs::symlink_metadata(path).ok();
    let earlier_id = earlier.map(File::metadata).transpose()?.as_ref().map(identify);
    if !path.parent().is_some_and(is_real)
        || current.as_ref().is_some_and(Metadata::is_dir)
        || current.as_ref().map(identify) == earlier_id
    {
        return Ok(None);
    }
    if current.is_some() {
        fs::remove_file(path)?;
    }
    if let Some(mut earlier) = earlier {
        let mut copy = File::create_new(path)?;
        io::copy(&mut earlier, &mut copy)?;
        copy.set_permissions(earlier.metadata()?.permissions())?;
    }
    Ok(current.map(|file| Loss {
        kind: LossKind::Name,
        file: short_name(log, path),
        bytes: file.len(),
        is_emptied: is_empty_or_missing(path),
        flushed: log.state(identify(&file)).flushed,
        unfinished_flush: None,
    }))
}

/// Undoes all unflushed writes to a file, and returns the number of bytes lost.
fn undo_writes(file: &File, undo: &Undo) -> io::Result<u64> {
    let length = file.metadata()?.len();
    let size = undo.size.min(length);
    let mut lost = length - size;
    file.set_len(size)?;
    for (at, page) in undo.pages_within(size) {
        let mut written = vec![0; page.len()];
        file.read_exact_at(&mut written, at)?;
        lost += written.iter().zip(page).filter(|(new, old)| new != old).count() as u64;
        file.write_all_at(page, at)?;
    }
    Ok(lost)
}

/// Restores the content that a rename replaced, and returns the number of bytes lost.
fn undo_rename(file: &File, rename: &Rename) -> io::Result<u64> {
    let lost = file.metadata()?.len();
    match &rename.replaced {
        Some(content) => file.set_len(0).and_then(|()| file.write_all_at(content, 0))?,
        None => fs::remove_file(&rename.path)?,
    }
    Ok(lost)
}
