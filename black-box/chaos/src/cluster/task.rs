//! [`Task`]: a command that runs to its end, such as a step of the preparation or a question to a node.

use std::{
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom},
    process::{Command, ExitStatus},
};

use process_runner::{Process, ScratchFolder};

/// How much of the end of its output counts.
const OUTPUT_BYTES_MAX: u64 = 64 << 10;
const OUTPUT: &str = "output";

/// It is killed when this is dropped.
pub(crate) struct Task {
    process: Process,
    /// It prints to a file, so that nobody has to read while it runs.
    folder: ScratchFolder,
}

impl Task {
    pub(crate) fn start(mut command: Command) -> io::Result<Self> {
        let folder = ScratchFolder::new()?;
        let output = File::create(folder.path().join(OUTPUT))?;
        command.stdout(output.try_clone()?).stderr(output);
        Ok(Self { process: Process::start_command(command)?, folder })
    }

    /// `None` while it runs.
    pub(crate) fn exit_status(&mut self) -> Option<ExitStatus> {
        self.process.exit_status()
    }

    /// What it has printed so far. It is not escaped.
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
