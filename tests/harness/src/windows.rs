//! The Windows-specific parts of the harness. Only the course is tested on Windows.

pub(crate) use std::env::temp_dir as temporary_folder;
use std::{
    io,
    os::windows::io::AsRawHandle,
    process::{Child, Command},
};

use win32job::{ExtendedLimitInfo, Job};

/// A program inherits no ignored signals, so it is started directly.
pub(crate) const fn launcher() -> &'static [&'static str] {
    &[]
}

/// A process and all its descendants, as a job object. The system kills them when the job is closed, even if the test
/// dies.
#[derive(Debug)]
pub(crate) struct Group(Option<Job>);

impl Group {
    pub(crate) fn start(command: &mut Command) -> io::Result<(Self, Child)> {
        let job = Job::create_with_limit_info(ExtendedLimitInfo::new().limit_kill_on_job_close())?;
        let child = command.spawn()?;
        // This fails if the process has ended already.
        let _ = job.assign_process(child.as_raw_handle() as isize);
        Ok((Self(Some(job)), child))
    }

    /// Kills the started process and all its descendants.
    pub(crate) fn kill(&mut self, first: &mut Child) {
        drop(self.0.take());
        let _ = first.kill();
        let _ = first.wait();
    }
}
