//! A flight recorder: it keeps a node's last inputs, so that they can be replayed, either after the node breaks an
//! invariant or while it is still running.
//!
//! ```text
//!            older half                      newer half
//!   copy of the node ─▶ inputs ─▶│ copy of the node ─▶ inputs ─▶ now
//!   └──────── written to the file ───────────────────────────┘
//! ```
//! When the newer half is full, it replaces the older half. So the recording always covers at least one full half, with
//! a copy of the node from the start of that half.

mod error;
mod file;
mod recorder;

pub use error::LastInputsError;
pub use file::{LastInputs, RecordedNode};
pub use recorder::FlightRecorder;
pub(crate) use recorder::RecordingCopy;
