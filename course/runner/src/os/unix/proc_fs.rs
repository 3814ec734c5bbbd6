//! Finds the processes of nodes in `/proc`, and measures them. On a system without `/proc`, none are found.

use std::{fs, os::unix::ffi::OsStrExt, path::Path, time::Duration};

use rustix::param::{clock_ticks_per_second, page_size};

use super::family::Relative;
use crate::{usage::Usage, workspace::FOLDER_VARIABLE};

pub(super) fn exists() -> bool {
    Path::new("/proc/self/stat").exists()
}

/// Measures the nodes with these process groups and working folders, in one pass over the processes.
pub(super) fn measure(nodes: &[(u32, &Path)]) -> Vec<Usage> {
    let mut usages = vec![Usage::default(); nodes.len()];
    for id in candidates(nodes) {
        let Some(stat) = Stat::read(&format!("/proc/{id}/stat")) else { continue };
        let owner = nodes.iter().position(|(group, _)| *group == stat.group);
        let Some(owner) = owner.or_else(|| owner_by_variable(id, &stat, nodes)) else {
            continue;
        };
        let usage = &mut usages[owner];
        usage.processes.push(id);
        usage.memory_bytes += stat.resident_pages * page_size() as u64;
        usage.cpu += Duration::from_millis(stat.cpu_ticks * 1000 / clock_ticks_per_second());
    }
    usages
}

/// The processes that are not older than this group.
pub(super) fn relatives(group: u32) -> Vec<Relative> {
    let relative = |id| {
        let Stat { parent, group, .. } = Stat::read(&format!("/proc/{id}/stat"))?;
        Some(Relative { id, parent, group })
    };
    candidates(&[(group, Path::new(""))]).into_iter().filter_map(relative).collect()
}

/// True if a thread of these processes runs, or waits for a processor or the disk.
pub(super) fn is_runnable(processes: &[u32]) -> bool {
    let folders = processes.iter().flat_map(|id| fs::read_dir(format!("/proc/{id}/task")));
    let mut threads = folders.flatten().flatten().map(|thread| thread.path().join("stat"));
    threads.any(|path| Stat::read(&path.to_string_lossy()).is_some_and(|stat| stat.is_runnable))
}

/// The processes that can belong to the nodes. Ids grow until they wrap around, so most need not be read.
fn candidates(nodes: &[(u32, &Path)]) -> Vec<u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let mut ids: Vec<u32> =
        entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let newest: u32 = load.split_whitespace().nth(4).and_then(|id| id.parse().ok()).unwrap_or(0);
    let age = |id: u32| u32::wrapping_sub(newest, id);
    let age_max = nodes.iter().map(|(id, _)| age(*id)).max().unwrap_or(0);
    ids.retain(|id| age(*id) <= age_max);
    ids
}

/// Finds the node of a process that has left its process group.
fn owner_by_variable(id: u32, stat: &Stat, nodes: &[(u32, &Path)]) -> Option<usize> {
    if stat.parent == std::process::id() {
        return None;
    }
    let variables = fs::read(format!("/proc/{id}/environ")).ok()?;
    let folder = variables.split(|byte| *byte == 0).find_map(|variable| {
        variable.strip_prefix(FOLDER_VARIABLE.as_bytes())?.strip_prefix(b"=")
    })?;
    nodes.iter().position(|(_, own)| own.as_os_str().as_bytes() == folder)
}

/// Some fields of proc_pid_stat(5).
#[derive(Debug, PartialEq, Eq)]
struct Stat {
    is_runnable: bool,
    parent: u32,
    group: u32,
    /// With the children that have ended.
    cpu_ticks: u64,
    resident_pages: u64,
}

impl Stat {
    fn read(path: &str) -> Option<Self> {
        Self::parse(&String::from_utf8_lossy(&fs::read(path).ok()?))
    }

    /// Returns `None` for a process that has ended.
    fn parse(line: &str) -> Option<Self> {
        let fields: Vec<&str> = line.rsplit_once(") ")?.1.split(' ').collect();
        let number = |field: usize| fields.get(field - 3)?.parse::<u64>().ok();
        if fields[0] == "Z" && number(20)? <= 1 {
            return None;
        }
        Some(Self {
            is_runnable: matches!(fields[0], "R" | "D"),
            parent: number(4)?.try_into().ok()?,
            group: number(5)?.try_into().ok()?,
            cpu_ticks: (14..=17).map(number).sum::<Option<u64>>()?,
            resident_pages: number(24)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::Stat;

    #[test]
    fn the_name_of_a_process_may_look_like_other_fields() {
        let line =
            "17 (a) S 1 (b) R 5 6 7 0 -1 4194304 90 0 0 0 1 2 3 4 20 0 1 0 999 5000 321 184 1\n";
        let stat =
            Stat { is_runnable: true, parent: 5, group: 6, cpu_ticks: 10, resident_pages: 321 };
        assert_eq!(Stat::parse(line), Some(stat));
        assert_eq!(Stat::parse(&line.replace(") R", ") Z")), None);
    }
}
