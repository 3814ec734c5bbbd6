//! Reads Linux' `/proc`. A process is named by its id, or by `"self"`.

use std::{fmt::Display, fs, path::Path, time::Duration};

use crate::{ProcessState, RunningProcess};

/// The unit of times in `/proc`, on x86-64 and on ARM.
const TICK_MS: u64 = 10;

/// True if this system has `/proc`.
pub fn exists() -> bool {
    Path::new("/proc/self/stat").exists()
}

/// The ids of all processes, including zombies.
pub fn ids() -> impl Iterator<Item = u32> {
    numbered_entries("/proc".to_owned())
}

/// All running processes.
pub fn all() -> Vec<RunningProcess> {
    ids().filter_map(find).collect()
}

/// The processes that started no earlier than the oldest of `processes`. Ids increase until they wrap around, so most
/// processes need not be read.
pub fn started_since(processes: &[u32]) -> Vec<RunningProcess> {
    let ids: Vec<u32> = ids().collect();
    let load = read("loadavg").unwrap_or_default();
    let newest: u32 = load.split_whitespace().nth(4).and_then(|id| id.parse().ok()).unwrap_or(0);
    let age = |id: &u32| newest.wrapping_sub(*id);
    let age_max = processes.iter().map(age).max().unwrap_or(0);
    ids.into_iter().filter(|id| age(id) <= age_max).filter_map(find).collect()
}

/// One process, unless it has ended.
pub fn find(process: impl Display) -> Option<RunningProcess> {
    parse_stat(&read(&format!("{process}/stat"))?)
}

/// The threads of a process.
pub fn threads(id: u32) -> impl Iterator<Item = RunningProcess> {
    let threads = numbered_entries(format!("/proc/{id}/task"));
    threads.filter_map(move |thread| find(format!("{id}/task/{thread}")))
}

pub(crate) fn command_line(id: u32) -> String {
    read(&format!("{id}/cmdline")).unwrap_or_default().trim_end_matches('\0').replace('\0', " ")
}

/// The value that an environment variable had when the process started.
pub fn variable(id: u32, name: &str) -> Option<Vec<u8>> {
    let variables = fs::read(format!("/proc/{id}/environ")).ok()?;
    let mut variables = variables.split(|byte| *byte == 0);
    variables.find_map(|variable| {
        Some(variable.strip_prefix(name.as_bytes())?.strip_prefix(b"=")?.to_vec())
    })
}

/// The inodes of the sockets that a process has open.
pub fn sockets(id: u32) -> impl Iterator<Item = u32> {
    let files = fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten().flatten();
    files.filter_map(|file| {
        let target = fs::read_link(file.path()).ok()?;
        target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
    })
}

/// The resident memory of a process.
pub fn resident_bytes(process: impl Display) -> Option<u64> {
    size_bytes(&format!("{process}/status"), "VmRSS")
}

/// The peak resident memory of a process.
pub fn peak_bytes(process: impl Display) -> Option<u64> {
    size_bytes(&format!("{process}/status"), "VmHWM")
}

/// Reads a line such as `MemTotal:  1234 kB` or `write_bytes: 1234` from a file below `/proc`.
pub fn size_bytes(file: &str, name: &str) -> Option<u64> {
    let text = read(file)?;
    let size = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))?.trim();
    let (number, unit) = size.strip_suffix(" kB").map_or((size, 1), |number| (number, 1024));
    Some(number.parse::<u64>().ok()? * unit)
}

/// Reads a file lossily, because the name of a process need not be UTF-8.
fn read(file: &str) -> Option<String> {
    Some(String::from_utf8_lossy(&fs::read(format!("/proc/{file}")).ok()?).into_owned())
}

fn numbered_entries(folder: String) -> impl Iterator<Item = u32> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// Parses a line such as `17 (a name) S 1 ...`. The fields are numbered as in proc_pid_stat(5).
fn parse_stat(line: &str) -> Option<RunningProcess> {
    let fields: Vec<&str> = line.rsplit_once(')')?.1.split_ascii_whitespace().collect();
    let number = |field: usize| fields.get(field - 3)?.parse::<u64>().ok();
    let time = |field| Some(Duration::from_millis(number(field)? * TICK_MS));
    Some(RunningProcess {
        id: line.split_once(' ')?.0.parse().ok()?,
        parent: number(4)?.try_into().ok()?,
        group: number(5)?.try_into().ok()?,
        state: ProcessState::parse(fields.first()?, number(20)?)?,
        started: number(22)?.to_string(),
        cpu_time: time(14)? + time(15)?,
        system_time: time(15)?,
        children_time: time(16)? + time(17)?,
    })
}

#[cfg(test)]
mod tests {
    use super::{Duration, ProcessState, RunningProcess, parse_stat};

    const LINE: &str =
        "17 (a) S 1 (b) R 5 6 7 0 -1 4194304 90 0 0 0 1 2 3 4 20 0 1 0 999 5000 321\n";

    #[test]
    fn the_name_of_a_process_may_look_like_other_fields() {
        let expected = RunningProcess {
            id: 17,
            parent: 5,
            group: 6,
            state: ProcessState::Runnable,
            started: "999".to_owned(),
            cpu_time: Duration::from_millis(30),
            system_time: Duration::from_millis(20),
            children_time: Duration::from_millis(70),
        };
        assert_eq!(parse_stat(LINE), Some(expected));
    }

    #[test]
    fn a_process_runs_until_its_last_thread_has_ended() {
        let zombie = LINE.replace(") R", ") Z");
        assert_eq!(parse_stat(&zombie), None);
        assert!(parse_stat(&zombie.replace(" 20 0 1 ", " 20 0 2 ")).is_some());
    }
}
