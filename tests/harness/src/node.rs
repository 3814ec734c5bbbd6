//! One `archipel node`: its process, data folder and log lines.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, ExitStatus},
    thread,
};

use serde_json::Value;

use crate::{
    os::is_in_memory,
    ports::free_port,
    process::{Process, command, last_lines},
    program::program,
    status::{is_ready, status},
    wait::wait_until,
};

/// A node on this machine, running or not. Its last log lines are shown if the test fails.
#[derive(Debug)]
pub struct Node {
    /// Its name in the cluster.
    pub name: String,
    /// Its HTTP port.
    pub client_port: u16,
    /// The port for other nodes.
    pub peer_port: u16,
    /// The data folder.
    pub folder: PathBuf,
    /// The file for the log lines of all its processes.
    pub log: PathBuf,
    /// Options besides name, ports and folder.
    pub options: Vec<String>,
    /// The program to start.
    pub program: PathBuf,
    process: Option<Process>,
}

impl Node {
    /// Creates a node with its data and log lines below `root`. It is not started.
    #[must_use]
    pub fn new(root: &Path, name: &str) -> Self {
        Self {
            name: name.to_owned(),
            client_port: free_port(),
            peer_port: free_port(),
            folder: root.join(name),
            log: root.join(format!("{name}.log")),
            options: Vec::new(),
            program: program().to_owned(),
            process: None,
        }
    }

    /// Adds options for the next start.
    pub fn add_options(&mut self, options: &[&str]) {
        self.options.extend(options.iter().copied().map(String::from));
    }

    /// The command that runs the node.
    #[must_use]
    pub fn command(&self) -> Command {
        self.command_in(&self.folder)
    }

    /// The command that runs the node with its data in `folder`.
    #[must_use]
    pub fn command_in(&self, folder: &Path) -> Command {
        let mut command = command(&self.program);
        command.args(["node", "--name", &self.name, "--port", &self.client_port.to_string()]);
        command.args(["--peer-port", &self.peer_port.to_string(), "--dir"]).arg(folder);
        // A node begins by writing two segments of zeros. On a disk, as in the long tests, they keep the default size.
        let has_segment_size =
            self.options.iter().any(|option| option.starts_with("--segment-mib"));
        if is_in_memory(folder) && !has_segment_size {
            command.args(["--segment-mib", "8"]);
        }
        command.args(&self.options);
        command
    }

    /// Starts the process.
    ///
    /// # Panics
    /// If the node was already started and has not been stopped.
    pub fn start(&mut self) {
        assert!(self.process.is_none(), "{} runs already", self.name);
        let log = File::options().create(true).append(true).open(&self.log);
        let log = log.expect("the folder of the test can be written");
        let copy = log.try_clone().expect("a file can be opened twice");
        self.process = Some(Process::start(self.command().stdout(copy).stderr(log)));
    }

    /// Waits until the node serves linearizable reads.
    ///
    /// # Panics
    /// If the process exits before it is ready.
    #[track_caller]
    pub fn wait_until_ready(&mut self) {
        wait_until(&format!("{} is ready", self.name), || {
            assert_eq!(self.exit_status(), None, "{} has ended", self.name);
            is_ready(self.client_port)
        });
    }

    /// Kills the process at once with `kill -9`.
    pub fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill();
        }
    }

    /// Asks the process to stop, and waits for it to exit.
    #[track_caller]
    pub fn stop(&mut self) -> ExitStatus {
        self.process.take().expect("the node was started").stop()
    }

    /// Waits until the process ends by itself.
    #[track_caller]
    pub fn wait_for_end(&mut self) -> ExitStatus {
        self.process.take().expect("the node was started").wait()
    }

    /// The process of a started node.
    #[must_use]
    #[track_caller]
    pub fn process(&self) -> &Process {
        self.process.as_ref().expect("the node was started")
    }

    /// Pauses the process (`SIGSTOP`). Its connections stay open.
    pub fn pause(&self) {
        self.process().pause();
    }

    /// Resumes the process (`SIGCONT`).
    pub fn resume(&self) {
        self.process().resume();
    }

    /// Whether the test has started the node and not ended it.
    #[must_use]
    pub fn is_started(&self) -> bool {
        self.process.is_some()
    }

    /// The exit status, if the process has ended by itself.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.process.as_mut()?.exit_status()
    }

    /// The status that the node reports; nothing if it does not respond.
    #[must_use]
    pub fn status(&self) -> Option<Value> {
        self.process.as_ref().and_then(|_| status(self.client_port))
    }

    /// Its HTTP address.
    #[must_use]
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.client_port)
    }

    /// The segment files of the log, oldest first.
    #[must_use]
    pub fn segments(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.folder.join("log")).expect("a node has a log");
        let mut paths: Vec<PathBuf> =
            entries.map(|entry| entry.expect("a folder can be listed").path()).collect();
        paths.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
        paths.sort();
        paths
    }

    /// All log lines so far.
    #[must_use]
    pub fn lines(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// The last log lines, for test output.
    #[must_use]
    pub fn last_lines(&self) -> String {
        format!("---- {} ({})\n{}\n", self.name, self.log.display(), last_lines(&self.lines()))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
        if thread::panicking() {
            eprintln!("{}", self.last_lines());
        }
    }
}
