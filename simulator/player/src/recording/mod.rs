//! Recordings of a running cluster in the player: the last inputs of all nodes, handled again by copies of the nodes.
//!
//! ```text
//!   NodeRecording ┐
//!   NodeRecording ├─ messages ─▶ order ─▶ schedule ─▶ RecordedCluster ─▶ Timeline
//!   NodeRecording ┘  who sent    causal   what the     replay
//!                    what to     order    page shows,
//!                    whom                 and when
//! ```
//! Each node handles its own inputs in their order. A message is received after it was sent, and that orders the inputs
//! of different nodes. Their clocks only break ties, and say how long things took.
//!
//! A node without a recording, such as a killed node, is shown based on the messages that other nodes received from it.

mod links;
mod messages;
mod numbers;
mod order;
mod replay;
mod schedule;
#[cfg(test)]
mod tests;

use clusters::{Chat, Kv, Market, System, WorkQueue};
use kernel::{Input, Instant, NodeId, PeerId};
use raft::{Message, Raft, Request, print::Printer};

pub(crate) use replay::RecordedCluster;

/// How many characters of a command the page shows.
const COMMAND_CHARS_MAX: usize = 100;

/// The last inputs of one node, with the node's state before them.
#[derive(Clone, Debug)]
pub struct NodeRecording {
    /// The node's id and incarnation.
    pub me: PeerId,
    /// Its name for people.
    pub name: String,
    /// When its clock was 0, in nanoseconds since 1970 by the wall clock of its machine.
    pub started_ns: u64,
    /// The number of inputs before the recording. If 0, the recording begins at the start of the node.
    pub inputs_before: u64,
    /// The node's state before the recorded inputs.
    pub raft: Raft,
    /// The inputs with their times on the node's clock.
    pub inputs: Vec<(Instant, Input<Message, Request>)>,
}

/// A member without a recording.
#[derive(Clone, Debug)]
pub struct MissingRecording {
    /// The member's id.
    pub node: NodeId,
    /// Its name for people.
    pub name: String,
    /// A sentence that explains why the recording is missing.
    pub reason: String,
}

/// The recordings of a cluster.
#[derive(Clone, Debug)]
pub struct Recording {
    /// The name of its system, such as `kv`.
    pub system: String,
    /// The recordings, at least one.
    pub nodes: Vec<NodeRecording>,
    /// The members without a recording.
    pub missing: Vec<MissingRecording>,
}

/// How a member appears in a recording.
#[derive(Clone, Debug)]
pub(crate) struct RecordedMember {
    /// The number that readers see.
    pub(crate) number: NodeId,
    pub(crate) name: String,
    /// When its recording begins and ends, in nanoseconds of the timeline, and its number of inputs.
    pub(crate) reach: Option<(u64, u64, usize)>,
    /// Why there is no recording.
    pub(crate) missing_because: Option<String>,
}

/// The printer for the commands of a system, given its name. The shop and the bank share a printer.
#[must_use]
pub fn printer_for(system: &str) -> Printer {
    printer_with_limit::<{ usize::MAX }>(system)
}

/// Like `printer_for`, but shortens commands for the page. Real values are long, and under load one entry of the store
/// contains hundreds of commands. Printed in full, they are unreadable, and their copies in all events take hundreds of
/// megabytes.
fn short_printer_for(system: &str) -> Printer {
    printer_with_limit::<COMMAND_CHARS_MAX>(system)
}

fn printer_with_limit<const CHARS_MAX: usize>(system: &str) -> Printer {
    let command = match system {
        "queue" => describe_command::<WorkQueue, CHARS_MAX>,
        "chat" => describe_command::<Chat, CHARS_MAX>,
        "market" | "shop" | "bank" => describe_command::<Market, CHARS_MAX>,
        #[cfg(feature = "store")]
        "store" => describe_command::<clusters::Store, CHARS_MAX>,
        _ => describe_command::<Kv, CHARS_MAX>,
    };
    Printer { command }
}

/// Describes a command. A long command is cut short, and its size is added.
fn describe_command<S: System, const CHARS_MAX: usize>(data: &[u8]) -> String {
    let text = (S::PRINTER.command)(data);
    match text.char_indices().nth(CHARS_MAX) {
        Some((end, _)) => format!("{}… ({} bytes)", &text[..end], data.len()),
        None => text,
    }
}
