//! Waiting clients, step by step on one node: whom a write wakes, and in which order they are served.

mod chat;
mod elections;
mod kv;
mod node;
mod queue;
