//! [`Group`]: a program in a job object of its own. The system ends its processes when the job's handle is closed,
//! which also happens if the lab is killed.

use std::{
    io,
    os::windows::{io::AsRawHandle, process::CommandExt},
    path::Path,
    process::{Child, Command, ExitStatus},
};

use send_ctrlc::Interruptible;
use win32job::{ExtendedLimitInfo, Job};

use super::cleaner::Cleaner;
use crate::os::Signal;

/// True if [`Group::set_paused`] has an effect. Windows has no documented call that suspends a process.
pub(crate) const CAN_PAUSE: bool = false;

/// Ctrl-C does not reach such a group, and Ctrl-Break can be sent to it alone.
const CREATE_NEW_PROCESS_GROUP: u32 = 0x200;

/// A process and its descendants.
#[derive(Debug)]
pub(crate) struct Group {
    pub(crate) child: Child,
    /// `None` once it has been killed.
    pub(super) job: Option<Job>,
}

impl Group {
    pub(crate) fn spawn(mut command: Command, _: &Cleaner) -> io::Result<Self> {
        let job = Job::create_with_limit_info(ExtendedLimitInfo::new().limit_kill_on_job_close())?;
        let mut child = command.creation_flags(CREATE_NEW_PROCESS_GROUP).spawn()?;
        // Assigning a process to the job fails if the process has already exited. That is not an error.
        if let Err(error) = job.assign_process(child.as_raw_handle() as isize)
            && child.try_wait()?.is_none()
        {
            let _ = child.kill();
            return Err(error.into());
        }
        Ok(Self { child, job: Some(job) })
    }

    pub(crate) fn signal(&mut self, signal: Signal) {
        match signal {
            // This is Ctrl-Break. Without a console it fails, and the report lacks the stack.
            Signal::Interrupt | Signal::WriteStack => drop(self.terminate()),
            Signal::Kill => self.job = None,
        }
    }

    /// Does nothing: see [`CAN_PAUSE`].
    #[expect(clippy::unused_self, reason = "it is a method on the other systems")]
    pub(crate) const fn set_paused(&self, _: bool, _: &Cleaner) {}

    /// Kills all processes.
    pub(crate) fn end(&mut self, _: &Cleaner, _folder: &Path) {
        self.signal(Signal::Kill);
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Interruptible for Group {
    fn pid(&mut self) -> io::Result<Option<u32>> {
        Ok(self.child.try_wait()?.is_none().then(|| self.child.id()))
    }
}

/// The signal that killed a process. On Windows, every process ends with an exit code instead.
pub(crate) const fn fatal_signal(_: ExitStatus) -> Option<i32> {
    None
}
