//! Decides where a client's task runs. On an event loop, a request wakes only the log thread. The node sends no
//! heartbeats while the task runs, so only short requests are served there.

use event_loop::Socket;
use queue::protocol::Request;

use super::client::{Client, SMALL_BYTES_MAX};

/// After this many short requests in a row, the task moves to an event loop.
const REQUESTS_BEFORE_LOOP: u64 = 8;

/// The maximum number of tubes, jobs and in-flight requests of a client on a loop. A request may scan all of them.
const LOOP_ITEMS_MAX: usize = 32;

/// The fixed cost of a request in a turn's budget, in addition to the cost of its bytes.
const REQUEST_COST: u64 = 32;

impl Client {
    pub(super) async fn join_loop_if_due(&mut self, socket: &Socket) {
        if self.short_requests >= REQUESTS_BEFORE_LOOP && !event_loop::is_current() {
            self.short_requests = 0;
            socket.enter_event_loop().await;
        }
    }

    /// Continues on tokio's threads until the client has sent only short requests for a while.
    pub(super) async fn leave_loop(&mut self) {
        self.short_requests = 0;
        event_loop::leave().await;
    }

    /// Leaves the event loop if the client has sent or holds too much to be served there.
    pub(super) async fn leave_loop_if_loaded(&mut self) {
        let items = self.watched_tubes.len() + self.reserved_jobs.len() + self.in_flight.len();
        if items > LOOP_ITEMS_MAX || self.decoder.received.len() > SMALL_BYTES_MAX {
            self.leave_loop().await;
        }
    }

    /// Counts a request, which is `None` if it is invalid, and leaves the loop unless it is short.
    pub(super) async fn place_request(&mut self, request: Option<&Request>) {
        if !request.is_some_and(concerns_one_item) {
            return self.leave_loop().await;
        }
        self.short_requests += 1;
        if let Some(budget) = event_loop::budget() {
            budget.count(REQUEST_COST);
        }
        self.leave_loop_if_loaded().await;
    }
}

/// True if a request changes one job, or one tube of the connection.
const fn concerns_one_item(request: &Request) -> bool {
    matches!(
        request,
        Request::Put(_)
            | Request::Reserve { .. }
            | Request::Delete(_)
            | Request::Release { .. }
            | Request::Bury { .. }
            | Request::Touch(_)
            | Request::Use(_)
            | Request::Watch(_)
            | Request::Ignore(_)
    )
}
