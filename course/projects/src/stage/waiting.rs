//! Timeouts, measured on the nodes' [`process_runner::FairClock`]. A program that never answers fails, but a program
//! that is starved of CPU gets more time. If the fair clock hardly advances, the stage is undecided.

use std::{
    thread,
    time::{Duration, Instant},
};

use node_tester::language::Translated;

use super::{StageRun, Step, Stop, crash::Crash};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A wait may take twice its nominal length plus this much real time, even if the fair clock stands still.
const EXTRA_TIME: Duration = Duration::from_secs(60);
/// Each second on the fair clock extends the real-time limit by this many seconds. An endless loop advances the fair
/// clock only while it has a processor, so it can need minutes to use up its timeout on a busy machine.
const SLOWDOWN_MAX: u32 = 50;
/// The cap on that extension, which keeps long timeouts from taking much longer still.
const EXTENSION_MAX: Duration = Duration::from_secs(240);
/// How long a failed program gets to print its error and exit.
const FINAL_OUTPUT_TIME: Duration = Duration::from_millis(300);

/// A deadline on the fair clock, with a limit in real time.
#[derive(Clone, Copy)]
pub(super) struct Timeout {
    fair_start: Duration,
    fair_end: Duration,
    /// When the wait is abandoned if the fair clock has not advanced at all.
    real_end: Instant,
}

impl Timeout {
    fn new(length: Duration, fair_now: Duration, now: Instant) -> Self {
        Self {
            fair_start: fair_now,
            fair_end: fair_now + length,
            real_end: now + 2 * length + EXTRA_TIME,
        }
    }

    /// True if the fair clock advances too slowly to keep waiting for the deadline.
    fn is_stalled(self, fair_now: Duration, now: Instant) -> bool {
        let progress = fair_now.saturating_sub(self.fair_start);
        let extension = EXTENSION_MAX.min(SLOWDOWN_MAX * progress);
        now >= self.real_end + extension
    }
}

