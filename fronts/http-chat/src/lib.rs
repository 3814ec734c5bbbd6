//! The chat for browsers and programs: a web page, JSON over WebSocket, and message history over HTTP.
//!
//! ```text
//!   GET /   from a browser ─▶ the page    a WebSocket handshake ─▶ websocket/: JSON, or a subprotocol such as IRC
//!
//!   websocket ─▶ ChatSession ─▶ ChatService ─▶ the node
//!       ▲                           │
//!       └─────── RoomEvent ◀────────┘     new events are pushed; missed messages are read from the tables
//! ```
//! Every client has a [`ChatSession`], whatever protocol it speaks: a nickname, the rooms it has joined, and a read
//! cursor in each of them. The protocols only translate. `websocket/mod.rs` lists the JSON messages.

mod confusables;
mod endpoint;
mod errors;
mod events;
mod history;
mod metrics;
mod packed_fields;
mod secret_rooms;
mod service;
mod session;
mod system;
mod table;
mod websocket;

pub use endpoint::{ChatEndpoint, Serve, Subprotocol};
pub use errors::storage_error;
pub use events::{EncodedMessage, RoomEvent, epoch_id, message_id, room_name_for};
pub use metrics::write as write_metrics;
pub use packed_fields::{pack_fields, unpack_fields};
pub use service::{ChatService, Disconnect, Subscription, SubscriptionEvent};
pub use session::{ChatSession, JoinedRoom, NickRequest, ResumeFrom};
pub use system::Chat;
pub use table::ROUTES;
pub use websocket::MESSAGE_TYPES;
