//! The encoding of messages in protobuf and in JSON.

#![expect(clippy::unwrap_used, reason = "a test that fails may panic")]

mod json;
mod wire;
