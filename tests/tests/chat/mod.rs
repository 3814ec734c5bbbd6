//! The chat: WebSocket and IRC clients at all nodes, while nodes are killed.

mod beside_ngircd;
mod connections;
mod edits;
pub(crate) mod full_disk;
mod irc;
mod irc_channels;
mod irc_history;
mod irc_line_lengths;
mod irc_missed;
mod irc_private_messages;
mod irc_programs;
mod lapsed_nicknames;
mod lapses;
mod memory;
mod moderation;
mod names;
mod page;
mod programs;
mod removed_users;
mod under_kills;
mod upgrade;
pub(crate) mod websocket_client;

use harness::Cluster;

/// Options for nodes that run the chat.
const SYSTEM: [&str; 2] = ["--system", "chat"];

/// Starts a cluster of three nodes with a steady leader.
fn start(test: &str) -> Cluster {
    Cluster::start_steady(test, 3, &SYSTEM)
}

/// Starts a cluster of three nodes, and waits until it writes the latest format.
fn start_current(test: &str) -> Cluster {
    let cluster = start(test);
    cluster.wait_for_latest_format();
    cluster
}
