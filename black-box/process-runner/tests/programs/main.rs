//! Tests with real interpreters.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod benchmarks;
mod commands;
mod lifetime;
mod misbehaviour;
mod overlap;
mod real_time;
mod runtimes;
mod samples;
mod virtual_time;
mod warm;
mod workloads;
