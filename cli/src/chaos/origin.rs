//! [`Origin`]: what somebody needs to repeat a run.

use std::{env, path::Path, time::Duration};

use ::chaos::Scenario;
use command::{duration, shell::quote};

pub(super) struct Origin<'a> {
    pub(super) file: &'a Path,
    /// The text of the file.
    pub(super) configuration: &'a str,
    pub(super) seed: u64,
    /// The value of `--time`, if it was given. Giving the default is not the same, because that makes it a limit.
    pub(super) time: Option<Duration>,
}

impl Origin<'_> {
    /// The command line of this process.
    pub(super) fn command() -> String {
        let arguments = env::args_os().skip(1).map(|argument| quote(&argument.to_string_lossy()));
        format!("archipel {}", arguments.collect::<Vec<_>>().join(" "))
    }

    /// The command that repeats one scenario with the same choices of requests and faults.
    pub(super) fn rerun_command(&self, scenario: &Scenario) -> String {
        let time = self.time.map(|time| format!(" --time {}", duration::format(time)));
        format!(
            "archipel chaos {} --scenario {} --seed {}{}",
            quote(&self.file.to_string_lossy()),
            scenario.name(),
            self.seed,
            time.unwrap_or_default()
        )
    }
}
