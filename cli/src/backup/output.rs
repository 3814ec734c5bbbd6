//! [`Output`]: where a backup is written.

use std::{
    io::{self, Write},
    path::{Path, PathBuf},
};

use command::exit::{CommandError, CommandResult, Exit};
use node::backup::{
    STANDARD_STREAM,
    input::Input,
    meter::Meter,
    summary::{Checker, Summary},
};

use super::watchdog::Watchdog;
use crate::output_file::OutputFile;

/// Standard output, or a file that is renamed to its final name once complete. An incomplete file is deleted.
pub(super) struct Output {
    file: OutputFile,
    checker: Checker,
    pub(super) meter: Meter,
}

impl Output {
    pub(super) fn create(path: &Path, watchdog: &Watchdog) -> CommandResult<Self> {
        let file = watchdog.create_file(path).map_err(|error| write_error(path, &error))?;
        Ok(Self { file, checker: Checker::default(), meter: Meter::new("Writing", 0) })
    }

    /// Checks and writes the next bytes of a backup in the common format.
    pub(super) fn append(&mut self, bytes: &[u8]) -> CommandResult<()> {
        self.checker.push(bytes);
        while self.checker.next_frame().map_err(|reason| invalid(&reason))?.is_some() {}
        self.write_all(bytes).map_err(|error| self.error(&error))
    }

    /// Completes a backup in the common format.
    pub(super) fn finish(self) -> CommandResult<(PathBuf, Summary)> {
        let summary = self.checker.finish().map_err(|reason| invalid(&reason))?;
        Ok((self.commit()?, summary))
    }

    /// Completes a snapshot of etcd: reads the whole file, as a restore does.
    pub(super) fn finish_etcd_snapshot(self) -> CommandResult<(PathBuf, Summary)> {
        let part = self.file.part.as_ref().expect("a snapshot of etcd is written to a file");
        let incomplete = |reason| CommandError::new(Exit::Unavailable, reason);
        let summary = Input::open_etcd(part).map_err(incomplete)?.summary()?;
        Ok((self.commit()?, summary))
    }

    fn commit(mut self) -> CommandResult<PathBuf> {
        self.file.commit().map_err(|error| self.error(&error))?;
        Ok(self.file.path.clone())
    }

    /// The error of the command after a failed write.
    pub(super) fn error(&self, error: &io::Error) -> CommandError {
        write_error(&self.file.path, error)
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.sink.write(bytes).inspect(|count| self.meter.add(*count))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.sink.flush()
    }
}

fn invalid(reason: &str) -> CommandError {
    CommandError::new(Exit::Unavailable, format!("The backup that was received {reason}"))
}

fn write_error(path: &Path, error: &io::Error) -> CommandError {
    if path == STANDARD_STREAM {
        let message =
            format!("The backup is incomplete, because writing the output failed: {error}.");
        return CommandError::new(Exit::OutputError, message);
    }
    CommandError::usage(format!("{} cannot be written: {error}.", path.display()))
}
