//! [`Input`]: a backup in either format, from a file or a pipe.

use std::{
    cell::RefCell,
    fs::File,
    io::{self, IsTerminal, Read, Seek},
    os::fd::AsFd,
    path::Path,
};

use command::{
    exit::{CommandError, CommandResult},
    table::escape_line,
};
use etcd::{EtcdSnapshot, SnapshotSummary, archive_format};
use host_io::backup::{BackupHeader, Frame, MAGIC, Row};

use super::{
    STANDARD_STREAM,
    meter::Meter,
    summary::{Checker, Summary},
};

/// How many leading bytes are read to detect a file's format.
const START_BYTES: u64 = 512;

/// How much is read at a time.
const READ_BYTES: usize = 256 << 10;

/// The magic number of a snapshot of etcd, which follows the 16 bytes of a page header.
const ETCD_MAGIC: &[u8] = &0xed0c_daed_u32.to_le_bytes();

/// An opened backup.
pub enum Input {
    /// A snapshot of etcd, all of which was checked.
    Etcd(EtcdSnapshot, SnapshotSummary),
    /// A backup in the common format, of which only the header was checked.
    Tables(BackupHeader, Box<RowReader>),
}

/// True if the backup can be read only once.
pub(crate) fn is_stream(path: &Path) -> bool {
    path == Path::new(STANDARD_STREAM)
        || path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}

impl Input {
    /// Opens a file, or standard input for `-`. The progress line begins with `verb`.
    pub fn open(path: &Path, verb: &'static str) -> CommandResult<Self> {
        let (name, file) = if path == Path::new(STANDARD_STREAM) {
            ("Standard input".to_owned(), io::stdin().as_fd().try_clone_to_owned().map(File::from))
        } else {
            (escape_line(&path.display().to_string()), File::open(path))
        };
        let mut file = file.map_err(|error| unreadable(&name, &error))?;
        if file.is_terminal() {
            return Err(invalid(
                &name,
                "is a terminal. Pipe a backup into the command, or give the name of a file.",
            ));
        }
        let mut start = Vec::new();
        (&mut file)
            .take(START_BYTES)
            .read_to_end(&mut start)
            .map_err(|error| unreadable(&name, &error))?;
        let meter = Meter::new(verb, file.metadata().map_or(0, |metadata| metadata.len()));
        if start.get(16..20) == Some(ETCD_MAGIC) {
            let snapshot = if is_stream(path) {
                spool(&name, start.chain(file))
            } else {
                Self::open_etcd(path)
            };
            return snapshot.map_err(CommandError::usage);
        }
        if !start.starts_with(MAGIC) {
            return Err(invalid(&name, &describe_other(&start)));
        }
        let mut reader = RowReader {
            name,
            file,
            checker: Checker::default(),
            meter,
            buffer: vec![0; READ_BYTES],
        };
        reader.checker.push(&start);
        let Some(Frame::Header(header)) = reader.next_frame()? else {
            unreachable!("a backup that does not begin with a header is refused");
        };
        Ok(Self::Tables(header, Box::new(reader)))
    }

    /// Opens and checks a snapshot of etcd.
    pub fn open_etcd(path: &Path) -> Result<Self, String> {
        let name = path.display().to_string();
        let file = File::open(path).map_err(|error| unreadable(&name, &error).message)?;
        Self::read_etcd(&name, file)
    }

    fn read_etcd(name: &str, file: File) -> Result<Self, String> {
        let meter = RefCell::new(Meter::new(
            "Reading",
            file.metadata().map_or(0, |metadata| metadata.len()),
        ));
        let on_read = Box::new(move |bytes| meter.borrow_mut().add_wrapping(bytes));
        let snapshot = EtcdSnapshot::from_file(name, file, on_read)?;
        snapshot.summary().map(|summary| Self::Etcd(snapshot, summary))
    }

    /// Reads and checks the rest of the backup.
    pub fn summary(&mut self) -> CommandResult<Summary> {
        match self {
            Self::Etcd(_, summary) => Ok(Summary::Etcd(*summary)),
            Self::Tables(_, reader) => {
                while reader.next_rows()?.is_some() {}
                reader.finish()
            }
        }
    }
}

/// Reads the rows of a backup in the common format.
pub struct RowReader {
    name: String,
    file: File,
    checker: Checker,
    meter: Meter,
    buffer: Vec<u8>,
}

impl RowReader {
    /// The next rows; `None` once the whole backup has been read and checked.
    pub(crate) fn next_rows(&mut self) -> CommandResult<Option<Vec<Row>>> {
        while let Some(frame) = self.next_frame()? {
            if let Frame::Rows(rows) = frame {
                return Ok(Some(rows));
            }
        }
        Ok(None)
    }

    fn next_frame(&mut self) -> CommandResult<Option<Frame>> {
        loop {
            if let Some(frame) =
                self.checker.next_frame().map_err(|reason| invalid(&self.name, &reason))?
            {
                return Ok(Some(frame));
            }
            let count =
                self.file.read(&mut self.buffer).map_err(|error| unreadable(&self.name, &error))?;
            if count == 0 {
                return self.finish().map(|_| None);
            }
            self.checker.push(&self.buffer[..count]);
            self.meter.add(count);
        }
    }

    fn finish(&self) -> CommandResult<Summary> {
        self.checker.finish().map_err(|reason| invalid(&self.name, &reason))
    }
}

/// Copies an etcd snapshot from a pipe to a temporary file, because it cannot be read sequentially.
fn spool(name: &str, mut stream: impl Read) -> Result<Input, String> {
    let folder = std::env::temp_dir();
    let mut copy = || -> io::Result<File> {
        // A file without a name is gone when the process ends, even if it is killed.
        let mut file = tempfile::tempfile_in(&folder)?;
        io::copy(&mut stream, &mut file)?;
        file.rewind()?;
        Ok(file)
    };
    let file = copy().map_err(|error| {
        format!(
            "{name} cannot be copied to {}: {error}. Set TMPDIR to another folder.",
            folder.display()
        )
    })?;
    Input::read_etcd(name, file)
}

/// Describes the type of a file that begins with these bytes.
fn describe_other(start: &[u8]) -> String {
    if let Some((format, tool)) = archive_format(start) {
        return format!("is a {format} file. Unpack it with `{tool}`, and restore the result.");
    }
    String::from(if start.is_empty() {
        "is empty. Use another backup."
    } else if start.starts_with(b"REDIS") || start.starts_with(b"VALKEY") {
        "is an RDB file of Redis. Use `archipel import` for it."
    } else {
        "is damaged or is not a backup: it does not begin like a file written by `archipel backup`."
    })
}

fn unreadable(name: &str, error: &io::Error) -> CommandError {
    invalid(name, &format!("cannot be read: {error}."))
}

fn invalid(name: &str, reason: &str) -> CommandError {
    CommandError::usage(format!("{name} {reason}"))
}
