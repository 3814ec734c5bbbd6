//! [`Descendants`]: the children of this process, their children, and so on.
//!
//! An orphaned process is reparented. On Linux, its new parent is this process, which registers as a subreaper. macOS
//! has no subreapers, so the descendants are tracked by polling. A descendant that is orphaned within a second of its
//! start is missed.

use std::{
    collections::BTreeMap, convert::Infallible, future::pending, io, thread, time::Duration,
};

use process_table::{RunningProcess, with_descendants};
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::sleep;

/// True if this process adopts its orphaned descendants.
const ADOPTS_ORPHANS: bool = cfg!(target_os = "linux");

/// How often to poll for new descendants where orphans are not adopted.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// How often to check whether all processes have ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The descendants of this process.
#[derive(Debug)]
pub struct Descendants {
    /// The start time of each descendant that was running at the last poll, by process id.
    known: BTreeMap<u32, String>,
}

impl Descendants {
    /// Starts tracking the descendants.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn track() -> io::Result<Self> {
        #[cfg(target_os = "linux")]
        rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
        Ok(Self { known: BTreeMap::new() })
    }

    /// Remembers new descendants before they can become orphans. Never returns. Cancel safe.
    pub async fn follow(&mut self) -> Infallible {
        if ADOPTS_ORPHANS {
            pending().await
        } else {
            loop {
                sleep(FOLLOW_INTERVAL).await;
                self.list();
            }
        }
    }

    /// Waits until all descendants have exited.
    pub async fn wait(&mut self) {
        while !self.list().is_empty() {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Sends a signal to all descendants. `child` gets it even if the system lists no processes.
    pub fn signal(&mut self, child: Option<u32>, signal: Signal) {
        let mut all = self.list();
        all.extend(child.filter(|child| !all.contains(child)));
        for process in all.into_iter().filter_map(|id| Pid::from_raw(id.try_into().ok()?)) {
            let _ = kill_process(process, signal);
        }
    }

    /// Kills `child` and all others, until none is left.
    pub fn kill(&mut self, child: Option<u32>) {
        if !ADOPTS_ORPHANS {
            // A stopped process cannot spawn a child, which could be orphaned before it is noticed.
            self.signal(child, Signal::STOP);
        }
        self.signal(child, Signal::KILL);
        while !self.list().is_empty() {
            thread::sleep(POLL_INTERVAL);
            self.signal(None, Signal::KILL);
        }
    }

    /// The ids of the running descendants.
    fn list(&mut self) -> Vec<u32> {
        let Some(table) = process_table::running() else { return Vec::new() };
        self.update(std::process::id(), &table);
        self.known.keys().copied().collect()
    }

    fn update(&mut self, root: u32, table: &[RunningProcess]) {
        let is_known = |process: &RunningProcess| {
            process.parent == root || self.known.get(&process.id) == Some(&process.started)
        };
        let found = with_descendants(table, is_known).into_iter();
        self.known = found.map(|process| (process.id, process.started.clone())).collect();
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{Descendants, RunningProcess};

    /// The descendants of process 10, in a table with the id, the parent and the start of each process.
    fn update(descendants: &mut Descendants, table: &[(u32, u32, &str)]) -> Vec<u32> {
        let process = |&(id, parent, started): &(u32, u32, &str)| RunningProcess {
            id,
            parent,
            started: started.to_owned(),
            ..RunningProcess::default()
        };
        descendants.update(10, &table.iter().map(process).collect::<Vec<_>>());
        descendants.known.keys().copied().collect()
    }

    #[test]
    fn an_orphan_stays_a_descendant_but_a_process_that_reuses_its_id_is_not_one() {
        let descendants = &mut Descendants { known: BTreeMap::new() };
        let tree = [(10, 1, "a"), (12, 11, "a"), (11, 10, "a"), (20, 1, "a")];
        assert_eq!(update(descendants, &tree), [11, 12]);
        assert_eq!(update(descendants, &[(10, 1, "a"), (12, 1, "a"), (13, 12, "b")]), [12, 13]);
        assert_eq!(update(descendants, &[(10, 1, "a"), (12, 1, "c"), (13, 1, "b")]), [13]);
    }
}