impl StageRun<'_> {
    /// Polls until a condition holds, and fails with `reason` after `seconds`. The transcript keeps only the last
    /// attempt.
    pub fn wait_until(
        &self,
        seconds: u64,
        reason: Translated,
        mut holds: impl FnMut() -> Step<bool>,
    ) -> Step {
        self.wait_for(seconds, reason, || if holds()? { Ok(Some(())) } else { Ok(None) })
    }

    /// Like [`Self::wait_until`], but polls until `find` returns a value.
    pub fn wait_for<T>(
        &self,
        seconds: u64,
        reason: Translated,
        mut find: impl FnMut() -> Step<Option<T>>,
    ) -> Step<T> {
        let timeout = self.timeout(seconds);
        let first = self.state().line_count;
        loop {
            // Read the clock first, so that the program gets one more attempt after the deadline.
            let is_last = self.has_expired(timeout)?;
            self.state().forget_messages_from(first);
            match find()? {
                Some(found) => return Ok(found),
                None if is_last => return Err(self.fail(reason)),
                None => thread::sleep(POLL_INTERVAL),
            }
        }
    }

    /// Sleeps in real time. A busy machine may not run the nodes meanwhile, so use [`Self::let_run`] if they must make
    /// progress.
    pub fn sleep(&self, time: Duration) {
        let end = Instant::now() + time;
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            thread::sleep(left.min(POLL_INTERVAL));
            self.observe();
        }
    }

    /// Waits until the nodes have had this much time to run, which takes longer on a busy machine.
    pub fn let_run(&self, time: Duration) -> Step {
        let timeout = self.timeout_after(time);
        while !self.has_expired(timeout)? {
            thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Waits for a condition that a correct program may never meet, and returns whether it was met. The wait lasts up
    /// to `time`, or three times as long on a busy machine.
    pub fn wait_at_most(
        &self,
        time: Duration,
        mut holds: impl FnMut() -> Step<bool>,
    ) -> Step<bool> {
        let end = Instant::now() + time;
        let fair_end = self.fair_time() + time / 2;
        while !self.quietly(&mut holds)? {
            let now = Instant::now();
            let is_starved = self.fair_time() < fair_end;
            let deadline = if is_starved { end + 2 * time } else { end };
            if now >= deadline {
                return Ok(false);
            }
            self.sleep(POLL_INTERVAL.min(time / 50));
        }
        Ok(true)
    }

    /// The time on the fair clock: how long the nodes have been able to run. It advances in steps of up to 0.3 seconds.
    pub fn fair_time(&self) -> Duration {
        self.observe();
        self.state().cluster().fair_time()
    }

    /// The real time since the start of the cluster.
    pub fn elapsed(&self) -> Duration {
        self.state().began.elapsed()
    }

    /// Creates the undecided outcome for a machine that is too busy.
    pub fn too_slow(&self) -> Stop {
        self.undecided(text!(
            "This machine is too busy to tell whether your program is correct. Close some programs, and check \
             again.",
            "Cette machine est trop chargée pour savoir si votre programme est correct. Fermez quelques programmes, \
             puis relancez la vérification."
        ))
    }

    pub(super) fn timeout(&self, seconds: u64) -> Timeout {
        self.timeout_after(Duration::from_secs(seconds))
    }

    fn timeout_after(&self, time: Duration) -> Timeout {
        let fair_now = self.state().cluster().fair_time();
        Timeout::new(time, fair_now, Instant::now())
    }

    /// Returns whether the timeout has expired. Stops the stage if a node has crashed or the machine is too busy.
    pub(super) fn has_expired(&self, timeout: Timeout) -> Step<bool> {
        self.require_no_crash()?;
        let fair_now = self.state().cluster().fair_time();
        let has_expired = fair_now >= timeout.fair_end;
        if !has_expired && timeout.is_stalled(fair_now, Instant::now()) {
            return Err(self.too_slow());
        }
        Ok(has_expired)
    }

    pub(super) fn require_no_crash(&self) -> Step {
        self.observe();
        let state = self.state();
        let stop = if state.has_lasting_overload() {
            state.explain_overload()
        } else {
            state.explain_crash()
        };
        stop.map_or(Ok(()), Err)
    }

    /// Gives the nodes time to print an error: a crashing program may close its connections before it says why.
    pub(super) fn wait_for_final_output(&self) {
        let has_cluster = self.state().cluster.is_some();
        if has_cluster {
            let _ = self.let_run(FINAL_OUTPUT_TIME);
        }
    }

    /// Advances the fair clock, and notes a crash or too many connections.
    pub(super) fn observe(&self) {
        let mut state = self.state();
        let Some(cluster) = &mut state.cluster else { return };
        cluster.advance_clock();
        if let Some((node, status)) = cluster.find_ended() {
            state.crash.get_or_insert(Crash { node, status: Some(status) });
        }
        state.observe_connections();
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, Instant, Timeout};

    /// Simulates a wait for a busy node that gets `cpu_percent` of a processor. Returns the second in which the wait
    /// is abandoned, or `None` if the timeout expires first.
    fn abandoned_after(timeout_s: u64, cpu_percent: u32) -> Option<u64> {
        let start = Instant::now();
        let fair_start = Duration::from_secs(100);
        let timeout = Timeout::new(Duration::from_secs(timeout_s), fair_start, start);

        let mut real_time = Duration::ZERO;
        loop {
            let fair_now = fair_start + real_time * cpu_percent / 100;
            if fair_now >= timeout.fair_end {
                return None;
            }
            if timeout.is_stalled(fair_now, start + real_time) {
                return Some(real_time.as_secs());
            }
            real_time += Duration::from_secs(1);
        }
    }

    #[test]
    fn an_endless_loop_times_out_even_if_it_gets_only_two_percent_of_a_cpu() {
        assert_eq!(abandoned_after(5, 2), None);
    }

    #[test]
    fn a_wait_is_not_extended_if_the_nodes_never_get_to_run() {
        assert_eq!(abandoned_after(5, 0), Some(70));
    }

    #[test]
    fn a_wait_is_extended_by_at_most_four_minutes() {
        assert_eq!(abandoned_after(30, 2), Some(120 + 240));
    }
}
