//! An `etcdctl` command that runs until it is stopped, and its output.

use harness::Process;

use super::Etcdctl;

pub(super) struct BackgroundCommand(Process);

impl BackgroundCommand {
    pub(super) fn start(etcdctl: &Etcdctl, args: &[&str]) -> Self {
        Self(Process::watch(&mut etcdctl.command(args)))
    }

    pub(super) fn next(&self) -> String {
        loop {
            let line = self.0.wait_for_line("");
            if !is_log_line(&line) {
                return line;
            }
        }
    }

    pub(super) fn take(&self, count: usize) -> Vec<String> {
        (0..count).map(|_| self.next()).collect()
    }

    /// Stops the command, and returns all its lines.
    pub(super) fn stop(mut self) -> Vec<String> {
        self.0.stop();
        let output = self.0.wait_for_output();
        output.lines().filter(|line| !is_log_line(line)).map(str::to_owned).collect()
    }
}

/// The client logs each request that it retries.
fn is_log_line(line: &str) -> bool {
    line.starts_with("{\"level\":")
}
