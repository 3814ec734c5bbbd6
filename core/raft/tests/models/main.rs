//! Model checking of two rules: visits every state that is reachable within bounds. docs/contribute/proofs.md explains
//! the results.
//!
//! This command prints state counts and traces:
//!
//! ```text
//! cargo test --test models -- --include-ignored --skip soak_ --nocapture
//! ```
#![allow(missing_docs, unreachable_pub)]

mod ambiguous_tail;
mod explorer;
mod messages;
mod steps;
mod vote_gate;

/// States consist of many small allocations, which this allocator serves faster than the system's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
