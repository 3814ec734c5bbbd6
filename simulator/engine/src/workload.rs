//! [`Workload`]: which operations clients call, their history, and whether it satisfies the guarantees of the system.
//!
//! ```text
//!   Workload ─▶ Call ─▶ SimulatedSystem ─▶ node
//!                │ invocation               │
//!             history ◀── end ◀── Response ◀┘
//!                └─▶ HistoryVerdict
//! ```
//! `clients.rs` decides which node a client calls, how often it retries, and under which session.

use alloc::{string::String, vec::Vec};
use core::fmt::{Debug, Display};

use history_checker::{HistoryError, Process};
use kernel::{ClusterTime, NodeId, Rng};

use crate::{settings::ClientSettings, violation::Violation};

/// The operations that clients call on a system, and their history.
pub trait Workload {
    /// An operation with its arguments.
    type Call: Debug;
    /// The response to an operation.
    type Response: Display;
    /// A call that must succeed before a run can end.
    type FinalCall: Clone + Debug;
    /// The history of all operations.
    type History: Clone + Debug;

    /// Draws the next operation of a client.
    fn draw_call(&mut self, client: usize, settings: &ClientSettings, rng: &mut Rng) -> Self::Call;

    /// The operation for a scripted action.
    fn call_for_action(
        &mut self,
        client: usize,
        _action: ClientAction,
        settings: &ClientSettings,
        rng: &mut Rng,
    ) -> Self::Call {
        self.draw_call(client, settings, rng)
    }

    /// The calls that each of `members` must execute. The last one is made first.
    fn final_calls(&self, members: &[NodeId], phase: FinalPhase) -> Vec<(NodeId, Self::FinalCall)>;

    /// The operation that makes a final call.
    fn call_for_final(
        &mut self,
        client: usize,
        final_call: &Self::FinalCall,
        rng: &mut Rng,
    ) -> Self::Call;

    /// Further calls on the same node, depending on the response to a final call.
    fn follow_up(
        &self,
        _final_call: &Self::FinalCall,
        _response: &Self::Response,
    ) -> Vec<Self::FinalCall> {
        Vec::new()
    }

    /// True if the operation changes nothing, so that it can always be retried.
    fn is_read(call: &Self::Call) -> bool;

    /// True if the operation can be retried in a session. Sessions store only short responses.
    fn fits_session(call: &Self::Call) -> bool {
        !Self::is_read(call)
    }

    /// The category of an operation in the counters.
    fn category_of(call: &Self::Call, response: &Self::Response) -> CallCategory;

    /// Records the invocation of an operation.
    ///
    /// # Errors
    /// If the event cannot follow the ones before it.
    fn record_invocation(
        &mut self,
        invoker: Invoker,
        call: &Self::Call,
    ) -> Result<(), HistoryError>;

    /// Records the end of an operation.
    ///
    /// # Errors
    /// If the event cannot follow the ones before it.
    fn record_end(
        &mut self,
        invoker: Invoker,
        call: &Self::Call,
        ended: CallResult<Self::Response>,
    ) -> Result<(), HistoryError>;

    /// The history so far.
    fn history(&self) -> &Self::History;

    /// The number of events in the history.
    fn event_count(&self) -> u64;

    /// Checks whether the history satisfies the guarantees of the system. `terms` are the cluster times at which terms
    /// began. `is_drained` is true if all final calls were made.
    fn check_history(&self, terms: &[ClusterTime], is_drained: bool) -> HistoryVerdict;

    /// Workload-specific counters, in addition to the counters that all systems share.
    fn tally(&self) -> Tally {
        Tally::new()
    }

    /// Describes an operation as human-readable text.
    fn describe_call(&self, call: &Self::Call) -> String;
}

/// Something that a scripted action makes a client do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAction {
    /// Write a value.
    Write,
    /// Read a value, or take a task from a queue.
    Read,
    /// Read the tables of one node as they are, which may be stale.
    ReadLocal,
    /// Complete a task. Only queue clients support this action.
    Complete,
}

impl ClientAction {
    /// All actions.
    pub const ALL: [Self; 4] = [Self::Write, Self::Read, Self::ReadLocal, Self::Complete];

    /// Its name in a scenario.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Write => "write",
            Self::Read => "read",
            Self::ReadLocal => "stale-read",
            Self::Complete => "complete",
        }
    }

    /// Finds an action by its name, or by the alias that earlier versions wrote in links.
    pub(crate) fn named(name: &str) -> Option<Self> {
        let alias = (name == "glance").then_some(Self::ReadLocal);
        alias.or_else(|| Self::ALL.into_iter().find(|action| action.name() == name))
    }
}

/// What the final calls are for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FinalPhase {
    /// The cluster must serve clients: all members or, in a trial, a majority.
    Service,
    /// There are no new operations, and all remaining work must be completed.
    Drain,
}

/// Counters by name.
pub type Tally = Vec<(&'static str, u64)>;

/// Which client calls an operation, and when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Invoker {
    /// The client, from 0.
    pub client: usize,
    /// The client's process in the history. An unknown outcome ends a process, and the client continues as a new
    /// process.
    pub process: Process,
    /// The virtual time in nanoseconds.
    pub now_ns: u64,
}

/// How an operation ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallResult<Response> {
    /// It got a response.
    Answered(Response),
    /// It had no effect and never will.
    Refused,
    /// Its outcome is unknown.
    Unknown,
}

/// The category of an operation in the counters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallCategory {
    /// A read.
    Read,
    /// A write.
    Written,
    /// A write that was not done, because a value was not the expected one.
    Mismatch,
}

/// The verdict on a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryVerdict {
    /// The history satisfies the guarantees.
    Valid,
    /// The check reached a limit.
    Undecided,
    /// The history violates a guarantee.
    Violated {
        /// The violation, with its evidence.
        violation: Violation,
        /// When the violation became visible, in nanoseconds of virtual time, if that is known.
        at_ns: Option<u64>,
    },
}
