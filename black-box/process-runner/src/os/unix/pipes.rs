//! The standard streams of a node as pipes that do not block.

use std::{
    io::{self, ErrorKind, PipeReader, PipeWriter, Read, Write},
    process::Command,
    time::Duration,
};

use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::{ioctl_fionbio, ioctl_fionread},
    process::{Resource, Rlimit, getrlimit, setrlimit},
};

/// One read empties a pipe of the usual size.
const READ_BYTES: usize = 64 << 10;

/// macOS refuses a higher limit of open files (`OPEN_MAX`), even if it reports no hard limit.
const OPEN_FILES_WANTED: u64 = 10_240;

/// Raises the limit of open files as far as that is allowed, and returns it. A terminal on macOS begins with 256.
pub(crate) fn raise_open_files_limit() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    let current = limit.current.unwrap_or(u64::MAX);
    let wanted = limit.maximum.unwrap_or(u64::MAX).min(OPEN_FILES_WANTED);
    let raise = || setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), ..limit });
    if current < wanted && raise().is_ok() { wanted } else { current }
}

/// Attaches pipes to a command's standard input, output and error, and returns the lab's ends of them.
pub(crate) fn attach(command: &mut Command) -> io::Result<(Writer, Reader, Reader)> {
    let (stdin, input) = io::pipe()?;
    let (output, stdout) = io::pipe()?;
    let (log, stderr) = io::pipe()?;
    command.stdin(stdin).stdout(stdout).stderr(stderr);
    ioctl_fionbio(&input, true)?;
    Ok((Writer(input), Reader::new(output)?, Reader::new(log)?))
}

/// A stream that a node writes.
#[derive(Debug)]
pub(crate) struct Reader {
    pipe: PipeReader,
    scratch: Vec<u8>,
}

impl Reader {
    fn new(pipe: PipeReader) -> io::Result<Self> {
        ioctl_fionbio(&pipe, true)?;
        Ok(Self { pipe, scratch: vec![0; READ_BYTES] })
    }

    /// Appends what the node has written, and returns the number of bytes; `None` at the end of the stream.
    pub(crate) fn read(&mut self, buffer: &mut Vec<u8>) -> Option<usize> {
        let count = unless_closed(self.pipe.read(&mut self.scratch))?;
        buffer.extend_from_slice(&self.scratch[..count]);
        Some(count)
    }

    pub(crate) fn has_unread_bytes(&self) -> bool {
        ioctl_fionread(&self.pipe).is_ok_and(|count| count > 0)
    }

    pub(crate) fn interest(&self) -> Interest<'_> {
        PollFd::new(&self.pipe, PollFlags::IN)
    }
}

/// The stream that a node reads.
#[derive(Debug)]
pub(crate) struct Writer(PipeWriter);

impl Writer {
    /// Writes what fits, and returns the number of bytes; `None` if the node has closed the stream.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Option<usize> {
        unless_closed(self.0.write(bytes))
    }

    /// How many written bytes are known to be still unread by the node.
    pub(crate) fn unread_bytes(&self) -> u64 {
        ioctl_fionread(&self.0).unwrap_or(0)
    }

    pub(crate) fn interest(&self) -> Interest<'_> {
        PollFd::new(&self.0, PollFlags::OUT)
    }
}

fn unless_closed(result: io::Result<usize>) -> Option<usize> {
    match result {
        Ok(count @ 1..) => Some(count),
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
            Some(0)
        }
        _ => None,
    }
}

/// A pipe to wait for.
pub(crate) type Interest<'a> = PollFd<'a>;

/// Waits until one of the pipes is ready, or for `timeout`. A signal can end the wait early.
pub(crate) fn wait_for_any(pipes: &mut [Interest<'_>], timeout: Duration) {
    let timeout = Timespec::try_from(timeout).expect("no wait is longer than a minute");
    let _ = poll(pipes, Some(&timeout));
}

/// True if the last wait has found the pipe ready.
pub(crate) fn is_ready(pipe: &Interest<'_>) -> bool {
    !pipe.revents().is_empty()
}
