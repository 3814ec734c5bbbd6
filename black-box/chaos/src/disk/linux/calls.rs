//! Records intercepted system calls in the undo log. The calling thread is blocked meanwhile, so its files can be
//! inspected through `/proc`.
//!
//! `sync_file_range` deliberately does not count as a flush: its manual page guarantees nothing after a crash.

use std::{
    ffi::{CStr, OsStr},
    fs::{self, Metadata},
    io::{self, ErrorKind},
    os::unix::{ffi::OsStrExt, fs::FileExt},
    path::{Path, PathBuf},
    time::Duration,
};

use libc::{AT_FDCWD, c_long};

use super::undo_log::{Exemption, UndoLog};
use crate::{
    disk::Moment,
    intercept::os::{Call, Condition, Response},
};

/// How long the flush of [`Moment::SlowFlush`] takes. It ends well before the power cut.
const SLOW_FLUSH: Duration = Duration::from_millis(100);

type Handler = fn(&mut Caller<'_>, [u64; 6]) -> io::Result<Response>;

/// A sentinel offset that stands for the descriptor's current file position.
const POSITION: u64 = u64::MAX;
/// `MAP_SHARED_VALIDATE | MAP_SYNC`: the flags with which `mmap` requests persistent memory.
const MAP_PERSISTENT: u64 = 0x8_0003;

#[rustfmt::skip]
const CALLS: &[(c_long, Handler)] = &[
    (libc::SYS_write, |caller, [fd, _, bytes, ..]| caller.write(fd, 0, |_| Ok((POSITION, bytes)))),
    (libc::SYS_pwrite64, |caller, [fd, _, bytes, at, ..]| caller.write(fd, 0, |_| Ok((at, bytes)))),
    (libc::SYS_writev, |caller, [fd, buffers, count, ..]| caller.write_buffers(fd, buffers, count, POSITION, 0)),
    (libc::SYS_pwritev, |caller, [fd, buffers, count, at, ..]| caller.write_buffers(fd, buffers, count, at, 0)),
    (libc::SYS_pwritev2, |caller, [fd, buffers, count, at, _, flags]| {
        caller.write_buffers(fd, buffers, count, at, flags)
    }),
    (libc::SYS_sendfile, |caller, [fd, _, _, bytes, ..]| caller.copy(fd, 0, bytes)),
    (libc::SYS_splice, |caller, [_, _, fd, pointer, bytes, _]| caller.copy(fd, pointer, bytes)),
    (libc::SYS_copy_file_range, |caller, [_, _, fd, pointer, bytes, _]| caller.copy(fd, pointer, bytes)),
    // `ftruncate` and `fallocate` write no data, but with `O_SYNC` they make the new size durable.
    (libc::SYS_ftruncate, |caller, [fd, ..]| caller.copy(fd, 0, 0)),
    (libc::SYS_fallocate, |caller, [fd, ..]| caller.copy(fd, 0, 0)),
    (libc::SYS_mmap, |caller, [_, _, protection, flags, fd, _]| caller.map(fd, protection, flags)),

    (libc::SYS_fsync, |caller, [fd, ..]| caller.flush_file(fd)),
    (libc::SYS_fdatasync, |caller, [fd, ..]| caller.flush_file(fd)),
    (libc::SYS_msync, |caller, _| caller.flush(UndoLog::flush_mapped)),
    (libc::SYS_sync, |caller, _| caller.flush(UndoLog::flush_all)),
    (libc::SYS_syncfs, |caller, _| caller.flush(UndoLog::flush_all)),

    #[cfg(target_arch = "x86_64")]
    (libc::SYS_rename, |caller, [from, to, ..]| caller.rename([AT_FDCWD as u64, from, AT_FDCWD as u64, to])),
    (libc::SYS_renameat, |caller, [paths @ .., _, _]| caller.rename(paths)),
    (libc::SYS_renameat2, |caller, [paths @ .., _, _]| caller.rename(paths)),

    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, |caller, [path, ..]| caller.create(AT_FDCWD as u64, path)),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_creat, |caller, [path, ..]| caller.create(AT_FDCWD as u64, path)),
    (libc::SYS_openat, |caller, [folder, path, ..]| caller.create(folder, path)),

    (libc::SYS_io_uring_setup, |caller, _| caller.set_up_ring()),
    (libc::SYS_io_submit, |caller, _| caller.exempt_all(Exemption::AsynchronousIo)),
];

