//! The chat for browsers and programs: a web page, JSON over WebSocket, and message history over HTTP.
//!
//! ```text
//!   GET /   from a browser ─▶ the page    a WebSocket handshake ─▶ websocket/: JSON, or a subprotocol such as IRC
//!
//!   websocket ─▶ ChatClient ─▶ ChatService ─▶ the node
//!       ▲                           │
//!       └─────── RoomEvent ◀────────┘     new events are pushed; missed messages are read from the tables
//! ```
//! Every connection has a `ChatClient`, whatever protocol it speaks: a nickname, the rooms it has joined, and a read
//! cursor in each of them. The protocols only translate. `websocket/mod.rs` lists the JSON messages.

mod endpoint;
mod history;
mod json;
mod metrics;
mod table;
mod websocket;

pub use endpoint::ChatEndpoint;
pub use metrics::write as write_metrics;
pub use table::ROUTES;
pub use websocket::MESSAGE_TYPES;
