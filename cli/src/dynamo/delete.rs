//! `archipel dynamo delete`.

use clap::Args;
use client::Request;
use command::{cluster::ClusterOptions, exit::CommandResult};

use super::exchange::{Kind, WriteQuorum, print_change};
use crate::send_once::send;

/// Delete a key.
///
/// Reads the key from a quorum, and deletes the versions that were read. Concurrent writes by other clients are kept.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo delete color
  archipel dynamo delete cart --type map")]
pub(crate) struct DeleteOptions {
    /// The key.
    key: String,
    /// The type of its value.
    #[arg(long = "type", alias = "kind", value_name = "TYPE", value_enum, default_value_t)]
    kind: Kind,
    #[command(flatten)]
    quorum: WriteQuorum,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &DeleteOptions) -> CommandResult {
    let path = options.kind.path(&options.key) + &options.quorum.query();
    let request = Request { method: "DELETE", path: &path, body: "" };
    print_change(send(&options.cluster.cluster()?, &request).await?, options.cluster.json)
}
