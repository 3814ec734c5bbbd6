//! Downloads a file from all peers that share it.
//!
//! ```text
//!   find_peers.rs        finds peers through the hash table ─┐
//!   peer_connections.rs  a thread for each peer ─────────────┴─▶ run.rs: one thread decides and writes
//!   part_file.rs         the incomplete download
//!   report.rs            progress and result
//! ```

mod find_peers;
mod part_file;
mod peer_connections;
mod report;
mod run;

use std::{path::Path, sync::mpsc};

use command::exit::{CommandError, CommandResult};

use self::run::FileFetch;
use crate::{
    file_id::parse_file_link,
    join::{JoinOptions, any_port, start_node},
};

pub use report::FetchReport;

/// The maximum number of queued events: about 4 MiB of messages.
const EVENTS_MAX: usize = 256;

/// Downloads the file with this id or magnet link to `output`, which must not exist yet.
pub fn fetch(link: &str, output: &Path, join: &JoinOptions) -> CommandResult<FetchReport> {
    let link = parse_file_link(link)?;
    let id = link.id;
    let peers = link.peers(join.scope());
    if output.exists() {
        let name = output.display();
        return Err(CommandError::usage(format!("{name} already exists. Choose another name.")));
    }
    let (host, ..) = start_node(any_port(join), join, true)?;
    let (event_sender, events) = mpsc::sync_channel(EVENTS_MAX);
    find_peers::start(host, id.target(), peers.clone(), event_sender.clone());
    FileFetch::new(id, output, event_sender).run(peers, &events)
}
