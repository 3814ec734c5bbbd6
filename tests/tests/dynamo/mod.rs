//! The leaderless store.

pub(crate) mod carts;
mod contexts;
mod links;
mod members;
mod operator;
mod values;
