//! [`Turn`]: one pass of the consensus thread's loop, from one poll to the next. The node sends no heartbeats and reads
//! no messages meanwhile, so all work for clients shares one [`Budget`]:
//!
//! ```text
//!   work                                  what exceeds the budget
//!   reading and answering clients         waits for the next turn; long reads and replies go to another thread
//!   passing requests to the node          waits for the next turn
//!   applying entries                      goes to the applier's thread
//! ```

use std::time::Duration;

use kernel::{
    Budget, Instant, Node, Ticket,
    tables::{COPIED_BYTES_PER_UNIT, TURN_WORK_MAX},
};

use crate::{clock::Clock, metrics::Metrics};

/// A budget also ends after this time, because rows that come from the disk cost much more than others.
const TURN_TIME_MAX: Duration = Duration::from_millis(10);

/// Requests get this much work in each turn even if the budget is exhausted, because no other thread can pass them to
/// the node.
const REQUESTS_WORK_MAX: u64 = TURN_WORK_MAX / 4;

/// The cost of a request besides its bytes.
const REQUEST_COST: u64 = 4;

/// A turn of the consensus thread.
#[derive(Debug)]
pub(crate) struct Turn {
    pub(crate) start: Instant,
    pub(crate) budget: Budget,
}

impl Turn {
    pub(crate) fn begin(clock: Clock) -> Self {
        let start = std::time::Instant::now();
        let budget = Budget::with_deadline(TURN_WORK_MAX, move || start.elapsed() >= TURN_TIME_MAX);
        Self { start: clock.now(), budget }
    }

    /// Charges the budget for as many leading requests as fit into this turn, and returns their number. At least one
    /// request is admitted, if there are any.
    pub(crate) fn admit<N: Node>(&self, requests: &[(Ticket, N::Request)]) -> usize {
        let mut count = 0;
        let mut work = 0;
        while let Some((_, request)) = requests.get(count)
            && work < REQUESTS_WORK_MAX
        {
            work += REQUEST_COST + N::request_bytes(request) / COPIED_BYTES_PER_UNIT as u64;
            count += 1;
        }
        self.budget.count(work);
        count
    }

    pub(crate) fn end(self, clock: Clock, metrics: &Metrics) {
        metrics.record_turn(clock.now().since(self.start), self.budget.used());
    }
}
