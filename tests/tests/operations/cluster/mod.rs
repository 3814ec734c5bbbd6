//! Replication under faults: nodes are killed with `kill -9`, isolated by proxies, added and removed. What clients saw
//! is recorded, and the history is checked.

mod catching_up;
mod deadlines;
mod exactly_once;
mod failover;
mod idempotency;
mod isolation;
mod joining;
mod kills;
pub(crate) mod members;
mod partition;
mod persistence;
mod sizes;
mod waiting_clients;
mod wrong_clock;
