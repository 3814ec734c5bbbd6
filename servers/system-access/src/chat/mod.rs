//! The chat: nicknames, passwords, and the session that every client has, whatever protocol it speaks.

mod confusables;
pub mod errors;
mod handle;
mod names;
mod packed_fields;
pub mod secret_rooms;
mod session;
mod system;

pub use chat_service::{JoinedRoom, ResumeFrom};
pub use handle::{ChatHandle, run_query};
pub use names::{epoch_id, message_id, room_name_for, text};
pub use packed_fields::{pack_fields, unpack_fields};
pub use session::{ChatSession, NickRequest, earlier_version};
pub use system::{Chat, ChatServer};
