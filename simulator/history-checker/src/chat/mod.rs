//! Histories of a chat, and the rules that they must follow.
//!
//! ```text
//!   clients ─▶ ChatHistory ─▶ ClientKnowledge ─▶ RuleViolation   the messages of all rooms, as responses report them
//!   user ─▶ DisplayedMessages ─▶ DisplayError                    the messages of one room, as one user sees them
//! ```
//! Each message has a unique text. A client that reads a room names the last message that it has seen, and gets the
//! messages after it. An edit gives a message a new unique text. Only behaviour that cannot be explained counts as a
//! violation. [`Rule`] lists the rules.

mod checker;
mod displayed;
mod edits;
mod operations;
mod rule;

pub use checker::{Guarantees, check_chat};
pub use displayed::{DisplayError, DisplayedMessages};
pub use operations::{ChatInput, ChatOutput, ShownMessage};
pub use rule::{Rule, RuleViolation};

pub use crate::operation::OpEnd;
use crate::operation::{self, OperationHistory};

/// An event of a client of a chat.
pub type Event = operation::Event<ChatInput>;

/// One operation on a chat.
pub type Operation = operation::Operation<ChatInput>;

/// The operations on a chat, in order.
pub type ChatHistory = OperationHistory<ChatInput>;
