//! [`Group`]: a program in a process group of its own.

use std::{
    io,
    os::unix::process::{CommandExt, ExitStatusExt},
    path::Path,
    process::{Child, Command, ExitStatus},
};

use rustix::process::{self, Pid, kill_process, kill_process_group};

use super::{cleaner::Cleaner, proc_fs};
use crate::os::Signal;

/// True if [`Signal::Pause`] has an effect.
pub(crate) const CAN_PAUSE: bool = true;

/// How often the processes that have left a group are looked for, since they can fork while they are killed.
const KILL_ROUNDS_MAX: usize = 10;

/// A process, and those that it starts.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) child: Child,
}

impl Group {
    pub(crate) fn spawn(mut command: Command, cleaner: &Cleaner) -> io::Result<Self> {
        let child = command.process_group(0).spawn()?;
        cleaner.set_watched(child.id(), true);
        Ok(Self { child })
    }

    pub(crate) fn signal(&mut self, signal: Signal) {
        let signal = match signal {
            Signal::Pause => process::Signal::STOP,
            Signal::Resume => process::Signal::CONT,
            Signal::Interrupt => process::Signal::INT,
            Signal::WriteStack => process::Signal::USR2,
            Signal::Kill => process::Signal::KILL,
        };
        let _ = kill_process_group(Pid::from_child(&self.child), signal);
    }

    /// Kills all processes. On Linux these include those that have left the group but were started in `folder`.
    pub(crate) fn end(&mut self, cleaner: &Cleaner, folder: &Path) {
        self.signal(Signal::Kill);
        let _ = self.child.kill();
        cleaner.set_watched(self.child.id(), false);
        let _ = self.child.wait();
        for _ in 0..KILL_ROUNDS_MAX {
            let survivors = proc_fs::measure(&[(self.child.id(), folder)]).remove(0).processes;
            if survivors.is_empty() {
                break;
            }
            for id in survivors.into_iter().filter_map(|id| Pid::from_raw(id.try_into().ok()?)) {
                let _ = kill_process(id, process::Signal::KILL);
            }
        }
    }
}

/// The signal that has ended a process.
pub(crate) fn fatal_signal(status: ExitStatus) -> Option<i32> {
    status.signal()
}
