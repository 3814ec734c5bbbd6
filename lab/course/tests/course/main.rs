//! Every solution passes its lab, and every starter and every tempting mistake fails with its own explanation.
//!
//! `ARCHIPEL_SEEDS=200` runs more seeds of each correct program. `--nocapture` shows the stories.

#[macro_use]
mod judge;

mod chat;
mod consensus;
mod javascript;
mod queue;
mod raft;
mod store;
mod workshop;
