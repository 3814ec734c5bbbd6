//! Connects each multi-protocol system to the server: where its users are stored, what they may do, and which service
//! its clients wait in. The protocols of a system share this code, so they agree without depending on each other.

pub mod chat;
pub mod kv;
pub mod queue;
pub mod store;
