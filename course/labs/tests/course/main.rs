//! Every solution passes its lab, and every starter and every tempting mistake fails with its own explanation.
//!
//! `ARCHIPEL_SEEDS=200` runs more seeds of each correct program. `--nocapture` shows the stories.

#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

#[macro_use]
mod judge;

mod chat;
mod consensus;
mod javascript;
mod queue;
mod raft;
mod store;
mod workshop;
