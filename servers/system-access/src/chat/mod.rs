//! The chat: nicknames, passwords, and the state that every client has, whatever protocol it speaks.

mod client;
mod confusables;
pub mod errors;
mod handle;
mod names;
mod packed_fields;
pub mod secret_rooms;
mod system;

pub use chat_service::{JoinedRoom, ResumeFrom};
pub use client::{
    CatchUp, ChatClient, Draft, NickRequest, Receipt, Unread, earlier_version, memory_of,
};
pub use handle::{ChatHandle, run_query};
pub use names::{epoch_id, message_id, room_name_for, text};
pub use packed_fields::{pack_fields, unpack_fields};
pub use system::{Chat, ChatServer};
