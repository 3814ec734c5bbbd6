//! [`Interrupter`]: interrupts commands at random points, with a signal or a full disk.

use std::{
    io::read_to_string,
    path::Path,
    process::{Command, ExitStatus, Stdio},
    time::{Duration, Instant},
};

use harness::{Process, Signal, holds_for};
use kernel::Rng;

use super::small_disk::SmallDisk;

const SEED: u64 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Signal(Signal),
    FullDisk,
}

pub(super) const FAULTS: [Fault; 4] = [
    Fault::FullDisk,
    Fault::Signal(Signal::INT),
    Fault::Signal(Signal::TERM),
    Fault::Signal(Signal::KILL),
];

pub(super) struct Interrupter {
    /// The disk that the commands write to.
    pub(super) disk: SmallDisk,
    rng: Rng,
    /// The time and disk space that the command needed when it was not interrupted.
    duration: Duration,
    bytes: u64,
}

impl Interrupter {
    pub(super) fn new(folder: &Path) -> Self {
        let seed = std::env::var("ARCHIPEL_SEED").map_or(SEED, |seed| seed.parse().unwrap());
        let disk = SmallDisk::mount(folder);
        Self { disk, rng: Rng::new(seed), duration: Duration::ZERO, bytes: 0 }
    }

    /// Runs a command to its end, to find the range of the points at which it can be interrupted.
    #[track_caller]
    pub(super) fn measure(&mut self, command: &mut Command) {
        let used = self.disk.used_bytes();
        let started = Instant::now();
        finish(command);
        self.duration = started.elapsed();
        self.bytes = self.disk.used_bytes().saturating_sub(used);
    }

    /// Runs the command that was measured, with a fault at a random point. Returns its status and its standard
    /// error. The disk has room again afterwards.
    pub(super) fn interrupt(
        &mut self,
        command: &mut Command,
        fault: Fault,
    ) -> (ExitStatus, String) {
        let Fault::Signal(signal) = fault else {
            // Small sizes are made more likely, because most of a new data folder is the empty log, which is written
            // last.
            let bytes_max = self.bytes >> self.rng.below(5);
            self.disk.leave_free(self.rng.between(0, bytes_max));
            let (status, errors) = wait(start(command));
            self.disk.make_room();
            assert!(!matches!(status.code(), None | Some(70 | 101)), "{status}: {errors}");
            return (status, errors);
        };
        let process = start(command);
        let percent = u32::try_from(self.rng.below(100)).unwrap();
        holds_for(self.duration * percent / 100, "time passes", || true);
        process.signal(signal);
        wait(process)
    }
}

#[track_caller]
pub(super) fn finish(command: &mut Command) {
    let (status, errors) = wait(start(command));
    assert!(status.success(), "{command:?}: {errors}");
}

fn start(command: &mut Command) -> Process {
    Process::start(command.stderr(Stdio::piped()))
}

#[track_caller]
fn wait(mut process: Process) -> (ExitStatus, String) {
    (process.wait(), read_to_string(process.take_stderr()).unwrap())
}
