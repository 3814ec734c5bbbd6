//! [`Call`]: an intercepted system call. Its thread is blocked until the supervisor responds, so the thread's memory
//! and descriptors can be read through `/proc`.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    os::{
        fd::{OwnedFd, RawFd},
        unix::fs::FileExt,
    },
    time::Duration,
};

use libc::c_long;
use rustix::{
    io::Errno,
    process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open},
};
use seccompy::SeccompNotif;
use socket2::Socket;

use super::filter::{ARCHITECTURE, X32_FIRST};

/// The supervisor's decision about an intercepted call.
#[derive(Clone, Copy)]
pub(crate) enum Response {
    /// The kernel executes the call.
    Continue,
    /// The call is skipped, and returns 0 after this delay.
    SucceedAfter(Duration),
    /// The call is skipped, and never returns.
    Stall,
    /// The call is skipped, and returns this value.
    Return(u64),
    /// The call is skipped, and fails with this error number.
    Fail(i32),
}

impl From<io::Result<()>> for Response {
    /// Passes on the result of a call that the supervisor has executed in the node's place.
    fn from(result: io::Result<()>) -> Self {
        match result {
            Ok(()) => Self::Return(0),
            Err(error) => Self::Fail(error.raw_os_error().unwrap_or(libc::EIO)),
        }
    }
}

pub(crate) struct Call {
    pub(super) listener: RawFd,
    pub(super) notification: SeccompNotif,
}

impl Call {
    /// The system call number, or `None` if the caller uses another architecture's numbers.
    pub(crate) fn number(&self) -> Option<c_long> {
        let data = &self.notification.data;
        (data.arch == ARCHITECTURE && (data.nr as u32) < X32_FIRST).then_some(data.nr.into())
    }

    pub(crate) const fn arguments(&self) -> [u64; 6] {
        self.notification.data.args
    }

    pub(crate) const fn thread(&self) -> u32 {
        self.notification.pid
    }

    /// True while the calling thread still waits for a response. If the thread was killed, its call never executes.
    pub(crate) fn is_waiting(&self) -> bool {
        !matches!(seccompy::check_validity(self.listener, &self.notification), Ok(false))
    }

    /// False if the calling thread has been killed. This is more exact than [`Self::is_waiting`], but slower: a killed
    /// thread counts as waiting until it gets a CPU, by which time its process may have closed its descriptors.
    pub(crate) fn will_run(&self) -> bool {
        let status = fs::read(format!("/proc/{}/status", self.thread())).unwrap_or_default();
        let is_killed = String::from_utf8_lossy(&status)
            .lines()
            .filter_map(|line| u64::from_str_radix(line.strip_prefix("SigPnd:")?.trim(), 16).ok())
            .any(|pending| pending & (1 << (libc::SIGKILL - 1)) != 0);
        !is_killed && self.is_waiting()
    }

    /// Returns `opened`, a resource that was opened by thread id, if the calling thread is still alive. Otherwise the
    /// id may have been reused, and the resource may belong to another thread.
    fn confirm<T>(&self, opened: T) -> io::Result<T> {
        if self.is_waiting() { Ok(opened) } else { Err(ErrorKind::NotFound.into()) }
    }

    pub(crate) fn memory(&self) -> io::Result<File> {
        File::open(format!("/proc/{}/mem", self.thread()))
    }

    pub(crate) fn read_words(&self, address: u64, count: usize) -> io::Result<Vec<u64>> {
        let mut words = vec![[0; 8]; count];
        self.memory()?.read_exact_at(words.as_flattened_mut(), address)?;
        Ok(words.into_iter().map(u64::from_le_bytes).collect())
    }

    /// The total length of an array of `iovec`, each of which is an address and a length.
    pub(crate) fn length_of_buffers(&self, address: u64, count: u64) -> io::Result<u64> {
        let words = self.read_words(address, 2 * count.min(libc::UIO_MAXIOV as u64) as usize)?;
        Ok(words.into_iter().skip(1).step_by(2).fold(0, u64::saturating_add))
    }

    pub(super) fn write_memory(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        let memory = File::options().write(true).open(format!("/proc/{}/mem", self.thread()))?;
        self.confirm(memory)?.write_all_at(bytes, address)
    }

    /// Duplicates the socket in the call's first argument. The duplicate shares its options and `O_NONBLOCK` with the
    /// node.
    pub(super) fn socket(&self) -> io::Result<Socket> {
        // Look up the thread's process, because before Linux 6.9 a pidfd cannot refer to a single thread.
        let status = fs::read(format!("/proc/{}/status", self.thread()))?;
        let process = String::from_utf8_lossy(&status)
            .lines()
            .find_map(|line| line.strip_prefix("Tgid:")?.trim().parse().ok())
            .ok_or(ErrorKind::InvalidData)?;
        self.confirm(copy_descriptor(process, self.arguments()[0] as RawFd)?.into())
    }
}

pub(super) fn copy_descriptor(process: i32, descriptor: RawFd) -> Result<OwnedFd, Errno> {
    let process = pidfd_open(Pid::from_raw(process).ok_or(Errno::SRCH)?, PidfdFlags::empty())?;
    pidfd_getfd(process, descriptor, PidfdGetfdFlags::empty())
}
