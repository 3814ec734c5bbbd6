//! [`SystemProcess`]: the `archipel lab up` that the page has started last.

use std::{
    ffi::OsStr,
    io,
    path::{Path, PathBuf},
    process::Stdio,
};

use tester::language::Language;
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::{Child, Command},
};

/// Only one system runs at a time, so a learner leaves none behind when moving on to the next lab.
#[derive(Debug, Default)]
pub(crate) struct SystemProcess(Option<Started>);

#[derive(Debug)]
struct Started {
    /// It stops when its standard input closes, which happens however this process ends.
    process: Child,
    file: PathBuf,
    response: String,
}

impl SystemProcess {
    /// Starts the system of this program, unless it runs already. Returns the line of JSON that the command prints.
    pub(crate) async fn start(
        &mut self,
        archipel: &OsStr,
        file: &Path,
        language: Language,
    ) -> io::Result<String> {
        if let Some(old) = &mut self.0 {
            if old.file == file && old.process.try_wait()?.is_none() {
                return Ok(old.response.clone());
            }
            // Waiting closes its input first.
            old.process.wait().await?;
        }
        let mut command = Command::new(archipel);
        command.args(["lab", "up", "--attached", "--lang", language.tag()]).arg(file);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let (stdout, mut response) = (process.stdout.as_mut().expect("it is piped"), String::new());
        if BufReader::new(stdout).read_line(&mut response).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.0 = Some(Started { process, file: file.to_owned(), response: response.clone() });
        Ok(response)
    }
}
