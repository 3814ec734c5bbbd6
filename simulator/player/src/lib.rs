//! The cluster of `archipel play`: a simulation that a reader watches one event at a time, forwards and backwards, and
//! in which the reader causes faults.
//!
//! ```text
//!   page/ ─ request ─▶ PlayResponder ─ response ─▶ page/    responder: JSON on both sides
//!                           │
//!   Scenario ────────▶ Player ──── events ────▶ Timeline    player; timeline: the state at every step
//!                           │                       │
//!     Simulation<ObservedCluster<S>>    Explanation ◀────┘       explain, explanation: each step in sentences
//!                                                           sentences: all sentences, with their rules
//!     HashTable, LeaderlessStore
//! ```
//! - `observed_cluster` runs production nodes and logs their inputs, their effects and the reasons for their decisions;
//!   `hash_table` and `leaderless` do the same for nodes without Raft.
//! - `recording` replays the last inputs of a running cluster instead of a scenario.
//! - `faults` explains faults and actions.
//! - `story` has the guided stories with their questions.
//! - `difference` compares a run that has a known bug with the correct one.
//! - `violations` describes broken guarantees for readers, and `panics` finds the event at which a program panicked.
//! - `contents` lists what a node has stored; `source` finds the code of a function.
//!
//! Texts are only displayed. Whatever the player or its page decides by is a typed field of an event, and a named field
//! of the JSON, whose types `page/moment.js` declares.
//!
//! The simulation is that of `archipel sim`, and what the reader does is an action of the scenario. An action in the
//! past creates a new scenario, which runs from its beginning. So the text of a scenario describes the whole run, and
//! the run has the same event hash in both commands.

mod client_view;
mod contents;
mod difference;
mod explain;
mod explanation;
mod faults;
mod hash_table;
mod history;
mod leaderless;
mod observed_cluster;
mod page;
mod panics;
mod player;
mod recording;
mod responder;
mod sentences;
mod source;
mod split_vote;
mod story;
mod timeline;
mod track;
mod violations;

pub use page::{ModuleNames, PageFile, address_hash, normalize_actions, page_files};
pub use panics::panic_response;
pub use player::{FullRun, Player, SYSTEMS};
pub use recording::{MissingRecording, NodeRecording, Recording, printer_for};
pub use responder::PlayResponder;
pub use source::{Excerpt, excerpt};
