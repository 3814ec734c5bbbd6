//! What each system call means for the undo log. The calling thread waits meanwhile, and `/proc` shows its files.
//!
//! `sync_file_range` is absent on purpose: by its manual page, it guarantees nothing after a crash.

use std::{
    ffi::{CStr, OsStr},
    fs::{self, File, Metadata},
    io::{self, ErrorKind},
    os::unix::{ffi::OsStrExt, fs::FileExt},
    path::{Path, PathBuf},
};

use libc::{AT_FDCWD, c_long};
use seccompy::SeccompNotif;

use super::{
    filter::ARCHITECTURE,
    undo_log::{Exemption, UndoLog},
};

/// What becomes of a call.
pub(super) enum Response {
    Continue,
    /// It never returns.
    Stall,
    /// It fails as on a kernel that lacks it.
    Unsupported,
}

type Handler = fn(&mut Caller<'_>, [u64; 6]) -> io::Result<Response>;

/// The offset of a write at the descriptor's own position.
const POSITION: u64 = u64::MAX;

#[rustfmt::skip]
pub(super) const CALLS: &[(c_long, Handler)] = &[
    (libc::SYS_write, |it, [fd, _, bytes, ..]| it.write(fd, 0, |_| Ok((POSITION, bytes)))),
    (libc::SYS_pwrite64, |it, [fd, _, bytes, at, ..]| it.write(fd, 0, |_| Ok((at, bytes)))),
    (libc::SYS_writev, |it, [fd, buffers, count, ..]| it.write_buffers(fd, (buffers, count), POSITION, 0)),
    (libc::SYS_pwritev, |it, [fd, buffers, count, at, ..]| it.write_buffers(fd, (buffers, count), at, 0)),
    (libc::SYS_pwritev2, |it, [fd, buffers, count, at, _, flags]| it.write_buffers(fd, (buffers, count), at, flags)),
    (libc::SYS_sendfile, |it, [fd, _, _, bytes, ..]| it.copy(fd, 0, bytes)),
    (libc::SYS_splice, |it, [_, _, fd, pointer, bytes, _]| it.copy(fd, pointer, bytes)),
    (libc::SYS_copy_file_range, |it, [_, _, fd, pointer, bytes, _]| it.copy(fd, pointer, bytes)),
    // These two write nothing, but a descriptor with `O_SYNC` makes the new size durable.
    (libc::SYS_ftruncate, |it, [fd, ..]| it.copy(fd, 0, 0)),
    (libc::SYS_fallocate, |it, [fd, ..]| it.copy(fd, 0, 0)),
    (libc::SYS_mmap, |it, [_, _, protection, _, fd, _]| it.map(fd, protection)),

    (libc::SYS_fsync, |it, [fd, ..]| it.flush_file(fd)),
    (libc::SYS_fdatasync, |it, [fd, ..]| it.flush_file(fd)),
    (libc::SYS_msync, |it, _| it.flush(UndoLog::flush_mapped)),
    (libc::SYS_sync, |it, _| it.flush(UndoLog::flush_all)),
    (libc::SYS_syncfs, |it, _| it.flush(UndoLog::flush_all)),

    #[cfg(target_arch = "x86_64")]
    (libc::SYS_rename, |it, [from, to, ..]| it.rename([AT_FDCWD as u64, from, AT_FDCWD as u64, to])),
    (libc::SYS_renameat, |it, [paths @ .., _, _]| it.rename(paths)),
    (libc::SYS_renameat2, |it, [paths @ .., _, _]| it.rename(paths)),

    (libc::SYS_io_uring_setup, |it, _| it.set_up_ring()),
    (libc::SYS_io_submit, |it, _| it.exempt_all(Exemption::AsynchronousIo)),
];

/// Records a call before it is executed. After an error, a flush may have been overlooked.
pub(super) fn record(call: &SeccompNotif, log: &mut UndoLog) -> io::Result<Response> {
    if log.exemption.is_some() {
        return Ok(Response::Continue);
    }
    let mut caller = Caller { thread: call.pid, log };
    let known = CALLS.iter().find(|(number, _)| *number == c_long::from(call.data.nr));
    match known.filter(|_| call.data.arch == ARCHITECTURE) {
        Some((_, handle)) => handle(&mut caller, call.data.args),
        None => caller.exempt_all(Exemption::OtherArchitecture),
    }
}

/// A thread that waits in a system call.
pub(super) struct Caller<'a> {
    thread: u32,
    log: &'a mut UndoLog,
}

