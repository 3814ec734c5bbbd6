//! Looks up processes in the process table. On macOS each lookup runs `ps`.

use process_table::{ProcessState, with_descendants};

use super::without_starts;

/// Whether a process exists and has not ended.
#[must_use]
pub fn is_running(process: u32) -> bool {
    without_starts(|| process_table::find(process)).is_some()
}

/// True if all threads of a process are stopped.
#[must_use]
pub fn is_paused(process: u32) -> bool {
    let threads = without_starts(|| process_table::threads(process));
    threads.iter().all(|thread| thread.state == ProcessState::Stopped)
}

/// The program and the arguments of a process, as other users of the machine see them. Empty if it has ended.
#[must_use]
pub fn command_line(process: u32) -> String {
    without_starts(|| process_table::command_line(process))
}

/// The children of a process, their children, and so on.
pub(super) fn descendants(process: u32) -> Vec<u32> {
    let table = without_starts(process_table::running).unwrap_or_default();
    with_descendants(&table, |entry| entry.parent == process).iter().map(|entry| entry.id).collect()
}

#[cfg(test)]
mod tests {
    use std::process::{self, Stdio};

    use process_table::{ProcessState, RunningProcess, ps};

    use crate::{Process, Signal, command, wait_until};

    fn follow_a_process(
        all: fn() -> Vec<RunningProcess>,
        find: fn(u32) -> Option<RunningProcess>,
        command_line: fn(u32) -> String,
    ) {
        let cat = Process::start(command("cat").arg("-u").stdin(Stdio::piped()));
        let id = cat.id();
        let is_stopped = || find(id).unwrap().state == ProcessState::Stopped;
        wait_until("the launcher has become cat", || command_line(id) == "cat -u");
        assert!(
            all().iter().any(|entry| (entry.id, entry.parent) == (id, process::id()))
                && !is_stopped()
        );
        cat.pause();
        assert!(is_stopped());
        cat.signal(Signal::KILL);
        wait_until("it is a zombie", || find(id).is_none());
    }

    #[test]
    fn a_process_is_listed_until_it_has_ended() {
        let all = || process_table::running().unwrap();
        follow_a_process(all, process_table::find, process_table::command_line);
    }

    #[test]
    #[ignore = "needs ps: `cargo xtask ci --only models` runs it"]
    fn ps_lists_a_process_until_it_has_ended() {
        follow_a_process(ps::all, ps::find, ps::command_line);
    }
}
