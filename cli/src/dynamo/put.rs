//! `archipel dynamo put`.

use api::dynamo::{RegisterChange, RegisterReply};
use clap::Args;
use client::Request;
use command::{cluster::ClusterOptions, exit::CommandResult};

use super::exchange::{Kind, WriteQuorum, print_change};
use crate::send_once::send;

/// Write a value.
///
/// The command first reads the key, and replaces the versions that were read. If somebody else writes at the same time,
/// both values remain as siblings.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo put color red

Keep red as a sibling:
  archipel dynamo put color blue --blind

Write faster, and less safely:
  archipel dynamo put color green -w 1")]
pub(crate) struct PutOptions {
    /// The key.
    key: String,
    /// The value.
    value: String,
    /// Replace only the versions that a read returned with this causal context (`get --json` shows it).
    #[arg(long, value_name = "TEXT", conflicts_with = "blind")]
    context: Option<String>,
    /// Write blindly, without reading the key first. The new value replaces nothing, and becomes a sibling.
    #[arg(long)]
    blind: bool,
    #[command(flatten)]
    quorum: WriteQuorum,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &PutOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let path = Kind::Register.path(&options.key);
    let mut context = options.context.clone();
    if options.context.is_none() && !options.blind {
        let mut reply = send(&cluster, &Request::get(&path)).await?;
        // If the write needs fewer nodes than a majority, this read need not reach a majority either.
        if reply.code() == "too_few_nodes" && options.quorum.write_quorum == Some(1) {
            reply = send(&cluster, &Request::get(&format!("{path}?r=1"))).await?;
        }
        // A 404 is not an error here: the reply for a deleted key still contains a context.
        let reply = if reply.status == 404 { reply } else { reply.error_for_status()? };
        context = api::read::<RegisterReply>(&reply.body).context;
    }
    let value = Some(options.value.clone());
    let body = api::to_json(&RegisterChange { value, value_base64: None, context });
    let path = path + &options.quorum.query();
    let reply = send(&cluster, &Request { method: "PUT", path: &path, body: &body }).await?;
    print_change(reply, options.cluster.json)
}
