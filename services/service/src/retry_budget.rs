//! [`RetryBudget`]: the retry policy of all services and servers.
//!
//! A request is retried only if it was certainly not executed, or if it is idempotent. It is not retried after its time
//! limit, or after its client has disconnected: a client that gives up retries on another connection, and both requests
//! would take effect.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use kernel::Refusal;
use replica::RequestError;

use crate::{Clock, RequestFailure};

/// The pause before a refused request is tried again.
pub const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// Exponential backoff: the pause for a busy node doubles from the first value up to the second.
const BUSY_PAUSE_MIN: Duration = Duration::from_millis(5);
const BUSY_PAUSE_MAX: Duration = Duration::from_millis(160);

/// The node times out a request itself, and then reports the outcome. So the caller waits slightly beyond the time
/// limit for that response.
const GRACE: Duration = Duration::from_millis(250);

/// The errors after which a request is retried. Each variant includes the preceding variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum RetryOn {
    LeadershipChange,
    TemporaryRefusal,
    UnknownOutcome,
}

/// An error with which an attempt can end.
pub trait AttemptError: From<RequestError> {
    /// The underlying `RequestError`, if the error came from the node.
    fn request_error(&self) -> Option<&RequestError>;

    /// True if the attempt may have taken effect.
    fn is_unknown(&self) -> bool {
        self.request_error() == Some(&RequestError::Unknown)
    }

    /// True if the attempt was refused because its idempotency key could not be stored.
    fn is_key_refused(&self) -> bool {
        self.request_error() == Some(&RequestError::Refused(Refusal::TooManySessions))
    }
}

impl AttemptError for RequestError {
    fn request_error(&self) -> Option<&RequestError> {
        Some(self)
    }
}

impl AttemptError for RequestFailure {
    fn request_error(&self) -> Option<&RequestError> {
        match self {
            Self::Request(error) => Some(error),
            Self::Fatal(_) => None,
        }
    }
}

/// After which errors a request is retried, for how long, and for which client.
#[derive(Clone, Debug)]
pub struct RetryBudget {
    retry_on: RetryOn,
    /// When the request arrived; by default at its first attempt.
    started_at: Option<Instant>,
    time_limit: Duration,
    /// For how long the request backs off from a busy node. `time_limit` begins again after each such pause.
    backoff_limit: Duration,
    /// Becomes true when the client disconnects; `None` for requests without a client.
    has_disconnected: Option<Arc<AtomicBool>>,
}

/// Retries for this long while the node is busy or has no leader.
impl From<Duration> for RetryBudget {
    fn from(time_limit: Duration) -> Self {
        Self {
            retry_on: RetryOn::TemporaryRefusal,
            started_at: None,
            time_limit,
            backoff_limit: Duration::ZERO,
            has_disconnected: None,
        }
    }
}

impl RetryBudget {
    /// Retries only during a leader change. This suits clients that fail over to another node on any other refusal.
    pub const LEADERSHIP_CHANGE: Self = Self {
        retry_on: RetryOn::LeadershipChange,
        started_at: None,
        time_limit: Duration::from_millis(1500),
        backoff_limit: Duration::ZERO,
        has_disconnected: None,
    };

    /// The budget of a request that arrived at `started_at`, from a client that may disconnect.
    #[must_use]
    pub fn of_client(
        started_at: Instant,
        time_limit: Duration,
        has_disconnected: Arc<AtomicBool>,
    ) -> Self {
        Self {
            started_at: Some(started_at),
            has_disconnected: Some(has_disconnected),
            ..time_limit.into()
        }
    }

    /// The budget of a request that arrives now, from a client whose disconnection is not noticed.
    #[must_use]
    pub fn of_request(time_limit: Duration) -> Self {
        Self { has_disconnected: Some(Arc::default()), ..time_limit.into() }
    }

    /// Also retries after an unknown outcome if the request is idempotent, for example because it has a session.
    #[must_use]
    pub fn idempotent(self, is_idempotent: bool) -> Self {
        if is_idempotent { Self { retry_on: RetryOn::UnknownOutcome, ..self } } else { self }
    }

    /// Also waits while the node's queues are full, for up to `backoff_limit` and with growing pauses.
    #[must_use]
    pub fn with_backoff(self, backoff_limit: Duration) -> Self {
        Self { backoff_limit, ..self }
    }

    /// A fresh copy of the budget, for the next step of a request.
    #[must_use]
    pub fn restarted(&self) -> Self {
        Self { started_at: None, ..self.clone() }
    }

    /// When the last attempt may begin.
    #[must_use]
    pub fn deadline(&self, clock: &dyn Clock) -> Instant {
        self.started_at.unwrap_or_else(|| clock.now()) + self.time_limit
    }

    /// True if this error is retried while time remains.
    pub fn covers(&self, error: &impl AttemptError) -> bool {
        use Refusal::{Busy, LeadershipLost, NoLeader, Transferring};
        let needed = match error.request_error() {
            Some(RequestError::Refused(LeadershipLost | Transferring)) => RetryOn::LeadershipChange,
            Some(RequestError::Refused(NoLeader | Busy)) => RetryOn::TemporaryRefusal,
            Some(RequestError::Unknown) => RetryOn::UnknownOutcome,
            _ => return false,
        };
        needed <= self.retry_on
    }

