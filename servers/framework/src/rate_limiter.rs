//! [`RateLimiter`]: limits the requests per second from one IP address, so that one client cannot use up all resources.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use tokio::time::{Instant, sleep};

/// The burst that is allowed after a pause: one second's worth of requests.
const BURST: Duration = Duration::from_secs(1);

/// The rate limiters of all connected addresses.
#[derive(Debug, Default)]
pub struct RateLimiters(Mutex<BTreeMap<IpAddr, Arc<RateLimiter>>>);

/// The rate limiter of one address, for all its connections.
#[derive(Debug)]
pub struct RateLimiter {
    interval: Duration,
    /// When the next request would arrive if all arrived at an even rate.
    next_at: Mutex<Instant>,
}

impl RateLimiters {
    /// The rate limiter of `address`, which may send `per_second` requests.
    pub fn limiter_of(&self, address: IpAddr, per_second: u32) -> Arc<RateLimiter> {
        let mut limiters = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let limiter =
            limiters.entry(address).or_insert_with(|| Arc::new(RateLimiter::new(per_second, now)));
        let limiter = Arc::clone(limiter);
        // Forgets addresses without connections once they may send a full burst again.
        limiters.retain(|_, limiter| {
            Arc::strong_count(limiter) > 1 || limiter.has_pending_requests(now)
        });
        limiter
    }
}

impl RateLimiter {
    fn new(per_second: u32, now: Instant) -> Self {
        Self { interval: Duration::from_secs(1) / per_second, next_at: Mutex::new(now) }
    }

    /// Counts a request.
    ///
    /// # Errors
    /// How long the client must wait, if the request exceeds the limit.
    pub fn try_acquire(&self) -> Result<(), Duration> {
        self.take_at(Instant::now())
    }

    fn take_at(&self, now: Instant) -> Result<(), Duration> {
        let mut next_at = self.next_at.lock().unwrap_or_else(PoisonError::into_inner);
        let ahead = next_at.saturating_duration_since(now);
        if ahead >= BURST {
            return Err(ahead - BURST + self.interval);
        }
        *next_at = (*next_at).max(now) + self.interval;
        Ok(())
    }

    /// Waits until the limit allows another request, for protocols that have no error for this. True if it had to wait.
    pub async fn wait(&self) -> bool {
        let mut has_waited = false;
        while let Err(wait) = self.try_acquire() {
            has_waited = true;
            sleep(wait).await;
        }
        has_waited
    }

    /// True if more requests have arrived than the even rate allows.
    fn has_pending_requests(&self, now: Instant) -> bool {
        *self.next_at.lock().unwrap_or_else(PoisonError::into_inner) > now
    }
}

#[cfg(test)]
mod tests {
    use std::{net::IpAddr, time::Duration};

    use super::{Instant, RateLimiter, RateLimiters};

    fn accepted(limiter: &RateLimiter, now: Instant) -> usize {
        let attempts = (0..1000).map(|_| limiter.take_at(now));
        attempts.filter(Result::is_ok).count()
    }

    #[test]
    fn a_burst_of_one_second_is_allowed_and_then_a_steady_rate() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let limiter = RateLimiter::new(10, start);
        assert_eq!(accepted(&limiter, start), 10);
        assert_eq!(limiter.take_at(start), Err(Duration::from_millis(100)));
        assert_eq!(accepted(&limiter, at(300)), 3);
        assert_eq!(
            accepted(&limiter, at(60_000)),
            10,
            "after a long pause, only the requests of one second may arrive at once"
        );
    }

    #[test]
    fn an_address_keeps_its_limiter_while_it_is_over_its_rate() {
        let limiters = RateLimiters::default();
        let [one, two] = [1, 2].map(|last| IpAddr::from([10, 0, 0, last]));
        let later = Instant::now() + Duration::from_secs(3600);
        assert_eq!(accepted(&limiters.limiter_of(one, 10), later), 10);
        assert_eq!(accepted(&limiters.limiter_of(two, 10), later), 10);
        assert_eq!(accepted(&limiters.limiter_of(one, 10), later), 0);
    }
}
