//! The watches on a node of the key/value store: streams of changes, from any revision that is not compacted.
//!
//! ```text
//!                  ┌─ synced: the hub reads each change once ───────┐
//! client ─▶ stream ┤                                                ├─▶ stream ─▶ client
//!                  └─ unsynced: the stream reads until it is synced ┘
//! ```
//! Clients rely on this order: responses to requests come in the order of the requests, and before any event of the
//! watch. Events come once and in the order of revisions, and all events of a revision come in one response, unless the
//! client allows fragments. A progress notification never names a revision that still has events to come, and never
//! moves a watch back before its start.
//!
//! Clients also wait in [`Renewals`] for the renewals of their leases, and in [`Elections`] for locks.

mod change_waiter;
mod client;
mod election;
mod history_page;
mod hub;
mod long_poll;
mod memory_budget;
mod range_index;
mod renewals;
mod stream;

pub use client::{StreamEnd, WatchClient, WatchResponse, WatchSpec};
pub use election::{CandidateKey, CandidateLease, ElectionClient, Elections};
pub use hub::{Change, WatchHub};
pub use long_poll::{LongPoll, PollStep};
pub use memory_budget::Permit;
pub use renewals::{Renewal, RenewalOutcome, Renewals, StalledLeases};
pub use stream::{StreamWork, WatchStream};
