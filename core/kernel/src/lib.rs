//! The contract between archipel's logic and its environment: every protocol is a [`Node`].
//!
//! A node handles one [`Input`] at a time and returns a list of [`Effect`]s. It has no clock, socket, file, thread or
//! randomness of its own. The simulator and the host can run a node. No other part of the repository performs I/O for
//! it.
//!
//! ```text
//!   input ─▶ decision ─▶ effects
//!
//!   Message, Request, Timeout, ...      Input      what has happened
//!   Persist, Send, Apply, ...           Effect     what to do, in this order
//!   Entry, Record, HardState            Record     what is written to the log
//!   StateMachine over Tables            apply      what a committed entry changes
//! ```
#![no_std]

extern crate alloc;

pub mod checksum;
pub mod codec;
pub mod datagram;
pub mod entry;
pub mod format;
pub mod ids;
mod incarnation;
mod input_codec;
pub mod lease;
pub mod lineage;
pub mod membership;
pub mod memory_ceiling;
pub mod node;
pub mod outcome;
pub mod record;
pub mod rng;
pub mod space;
pub mod state_machine;
pub mod tables;
pub mod time;
pub mod wall_clock;

pub use bytes::Bytes;
pub use codec::{DecodeError, Reader, Wire, Writer};
pub use datagram::{Datagram, Endpoint};
pub use entry::{Entry, EntryHead, EntryKind, FINGERPRINT_FORMAT, Origin, Session};
pub use format::FormatVersion;
pub use ids::{
    ClientId, ClusterId, DiskId, EntryId, Generation, GroupId, Incarnation, Index, NodeId, PeerId,
    PersistNumber, Term, Ticket,
};
pub use incarnation::StartTag;
pub use lineage::Lineage;
pub use membership::{Member, Membership};
pub use memory_ceiling::{CeilingRow, MemoryCeiling};
pub use node::{Effect, Effects, FetchId, FetchOutcome, Image, Input, Node, QueryId, Role};
pub use outcome::{FatalError, LogDiskStatus, Refusal};
pub use record::{HardState, Record, SnapshotMeta};
pub use rng::Rng;
pub use space::{DiskLimits, DiskSpace, Growth};
pub use state_machine::{
    AppliedResponses, StateMachine, apply_if, apply_with_limit, command_name, variant_name,
};
pub use tables::{Budget, DurableView, ReadView, TableId, Tables, TablesMeta};
pub use time::{ClusterTime, Instant};
