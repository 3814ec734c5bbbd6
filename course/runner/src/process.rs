//! [`Process`]: a started program, which cannot outlive the lab.

use std::{
    fs, io,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio},
    sync::Arc,
};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use crate::{
    limits::Limits,
    program::Program,
    usage::Usage,
    workspace::{FOLDER_VARIABLE, Workspace},
};

/// How often the processes that have left a group are looked for, since they can fork while they are killed.
const KILL_ROUNDS_MAX: usize = 10;

/// A program in a process group and an empty working folder of its own. It is killed with everything that it has
/// started when this value is dropped, and also when the lab dies.
#[derive(Debug)]
pub struct Process {
    child: Child,
    folder: PathBuf,
    workspace: Arc<Workspace>,
}

/// The standard streams of a [`Process`].
#[derive(Debug)]
pub struct Pipes {
    /// Its standard input.
    pub stdin: ChildStdin,
    /// Its standard output.
    pub stdout: ChildStdout,
    /// Its standard error.
    pub stderr: ChildStderr,
}

impl Process {
    /// Starts a program in real time.
    ///
    /// # Errors
    /// If the folder cannot be created, or the program cannot be executed.
    pub fn start(program: &Program) -> io::Result<(Self, Pipes)> {
        Self::spawn(program.command_in_real_time(), program.workspace())
    }

    pub(crate) fn spawn(
        mut command: Command,
        workspace: &Arc<Workspace>,
    ) -> io::Result<(Self, Pipes)> {
        let folder = workspace.create_working_folder()?;
        if command.get_current_dir().is_none() {
            command.current_dir(&folder).env("PWD", &folder);
        }
        command.env(FOLDER_VARIABLE, &folder).process_group(0);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().inspect_err(|_| {
            let _ = fs::remove_dir(&folder);
        })?;
        workspace.set_watched(child.id(), true);
        let pipes = Pipes {
            stdin: child.stdin.take().expect("it is piped"),
            stdout: child.stdout.take().expect("it is piped"),
            stderr: child.stderr.take().expect("it is piped"),
        };
        Ok((Self { child, folder, workspace: Arc::clone(workspace) }, pipes))
    }

    /// The id of the process, and of its group.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// How the process has ended, or `None` if it still runs. This does not wait.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    /// Measures the program. If it has too many processes or uses too much memory, returns the kind of misbehaviour and
    /// a sentence without its subject.
    #[must_use]
    pub fn excess(&self, limits: &Limits) -> Option<(&'static str, String)> {
        Usage::of_all(&[self]).remove(0).excess(limits)
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Sends a signal to the process group.
    pub(crate) fn signal(&self, signal: Signal) {
        let _ = kill_process_group(Pid::from_child(&self.child), signal);
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        let _ = self.child.kill();
        self.workspace.set_watched(self.id(), false);
        let _ = self.child.wait();
        for _ in 0..KILL_ROUNDS_MAX {
            let survivors = Usage::of(self).processes;
            if survivors.is_empty() {
                break;
            }
            for id in survivors.into_iter().filter_map(|id| Pid::from_raw(id.try_into().ok()?)) {
                let _ = kill_process(id, Signal::KILL);
            }
        }
        let _ = fs::remove_dir_all(&self.folder);
    }
}
