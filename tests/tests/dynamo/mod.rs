//! The leaderless store.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

pub(crate) mod carts;
mod contexts;
mod links;
mod members;
mod operator;
mod values;
