//! Histories of what clients saw, and checkers for them.
//!
//! ```text
//!   clients ─▶ History ─▶ a register for each key ─▶ linearizability ─▶ Verdict
//! ```
//! A [`History`] records what clients of a key/value store invoked and how it ended. Such a store is a set of
//! registers, one for each key, and a set of objects is linearizable exactly if each object is (Herlihy and Wing 1990,
//! §3.3), so each key is checked on its own. A work queue has rules of its own, in [`queue`], and so has a chat, in
//! [`chat`]. [`freshness`] checks reads that may be stale, and [`accounting`] the accounts of a shop and its bank.
//! Nothing here knows which system was tested.
#![no_std]

extern crate alloc;

pub mod accounting;
mod causal;
pub mod chat;
mod consistency;
mod eventual;
mod facts;
pub mod freshness;
pub mod history;
mod linearizability;
pub mod operation;
pub mod queue;
mod register;
mod sequential;
mod sessions;
mod shrink;
mod verdict;
mod zones;

pub use consistency::{Consistency, ConsistencyReport, Evidence, ModelResult, UndecidedReason};
pub use history::{Event, EventKind, History, KeyedInput, OpInput, OpOutput, Operation, Outcomes};
pub use linearizability::{Limits, ReachedLimit};
pub use operation::{HistoryError, OpEnd, OperationHistory, OperationInput, Process};
pub use verdict::{Counterexample, Verdict, check_linearizability};
