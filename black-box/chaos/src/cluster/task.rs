//! [`Task`]: a short-lived command, such as a `prepare` step or a readiness check.

use std::{
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom},
    process::{Command, ExitStatus},
};

use process_runner::{Process, ScratchFolder};

/// Only this many bytes at the end of the output are read.
const OUTPUT_BYTES_MAX: u64 = 64 << 10;
const OUTPUT: &str = "output";

/// A running command, which is killed when the task is dropped.
pub(crate) struct Task {
    process: Process,
    /// Holds the output file. Unlike a pipe, a file does not have to be drained while the command runs.
    folder: ScratchFolder,
}

impl Task {
    pub(crate) fn start(mut command: Command) -> io::Result<Self> {
        let folder = ScratchFolder::new()?;
        let output = File::create(folder.path().join(OUTPUT))?;
        command.stdout(output.try_clone()?).stderr(output);
        Ok(Self { process: Process::start_command(command)?, folder })
    }

    /// Returns `None` while the command is still running.
    pub(crate) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.process.exit_status()
    }

    /// Returns the command's output so far, unescaped.
    pub(crate) fn output(&self) -> String {
        let path = self.folder.path().join(OUTPUT);
        let mut bytes = Vec::new();
        let mut read = || {
            let mut file = File::open(&path)?;
            file.seek(SeekFrom::Start(
                fs::metadata(&path)?.len().saturating_sub(OUTPUT_BYTES_MAX),
            ))?;
            file.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes)
        };
        match read() {
            Ok(_) => String::from_utf8_lossy(&bytes).trim().to_owned(),
            Err(error) => error.to_string(),
        }
    }
}
