//! `archipel dynamo update`.

use clap::Args;
use client::Request;
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult},
};
use serde_json::Value;

use super::exchange::{Kind, WriteQuorum, print_change};
use crate::send_once::send;

/// Update a counter, a set or a map.
///
/// These types are CRDTs: concurrent updates are merged, and no update overwrites another.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo update counter visits '{\"add\": 1}'
  archipel dynamo update set tags '{\"insert\": [\"new\", \"red\"]}'
  archipel dynamo update map cart \\
      '{\"fields\": {\"apples\": {\"counter\": {\"add\": 2}}}}'")]
pub(crate) struct ChangeOptions {
    /// The type of the value.
    #[arg(value_enum, value_name = "TYPE")]
    kind: Kind,
    /// The key.
    key: String,
    /// The update, as JSON.
    #[arg(value_name = "UPDATE")]
    change: String,
    #[command(flatten)]
    quorum: WriteQuorum,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &ChangeOptions) -> CommandResult {
    if let Err(error) = serde_json::from_str::<Value>(&options.change) {
        return Err(CommandError::usage(format!("The update is not JSON: {error}.")));
    }
    let method = if options.kind == Kind::Register { "PUT" } else { "POST" };
    let path = options.kind.path(&options.key) + &options.quorum.query();
    let request = Request { method, path: &path, body: &options.change };
    print_change(send(&options.cluster.cluster()?, &request).await?, options.cluster.json)
}
