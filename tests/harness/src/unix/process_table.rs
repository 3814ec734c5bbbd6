//! The processes of this machine: from `/proc` on Linux, and from `ps` on macOS.

use std::{
    fs,
    process::{Command, Stdio},
};

use super::without_starts;

const SOURCE: Source = if cfg!(target_os = "linux") { Source::Proc } else { Source::Ps };

/// Whether a process exists and has not ended. One that has ended stays in the process table until its parent reads
/// its status.
#[must_use]
pub fn is_running(process: u32) -> bool {
    SOURCE.states(process).iter().any(|state| !state.starts_with(['Z', 'X']))
}

/// True if all threads of a process are stopped.
#[must_use]
pub fn is_paused(process: u32) -> bool {
    SOURCE.states(process).iter().all(|state| state.starts_with('T'))
}

/// The program and the arguments of a process, as other users of the machine see them. Empty if it has ended.
#[must_use]
pub fn command_line(process: u32) -> String {
    SOURCE.command_line(process)
}

/// The children of a process, their children, and so on.
pub(super) fn descendants(process: u32) -> Vec<u32> {
    let parents = SOURCE.parents();
    let mut found = Vec::new();
    let mut unvisited = vec![process];
    while let Some(next) = unvisited.pop() {
        let children =
            parents.iter().filter(|(_, parent)| *parent == next).map(|(child, _)| *child);
        found.extend(children.clone());
        unvisited.extend(children);
    }
    found
}

#[derive(Clone, Copy)]
enum Source {
    Proc,
    Ps,
}

impl Source {
    /// The state of each thread. `ps` has one for the whole process.
    fn states(self, process: u32) -> Vec<String> {
        match self {
            Self::Proc => numbered_entries(&format!("/proc/{process}/task"))
                .filter_map(|thread| stat_field(&format!("{process}/task/{thread}"), 0))
                .collect(),
            Self::Ps => ps(&["-o", "stat=", "-p", &process.to_string()]),
        }
    }

    /// Each process with its parent.
    fn parents(self) -> Vec<(u32, u32)> {
        let read = |child: u32| Some((child, stat_field(&child.to_string(), 1)?.parse().ok()?));
        let parse = |line: String| {
            let (child, parent) = line.split_once(' ')?;
            Some((child.parse().ok()?, parent.trim().parse().ok()?))
        };
        match self {
            Self::Proc => numbered_entries("/proc").filter_map(read).collect(),
            Self::Ps => {
                ps(&["-A", "-o", "pid=", "-o", "ppid="]).into_iter().filter_map(parse).collect()
            }
        }
    }

    fn command_line(self, process: u32) -> String {
        match self {
            Self::Proc => {
                let words =
                    fs::read_to_string(format!("/proc/{process}/cmdline")).unwrap_or_default();
                words.trim_end_matches('\0').replace('\0', " ")
            }
            Self::Ps => ps(&["-ww", "-o", "args=", "-p", &process.to_string()]).concat(),
        }
    }
}

fn numbered_entries(folder: &str) -> impl Iterator<Item = u32> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// A field of `/proc/TASK/stat`, counted from the one after the name: the state is 0, the parent 1.
fn stat_field(task: &str, index: usize) -> Option<String> {
    let stat = fs::read_to_string(format!("/proc/{task}/stat")).ok()?;
    Some(stat.rsplit_once(") ")?.1.split(' ').nth(index)?.to_owned())
}

/// The lines that `ps` prints.
fn ps(options: &[&str]) -> Vec<String> {
    let mut ps = Command::new("/bin/ps");
    ps.args(options).stdin(Stdio::null()).stdout(Stdio::piped());
    let output = without_starts(|| ps.spawn()).and_then(|ps| ps.wait_with_output());
    let output = output.expect("the system has ps").stdout;
    let text = String::from_utf8_lossy(&output);
    text.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use std::process::{self, Stdio};

    use super::{SOURCE, Source};
    use crate::{Process, Signal, command, wait_until};

    fn follow_a_process(source: Source) {
        let mut cat = Process::start(command("cat").arg("-u").stdin(Stdio::piped()));
        let id = cat.id();
        let has_state = |letter| source.states(id).concat().starts_with(letter);
        wait_until("the launcher has become cat", || source.command_line(id) == "cat -u");
        assert!(source.parents().contains(&(id, process::id())) && !has_state('T'));
        cat.pause();
        assert!(has_state('T'));
        cat.signal(Signal::KILL);
        wait_until("it has ended", || has_state('Z') || source.states(id).is_empty());
        cat.wait();
        assert!(source.states(id).is_empty());
    }

    #[test]
    fn a_process_is_listed_until_it_has_ended() {
        follow_a_process(SOURCE);
    }

    #[test]
    #[ignore = "needs ps: `cargo xtask ci --only models` runs it"]
    fn ps_lists_a_process_until_it_has_ended() {
        follow_a_process(Source::Ps);
    }
}
