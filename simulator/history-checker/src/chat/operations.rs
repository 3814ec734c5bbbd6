//! The operations of a chat, and their responses.

use alloc::{string::String, vec::Vec};
use core::fmt;

use crate::operation::OperationInput;

/// The most messages of a page that are printed, not counting the last message.
const SHOWN_MAX: usize = 20;

/// An operation on a chat.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChatInput {
    /// Posts a message with a unique text.
    PostMessage {
        /// The room.
        room: Vec<u8>,
        /// The text.
        text: Vec<u8>,
        /// The number of the message that it replies to. 0 for none.
        reply_to: u64,
    },
    /// Edits a message. The new text is unique.
    EditMessage {
        /// The room.
        room: Vec<u8>,
        /// The number of the message.
        number: u64,
        /// The new text.
        text: Vec<u8>,
        /// False if a user other than the author attempts the edit.
        is_author: bool,
    },
    /// Reads the messages after a given one.
    Read {
        /// The room.
        room: Vec<u8>,
        /// The number of the last message that the reader knows. 0 for none.
        after: u64,
    },
    /// A node reports which users are present.
    ReportPresence {
        /// The node.
        node: u64,
        /// Its incarnation.
        incarnation: u64,
        /// Rooms and users, with true for those who joined and false for those who left.
        users: Vec<(Vec<u8>, Vec<u8>, bool)>,
        /// True if this is the first and only report of the node's last incarnation, so that it lists everybody who is
        /// present.
        is_last: bool,
    },
    /// Reads who is present in a room.
    ListUsers(Vec<u8>),
    /// The owner deletes the room. It loses its messages, and a new one may take its name.
    DeleteRoom(Vec<u8>),
}

/// A message as a reader got it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShownMessage {
    /// Its number.
    pub number: u64,
    /// Its text.
    pub text: Vec<u8>,
    /// The number of the message that it replies to. 0 for none.
    pub reply_to: u64,
    /// The number of the message that this message edits, or 0 for none. For an edit, the text is the current text of
    /// the edited message.
    pub edits: u64,
    /// When it was posted.
    pub time_ms: u64,
}

/// The response to an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChatOutput {
    /// The message is in the room.
    Posted {
        /// The epoch of the room. Message numbers belong to an epoch.
        epoch: u64,
        /// The number of the message.
        number: u64,
    },
    /// All messages that follow, up to the limit of a page.
    Page {
        /// The epoch of the room. Message numbers belong to an epoch.
        epoch: u64,
        /// The number of the first message in the room.
        first: u64,
        /// The number of the last message in the room.
        last: u64,
        /// The messages.
        lines: Vec<ShownMessage>,
    },
    /// The users who are present.
    Users(Vec<Vec<u8>>),
    /// The operation succeeded.
    Done,
    /// The operation was refused: the room or the message to reply to does not exist, or the caller lacks permission.
    Refused,
}

impl OperationInput for ChatInput {
    type Output = ChatOutput;

    fn fits(&self, response: &ChatOutput) -> bool {
        match self {
            Self::PostMessage { .. } | Self::EditMessage { .. } => {
                matches!(response, ChatOutput::Posted { .. } | ChatOutput::Refused)
            }
            Self::Read { .. } => matches!(response, ChatOutput::Page { .. } | ChatOutput::Refused),
            Self::ReportPresence { .. } => matches!(response, ChatOutput::Done),
            Self::ListUsers(_) => matches!(response, ChatOutput::Users(_) | ChatOutput::Refused),
            Self::DeleteRoom(_) => matches!(response, ChatOutput::Done | ChatOutput::Refused),
        }
    }
}

impl ChatInput {
    /// True if the call changes nothing.
    #[must_use]
    pub const fn is_read(&self) -> bool {
        matches!(self, Self::Read { .. } | Self::ListUsers(_))
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn texts(names: &[Vec<u8>]) -> String {
    names.iter().map(|name| text(name)).collect::<Vec<_>>().join(" ")
}

impl fmt::Display for ChatInput {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PostMessage { room, text: message, reply_to } => {
                write!(formatter, "say {} {}", text(room), text(message))?;
                if *reply_to > 0 { write!(formatter, " to {reply_to}") } else { Ok(()) }
            }
            Self::EditMessage { room, number, text: message, is_author } => {
                let verb = if *is_author { "edit" } else { "forge" };
                write!(formatter, "{verb} {} {number} {}", text(room), text(message))
            }
            Self::Read { room, after } => write!(formatter, "read {} after {after}", text(room)),
            Self::ReportPresence { node, incarnation, users, is_last } => {
                write!(
                    formatter,
                    "report {node}.{incarnation}{}",
                    if *is_last { " at last" } else { "" }
                )?;
                users.iter().try_for_each(|(room, user, is_there)| {
                    let sign = if *is_there { '+' } else { '-' };
                    write!(formatter, " {sign}{}:{}", text(room), text(user))
                })
            }
            Self::ListUsers(room) => write!(formatter, "people of {}", text(room)),
            Self::DeleteRoom(room) => write!(formatter, "give {} up", text(room)),
        }
    }
}

impl fmt::Display for ChatOutput {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Posted { epoch, number } => write!(formatter, "line {number} of {epoch}"),
            Self::Page { epoch, first, last, lines } => {
                write!(formatter, "{first} to {last} of {epoch}")?;
                let show = |formatter: &mut fmt::Formatter<'_>, line: &ShownMessage| {
                    write!(formatter, " {}:{}", line.number, text(&line.text))
                };
                let (begin, end) = lines.split_at(lines.len().min(SHOWN_MAX));
                begin.iter().try_for_each(|line| show(formatter, line))?;
                match end.split_last() {
                    Some((last, [])) => show(formatter, last),
                    Some((last, between)) => {
                        write!(formatter, " ({} more)", between.len())?;
                        show(formatter, last)
                    }
                    None => Ok(()),
                }
            }
            Self::Users(names) => write!(formatter, "[{}]", texts(names)),
            Self::Done => formatter.write_str("done"),
            Self::Refused => formatter.write_str("not there"),
        }
    }
}
