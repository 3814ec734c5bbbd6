//! A queue of lines with a limit in bytes, and a reader of lines with a limit on their length.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use tokio::{
    io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt},
    sync::mpsc,
};

/// The longest message of a program or a peer, in bytes.
pub(crate) const LINE_BYTES_MAX: usize = 64 << 20;

/// The sending half of a line queue. It never blocks, so that a slow receiver delays nobody else.
#[derive(Clone, Debug)]
pub(crate) struct LineSender {
    lines: mpsc::UnboundedSender<Bytes>,
    queued_bytes: Arc<AtomicUsize>,
}

/// The receiving half of a line queue.
#[derive(Debug)]
pub(crate) struct LineReceiver {
    lines: mpsc::UnboundedReceiver<Bytes>,
    queued_bytes: Arc<AtomicUsize>,
}

/// An empty queue.
pub(crate) fn line_queue() -> (LineSender, LineReceiver) {
    let (sender, receiver) = mpsc::unbounded_channel();
    let queued_bytes = Arc::default();
    let sender = LineSender { lines: sender, queued_bytes: Arc::clone(&queued_bytes) };
    (sender, LineReceiver { lines: receiver, queued_bytes })
}

impl LineSender {
    /// Adds a line. False if `bytes_max` are queued already, or if the receiver is gone.
    pub(crate) fn offer(&self, line: Bytes, bytes_max: usize) -> bool {
        if self.queued_bytes.load(Ordering::Relaxed) >= bytes_max {
            return false;
        }
        self.queued_bytes.fetch_add(line.len(), Ordering::Relaxed);
        self.lines.send(line).is_ok()
    }
}

impl LineReceiver {
    /// Waits for the next line; `None` when the queue is empty and all senders are gone.
    pub(crate) async fn next(&mut self) -> Option<Bytes> {
        let line = self.lines.recv().await?;
        self.queued_bytes.fetch_sub(line.len(), Ordering::Relaxed);
        Some(line)
    }

    /// True if no line is queued.
    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Drops all queued lines.
    pub(crate) fn clear(&mut self) {
        while let Ok(line) = self.lines.try_recv() {
            self.queued_bytes.fetch_sub(line.len(), Ordering::Relaxed);
        }
    }
}

/// What [`read_line`] has found.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Line {
    /// A line, without its line break.
    Whole(Vec<u8>),
    /// The beginning of a line that exceeds the limit.
    TooLong(Vec<u8>),
    /// The end of the stream, with what came after the last line break.
    End(Vec<u8>),
}

/// Reads a line of at most `bytes_max` bytes.
pub(crate) async fn read_line(
    reader: &mut (impl AsyncBufRead + Unpin),
    bytes_max: usize,
) -> io::Result<Line> {
    let mut line = Vec::new();
    reader.take(bytes_max as u64 + 1).read_until(b'\n', &mut line).await?;
    Ok(match line.pop_if(|last| *last == b'\n') {
        Some(_) => Line::Whole(line),
        None if line.len() > bytes_max => Line::TooLong(line),
        None => Line::End(line),
    })
}

#[cfg(test)]
mod tests {
    use super::{Bytes, Line, line_queue, read_line};

    #[tokio::test]
    async fn a_full_queue_accepts_lines_again_after_some_are_removed() {
        let (sender, mut receiver) = line_queue();
        let accepted = || {
            let mut count = 0;
            for _ in 0..9 {
                if sender.offer(Bytes::from("four"), 12) {
                    count += 1;
                }
            }
            count
        };
        assert_eq!(accepted(), 3);
        receiver.next().await.unwrap();
        assert_eq!(accepted(), 1);
        receiver.clear();
        assert_eq!(accepted(), 3);
    }

    #[tokio::test]
    async fn a_line_may_be_exactly_as_long_as_the_limit() {
        let mut text = &b"abc\nabcdef"[..];
        assert_eq!(read_line(&mut text, 3).await.unwrap(), Line::Whole(b"abc".into()));
        assert_eq!(read_line(&mut text, 3).await.unwrap(), Line::TooLong(b"abcd".into()));
        assert_eq!(read_line(&mut text, 3).await.unwrap(), Line::End(b"ef".into()));
    }
}
