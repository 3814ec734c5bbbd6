//! Histories of a work queue, and the rules that they must follow.
//!
//! ```text
//!   workers ─▶ QueueHistory ─▶ spans          the earliest and the latest time of each operation
//!                          └─▶ QueueTimeline  the operations by task and by queue
//!                                ├─▶ lease, attempts, endings     rules about one task
//!                                ├─▶ order                        rules about takes
//!                                └─▶ deduplication                rules about deduplication keys
//!                                      └─▶ RuleViolation
//! ```
//! Each task has a unique name that its producer chose. A delivery has a lease, and a token that counts the deliveries
//! of its task. Times are in the cluster time of the tested system, and appear in some responses. An operation whose
//! response contains no time happened between the latest time that clients saw before its invocation and the earliest
//! time that they saw after its response. Only behaviour that cannot be explained counts as a violation. [`Rule`] lists
//! the rules.

mod attempts;
mod checker;
mod deduplication;
mod endings;
mod lease;
mod operations;
mod order;
mod rule;
mod spans;
mod timeline;

pub use checker::{Guarantees, check_deliveries, check_queue};
pub use operations::{ConnectionId, Delivery, QueueInput, QueueOutput, Retry, TakenTask, Task};
pub use rule::{Rule, RuleViolation};

pub use crate::operation::OpEnd;
use crate::operation::{self, OperationHistory};

/// An event of a client of a work queue.
pub type Event = operation::Event<QueueInput>;

/// One operation on a work queue.
pub type Operation = operation::Operation<QueueInput>;

/// The operations on a work queue, in order.
pub type QueueHistory = OperationHistory<QueueInput>;
