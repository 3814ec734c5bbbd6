//! [`BusyPoll`]: while events follow each other closely, the consensus thread polls for a moment before it sleeps.
//!
//! Waking a sleeping thread takes longer than serving a read, especially in a virtual machine. Busy polling costs CPU
//! time instead. So polling begins only after several short waits, yields to all other threads, and pauses when another
//! thread has kept the CPU. An idle node never polls.

use std::{io, thread, time::Duration};

use kernel::Instant;
use mio::{Events, Poll};

use crate::clock::Clock;

/// How long the thread polls: a round trip to a near client, or a flush of a fast disk.
const POLL_TIME: Duration = Duration::from_micros(300);

/// After this many consecutive waits that were shorter than `POLL_TIME`, the next wait is probably short too.
const SHORT_WAITS_MIN: u32 = 8;

/// If polling takes this long, other threads need the CPU. Polling then does harm, because a thread that has yielded
/// gets the CPU back later than a thread that is woken from sleep.
const CONTENDED_TIME: Duration = Duration::from_millis(2);

/// How long polling is suspended after contention is detected.
const PAUSE: Duration = Duration::from_secs(1);

/// Decides from the last waits whether polling is worthwhile.
#[derive(Debug, Default)]
pub(crate) struct BusyPoll {
    short_waits: u32,
    paused_until: Instant,
}

impl BusyPoll {
    /// Waits for events like [`Poll::poll`].
    pub(crate) fn wait(
        &mut self,
        poll: &mut Poll,
        events: &mut Events,
        timeout: Option<Duration>,
        clock: Clock,
    ) -> io::Result<()> {
        if timeout == Some(Duration::ZERO) {
            return poll.poll(events, timeout);
        }
        let start = clock.now();
        events.clear();
        if self.should_poll(start) {
            while clock.now().since(start) < POLL_TIME {
                poll.poll(events, Some(Duration::ZERO))?;
                if !events.is_empty() {
                    break;
                }
                thread::yield_now();
            }
            self.record_polling(start, clock.now());
        }
        if events.is_empty() {
            let elapsed = clock.now().since(start);
            poll.poll(events, timeout.map(|timeout| timeout.saturating_sub(elapsed)))?;
        }
        self.record_wait(clock.now().since(start));
        Ok(())
    }

    fn should_poll(&self, now: Instant) -> bool {
        self.short_waits >= SHORT_WAITS_MIN && self.paused_until <= now
    }

    fn record_polling(&mut self, start: Instant, end: Instant) {
        if end.since(start) >= CONTENDED_TIME {
            self.paused_until = end.after(PAUSE);
        }
    }

    fn record_wait(&mut self, time: Duration) {
        self.short_waits = if time <= POLL_TIME { self.short_waits.saturating_add(1) } else { 0 };
    }
}

#[cfg(test)]
mod tests {
    use kernel::Instant;

    use super::{BusyPoll, CONTENDED_TIME, PAUSE, POLL_TIME, SHORT_WAITS_MIN};

    const START: Instant = Instant(0);

    fn after_short_waits(count: u32) -> BusyPoll {
        let mut busy_poll = BusyPoll::default();
        (0..count).for_each(|_| busy_poll.record_wait(POLL_TIME / 2));
        busy_poll
    }

    #[test]
    fn the_thread_polls_only_while_waits_are_short() {
        assert!(!after_short_waits(SHORT_WAITS_MIN - 1).should_poll(START));
        let mut busy_poll = after_short_waits(SHORT_WAITS_MIN);
        assert!(busy_poll.should_poll(START));
        busy_poll.record_wait(POLL_TIME * 2);
        assert!(!busy_poll.should_poll(START));
    }

    #[test]
    fn polling_pauses_while_other_threads_need_the_processor() {
        let mut busy_poll = after_short_waits(SHORT_WAITS_MIN);
        let end = START.after(CONTENDED_TIME);
        busy_poll.record_polling(START, START.after(POLL_TIME));
        assert!(busy_poll.should_poll(end));
        busy_poll.record_polling(START, end);
        assert!(!busy_poll.should_poll(end.after(PAUSE / 2)));
        assert!(busy_poll.should_poll(end.after(PAUSE)));
    }
}
