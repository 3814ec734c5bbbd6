//! [`Feed`]: an on-disk buffer for data that has arrived from the source but is not yet copied.
//!
//! A slow store must never hold up the source, which would buffer all changes in memory and disconnect on reaching
//! `client-output-buffer-limit replica`. So incoming data is written to temporary files immediately.

use std::{
    cell::RefCell,
    collections::VecDeque,
    fs::File,
    io,
    ops::Range,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use bytes::BytesMut;
use command::exit::{CommandError, CommandResult};
use tokio::sync::Notify;

/// The maximum size of one buffer file. A file is deleted as soon as it has been read.
const FILE_BYTES: u64 = 64 << 20;

/// How many bytes are read from a file at once.
const READ_BYTES: usize = 1 << 20;

/// A queue of bytes in files.
#[derive(Debug)]
pub(crate) struct Feed {
    folder: PathBuf,
    files: RefCell<Files>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct Files {
    /// The buffer files with their lengths, oldest first.
    files: VecDeque<(File, u64)>,
    /// How much of the first file was read.
    start: u64,
    /// The number of unread bytes.
    waiting: u64,
}

impl Feed {
    pub(crate) fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), files: RefCell::default(), changed: Notify::new() }
    }

    /// Creates a read-only feed from an existing file.
    pub(crate) fn of_file(file: File) -> io::Result<Self> {
        let feed = Self::new(Path::new(""));
        let length = file.metadata()?.len();
        feed.files.replace(Files { files: [(file, length)].into(), start: 0, waiting: length });
        Ok(feed)
    }

    /// The number of unread bytes.
    pub(crate) fn waiting(&self) -> u64 {
        self.files.borrow().waiting
    }

    /// Appends bytes and wakes the reader.
    pub(crate) fn push(&self, bytes: &[u8]) -> CommandResult<()> {
        let mut files = self.files.borrow_mut();
        let result = files.push(&self.folder, bytes);
        result.map_err(|error| {
            let message = format!(
                "{} bytes of incoming data cannot be written to {}: {error}. Choose a folder with more space \
                 with --buffer-dir.",
                files.waiting,
                self.folder.display()
            );
            CommandError::from_io_error(&error, message)
        })?;
        self.changed.notify_one();
        Ok(())
    }

    /// Moves the next bytes into `buffer`, and waits for them if there are none.
    pub(crate) async fn read(&self, buffer: &mut BytesMut) -> CommandResult<()> {
        while !self.read_now(buffer)? {
            self.changed.notified().await;
        }
        Ok(())
    }

    /// Moves the next bytes into `buffer`. Returns false if there are none.
    pub(crate) fn read_now(&self, buffer: &mut BytesMut) -> CommandResult<bool> {
        let length = self.peek(0..self.waiting(), buffer)?;
        self.discard(length);
        Ok(length > 0)
    }

    /// Appends the start of `range` to `buffer` without consuming it, and returns the number of bytes appended. The
    /// range is relative to the first unread byte.
    pub(crate) fn peek(&self, range: Range<u64>, buffer: &mut BytesMut) -> CommandResult<u64> {
        let files = self.files.borrow();
        let mut offset = files.start + range.start;
        for (file, end) in &files.files {
            if offset < *end {
                let length = (end - offset).min(range.end - range.start);
                let old = buffer.len();
                let length = usize::try_from(length).unwrap_or(usize::MAX).min(READ_BYTES);
                buffer.resize(old + length, 0);
                file.read_exact_at(&mut buffer[old..], offset).map_err(|error| {
                    CommandError::from_io_error(
                        &error,
                        format!("A file that is being copied cannot be read: {error}."),
                    )
                })?;
                return Ok(length as u64);
            }
            offset -= end;
        }
        Ok(0)
    }

    /// Consumes `length` bytes, and deletes the files that are no longer needed.
    pub(crate) fn discard(&self, length: u64) {
        let Files { files, start, waiting } = &mut *self.files.borrow_mut();
        *waiting -= length;
        *start += length;
        while files.len() > 1 && *start >= FILE_BYTES {
            files.pop_front();
            *start -= FILE_BYTES;
        }
        // When the feed is empty, the remaining file is reused from its beginning.
        if let (0, Some((_, end))) = (*waiting, files.front_mut()) {
            *start = 0;
            *end = 0;
        }
    }
}

impl Files {
    fn push(&mut self, folder: &Path, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            if self.files.back().is_none_or(|(_, end)| *end == FILE_BYTES) {
                self.files.push_back((tempfile::tempfile_in(folder)?, 0));
            }
            let (file, end) = self.files.back_mut().expect("it was just added");
            let room = usize::try_from(FILE_BYTES - *end).unwrap_or(usize::MAX);
            let (now, later) = bytes.split_at(bytes.len().min(room));
            file.write_all_at(now, *end)?;
            *end += now.len() as u64;
            self.waiting += now.len() as u64;
            bytes = later;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use bytes::BytesMut;

    use super::{FILE_BYTES, Feed};

    #[test]
    fn bytes_are_read_back_in_order_across_file_boundaries() {
        let feed = Feed::new(&std::env::temp_dir());
        let mut buffer = BytesMut::new();
        let mut written = 0_u64;
        let mut read = 0_u64;
        let period: Vec<u8> = (0..251).collect();
        let chunk = |start: u64, length: u64| {
            let start = (start % 251) as usize;
            let length = usize::try_from(length).unwrap();
            period.repeat(length / 251 + 2)[start..start + length].to_vec()
        };
        while read < 2 * FILE_BYTES + 5 {
            for length in [FILE_BYTES / 3, 7, 1] {
                feed.push(&chunk(written, length)).unwrap();
                written += length;
            }
            while feed.waiting() > FILE_BYTES / 2 || written > FILE_BYTES && feed.waiting() > 0 {
                buffer.clear();
                assert!(feed.read_now(&mut buffer).unwrap());
                assert!(buffer[..] == chunk(read, buffer.len() as u64), "at byte {read}");
                read += buffer.len() as u64;
            }
        }
        assert_eq!((read, feed.read_now(&mut buffer).unwrap()), (written, false));
    }
}
