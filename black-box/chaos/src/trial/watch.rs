//! [`ViolationWatch`]: checks the history while a scenario runs, so that it ends soon after a definite violation.
//!
//! The scenario does not stop at once. It ends its faults and reads everything back, because only that tells a lost
//! write from a stale read.

use std::time::{Duration, Instant};

use super::{Step, Stop};
use crate::Violation;

const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The pause between checks is at least this many times as long as the last check took.
const PAUSE_FACTOR: u32 = 20;
/// How long the faults stay after a violation was found, so that a takeover that is under way is still recorded.
const FAULTS_END_AFTER: Duration = Duration::from_secs(1);
/// The limits on the time that the cluster then gets to recover. Within them, it gets as long as the trial has run.
const RECOVERY_MIN: Duration = Duration::from_secs(10);
const RECOVERY_MAX: Duration = Duration::from_secs(30);

struct Finding {
    violation: Violation,
    found_at: Instant,
    /// When to stop waiting for the cluster to recover. `None` once a review has begun.
    gives_up_at: Option<Instant>,
}

pub(super) struct ViolationWatch {
    began: Instant,
    next_check: Instant,
    finding: Option<Finding>,
}

impl ViolationWatch {
    pub(super) const fn new(began: Instant) -> Self {
        Self { began, next_check: began, finding: None }
    }

    pub(super) fn is_check_due(&self, now: Instant) -> bool {
        self.finding.is_none() && now >= self.next_check
    }

    /// Takes the result of a check that began at `check_began`. Only a violation is definite; more requests may change
    /// any other result.
    pub(super) fn record(&mut self, check_began: Instant, checked: Step) {
        let now = Instant::now();
        self.next_check = now + INTERVAL_MIN.max(PAUSE_FACTOR * (now - check_began));
        if let Err(Stop::Violated(violation)) = checked {
            let gives_up_at = now + (now - self.began).clamp(RECOVERY_MIN, RECOVERY_MAX);
            self.finding =
                Some(Finding { violation, found_at: now, gives_up_at: Some(gives_up_at) });
        }
    }

    pub(super) fn violation(&self) -> Option<&Violation> {
        self.finding.as_ref().map(|finding| &finding.violation)
    }

    /// True if the scenario should no longer wait for anything but the cluster's recovery.
    pub(super) fn should_end_faults(&self) -> bool {
        self.finding.as_ref().is_some_and(|finding| finding.found_at.elapsed() >= FAULTS_END_AFTER)
    }

    /// Ends the trial if the cluster has had its time to recover after a violation.
    pub(super) fn require_time_left(&self, now: Instant) -> Step {
        match &self.finding {
            Some(Finding { violation, gives_up_at: Some(end), .. }) if now >= *end => {
                Err(Stop::Violated(violation.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Grants the time for another recovery, because the cluster has just shown that it can recover.
    pub(super) fn note_recovery(&mut self) {
        if let Some(Finding { gives_up_at: Some(end), .. }) = &mut self.finding {
            *end = Instant::now() + RECOVERY_MAX;
        }
    }

    /// Lets a review finish, however many keys it has to read.
    pub(super) const fn allow_review(&mut self) {
        if let Some(finding) = &mut self.finding {
            finding.gives_up_at = None;
        }
    }
}