/// Lists the system calls that the filter must report. File creation matters only if a power cut can lose file names.
pub(super) fn to_report(can_lose_names: bool) -> Vec<(c_long, Condition)> {
    let creates = |argument| {
        can_lose_names.then_some(Condition::Bits { argument, any: libc::O_CREAT, none: 0 })
    };
    let condition = |number| match number {
        // Only a shared mapping of a file can change it.
        libc::SYS_mmap => {
            Some(Condition::Bits { argument: 3, any: libc::MAP_SHARED, none: libc::MAP_ANONYMOUS })
        }
        #[cfg(target_arch = "x86_64")]
        libc::SYS_open => creates(1),
        libc::SYS_openat => creates(2),
        _ => Some(Condition::Always),
    };
    CALLS.iter().filter_map(|&(number, _)| Some((number, condition(number)?))).collect()
}

/// Records a call before it is executed. If recording fails, the caller must assume that a flush was missed.
pub(super) fn record(call: &Call, log: &mut UndoLog) -> io::Result<Response> {
    if log.exemption.is_some() {
        return Ok(Response::Continue);
    }
    let mut caller = Caller { call, log };
    match CALLS.iter().find(|(number, _)| Some(*number) == call.number()) {
        Some((_, handle)) => handle(&mut caller, call.arguments()),
        None => caller.exempt_all(Exemption::OtherArchitecture),
    }
}

/// A thread that waits in a system call.
struct Caller<'a> {
    call: &'a Call,
    log: &'a mut UndoLog,
}

