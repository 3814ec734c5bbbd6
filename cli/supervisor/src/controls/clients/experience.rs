//! What one client has experienced: the result of each request, and for how long it was interrupted.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use api::controls;

/// How many of the last requests are kept.
const REQUESTS_MAX: usize = 60;
/// How many of the last interruptions are kept.
const INTERRUPTIONS_MAX: usize = 5;
/// A wait for a response that is longer than this counts as an interruption.
const DELAY_MAX: Duration = Duration::from_millis(300);

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// There is no response yet.
    Waiting,
    Done,
    /// It has not taken effect, for this reason.
    Refused(String),
    /// It may have taken effect.
    Unknown(String),
}

#[derive(Debug)]
struct SentRequest {
    number: u64,
    name: &'static str,
    sent_at: Instant,
    outcome: Outcome,
    lasted: Duration,
}

/// The time from the first failed or delayed request to the next successful request.
#[derive(Debug)]
struct Interruption {
    started_ms: u64,
    started_at: Instant,
    lasted: Option<Duration>,
}

/// The last requests of one client.
#[derive(Debug, Default)]
pub(super) struct Experience {
    requests: VecDeque<SentRequest>,
    count: u64,
    interruptions: VecDeque<Interruption>,
}

impl Experience {
    /// Records that a request was sent.
    pub(super) fn send(&mut self, name: &'static str) {
        if self.requests.len() == REQUESTS_MAX {
            self.requests.pop_front();
        }
        self.count += 1;
        self.requests.push_back(SentRequest {
            number: self.count,
            name,
            sent_at: Instant::now(),
            outcome: Outcome::Waiting,
            lasted: Duration::ZERO,
        });
    }

    /// Records the outcome of the last request.
    pub(super) fn complete(&mut self, outcome: Outcome) {
        self.note_interruption(Instant::now());
        let Some(request) = self.requests.back_mut() else {
            return;
        };
        request.lasted = request.sent_at.elapsed();
        request.outcome = outcome;
        let is_done = request.outcome == Outcome::Done;
        let sent_at = request.sent_at;
        match self.interruptions.back_mut().filter(|last| last.lasted.is_none()) {
            Some(interruption) if is_done => {
                interruption.lasted = Some(interruption.started_at.elapsed());
            }
            None if !is_done => self.interrupt(sent_at),
            _ => {}
        }
    }

    /// Begins an interruption if the last request has been waiting for too long.
    fn note_interruption(&mut self, now: Instant) {
        let waiting = self.requests.back().filter(|request| request.outcome == Outcome::Waiting);
        let waiting = waiting.filter(|request| now.duration_since(request.sent_at) > DELAY_MAX);
        let is_interrupted = self.interruptions.back().is_some_and(|last| last.lasted.is_none());
        if let Some(sent_at) = waiting.map(|request| request.sent_at)
            && !is_interrupted
        {
            self.interrupt(sent_at);
        }
    }

    fn interrupt(&mut self, started_at: Instant) {
        if self.interruptions.len() == INTERRUPTIONS_MAX {
            self.interruptions.pop_front();
        }
        let started_ms = host_io::wall_ms().saturating_sub(millis(started_at.elapsed()));
        self.interruptions.push_back(Interruption { started_ms, started_at, lasted: None });
    }

    pub(super) fn report(&mut self) -> controls::Experience {
        self.note_interruption(Instant::now());
        let requests = self.requests.iter().map(|request| {
            let (state, reason) = match &request.outcome {
                Outcome::Waiting => ("waiting", None),
                Outcome::Done => ("done", None),
                Outcome::Refused(reason) => ("refused", Some(reason)),
                Outcome::Unknown(reason) => ("unknown", Some(reason)),
            };
            let lasted = match request.outcome {
                Outcome::Waiting => request.sent_at.elapsed(),
                _ => request.lasted,
            };
            controls::SentRequest {
                number: request.number,
                request: request.name.into(),
                state: state.into(),
                reason: reason.cloned(),
                lasted_ms: millis(lasted),
            }
        });
        let interruptions = self.interruptions.iter().map(|interruption| controls::Interruption {
            started_at_ms: interruption.started_ms,
            lasted_ms: millis(
                interruption.lasted.unwrap_or_else(|| interruption.started_at.elapsed()),
            ),
            is_over: interruption.lasted.is_some(),
        });
        controls::Experience {
            requests: requests.collect(),
            interruptions: interruptions.collect(),
        }
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::{
        thread::sleep,
        time::{Duration, Instant},
    };

    use harness::wait_until;

    use super::{DELAY_MAX, Experience, Outcome};

    #[test]
    fn an_interruption_lasts_from_the_first_failure_to_the_next_success() {
        let mut experience = Experience::default();
        let refused = || Outcome::Refused("no leader".to_owned());
        for outcome in [Outcome::Done, refused(), refused()] {
            experience.send("write");
            experience.complete(outcome);
            // Sleep: the time between the requests is an input of the test.
            sleep(Duration::from_millis(5));
        }
        let state = experience.report();
        assert_eq!(state.interruptions.len(), 1, "{state:?}");
        assert!(!state.interruptions[0].is_over);
        experience.send("read");
        experience.complete(Outcome::Done);
        let state = experience.report();
        assert!(state.interruptions[0].is_over);
        assert!(state.interruptions[0].lasted_ms >= 10, "{state:?}");
        assert_eq!(state.requests[2].reason.as_deref(), Some("no leader"));
    }

    #[test]
    fn a_long_wait_counts_as_an_interruption() {
        let mut experience = Experience::default();
        let start = Instant::now();
        experience.send("write");
        wait_until("it is interrupted", || !experience.report().interruptions.is_empty());
        assert!(start.elapsed() >= DELAY_MAX);
        assert!(!experience.report().interruptions[0].is_over);
        experience.complete(Outcome::Done);
        assert!(experience.report().interruptions[0].is_over);
    }
}
