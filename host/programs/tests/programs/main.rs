//! Tests with real interpreters.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod workloads;
