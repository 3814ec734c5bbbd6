//! A flight recorder: it keeps a node's last inputs, so that they can be replayed if the node breaks an invariant, and
//! while it runs.
//!
//! ```text
//!            older half                      newer half
//!   copy of the node ─▶ inputs ─▶│ copy of the node ─▶ inputs ─▶ now
//!   └──────── written to the file ───────────────────────────┘
//! ```
//! When the newer half is full, it replaces the older one. So there is always at least one full half of the past, with
//! a copy of the node from its beginning.

mod error;
mod file;
mod recorder;

pub use error::LastInputsError;
pub use file::{LastInputs, RecordedNode};
pub use recorder::FlightRecorder;
pub(crate) use recorder::RecordingCopy;
