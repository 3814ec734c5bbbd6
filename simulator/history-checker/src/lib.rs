//! Histories of what clients saw, and checkers for them.
//!
//! ```text
//!   clients ─▶ History ─▶ a register for each key ─▶ linearizability ─▶ Verdict
//! ```
//! A [`History`] records the operations that clients of a key/value store invoked, and their outcomes. Such a store is
//! a set of registers, one for each key, and a set of objects is linearizable if and only if each object is (Herlihy
//! and Wing 1990, §3.3), so each key is checked on its own. Work queues and chats have their own rules, in [`queue`]
//! and [`chat`]. [`freshness`] checks reads that may be stale, and [`accounting`] checks the accounts of a shop and its
//! bank. Nothing here depends on which system was tested.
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
