//! [`Retry`]: how failed attempts are retried.
//!
//! ```text
//! retry: attempts u32 | backoff ms u64 | backoff limit ms u64 | jitter percent u8
//! ```

use kernel::{DecodeError, Reader, Rng, Wire, Writer};

use crate::task::TaskId;

/// How failed attempts are retried. An attempt fails when the worker reports a failure, when the lease expires, and
/// when the worker's connection is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retry {
    /// The number of attempts before the task becomes a dead letter; 0 for no limit.
    pub attempts_max: u32,
    /// The backoff after the first failure, in milliseconds. It doubles with each further failure.
    pub backoff_ms: u64,
    /// The maximum backoff, in milliseconds.
    pub backoff_limit_ms: u64,
    /// The maximum jitter, in percent of the backoff. It keeps tasks that failed together from being retried together.
    pub jitter_percent: u8,
}

impl Retry {
    /// Retries at once and without limit, as beanstalkd does.
    pub const UNLIMITED: Self =
        Self { attempts_max: 0, backoff_ms: 0, backoff_limit_ms: 0, jitter_percent: 0 };

    /// True if a task becomes a dead letter after `failures` failures.
    #[must_use]
    pub const fn is_exhausted(&self, failures: u32) -> bool {
        self.attempts_max > 0 && failures >= self.attempts_max
    }

    /// The delay after `failures` failures (at least 1), in milliseconds. The jitter depends only on the task and the
    /// number of failures, so it is the same on every replica.
    #[must_use]
    pub fn next_delay_ms(&self, task: TaskId, failures: u32) -> u64 {
        let doublings = failures.saturating_sub(1).min(63);
        let delay_ms = self.backoff_ms.saturating_mul(1 << doublings).min(self.backoff_limit_ms);
        let jitter_max_ms = u128::from(delay_ms) * u128::from(self.jitter_percent) / 100;
        let jitter_max_ms = u64::try_from(jitter_max_ms).unwrap_or(u64::MAX);
        let seed = task.0.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ u64::from(failures);
        delay_ms.saturating_add(Rng::new(seed).between(0, jitter_max_ms))
    }
}

impl Default for Retry {
    /// Three attempts, with a backoff of 1 s, 2 s and so on up to a minute, and up to 25 % of jitter.
    fn default() -> Self {
        Self { attempts_max: 3, backoff_ms: 1000, backoff_limit_ms: 60_000, jitter_percent: 25 }
    }
}

impl Wire for Retry {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u32(self.attempts_max);
        writer.put_u64(self.backoff_ms);
        writer.put_u64(self.backoff_limit_ms);
        writer.put_u8(self.jitter_percent);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            attempts_max: reader.take_u32()?,
            backoff_ms: reader.take_u64()?,
            backoff_limit_ms: reader.take_u64()?,
            jitter_percent: reader.take_u8()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Retry, TaskId};

    #[test]
    fn delays_double_up_to_their_limit() {
        let retry =
            Retry { attempts_max: 0, backoff_ms: 100, backoff_limit_ms: 350, jitter_percent: 0 };
        assert_eq!([1, 2, 3, 99].map(|n| retry.next_delay_ms(TaskId(1), n)), [100, 200, 350, 350]);
        assert_eq!(Retry::UNLIMITED.next_delay_ms(TaskId(1), 3), 0);
    }

    #[test]
    fn jitter_adds_up_to_its_share_and_differs_from_task_to_task() {
        let retry =
            Retry { attempts_max: 0, backoff_ms: 1000, backoff_limit_ms: 9000, jitter_percent: 25 };
        let delays: [u64; 50] =
            core::array::from_fn(|task| retry.next_delay_ms(TaskId(task as u64), 1));
        assert!(delays.iter().all(|delay_ms| (1000..=1250).contains(delay_ms)));
        assert!(delays.iter().any(|delay_ms| *delay_ms < 1060));
        assert!(delays.iter().any(|delay_ms| *delay_ms > 1190));
        assert_eq!(delays[7], retry.next_delay_ms(TaskId(7), 1));
    }

    #[test]
    fn nothing_overflows() {
        let largest = Retry {
            attempts_max: 1,
            backoff_ms: u64::MAX,
            backoff_limit_ms: u64::MAX,
            jitter_percent: u8::MAX,
        };
        assert_eq!(largest.next_delay_ms(TaskId(u64::MAX), u32::MAX), u64::MAX);
    }
}
