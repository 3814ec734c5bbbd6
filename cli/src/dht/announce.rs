//! `archipel dht announce`.

use clap::Args;
use command::exit::{CommandError, CommandResult, Exit};
use dht::{Outcome, Request};
use torrent::{
    join::{JoinOptions, LOOKUP_TIMEOUT, any_port, no_node_error, start_node},
    key::parse_id,
};

use super::put::{count_noun, parse_outcome};

/// Announce that a peer on this machine has a torrent. The announcement lasts 45 minutes.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dht announce 0123456789abcdef0123456789abcdef01234567 51413")]
pub(crate) struct AnnounceOptions {
    /// The info hash of the torrent, forty hexadecimal digits.
    hash: String,
    /// The port of the peer.
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,
    #[command(flatten)]
    join: JoinOptions,
}

pub(super) fn run(options: &AnnounceOptions) -> CommandResult {
    let info_hash = parse_id(&options.hash)?;
    let port = Some(options.port);
    let (host, ..) = start_node(any_port(&options.join), &options.join, true)?;
    let response = host.request(Request::Announce { info_hash, port }, LOOKUP_TIMEOUT);
    let Outcome::Stored { copies, .. } = parse_outcome(response)? else {
        return Err(CommandError::new(
            Exit::InternalError,
            "The node returned an unexpected response.",
        ));
    };
    if copies == 0 {
        return Err(no_node_error());
    }
    println!("Announced on {} for 45 minutes.", count_noun(copies, "node"));
    Ok(Exit::Success)
}
