//! Waiting clients, step by step on one node: whom a write wakes, and in which order they are served.

#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod chat;
mod elections;
mod kv;
mod node;
mod queue;