impl Caller<'_> {
    /// Records a write. `extent` computes the offset and the length lazily, because most writes go to sockets and
    /// pipes.
    fn write(
        &mut self,
        fd: u64,
        write_flags: i32,
        extent: impl Fn(&Self) -> io::Result<(u64, u64)>,
    ) -> io::Result<Response> {
        let Some(file) = self.metadata(fd)?.filter(Metadata::is_file) else {
            return Ok(Response::Continue);
        };
        let (position, flags) = self.position_and_flags(fd)?;
        let (offset, bytes) = extent(self)?;
        if bytes > 0 {
            // `locate` also records where the file is, so it must run even if the file is not new.
            let is_in_node_folder = self.log.locate(&self.link(fd), &file);
            if is_in_node_folder && file.len() == 0 {
                self.log.reach(Moment::NewFile);
            }
        }
        // `O_SYNC` includes the `O_DSYNC` bit, so one test covers both flags.
        if flags & libc::O_DSYNC != 0 || write_flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0 {
            self.log.exempt(&file, Exemption::Synchronous);
        } else if flags & libc::O_DIRECT != 0 {
            self.log.exempt(&file, Exemption::Direct);
        } else if bytes > 0 {
            let start = match offset {
                _ if flags & libc::O_APPEND != 0 || write_flags & libc::RWF_APPEND != 0 => {
                    file.len()
                }
                POSITION => position,
                offset => offset,
            };
            self.log.write(&self.link(fd), &file, start..start.saturating_add(bytes));
        }
        Ok(Response::Continue)
    }

    fn write_buffers(
        &mut self,
        fd: u64,
        buffers: u64,
        count: u64,
        offset: u64,
        flags: u64,
    ) -> io::Result<Response> {
        self.write(fd, flags as i32, |caller| {
            Ok((offset, caller.call.length_of_buffers(buffers, count)?))
        })
    }

    /// Records a write whose offset is passed by pointer. A null pointer means the current file position.
    fn copy(&mut self, fd: u64, pointer: u64, bytes: u64) -> io::Result<Response> {
        self.write(fd, 0, |caller| {
            let offset =
                if pointer == 0 { POSITION } else { caller.call.read_words(pointer, 1)?[0] };
            Ok((offset, bytes))
        })
    }

    fn map(&mut self, fd: u64, protection: u64, flags: u64) -> io::Result<Response> {
        // MariaDB probes for persistent memory with these flags. Refuse the mapping, as an ordinary disk would.
        if flags & MAP_PERSISTENT == MAP_PERSISTENT {
            return Ok(Response::Fail(libc::EOPNOTSUPP));
        }
        match self.metadata(fd)?.filter(Metadata::is_file) {
            Some(file) if protection as i32 & libc::PROT_WRITE != 0 => {
                self.log.locate(&self.link(fd), &file);
                self.log.exempt(&file, Exemption::Mapped);
            }
            Some(file) => self.log.map(&file),
            None => {}
        }
        Ok(Response::Continue)
    }

    fn flush_file(&mut self, fd: u64) -> io::Result<Response> {
        let Some(file) = self.metadata(fd)? else { return Ok(Response::Continue) };
        if file.is_dir() {
            let path = fs::read_link(self.link(fd))?;
            return self.flush(|log| log.flush_folder(path, &file));
        }
        let response = self.flush(|log| log.flush(&file))?;
        let is_slow = file.is_file() && self.log.reach(Moment::SlowFlush);
        Ok(if is_slow { Response::SucceedAfter(SLOW_FLUSH) } else { response })
    }

    fn flush(&mut self, record: impl FnOnce(&mut UndoLog)) -> io::Result<Response> {
        record(self.log);
        Ok(if self.log.is_stalled { Response::Stall } else { Response::Continue })
    }

    fn rename(&mut self, [from_folder, from, to_folder, to]: [u64; 4]) -> io::Result<Response> {
        let from = resolve(&self.read_path(from_folder, from)?);
        let to = resolve(&self.read_path(to_folder, to)?);
        let Some((from, to)) = from.zip(to) else { return Ok(Response::Continue) };
        if to.starts_with(&self.log.folder) {
            if self.log.reach(Moment::BeforeRename) {
                return Ok(Response::Stall);
            }
            self.log.reach(Moment::AfterRename);
        }
        self.log.rename(&from, &to);
        Ok(Response::Continue)
    }

    fn create(&mut self, folder: u64, path: u64) -> io::Result<Response> {
        if let Some(path) = resolve(&self.read_path(folder, path)?) {
            self.log.create(&path);
        }
        Ok(Response::Continue)
    }

    /// Handles `io_uring_setup`. seccomp cannot see flushes submitted through io_uring, so all files become exempt.
    /// Node.js always sets up a ring but works without one, so its call is refused instead.
    fn set_up_ring(&mut self) -> io::Result<Response> {
        let program = fs::read_link(format!("/proc/{}/exe", self.call.thread()))?;
        if program.ends_with("node") || program.ends_with("nodejs") {
            return Ok(Response::Fail(libc::ENOSYS));
        }
        self.exempt_all(Exemption::AsynchronousIo)
    }

    fn exempt_all(&mut self, exemption: Exemption) -> io::Result<Response> {
        self.log.exemption = Some(exemption);
        Ok(Response::Continue)
    }

    /// Returns the `/proc` path of a descriptor, which works even if the file was renamed or deleted.
    fn link(&self, fd: u64) -> PathBuf {
        match fd as i32 {
            AT_FDCWD => format!("/proc/{}/cwd", self.call.thread()).into(),
            fd => format!("/proc/{}/fd/{fd}", self.call.thread()).into(),
        }
    }

    /// Returns the metadata of a descriptor's file, or `None` if the descriptor is not open.
    fn metadata(&self, fd: u64) -> io::Result<Option<Metadata>> {
        match fs::metadata(self.link(fd)) {
            // The mount option `hidepid` hides the whole process, which must not be mistaken for a closed descriptor.
            Err(error) if error.kind() == ErrorKind::NotFound => {
                fs::metadata(format!("/proc/{}", self.call.thread())).map(|_| None)
            }
            found => found.map(Some),
        }
    }

    /// Reads a descriptor's file position and open flags. See proc_pid_fdinfo(5).
    fn position_and_flags(&self, fd: u64) -> io::Result<(u64, i32)> {
        let text =
            fs::read_to_string(format!("/proc/{}/fdinfo/{}", self.call.thread(), fd as i32))?;
        let field = |name: &str, radix| {
            let value = text.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
            u64::from_str_radix(value.trim(), radix).map_err(io::Error::other)
        };
        Ok((field("pos:", 10)?, field("flags:", 8)? as i32))
    }

    fn read_path(&self, folder: u64, address: u64) -> io::Result<PathBuf> {
        let mut bytes = [0; libc::PATH_MAX as usize];
        let length = self.call.memory()?.read_at(&mut bytes, address)?;
        let path = CStr::from_bytes_until_nul(&bytes[..length]).map_err(io::Error::other)?;
        Ok(self.link(folder).join(Path::new(OsStr::from_bytes(path.to_bytes()))))
    }
}

/// Resolves the symbolic links in a path's parent folder. Returns `None` if that folder does not exist.
fn resolve(path: &Path) -> Option<PathBuf> {
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}
