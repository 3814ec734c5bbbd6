//! [`BrokenRule`]: the kinds of violations.

use history_checker::Consistency;

/// What a server has done wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenRule {
    /// A node exited on its own.
    Crash,
    /// The cluster does not serve requests, although no fault is active.
    Unavailable,
    /// After some point, no read returns a write that was acknowledged.
    LostWrite,
    /// A read returns an older value than a client had written or read before.
    StaleRead,
    /// A read returns a value that nobody has written.
    UnwrittenValue,
    /// A read returns the value of a refused write.
    RefusedWrite,
    /// A key's history is not linearizable, and no more specific rule applies.
    NotLinearizable,
    /// A payment is both paid and declined.
    ChangedResult,
    /// An acknowledged payment is missing from the balance.
    LostPayment,
    /// A retried payment is charged again.
    ChargedTwice,
    /// A task is delivered again while a worker still holds its lease.
    TwoHolders,
    /// A task is delivered that the queue has not accepted.
    NeverPut,
    /// A completed task is delivered.
    DeliveredAfterEnd,
    /// A task that was not completed is no longer delivered.
    LostTask,
    /// A reader gets a message that the room has not accepted.
    NeverPosted,
    /// One message has two numbers.
    TwoNumbers,
    /// Two messages have the same number.
    DuplicateNumber,
    /// The numbers that a reader gets are not consecutive.
    Gap,
    /// An acknowledged message is gone.
    LostMessage,
    /// The responses violate this model, which is weaker than linearizability.
    Model(Consistency),
}

impl BrokenRule {
    /// The rule's name in reports and in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Crash => "crash",
            Self::Unavailable => "unavailable",
            Self::LostWrite => "lost-write",
            Self::StaleRead => "stale-read",
            Self::UnwrittenValue => "unwritten-value",
            Self::RefusedWrite => "refused-write",
            Self::NotLinearizable => "not-linearizable",
            Self::ChangedResult => "changed-result",
            Self::LostPayment => "lost-payment",
            Self::ChargedTwice => "charged-twice",
            Self::TwoHolders => "two-holders",
            Self::NeverPut => "never-put",
            Self::DeliveredAfterEnd => "delivered-after-end",
            Self::LostTask => "lost-task",
            Self::NeverPosted => "never-posted",
            Self::TwoNumbers => "two-numbers",
            Self::DuplicateNumber => "duplicate-number",
            Self::Gap => "gap",
            Self::LostMessage => "lost-message",
            Self::Model(model) => model.name(),
        }
    }
}
