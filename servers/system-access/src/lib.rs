//! Binds each system that has several protocols to the server: where its users are stored, what they may do, and which
//! service they wait in. So the protocols of a system agree on all that without depending on each other.

pub mod chat;
pub mod kv;
pub mod queue;
pub mod store;
