//! The standard streams of a node as pipes that do not block. Windows cannot wait for several pipes, so each has a
//! thread.
//!
//! ```text
//!   Writer ─▶ thread ─▶ stdin    node    stdout ─▶ thread ─▶ Reader
//!                                        stderr ─▶ thread ─▶ Reader
//!                                           ▲────── MARK ──────┘
//! ```
//! The log must be complete when a turn ends, but the log's thread may lag behind the thread for standard output. So
//! the log's reader writes a mark into the pipe, and waits until the thread has read past the mark.

use std::{
    io::{self, PipeReader, PipeWriter, Read, Write},
    process::Command,
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    thread::{self, Thread},
    time::Duration,
};

/// A thread reads up to this many bytes at a time, and waits while this many are still unconsumed.
const READ_BYTES: usize = 64 << 10;
/// UTF-8 never contains this byte.
const MARK: u8 = 0xff;

/// Windows has no limit of open files.
pub(crate) const fn raise_open_files_limit() -> u64 {
    u64::MAX
}

/// Attaches pipes to a command's standard input, output and error, and returns the lab's ends of them.
pub(crate) fn attach(command: &mut Command) -> io::Result<(Writer, Reader, Reader)> {
    let (stdin, input) = io::pipe()?;
    let (output, stdout) = io::pipe()?;
    let (log, stderr) = io::pipe()?;
    let marker = stderr.try_clone()?;
    command.stdin(stdin).stdout(stdout).stderr(stderr);
    Ok((Writer::new(input)?, Reader::new(output, None)?, Reader::new(log, Some(marker))?))
}

/// What a reader shares with its thread.
#[derive(Debug, Default)]
struct Inbox {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    bytes: Vec<u8>,
    is_closed: bool,
    /// True while the reader writes a mark or waits for it. The thread must then keep reading, even if the buffer is
    /// full.
    is_catching_up: bool,
    has_seen_mark: bool,
    /// The thread in [`wait_for_any`].
    waiter: Option<Thread>,
}

impl Inbox {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn lock_when(&self, condition: impl Fn(&State) -> bool) -> MutexGuard<'_, State> {
        let state =
            self.changed.wait_while(self.lock(), |state| !state.is_closed && !condition(state));
        state.unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the pipe until one side closes it.
    fn fill(&self, mut pipe: PipeReader, has_marks: bool) {
        let mut scratch = vec![0; READ_BYTES];
        while !self
            .lock_when(|state| state.bytes.len() < READ_BYTES || state.is_catching_up)
            .is_closed
        {
            let count = pipe.read(&mut scratch).unwrap_or(0);
            let mut state = self.lock();
            state.is_closed |= count == 0;
            for (index, part) in
                scratch[..count].split(|byte| has_marks && *byte == MARK).enumerate()
            {
                state.has_seen_mark |= index > 0;
                state.bytes.extend_from_slice(part);
            }
            if state.is_ready() {
                state.waiter.iter().for_each(Thread::unpark);
            }
            self.changed.notify_all();
        }
    }
}

impl State {
    const fn is_ready(&self) -> bool {
        self.is_closed || !self.bytes.is_empty()
    }
}

/// A stream that a node writes.
#[derive(Debug)]
pub(crate) struct Reader {
    inbox: Arc<Inbox>,
    /// The node's end of the log pipe. As long as it is open here, the log never reaches end of file.
    marker: Option<PipeWriter>,
}

impl Reader {
    fn new(pipe: PipeReader, marker: Option<PipeWriter>) -> io::Result<Self> {
        let inbox = Arc::new(Inbox::default());
        let filled = Arc::clone(&inbox);
        let has_marks = marker.is_some();
        thread::Builder::new().spawn(move || filled.fill(pipe, has_marks))?;
        Ok(Self { inbox, marker })
    }

    /// Appends what the node has written, and returns the number of bytes; `None` at the end of the stream.
    pub(crate) fn read(&mut self, buffer: &mut Vec<u8>) -> Option<usize> {
        let awaits_mark = self.marker.as_mut().is_some_and(|marker| {
            let mut state = self.inbox.lock();
            state.is_catching_up = true;
            state.has_seen_mark = false;
            drop(state);
            self.inbox.changed.notify_all();
            marker.write_all(&[MARK]).is_ok()
        });
        let mut state = self.inbox.lock_when(|state| state.has_seen_mark || !awaits_mark);
        let count = state.bytes.len();
        buffer.append(&mut state.bytes);
        state.is_catching_up = false;
        self.inbox.changed.notify_all();
        (count > 0 || !state.is_closed).then_some(count)
    }

    pub(crate) fn has_unread_bytes(&self) -> bool {
        !self.inbox.lock().bytes.is_empty()
    }

    pub(crate) fn interest(&self) -> Interest<'_> {
        Interest(Some(&self.inbox))
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.inbox.lock().is_closed = true;
        self.inbox.changed.notify_all();
    }
}

/// The stream that a node reads.
#[derive(Debug)]
pub(crate) struct Writer {
    queue: mpsc::Sender<Vec<u8>>,
    queued_bytes: Arc<AtomicU64>,
}

impl Writer {
    fn new(mut pipe: PipeWriter) -> io::Result<Self> {
        let (queue, queued) = mpsc::channel::<Vec<u8>>();
        let queued_bytes = Arc::<AtomicU64>::default();
        let remaining = Arc::clone(&queued_bytes);
        thread::Builder::new().spawn(move || {
            for bytes in queued.iter().take_while(|bytes| pipe.write_all(bytes).is_ok()) {
                remaining.fetch_sub(bytes.len() as u64, Ordering::Relaxed);
            }
        })?;
        Ok(Self { queue, queued_bytes })
    }

    /// Queues all bytes, and returns their number; `None` if the node has closed the stream.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Option<usize> {
        self.queued_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        self.queue.send(bytes.to_vec()).ok().map(|()| bytes.len())
    }

    /// How many written bytes are known to be still unread by the node.
    pub(crate) fn unread_bytes(&self) -> u64 {
        self.queued_bytes.load(Ordering::Relaxed)
    }

    pub(crate) const fn interest(&self) -> Interest<'_> {
        Interest(None)
    }
}

/// A pipe to wait for; `None` for a writer, which is always ready.
pub(crate) struct Interest<'a>(Option<&'a Inbox>);

/// Waits until one of the pipes is ready, or for `timeout`. The wait can end early.
pub(crate) fn wait_for_any(pipes: &mut [Interest<'_>], timeout: Duration) {
    for inbox in pipes.iter().filter_map(|pipe| pipe.0) {
        inbox.lock().waiter = Some(thread::current());
    }
    if !pipes.iter().any(is_ready) {
        thread::park_timeout(timeout);
    }
}

/// True if the pipe is ready.
pub(crate) fn is_ready(pipe: &Interest<'_>) -> bool {
    pipe.0.is_none_or(|inbox| inbox.lock().is_ready())
}
