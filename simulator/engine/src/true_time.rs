//! [`TrueTime`]: the real time of day, and how wrong the clocks of a run have been. Clients of services check deadlines
//! with it.

use kernel::{DiskSpace, Input, LogDiskStatus, NodeId};

use crate::{
    clock::START_MS,
    simulated_system::{InputOf, SimulatedSystem},
    simulation::Simulation,
};

/// The real time of day, and the errors of clocks so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct TrueTime {
    /// The time of day in milliseconds since 1970. Only absurd wall clocks are behind it.
    pub now_ms: u64,
    /// The most that a wall clock was ahead, in milliseconds.
    pub skew_ms: u64,
    /// The sum of the jumps of all monotonic clocks, in milliseconds.
    pub jumped_ms: u64,
    /// How far the speed of a monotonic clock is off at most, in parts per million.
    pub drift_ppm: u64,
    /// True if clocks can be absurd. Then no error is bounded.
    pub has_absurd_clocks: bool,
    /// True if a disk was ever full. With a full disk, reads do not wait for tick entries.
    pub had_full_disk: bool,
}

impl<C: SimulatedSystem> Simulation<C> {
    /// The wall-clock reading that a node gets before `input`. Only runs with services get readings, because the
    /// histories of other runs are checked in cluster time.
    pub(crate) fn read_wall_clock(
        &mut self,
        node: NodeId,
        input: &InputOf<C::Node>,
    ) -> Option<InputOf<C::Node>> {
        if !self.settings.clients.use_services {
            return None;
        }
        let clock = self.computer(node).clock;
        self.clock_errors.skew_ms = self.clock_errors.skew_ms.max(clock.wall_ahead_ms);
        self.clock_errors.had_full_disk |= matches!(
            input,
            Input::DiskStatus(LogDiskStatus::Full | LogDiskStatus::Space(DiskSpace::Scarce))
        );
        let wall_ns = clock.wall_ms(self.now_ns).saturating_mul(1_000_000);
        Some(Input::WallClock { start_ns: wall_ns.saturating_sub(clock.local(self.now_ns).0) })
    }

    /// Draws how far the wall clock of a new process is ahead. Half of the runs with services have synchronized clocks,
    /// because a large skew excuses every delay that ends early.
    pub(crate) fn draw_skew_ms(&mut self) -> u64 {
        let is_synchronized =
            self.settings.clients.use_services && self.settings.seed.is_multiple_of(2);
        self.rngs.processes.between(0, if is_synchronized { 10 } else { 100_000 })
    }

    /// Makes the monotonic clock of a node jump ahead.
    pub(crate) fn jump_monotonic_clock(&mut self, node: NodeId, ahead_ns: u64) {
        self.computer(node).clock.jump(ahead_ns);
        self.clock_errors.jumped_ms += ahead_ns.div_ceil(1_000_000);
    }

    pub(crate) const fn true_time(&self) -> TrueTime {
        TrueTime {
            now_ms: START_MS + self.now_ns / 1_000_000,
            drift_ppm: self.settings.drift_ppm_max,
            has_absurd_clocks: self.settings.has_absurd_clocks,
            ..self.clock_errors
        }
    }
}
