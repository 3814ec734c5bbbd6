//! [`BrokenRule`]: the kinds of violations.

use history_checker::Consistency;

/// What a server has done wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenRule {
    /// A node has ended by itself.
    Crash,
    /// The cluster does not serve, although nothing is broken.
    Unavailable,
    /// From some time on, no read finds an acknowledged write.
    LostWrite,
    /// A read returns an older value than a client had written or read before.
    StaleRead,
    /// A read returns a value that nobody has written.
    UnwrittenValue,
    /// A read returns the value of a refused write.
    RefusedWrite,
    /// No order explains the responses for a key, for another reason.
    NotLinearizable,
    /// A payment is both paid and declined.
    ChangedResult,
    /// The balance lacks an acknowledged payment.
    LostPayment,
    /// A repeated payment is charged again.
    ChargedTwice,
    /// A task is delivered during its lease.
    TwoHolders,
    /// A task is delivered that the queue has not accepted.
    NeverPut,
    /// A completed task is delivered.
    DeliveredAfterEnd,
    /// An open task is no longer delivered.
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
    /// Its name in reports and in JSON.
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