    /// Makes attempts until one succeeds, one fails for good, or the budget is used up.
    ///
    /// # Errors
    /// The last error. If the outcome of any attempt is unknown, so is that of the request: a later refusal says
    /// nothing about the earlier attempt.
    pub async fn run<T, E: AttemptError, F: Future<Output = Result<T, E>>>(
        &self,
        clock: &dyn Clock,
        attempt: impl Fn() -> F,
    ) -> Result<T, E> {
        let started_at = self.started_at.unwrap_or_else(|| clock.now());
        let mut deadline = started_at + self.time_limit;
        let mut busy_pause = BUSY_PAUSE_MIN;
        let mut is_uncertain = false;
        loop {
            let result = match self.has_disconnected {
                Some(_) => clock.timeout_at(deadline + GRACE, attempt()).await,
                // The node times out the request itself.
                None => Some(attempt().await),
            };
            let error = match result.ok_or(RequestError::Unknown)? {
                Ok(response) => return Ok(response),
                Err(error) => error,
            };
            is_uncertain |= error.is_unknown();
            let has_disconnected =
                self.has_disconnected.as_ref().is_some_and(|flag| flag.load(Ordering::Relaxed));
            let now = clock.now();
            let mut pause = RETRY_PAUSE;
            let backs_off = error.request_error() == Some(&RequestError::Refused(Refusal::Busy))
                && now + busy_pause < started_at + self.backoff_limit;
            if has_disconnected || !(backs_off || self.covers(&error) && now < deadline) {
                return Err(if is_uncertain { RequestError::Unknown.into() } else { error });
            }
            if backs_off {
                pause = busy_pause;
                busy_pause = (2 * busy_pause).min(BUSY_PAUSE_MAX);
                deadline = now + pause + self.time_limit;
            }
            clock.sleep_until(now + pause).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{
        cell::Cell,
        future::ready,
        sync::{Arc, Mutex},
        time::{Duration, Instant},
    };

    use kernel::Refusal::{Busy, DiskFull, LeadershipLost, NoLeader, Transferring};
    use replica::RequestError::{self, Refused, Unknown};

    use super::{Clock, RetryBudget};
    use crate::BoxFuture;

    /// A clock that jumps to the end of each pause.
    struct JumpingClock(Arc<Mutex<Instant>>);

    impl Clock for JumpingClock {
        fn now(&self) -> Instant {
            *self.0.lock().unwrap()
        }

        // Sleep: this clock is virtual.
        fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
            let now = Arc::clone(&self.0);
            Box::pin(async move { *now.lock().unwrap() = deadline })
        }
    }

    /// The number of attempts and the result of a request whose first attempts end with these errors.
    async fn run(
        budget: &RetryBudget,
        errors: &[RequestError],
    ) -> (usize, Result<(), RequestError>) {
        let attempts = Cell::new(0);
        let attempt =
            || ready(errors.get(attempts.replace(attempts.get() + 1)).cloned().map_or(Ok(()), Err));
        let result = budget.run(&JumpingClock(Arc::new(Instant::now().into())), attempt).await;
        (attempts.get(), result)
    }

    #[tokio::test]
    async fn a_request_is_retried_during_a_leader_change_but_not_forever() {
        let budget = RetryBudget::LEADERSHIP_CHANGE;
        assert_eq!(
            run(&budget, &[Refused(LeadershipLost), Refused(Transferring)]).await,
            (3, Ok(()))
        );
        assert_eq!(run(&budget, &[Refused(NoLeader)]).await, (1, Err(Refused(NoLeader))));
        assert_eq!(
            run(&budget, &vec![Refused(Transferring); 1000]).await,
            (76, Err(Refused(Transferring)))
        );
    }

    #[tokio::test]
    async fn a_request_backs_off_from_a_busy_node_until_its_limit() {
        let budget = RetryBudget::LEADERSHIP_CHANGE;
        let errors = vec![Refused(Busy); 100];
        assert_eq!(run(&budget, &errors).await.0, 1);
        // The pauses are 5, 10, 20, 40 and 80 ms, and then five of 160 ms.
        assert_eq!(run(&budget.with_backoff(Duration::from_secs(1)), &errors).await.0, 11);
    }

    #[tokio::test]
    async fn an_unknown_outcome_is_not_hidden_by_a_later_refusal() {
        let budget = RetryBudget::from(Duration::from_secs(1));
        assert_eq!(run(&budget, &[Unknown]).await, (1, Err(Unknown)));
        let budget = budget.idempotent(true);
        assert_eq!(run(&budget, &[Unknown, Refused(NoLeader)]).await, (3, Ok(())));
        assert_eq!(run(&budget, &[Unknown, Refused(DiskFull)]).await, (2, Err(Unknown)));
        assert_eq!(
            run(&budget, &[Refused(NoLeader), Refused(DiskFull)]).await,
            (2, Err(Refused(DiskFull)))
        );
    }

    #[tokio::test]
    async fn nothing_is_retried_for_a_client_that_has_disconnected() {
        let budget = RetryBudget::of_client(
            Instant::now(),
            Duration::from_secs(3600),
            Arc::new(true.into()),
        );
        assert_eq!(run(&budget, &[Refused(NoLeader)]).await, (1, Err(Refused(NoLeader))));
    }
}
