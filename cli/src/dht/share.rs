//! `archipel dht share`.

use std::{net::Ipv4Addr, path::PathBuf};

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    invocation::adapt,
};
use kernel::Endpoint;
use torrent::{Seeder, join::JoinOptions, magnet_link};

use super::node::{leave, wait_for_stop};

/// Share files until Ctrl-C, and print their ids.
///
/// Other BitTorrent clients can download them too.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dht share notes.txt
  archipel dht share notes.txt --node 127.0.0.1:6881 --kib-per-second 500")]
pub(crate) struct ShareOptions {
    /// The files. They must not change while they are shared.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The IP address to listen on.
    #[arg(long, alias = "bind", value_name = "ADDRESS", default_value_t = Ipv4Addr::LOCALHOST)]
    listen: Ipv4Addr,
    /// The port for peers and for the node of the hash table; 0 chooses free ports.
    #[arg(long, default_value_t = 0)]
    port: u16,
    /// The upload limit for each peer, in KiB per second.
    #[arg(long, value_name = "KIB", value_parser = clap::value_parser!(u32).range(1..))]
    kib_per_second: Option<u32>,
    #[command(flatten)]
    join: JoinOptions,
}

pub(super) fn run(options: &ShareOptions) -> CommandResult {
    let bind = Endpoint { ip: options.listen.octets(), port: options.port };
    let seeder = Seeder::start(&options.files, bind, &options.join, options.kib_per_second)?;
    let Seeder { host, node, ids, .. } = &seeder;
    if !options.join.nodes.is_empty() && seeder.is_alone() {
        eprintln!(
            "No node has responded yet. Until one does, the files can only be found through this node."
        );
    }
    for (id, path) in ids.iter().zip(&options.files) {
        println!("{id}  {}", path.display());
        eprintln!("Magnet link for other BitTorrent clients: {}", magnet_link(*id));
    }
    eprintln!(
        "{}",
        adapt(&format!(
            "Download it with `archipel dht fetch ID OUT --node {node}`. Ctrl-C stops sharing."
        ))
    );
    seeder.keep_announcing();
    wait_for_stop(|| host.is_running())?;
    println!("{}", leave(host));
    Ok(Exit::Success)
}
