//! Records the calls that the node's [supervisor](crate::intercept) reports.

mod calls;
mod names;
mod rollback;
#[cfg(test)]
mod tests;
mod undo_log;

use std::{
    io,
    path::Path,
    sync::{Mutex, MutexGuard},
    time::Instant,
};

use libc::c_long;

use self::undo_log::{Exemption, UndoLog};
use super::{DiskFault, Moment, PowerCut};
use crate::intercept::os::{Call, Condition, Response};

/// The unflushed writes of one node. Like the page cache, this state outlives the node's processes, so a later power
/// cut can still drop what a killed process wrote.
pub(crate) struct Disk {
    log: Mutex<UndoLog>,
    began: Instant,
}

impl Disk {
    /// Starts tracking writes to `folder`. Flush times are relative to `began`.
    pub(crate) fn new(folder: &Path, faults: &[DiskFault], began: Instant) -> io::Result<Self> {
        Ok(Self { log: Mutex::new(UndoLog::new(folder.canonicalize()?, faults)), began })
    }

    /// The calls that the supervisor must report.
    pub(crate) fn calls(&self) -> Vec<(c_long, Condition)> {
        calls::to_report(self.log().names.is_some())
    }

    pub(crate) fn handle(&self, call: &Call) -> Response {
        let mut log = self.log();
        log.advance(self.began.elapsed());
        calls::record(call, &mut log).unwrap_or_else(|_| {
            // The call that could not be recorded may have been a flush, so all files become exempt from power cuts.
            // That is unnecessary if the caller was killed, because its call then never executes.
            if call.will_run() {
                log.exemption = Some(Exemption::Inaccessible);
            }
            Response::Continue
        })
    }

    /// Makes every flush block from now until the power cut, as on a very slow disk.
    pub(crate) fn stall_flushes(&self) {
        self.log().is_stalled = true;
    }

    /// Makes all writes so far durable, as `sync` does.
    pub(crate) fn flush_all(&self) {
        let mut log = self.log();
        log.advance(self.began.elapsed());
        log.flush_all();
    }

    /// Stalls the flushes when the node next reaches this moment.
    pub(crate) fn stall_at(&self, moment: Moment) {
        self.log().aim = Some(moment);
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.log().is_stalled
    }

    /// The moments that the node has reached since the last call.
    pub(crate) fn take_moments(&self) -> Vec<Moment> {
        std::mem::take(&mut self.log().moments).into_iter().collect()
    }

    /// Undoes the unflushed writes in the folder. The node's processes must have ended.
    pub(crate) fn cut_power(&self) -> io::Result<PowerCut> {
        let mut log = self.log();
        log.advance(self.began.elapsed());
        let cut = rollback::roll_back(&log);
        log.reboot();
        cut
    }

    fn log(&self) -> MutexGuard<'_, UndoLog> {
        self.log.lock().expect("recording a call does not panic")
    }
}
