//! [`SystemProcess`]: the `archipel lab up` that the page has started last.

use std::{
    ffi::OsStr,
    io,
    path::{Path, PathBuf},
    process::Stdio,
};

use node_tester::language::Language;
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::{Child, Command},
};

/// Only one system runs at a time, so a learner leaves none behind when moving on to the next lab.
#[derive(Debug, Default)]
pub(crate) struct SystemProcess {
    /// The program whose system was started last.
    file: PathBuf,
    /// The commands that were run for the program in `file`. One of them runs the system, and stops when its standard
    /// input closes, which happens no matter how this process exits. The others found that system already running, and
    /// exit by themselves.
    commands: Vec<Child>,
}

impl SystemProcess {
    /// Runs `archipel lab up`, which starts the system of this program or brings the running one up to date. Returns
    /// the line of JSON that the command prints.
    pub(crate) async fn start(
        &mut self,
        archipel: &OsStr,
        file: &Path,
        language: Language,
    ) -> io::Result<String> {
        if self.file != file {
            for old in &mut self.commands {
                // `wait` first closes the child's standard input.
                old.wait().await?;
            }
            file.clone_into(&mut self.file);
        }
        self.commands.retain_mut(|old| matches!(old.try_wait(), Ok(None)));

        let mut command = Command::new(archipel);
        command.args(["lab", "up", "--attached", "--lang", language.tag()]).arg(file);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let stdout = process.stdout.as_mut().expect("it is piped");
        let mut response = String::new();
        if BufReader::new(stdout).read_line(&mut response).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.commands.push(process);
        Ok(response)
    }
}
