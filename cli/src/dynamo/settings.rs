//! `archipel dynamo remove` and `bucket`.

use clap::Args;
use client::{Request, encode};
use serde_json::json;

use super::exchange::send;
use crate::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
    table::{escape_line, print_json},
};

/// Let a node leave the cluster.
///
/// It first gives others what it stores. `archipel dynamo ring` shows how far that is, and no longer lists the node
/// once its process can be stopped.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo remove node2
  archipel dynamo remove node2 --lost      # its machine is gone")]
pub(crate) struct RemoveOptions {
    /// The node, by name or id.
    node: String,
    /// The node has ended and will not return. What only this node has stored is lost.
    #[arg(long)]
    lost: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Choose what happens to concurrent writes in a bucket: all keys that begin with its name and a slash.
///
/// Without a choice, all values remain as siblings.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo bucket sessions --last-write-wins true
  archipel dynamo put sessions/ann 12")]
pub(crate) struct BucketOptions {
    /// The name of the bucket, without the slash. The empty name stands for all keys without a slash.
    bucket: String,
    /// True if only the last one of concurrent writes remains.
    #[arg(long, value_name = "BOOL", action = clap::ArgAction::Set)]
    last_write_wins: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn remove(options: &RemoveOptions) -> CommandResult {
    let query = if options.lost { "?lost=true" } else { "" };
    let path = format!("/members/{}{query}", encode(&options.node));
    let request = Request { method: "DELETE", path: &path, body: "" };
    let reply = send(&options.cluster.cluster()?, &request).await?;
    // The node's own message names a parameter of HTTP.
    if reply.body["code"] == "does_not_respond" {
        let message = format!(
            "{} does not respond, so it cannot give others what only it has stored. Start it again. If it will never \
             return, remove it with --lost.",
            escape_line(&options.node)
        );
        return Err(CommandError::new(Exit::Refused, message));
    }
    let body = reply.done()?.body;
    if options.cluster.json {
        print_json(&body);
        return Ok(Exit::Success);
    }
    let name = escape_line(body["name"].as_str().unwrap_or(&options.node));
    if options.lost {
        println!("{name} was removed. The other nodes copy what it had.");
    } else {
        println!("{name} leaves. Stop it once `archipel dynamo ring` no longer lists it.");
    }
    Ok(Exit::Success)
}

pub(super) async fn change_bucket(options: &BucketOptions) -> CommandResult {
    let path = format!("/bucket/{}", encode(&options.bucket));
    let body = json!({ "lastWriteWins": options.last_write_wins }).to_string();
    let request = Request { method: "PUT", path: &path, body: &body };
    let body = send(&options.cluster.cluster()?, &request).await?.done()?.body;
    if options.cluster.json {
        print_json(&body);
        return Ok(Exit::Success);
    }
    let keys = match options.bucket.as_str() {
        "" => "of keys without a slash".to_owned(),
        bucket => format!("in {}/", escape_line(bucket)),
    };
    if options.last_write_wins {
        println!("Of concurrent writes {keys}, only the last one remains.");
    } else {
        println!("Concurrent writes {keys} remain as siblings.");
    }
    Ok(Exit::Success)
}
