//! Applies the undo log to a node's folder. This is the only code of a power cut that changes files.

use std::{
    collections::BTreeMap,
    fs::{self, File, Metadata},
    io::{self, ErrorKind},
    os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use rustix::fs::{IFlags, StatVfsMountFlags, fstatvfs, ioctl_getflags};

use super::undo_log::{Exemption, FileId, Rename, Undo, UndoLog, identify};
use crate::disk::{Loss, PowerCut};

pub(super) fn roll_back(folder: &Path, log: &UndoLog) -> io::Result<PowerCut> {
    let is_link = fs::symlink_metadata(folder)?.is_symlink();
    if let Some(exemption) = log.exemption.or_else(|| is_link.then_some(Exemption::LinkedOutside)) {
        return Ok(PowerCut {
            losses: Vec::new(),
            notes: [describe("all files", exemption)].into(),
        });
    }
    let (folder, mut losses) = (folder.canonicalize()?, Vec::new());
    let mut kept: BTreeMap<Exemption, Vec<PathBuf>> = BTreeMap::new();
    for (id, (metadata, paths)) in list_files(&folder)? {
        let (state, undo) = (log.state(id), log.unflushed.get(&id));
        let name = paths[0].strip_prefix(&folder).expect("it was found there").to_owned();
        let opened = match (state.exemption, undo) {
            (Some(exemption), _) => Err(exemption),
            (None, Some(undo)) => open(&metadata, &paths).map(|file| (file, undo)),
            (None, None) => continue,
        };
        match opened {
            Err(exemption) => kept.entry(exemption).or_default().push(name),
            Ok((file, undo)) => {
                let (bytes, flushed) = match &undo.rename {
                    None => (undo_writes(&file, undo)?, state.flushed),
                    Some(rename) if paths == [rename.path.as_path()] => {
                        (undo_rename(&file, rename)?, rename.flushed)
                    }
                    // The rename has failed, or the file has got another name since.
                    Some(_) => continue,
                };
                losses.push(Loss {
                    file: name,
                    bytes,
                    flushed,
                    unfinished_flush: state.unfinished_flush,
                });
            }
        }
    }
    losses.retain(|loss| loss.bytes > 0);
    losses.sort_by(|one, other| (other.bytes, &one.file).cmp(&(one.bytes, &other.file)));
    let notes = kept.into_iter().map(|(exemption, mut names)| {
        names.sort();
        let others = if names.len() > 1 { " and other files" } else { "" };
        describe(&format!("{:?}{others}", names[0]), exemption)
    });
    Ok(PowerCut { losses, notes: notes.collect() })
}

fn describe(files: &str, exemption: Exemption) -> String {
    let reason = match exemption {
        Exemption::Synchronous => "synchronous writes, as with O_SYNC, need no flush",
        Exemption::Direct => "writes with O_DIRECT may be durable without a flush",
        Exemption::Mapped => "writes through mmap cannot be observed",
        Exemption::AsynchronousIo => "flushes through io_uring or io_submit cannot be observed",
        Exemption::OtherArchitecture => "the flushes of a 32-bit program cannot be observed",
        Exemption::Inaccessible => "the test has no access to the process or the file",
        Exemption::TooLarge => "over 64 MiB were overwritten without a flush",
        Exemption::LinkedOutside => "a link leads out of the node's {folder}",
    };
    format!("A power cut has left {files} unchanged: {reason}.")
}

/// The regular files below a folder, each with all its names there. No symbolic link is followed.
fn list_files(root: &Path) -> io::Result<BTreeMap<FileId, (Metadata, Vec<PathBuf>)>> {
    let (mut files, mut folders) = (BTreeMap::new(), vec![root.to_owned()]);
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
    if metadata.nlink() > paths.len() as u64 {
        return Err(Exemption::LinkedOutside);
    }
    let file =
        File::options().read(true).write(true).custom_flags(libc::O_NOFOLLOW).open(&paths[0]);
    let is_same = |file: &File| file.metadata().is_ok_and(|it| identify(&it) == identify(metadata));
    let file = file.ok().filter(is_same).ok_or(Exemption::Inaccessible)?;
    // `chattr +S` and `mount -o sync` have the effect of `O_SYNC`.
    let is_synchronous = ioctl_getflags(&file).is_ok_and(|flags| flags.contains(IFlags::SYNC))
        || fstatvfs(&file).is_ok_and(|it| it.f_flag.contains(StatVfsMountFlags::SYNCHRONOUS));
    if is_synchronous { Err(Exemption::Synchronous) } else { Ok(file) }
}

/// Returns the number of bytes that are lost.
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

/// Returns the same.
fn undo_rename(file: &File, rename: &Rename) -> io::Result<u64> {
    let lost = file.metadata()?.len();
    match &rename.replaced {
        Some(content) => file.set_len(0).and_then(|()| file.write_all_at(content, 0))?,
        None => fs::remove_file(&rename.path)?,
    }
    Ok(lost)
}
