//! [`Clock`]: the clocks of one computer, a monotonic one with its own speed and a wall clock.

use kernel::{Instant, Rng};

const MILLION: u128 = 1_000_000;

/// The time of day at which a run begins, in milliseconds since 1970.
pub(crate) const START_MS: u64 = 1_700_000_000_000;

/// Draws the initial time of a wall clock: [`START_MS`] in half of the cases, and otherwise a time that is wrong by
/// years. Some wrong times are plausible, and some overflow a signed or unsigned 64-bit count of nanoseconds.
pub(crate) fn draw_absurd_start_ms(rng: &mut Rng) -> u64 {
    const YEAR_MS: u64 = 31_557_600_000;
    let years: [i64; 8] = [-100, -30, -3, 1, 70, 300, 600, 500_000_000];
    let years = *rng.pick(&years).expect("some distances");
    if rng.ratio(1, 2) {
        START_MS
    } else if years < 0 {
        START_MS.saturating_sub(years.unsigned_abs() * YEAR_MS)
    } else {
        START_MS + years.unsigned_abs() * YEAR_MS
    }
}

/// The monotonic clock starts with the current process and runs at its own speed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    started_at_ns: u64,
    /// How many nanoseconds pass on this clock in a millisecond of virtual time.
    pace: u64,
    /// How far the monotonic clock has jumped ahead, in nanoseconds.
    jumped_ns: u64,
    /// How far the wall clock is ahead of virtual time, in milliseconds.
    pub(crate) wall_ahead_ms: u64,
    /// The wall-clock time at virtual time 0, not counting `wall_ahead_ms`.
    pub(crate) wall_start_ms: u64,
}

impl Clock {
    pub(crate) const fn new(started_at_ns: u64, fast_ppm: u64, wall_ahead_ms: u64) -> Self {
        Self {
            started_at_ns,
            pace: 1_000_000 - 100_000 + fast_ppm,
            jumped_ns: 0,
            wall_ahead_ms,
            wall_start_ms: START_MS,
        }
    }

    /// The `fast_ppm` of a clock that runs exactly at the speed of virtual time.
    pub(crate) const EXACT: u64 = 100_000;

    /// The monotonic clock at this virtual time.
    pub(crate) fn local(&self, simulation_ns: u64) -> Instant {
        let passed =
            u128::from(simulation_ns - self.started_at_ns) * u128::from(self.pace) / MILLION;
        let passed = u64::try_from(passed).expect("a run is shorter than 500 years");
        Instant(1 + passed + self.jumped_ns)
    }

    /// The first virtual time at which the monotonic clock shows `local` or later.
    pub(crate) fn simulation_ns(&self, local: Instant) -> u64 {
        let passed = local.0.saturating_sub(1).saturating_sub(self.jumped_ns);
        let passed = (u128::from(passed) * MILLION).div_ceil(self.pace.into());
        self.started_at_ns.saturating_add(u64::try_from(passed).unwrap_or(u64::MAX))
    }

    /// Makes the monotonic clock jump ahead, as if the machine had been suspended without the process noticing.
    pub(crate) const fn jump(&mut self, ahead_ns: u64) {
        self.jumped_ns += ahead_ns;
    }

    /// The wall clock at this virtual time, in milliseconds since 1970.
    pub(crate) const fn wall_ms(&self, simulation_ns: u64) -> u64 {
        self.wall_start_ms + self.wall_ahead_ms + simulation_ns / 1_000_000
    }
}

#[cfg(test)]
mod tests {
    use super::Clock;
    use kernel::Instant;

    #[test]
    fn a_local_deadline_maps_to_the_first_simulation_time_at_which_the_clock_reaches_it() {
        for fast in [0, 33_333, Clock::EXACT, 2 * Clock::EXACT] {
            let mut clock = Clock::new(1_000, fast, 0);
            clock.jump(fast * 7);
            for local in [1, 2, 77, 1_000_003, 5_000_000_001] {
                let moment = clock.simulation_ns(Instant(local));
                assert!(clock.local(moment) >= Instant(local));
                assert!(moment == 1_000 || clock.local(moment - 1) < Instant(local));
            }
        }
    }
}
