//! The replicated chat: every acknowledged message appears once, and all users see the messages of a room in the same
//! order.
//!
//! A room is a sequence of numbered messages in the log. A client that reconnects sends the number of the last message
//! it has seen, to any node, and receives exactly the later ones. A direct conversation is a room that belongs to two
//! users.
//!
//! ```text
//!   Command      claim a nickname, post a message, report presence    through the log     command.rs, state_machine/
//!   Query        history, rooms, who is online                        from a read view    query.rs
//!   Response     the result of either                                                     response.rs
//!   feed         the latest events, for the nodes that notify their clients               feed.rs
//!   ReadCursor   what a client has read: detects duplicates and gaps                      read_cursor.rs
//! ```
//! Guarantees:
//!
//! 1. An acknowledged message is in its room once, and no other message has its number. The numbers of a room have no
//!    gaps, and a later message has a later time, unless clocks were more than a day apart.
//! 2. Messages are deleted only when they are too old or too many, the oldest first, or by a user who is entitled to
//!    it. Readers learn the number of the first message that is left, so no message expires unnoticed.
//! 3. If a room is deleted and created again, it has another epoch. A message number is only valid within its epoch.
//! 4. A reply has a higher number than the message that it replies to. So has an edit or a deletion. The changed
//!    message keeps its number, and its earlier text is not in the tables any more.
//! 5. A nickname with a password belongs to whoever knows the password. Without one, it belongs to the client that took
//!    it, while that client is online and for some time afterwards.
//! 6. Users can neither write nor read new messages in a room that they may not enter. This is checked when a command
//!    is applied and when a query is answered.
//! 7. Presence is reported by nodes, not by connections: each node has a row for each of its users. If a node sends no
//!    report for [`NODE_TIMEOUT_MS`], or restarts, its users count as disconnected.
//! 8. Each log entry does a bounded amount of work. Timers that exceed it continue at the next tick.
//! 9. No message gains readers because a mode, an owner or a nickname has lapsed. Only an operator can open a history.
//! 10. A lapse deletes nothing. Public messages stay public, and a user keeps what they could read while they keep
//!     their nickname.
//! 11. The modes of a room without an owner lapse after a period in which no user who may speak there has used it, or
//!     after a visitor who has taken it over has kept the public out for a day. Then the room is open again.
//!
//! The state machine notifies nobody. Each node reads the feed after it has applied entries, and forwards new events to
//! its clients. The feed is a ring buffer: a node that has missed too many events reads the rooms instead.
#![no_std]

extern crate alloc;

mod address_range;
pub mod backup;
pub mod channel;
pub mod command;
mod failure;
pub mod feed;
mod growth;
mod message;
pub mod model;
pub mod modes;
pub mod names;
pub mod query;
mod read_cursor;
pub mod readers;
mod response;
mod room;
pub mod state_machine;
mod store;

pub use address_range::AddressRange;
pub use command::{
    ClaimNick, Command, EditMessage, PostMessage, PresenceChange, PresenceReport, RoomChange,
};
pub use failure::{Failure, Invalid};
pub use message::{ChatMessage, MessageKind};
pub use model::Model;
pub use modes::{Flag, MaskList, Mode, RoomModes, UnstoredCommand, UnstoredMessage, UserAction};
pub use query::Query;
pub use read_cursor::{MessageStep, PageStep, ReadCursor};
pub use response::{Page, Presence, Response};
pub use room::{PresenceStatus, Role, RoomDetails};
pub use state_machine::ChatMachine;
pub use store::{
    modes::RoomMask,
    profiles::{FormerUser, Profile},
};

/// The longest name of a room, in bytes.
pub const ROOM_BYTES_MAX: usize = 64;

/// The longest nickname, in bytes.
pub const USER_BYTES_MAX: usize = 32;

/// The longest text of a message, in bytes.
pub const TEXT_BYTES_MAX: usize = 4 << 10;

/// The longest topic, and the longest reason of a kick, in bytes.
pub const TOPIC_BYTES_MAX: usize = 390;

/// The most extra fields of a message.
pub const FIELDS_MAX: usize = 16;

/// The longest name and the longest value of an extra field, in bytes.
pub const FIELD_BYTES_MAX: usize = 256;

/// The most messages, rooms or users on one page.
pub const PAGE_MAX: u32 = 1000;

/// The most bytes of texts and fields on a page. A page has at least one message, even if it is longer.
pub const PAGE_BYTES_MAX: usize = 1 << 20;

/// The most presence changes in one report.
pub const REPORT_MAX: usize = 256;

/// The most rooms, and the most nicknames.
pub const ROOMS_MAX: u64 = 1 << 20;

/// How many messages a room keeps, unless its owner sets another limit.
pub const KEEP_LINES: u32 = 10_000;

/// How long a room keeps its messages unless its owner sets another limit, in milliseconds: thirty days.
pub const KEEP_MS: u64 = 30 * 86_400_000;

/// The time without a report after which a node's users count as disconnected, in milliseconds.
pub const NODE_TIMEOUT_MS: u64 = 15_000;

/// How long a nickname is reserved for a client that has claimed it but is not online yet, in milliseconds.
pub const NICK_RESERVED_MS: u64 = 60_000;

/// The longest time for which a nickname stays reserved after its owner has disconnected, in milliseconds: a week.
pub const NICK_RESERVED_MS_MAX: u64 = 7 * 86_400_000;

/// The most clients and address ranges that are banned from a room.
pub const BANS_MAX: usize = 256;

/// The first format version in which messages can be edited, deleted and have several lines, and in which bans cover
/// clients and addresses.
pub const EDITS_SINCE: kernel::FormatVersion = kernel::FormatVersion(7);

/// The first format version in which the epoch of a new room depends on the time of day.
pub const TIMED_EPOCHS_SINCE: kernel::FormatVersion = kernel::FormatVersion(9);

/// The first format version in which all replicas know [`RoomChange::GiveUp`].
pub const GIVE_UP_SINCE: kernel::FormatVersion = kernel::FormatVersion(4);

/// The first format version in which all replicas support room modes and user profiles.
pub const MODES_SINCE: kernel::FormatVersion = kernel::FormatVersion(7);

/// The first format version in which a closed room loses its history together with its modes.
pub const GUARDED_HISTORY_SINCE: kernel::FormatVersion = kernel::FormatVersion(15);

/// From this format on, a lapse keeps the messages that were posted in an open room before its operator took over.
pub const INHERITED_HISTORY_SINCE: kernel::FormatVersion = kernel::FormatVersion(16);

/// From this format on, a lapse hides messages instead of deleting them, and all replicas know [`Command::ReportReads`]
/// and [`Command::Purge`].
pub const HIDDEN_HISTORY_SINCE: kernel::FormatVersion = kernel::FormatVersion(17);

/// From this format on, every restriction that closes or silences an ownerless room can lapse, whoever the room's
/// operators are. Guests keep access to the messages that they could read, as accounts do.
pub const COMPLETE_LAPSE_SINCE: kernel::FormatVersion = kernel::FormatVersion(19);