impl Caller<'_> {
    /// `extent` returns the offset and the length. It is not called for the many writes to sockets and pipes.
    fn write(
        &mut self,
        fd: u64,
        write_flags: i32,
        extent: impl Fn(&Self) -> io::Result<(u64, u64)>,
    ) -> io::Result<Response> {
        let Some(file) = self.metadata(fd)?.filter(Metadata::is_file) else {
            return Ok(Response::Continue);
        };
        let ((position, flags), (offset, bytes)) = (self.position_and_flags(fd)?, extent(self)?);
        // The bits of `O_SYNC` include that of `O_DSYNC`.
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
        (buffers, count): (u64, u64),
        offset: u64,
        flags: u64,
    ) -> io::Result<Response> {
        self.write(fd, flags as i32, |caller| {
            // Each buffer is an address and a length.
            let words =
                caller.read_words(buffers, 2 * count.min(libc::UIO_MAXIOV as u64) as usize)?;
            Ok((offset, words.into_iter().skip(1).step_by(2).fold(0, u64::saturating_add)))
        })
    }

    /// A write whose offset is behind a pointer, which may be null.
    fn copy(&mut self, fd: u64, pointer: u64, bytes: u64) -> io::Result<Response> {
        self.write(fd, 0, |caller| {
            Ok((if pointer == 0 { POSITION } else { caller.read_words(pointer, 1)?[0] }, bytes))
        })
    }

    fn map(&mut self, fd: u64, protection: u64) -> io::Result<Response> {
        match self.metadata(fd)? {
            Some(file) if protection as i32 & libc::PROT_WRITE != 0 => {
                self.log.exempt(&file, Exemption::Mapped);
            }
            Some(file) => self.log.map(&file),
            None => {}
        }
        Ok(Response::Continue)
    }

    fn flush_file(&mut self, fd: u64) -> io::Result<Response> {
        let Some(file) = self.metadata(fd)? else { return Ok(Response::Continue) };
        self.flush(|log| log.flush(&file))
    }

    fn flush(&mut self, record: impl FnOnce(&mut UndoLog)) -> io::Result<Response> {
        record(self.log);
        Ok(if self.log.is_stalled { Response::Stall } else { Response::Continue })
    }

    fn rename(&mut self, [from_folder, from, to_folder, to]: [u64; 4]) -> io::Result<Response> {
        self.log.rename(&self.read_path(from_folder, from)?, &self.read_path(to_folder, to)?);
        Ok(Response::Continue)
    }

    /// The flushes in an io_uring pass no filter. Node sets one up in every program, but works the same without it.
    fn set_up_ring(&mut self) -> io::Result<Response> {
        let program = fs::read_link(format!("/proc/{}/exe", self.thread))?;
        if program.ends_with("node") || program.ends_with("nodejs") {
            return Ok(Response::Unsupported);
        }
        self.exempt_all(Exemption::AsynchronousIo)
    }

    fn exempt_all(&mut self, exemption: Exemption) -> io::Result<Response> {
        self.log.exemption = Some(exemption);
        Ok(Response::Continue)
    }

    /// A path to the file behind a descriptor, even if that has been renamed or has no name.
    fn link(&self, fd: u64) -> PathBuf {
        match fd as i32 {
            AT_FDCWD => format!("/proc/{}/cwd", self.thread).into(),
            fd => format!("/proc/{}/fd/{fd}", self.thread).into(),
        }
    }

    /// `None` if the descriptor is not open, so that the call will fail.
    fn metadata(&self, fd: u64) -> io::Result<Option<Metadata>> {
        match fs::metadata(self.link(fd)) {
            // With the mount option `hidepid`, it is the whole process that is not found.
            Err(error) if error.kind() == ErrorKind::NotFound => {
                fs::metadata(format!("/proc/{}", self.thread)).map(|_| None)
            }
            found => found.map(Some),
        }
    }

    /// See proc_pid_fdinfo(5).
    fn position_and_flags(&self, fd: u64) -> io::Result<(u64, i32)> {
        let text = fs::read_to_string(format!("/proc/{}/fdinfo/{}", self.thread, fd as i32))?;
        let field = |name: &str, radix| {
            let value = text.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
            u64::from_str_radix(value.trim(), radix).map_err(io::Error::other)
        };
        Ok((field("pos:", 10)?, field("flags:", 8)? as i32))
    }

    fn memory(&self) -> io::Result<File> {
        File::open(format!("/proc/{}/mem", self.thread))
    }

    fn read_words(&self, address: u64, count: usize) -> io::Result<Vec<u64>> {
        let mut words = vec![[0; 8]; count];
        self.memory()?.read_exact_at(words.as_flattened_mut(), address)?;
        Ok(words.into_iter().map(u64::from_le_bytes).collect())
    }

    fn read_path(&self, folder: u64, address: u64) -> io::Result<PathBuf> {
        let mut bytes = [0; libc::PATH_MAX as usize];
        let length = self.memory()?.read_at(&mut bytes, address)?;
        let path = CStr::from_bytes_until_nul(&bytes[..length]).map_err(io::Error::other)?;
        Ok(self.link(folder).join(Path::new(OsStr::from_bytes(path.to_bytes()))))
    }
}
