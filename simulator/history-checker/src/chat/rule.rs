//! The rules of a chat ([`Rule`]), and [`RuleViolation`], a violation of one.

use alloc::vec::Vec;
use core::fmt;

/// Something that a chat must not do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// Show a message that nobody had tried to post.
    NeverPosted,
    /// Give two numbers to one message.
    TwoNumbers,
    /// Give one number to two messages.
    DuplicateNumber,
    /// Leave a message out of a page.
    MissingMessage,
    /// Lose a message that a response had reported.
    LostMessage,
    /// Drop messages earlier than guaranteed.
    DroppedEarly,
    /// Put a reply before the message that it replies to.
    ReplyFirst,
    /// Give a later message an earlier time.
    TimeGoesBack,
    /// Show the text that a message had before an acknowledged edit.
    OldText,
    /// Let somebody edit the message of another user.
    ForeignEdit,
    /// Show a user who is not present, or miss one who is, long after all nodes have reported.
    WrongPresence,
}

impl Rule {
    /// All rules.
    pub const ALL: [Self; 11] = [
        Self::NeverPosted,
        Self::TwoNumbers,
        Self::DuplicateNumber,
        Self::MissingMessage,
        Self::LostMessage,
        Self::DroppedEarly,
        Self::ReplyFirst,
        Self::TimeGoesBack,
        Self::OldText,
        Self::ForeignEdit,
        Self::WrongPresence,
    ];
}

/// A violation of a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RuleViolation {
    /// The rule.
    pub rule: Rule,
    /// The indexes of the operations that show the violation, ascending.
    pub operations: Vec<usize>,
}

impl fmt::Display for Rule {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::NeverPosted => "a message was shown that nobody had tried to post",
            Self::TwoNumbers => "one message has two numbers",
            Self::DuplicateNumber => "two messages have the same number",
            Self::MissingMessage => "a message is missing from a page",
            Self::LostMessage => "a message that a response had reported was lost",
            Self::DroppedEarly => "messages were dropped earlier than guaranteed",
            Self::ReplyFirst => "a reply comes before the message that it replies to",
            Self::TimeGoesBack => "a later message has an earlier time",
            Self::OldText => "a message was shown with the text that it had before an edit",
            Self::ForeignEdit => "a user has edited the message of another user",
            Self::WrongPresence => "the list of users does not match who is actually present",
        })
    }
}
