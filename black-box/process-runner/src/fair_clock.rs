//! [`FairClock`]: a clock for timeouts, which stands still while processes wait for a processor.

use std::time::{Duration, Instant};

use crate::{
    limits::CHECK_INTERVAL,
    os::measure::{is_runnable, measure},
    process::Process,
};

/// The most time that counts between two measurements. During a longer gap, the whole machine may have been frozen.
const STEP_MAX: Duration = Duration::from_millis(300);
/// If the operating system does not report whether a process is waiting for a CPU, the clock runs slower by this
/// factor.
const MARGIN: u32 = 2;

/// A clock that only counts the time in which a set of processes was computing or idle.
#[derive(Debug, Default)]
pub struct FairClock {
    time: Duration,
    /// When the processes were last measured, and their CPU time at that moment.
    measured: Option<(Instant, Duration)>,
}

impl FairClock {
    /// The time so far.
    #[must_use]
    pub const fn time(&self) -> Duration {
        self.time
    }

    /// Measures the processes if a measurement is due. A waiting caller calls this at least ten times a second.
    pub fn advance(&mut self, processes: &[&Process]) {
        if self.measured.is_some_and(|(at, _)| at.elapsed() < CHECK_INTERVAL) {
            return;
        }
        let usages = measure(processes);
        let cpu: Duration = usages.iter().map(|usage| usage.cpu).sum();
        let ids: Vec<u32> = usages.into_iter().flat_map(|usage| usage.processes).collect();
        if let Some((at, before)) = self.measured.replace((Instant::now(), cpu)) {
            self.time += step(at.elapsed(), cpu.saturating_sub(before), is_runnable(&ids));
        }
    }
}

fn step(elapsed: Duration, computed: Duration, is_runnable: Option<bool>) -> Duration {
    let elapsed = elapsed.min(STEP_MAX);
    match is_runnable {
        Some(false) => elapsed,
        Some(true) => computed.min(elapsed),
        None => computed.clamp(elapsed / MARGIN, elapsed),
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, step};

    #[test]
    fn time_spent_waiting_for_a_processor_is_not_counted() {
        let ms = Duration::from_millis;
        assert_eq!(step(ms(100), ms(0), Some(false)), ms(100));
        assert_eq!(step(ms(100), ms(10), Some(true)), ms(10));
        assert_eq!(step(ms(100), ms(400), Some(true)), ms(100));
        assert_eq!(step(ms(100), ms(0), None), ms(50));
        assert_eq!(step(ms(60_000), ms(0), Some(false)), ms(300));
    }
}
