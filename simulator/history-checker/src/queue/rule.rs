//! The rules of a work queue ([`Rule`]), and [`RuleViolation`].

use alloc::{string::String, vec::Vec};
use core::fmt;

/// Something that a work queue must not do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// Deliver a task before anybody had tried to put it.
    NeverPut,
    /// Use the token of a delivery twice, or give a later delivery an earlier time.
    TokenReused,
    /// Deliver a task while another client held it: before that client's lease ended, and before that client sent any
    /// request that ends the lease.
    TwoHolders,
    /// Accept a request for a delivery that had ended, or after a later delivery of the task.
    StaleAccepted,
    /// Accept a request for a delivery whose lease had run out.
    LateAccepted,
    /// Deliver a task after it was completed or deleted.
    DeliveredAfterEnd,
    /// Deliver a task more often than its retry settings allow, or announce an attempt beyond that limit.
    TooManyAttempts,
    /// Make a task a dead letter before its attempts are used up.
    BuriedEarly,
    /// Count an attempt as failed that did not fail, or miss a failed attempt.
    FailuresMiscounted,
    /// Let a task wait for its next attempt shorter or longer than its retry settings say.
    WrongBackoff,
    /// Deliver a task before its delay has passed.
    DeliveredEarly,
    /// Deliver a task after its time to live.
    DeliveredExpired,
    /// Deliver a task while another task that precedes it by priority and age was ready.
    OutOfOrder,
    /// Deliver fewer tasks than requested while another one was ready.
    TookTooFew,
    /// Deliver a task of a paused queue.
    PauseIgnored,
    /// Accept a second task while the first one still blocks its deduplication key.
    KeyNotBlocked,
    /// Report a task with a different deduplication key as the duplicate.
    WrongDuplicate,
    /// Forget a dead letter that was neither kicked nor deleted.
    DeadLetterLost,
    /// Lose a task: at the end of a drained run, an accepted task was never delivered.
    Lost,
    /// Forget a task: at the end of a drained run, an accepted task is neither completed nor a dead letter.
    Unfinished,
}

impl Rule {
    /// All rules.
    pub const ALL: [Self; 20] = [
        Self::NeverPut,
        Self::TokenReused,
        Self::TwoHolders,
        Self::StaleAccepted,
        Self::LateAccepted,
        Self::DeliveredAfterEnd,
        Self::TooManyAttempts,
        Self::BuriedEarly,
        Self::FailuresMiscounted,
        Self::WrongBackoff,
        Self::DeliveredEarly,
        Self::DeliveredExpired,
        Self::OutOfOrder,
        Self::TookTooFew,
        Self::PauseIgnored,
        Self::KeyNotBlocked,
        Self::WrongDuplicate,
        Self::DeadLetterLost,
        Self::Lost,
        Self::Unfinished,
    ];
}

/// A violation of a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleViolation {
    /// The rule.
    pub rule: Rule,
    /// The name of the task.
    pub task: Vec<u8>,
    /// The indexes of the operations that show the violation, ascending.
    pub operations: Vec<usize>,
}

/// The result for one task: the rule that was violated, and the indexes of the operations that show it.
pub(super) type Found = Option<(Rule, Vec<usize>)>;

impl fmt::Display for Rule {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::NeverPut => "it was delivered before anybody had tried to put it",
            Self::TokenReused => "two deliveries have the same token, or tokens and times disagree",
            Self::TwoHolders => "it was delivered while another client held it",
            Self::StaleAccepted => "a request of a former holder was accepted",
            Self::LateAccepted => "a request was accepted after the lease had run out",
            Self::DeliveredAfterEnd => "it was delivered after it had been completed or deleted",
            Self::TooManyAttempts => "it was delivered more often than allowed",
            Self::BuriedEarly => "it became a dead letter before its attempts were used up",
            Self::FailuresMiscounted => "its failed attempts are counted wrongly",
            Self::WrongBackoff => "its wait for the next attempt does not match its retry settings",
            Self::DeliveredEarly => "it was delivered before its delay had passed",
            Self::DeliveredExpired => "it was delivered after its time to live",
            Self::OutOfOrder => "it was ready, but a task that comes after it was delivered first",
            Self::TookTooFew => "it was ready while a take got fewer tasks than it requested",
            Self::PauseIgnored => "it was delivered while its queue was paused",
            Self::KeyNotBlocked => {
                "it was accepted although another task blocked its deduplication key"
            }
            Self::WrongDuplicate => {
                "its put was reported as a duplicate of a task with another key"
            }
            Self::DeadLetterLost => "it was a dead letter and disappeared",
            Self::Lost => "it was accepted and never delivered",
            Self::Unfinished => "it was accepted, and is neither completed nor a dead letter",
        })
    }
}

impl fmt::Display for RuleViolation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let task = String::from_utf8_lossy(&self.task);
        write!(formatter, "task {task}: {} (operations {:?})", self.rule, self.operations)
    }
}
