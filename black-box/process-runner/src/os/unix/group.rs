//! [`Group`]: a program in a process group of its own.

use std::{
    collections::BTreeSet,
    io,
    os::unix::process::{CommandExt, ExitStatusExt},
    path::Path,
    process::{Child, Command, ExitStatus},
    thread,
    time::Duration,
};

use process_table::proc_fs;
use rustix::process::{self, Pid, kill_process, kill_process_group};

use super::{cleaner::Cleaner, family, measure::measure_in_proc};
use crate::os::Signal;

/// True if [`Group::set_paused`] has an effect.
pub(crate) const CAN_PAUSE: bool = true;

/// The maximum number of searches for processes that have left a group. They can fork while they are being killed.
const KILL_ROUNDS_MAX: usize = 10;
/// How long killed processes may take to exit, in milliseconds.
const END_WAIT_MS_MAX: usize = 2000;

/// A process and its descendants.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) child: Child,
    /// While the group is paused: the process groups that its descendants have created.
    subgroups: BTreeSet<u32>,
}

impl Group {
    pub(crate) fn spawn(mut command: Command, cleaner: &Cleaner) -> io::Result<Self> {
        let child = command.process_group(0).spawn()?;
        cleaner.set_watched(child.id(), true);
        Ok(Self { child, subgroups: BTreeSet::new() })
    }

    pub(crate) fn signal(&mut self, signal: Signal) {
        let signal = match signal {
            Signal::Interrupt => process::Signal::INT,
            Signal::WriteStack => process::Signal::USR2,
            Signal::Kill => process::Signal::KILL,
        };
        self.send(signal);
    }

    /// Stops or continues all processes, including descendants that have left the group.
    pub(crate) fn set_paused(&mut self, is_paused: bool, cleaner: &Cleaner) {
        if !is_paused {
            self.send(process::Signal::CONT);
            self.forget_subgroups(cleaner);
            return;
        }
        // Processes that are still running can spawn new ones.
        for _ in 0..KILL_ROUNDS_MAX {
            self.send(process::Signal::STOP);
            let found = family::find_groups(self.child.id(), &self.subgroups);
            if found == self.subgroups {
                break;
            }
            // A stopped process would not notice that its parent has exited, so the watchdog must kill it if the lab
            // dies.
            found.difference(&self.subgroups).for_each(|group| cleaner.set_watched(*group, true));
            self.subgroups = found;
        }
    }

    fn send(&self, signal: process::Signal) {
        let groups = [self.child.id()].into_iter().chain(self.subgroups.iter().copied());
        groups.filter_map(to_pid).for_each(|group| _ = kill_process_group(group, signal));
    }

    fn forget_subgroups(&mut self, cleaner: &Cleaner) {
        std::mem::take(&mut self.subgroups)
            .into_iter()
            .for_each(|group| cleaner.set_watched(group, false));
    }

    /// Waits until the subgroups have exited. They may hold resources that the program needs at its next start, such as
    /// shared memory.
    fn wait_for_subgroups(&self) {
        let is_running = || {
            let processes = proc_fs::started_since(&[self.child.id()]);
            processes.iter().any(|process| self.subgroups.contains(&process.group))
        };
        for _ in (0..END_WAIT_MS_MAX).take_while(|_| !self.subgroups.is_empty() && is_running()) {
            thread::sleep(Duration::from_millis(1));
        }
    }

    /// Kills all processes. On Linux these include those that have left the group but were started in `folder`.
    pub(crate) fn end(&mut self, cleaner: &Cleaner, folder: &Path) {
        self.signal(Signal::Kill);
        let _ = self.child.kill();
        cleaner.set_watched(self.child.id(), false);
        let _ = self.child.wait();
        self.wait_for_subgroups();
        self.forget_subgroups(cleaner);
        for _ in 0..KILL_ROUNDS_MAX {
            let survivors = measure_in_proc(&[(self.child.id(), folder)]).remove(0).processes;
            if survivors.is_empty() {
                break;
            }
            for id in survivors.into_iter().filter_map(to_pid) {
                let _ = kill_process(id, process::Signal::KILL);
            }
        }
    }
}

fn to_pid(id: u32) -> Option<Pid> {
    Pid::from_raw(id.try_into().ok()?)
}

/// The signal that has ended a process.
pub(crate) fn fatal_signal(status: ExitStatus) -> Option<i32> {
    status.signal()
}
