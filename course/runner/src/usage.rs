//! Finds the processes of nodes in `/proc`, and measures them. On a system without `/proc`, none are found.

use std::{fs, os::unix::ffi::OsStrExt, time::Duration};

use rustix::param::{clock_ticks_per_second, page_size};

use crate::{
    connection::size_text,
    limits::{CHECK_INTERVAL, Limits},
    process::Process,
    workspace::FOLDER_VARIABLE,
};

/// What a node uses, with all processes that it has started.
#[derive(Clone, Debug, Default)]
pub(crate) struct Usage {
    /// The ids of its processes.
    pub(crate) processes: Vec<u32>,
    pub(crate) memory_bytes: u64,
    pub(crate) cpu: Duration,
}

impl Usage {
    pub(crate) fn of(node: &Process) -> Self {
        Self::of_all(&[node]).remove(0)
    }

    /// Measures these nodes in one pass over the processes.
    pub(crate) fn of_all(nodes: &[&Process]) -> Vec<Self> {
        let mut usages = vec![Self::default(); nodes.len()];
        for id in candidates(nodes) {
            let Some(stat) = Stat::read(&format!("/proc/{id}/stat")) else { continue };
            let owner = nodes.iter().position(|node| node.id() == stat.group);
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

    /// The kind of misbehaviour and what the node does, if it has too many processes or uses too much memory.
    pub(crate) fn excess(&self, limits: &Limits) -> Option<(&'static str, String)> {
        let Limits { processes, memory_bytes, .. } = *limits;
        if self.processes.len() > processes {
            let text = format!(
                "has more than {processes} processes. Use threads or timers, and do not fork."
            );
            return Some(("fork", text));
        }
        (self.memory_bytes > memory_bytes).then(|| {
            let size = size_text(memory_bytes);
            ("memory", format!("uses more than {size} of memory. Does a list grow forever?"))
        })
    }

    /// True if a thread runs, or waits for a processor or the disk.
    fn is_runnable(&self) -> bool {
        let folders = self.processes.iter().flat_map(|id| fs::read_dir(format!("/proc/{id}/task")));
        let mut threads = folders.flatten().flatten().map(|thread| thread.path().join("stat"));
        threads.any(|path| Stat::read(&path.to_string_lossy()).is_some_and(|stat| stat.is_runnable))
    }
}

/// The processes that can belong to the nodes. Ids grow until they wrap around, so most need not be read.
fn candidates(nodes: &[&Process]) -> Vec<u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let mut ids: Vec<u32> =
        entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let newest: u32 = load.split_whitespace().nth(4).and_then(|id| id.parse().ok()).unwrap_or(0);
    let age = |id: u32| u32::wrapping_sub(newest, id);
    let age_max = nodes.iter().map(|node| age(node.id())).max().unwrap_or(0);
    ids.retain(|id| age(*id) <= age_max);
    ids
}

/// Finds the node of a process that has left its process group.
fn owner_by_variable(id: u32, stat: &Stat, nodes: &[&Process]) -> Option<usize> {
    if stat.parent == std::process::id() {
        return None;
    }
    let variables = fs::read(format!("/proc/{id}/environ")).ok()?;
    let folder = variables.split(|byte| *byte == 0).find_map(|variable| {
        variable.strip_prefix(FOLDER_VARIABLE.as_bytes())?.strip_prefix(b"=")
    })?;
    nodes.iter().position(|node| node.folder().as_os_str().as_bytes() == folder)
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

/// How long a node has made no progress by its own fault.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stall {
    cpu_before: Option<Duration>,
    /// The time in which it has computed.
    pub(crate) computing: Duration,
    /// The time in which all its threads were blocked. Checks are counted, so it stands still while the lab is stopped.
    pub(crate) blocked: Duration,
}

impl Stall {
    /// Adds the interval since the last check.
    pub(crate) fn extend(&mut self, usage: &Usage) {
        let Some(before) = self.cpu_before.replace(usage.cpu) else { return };
        self.computing += usage.cpu.saturating_sub(before);
        if usage.processes.is_empty() {
            // Without `/proc` only the wall clock is left, so a busy machine gets a wide margin.
            self.blocked += CHECK_INTERVAL / 4;
        } else if !usage.is_runnable() {
            self.blocked += CHECK_INTERVAL;
        }
    }

    /// Says what the node has done, if it has stalled for longer than `limit`.
    pub(crate) fn beyond(&self, limit: Duration) -> Option<String> {
        let seconds = limit.as_secs_f64();
        if self.computing >= limit {
            Some(format!("has computed for {seconds} s"))
        } else {
            (self.blocked >= limit).then(|| format!("has been blocked for {seconds} s"))
        }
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
