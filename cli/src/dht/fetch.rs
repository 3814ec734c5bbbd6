//! `archipel dht fetch`.

use std::path::PathBuf;

use clap::Args;
use command::exit::{CommandResult, Exit};
use torrent::join::JoinOptions;

/// Download a file from all peers that share it.
///
/// An interrupted download is resumed.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dht fetch ID notes.txt --node 127.0.0.1:6881
  archipel dht fetch 'magnet:?xt=urn:btmh:1220...' film.mkv \\
      --node 127.0.0.1:6881")]
pub(crate) struct FetchOptions {
    /// The id that `share` printed, sixty-four hexadecimal digits, or a magnet link.
    id: String,
    /// The path for the file. Until the download is complete, the data is stored in OUT.part.
    #[arg(value_name = "OUT")]
    output: PathBuf,
    /// Print the result as JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    join: JoinOptions,
}

pub(super) fn run(options: &FetchOptions) -> CommandResult {
    let report = torrent::fetch(&options.id, &options.output, &options.join)?;
    report.print(&options.output, options.json);
    Ok(Exit::Success)
}
