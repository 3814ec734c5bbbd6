//! `archipel kv delete`.

use api::kv::{DeletePair, DeletedPair, DeletedPairs};
use clap::Args;
use client::Request;
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
};

use super::{expectation, is_result, print_reply};

/// Delete a key.
///
/// With --prefix, deletes all keys with this prefix. The exit code is 1 if there was no such key.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel kv delete greeting
  archipel kv delete lock --if-value me
  archipel kv delete --prefix session/")]
pub(crate) struct DeleteOptions {
    /// The key.
    #[arg(required_unless_present = "prefix")]
    key: Option<String>,
    /// Delete all keys with this prefix atomically.
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["key", "expectation"])]
    prefix: Option<String>,
    /// Delete only if the key has this value.
    #[arg(long, value_name = "VALUE", group = "expectation")]
    if_value: Option<String>,
    /// Delete only if the key was last changed at this revision.
    #[arg(long, value_name = "REVISION", group = "expectation")]
    if_revision: Option<u64>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &DeleteOptions) -> CommandResult {
    let path = match (&options.key, &options.prefix) {
        (Some(key), _) => format!("/kv/{}", client::encode(key)),
        (None, prefix) => {
            format!("/kv?prefix={}", client::encode(prefix.as_deref().unwrap_or_default()))
        }
    };
    let expect = expectation(false, options.if_value.as_ref(), options.if_revision);
    let body = if expect.is_some() { api::to_json(&DeletePair { expect }) } else { String::new() };
    let request = Request { method: "DELETE", path: &path, body: &body };
    let reply = options.cluster.cluster()?.send(&request).await?;
    let count = options.key.is_none().then(|| api::read::<DeletedPairs>(&reply.body).deleted);
    let existed =
        count.map_or_else(|| api::read::<DeletedPair>(&reply.body).deleted, |count| count > 0);
    let exit = if existed { Exit::Success } else { Exit::Missing };
    if options.cluster.json && is_result(&reply) {
        print_reply(&reply);
        return Ok(exit);
    }
    reply.error_for_status()?;
    match count {
        Some(1) => println!("Deleted 1 key."),
        Some(count) if existed => println!("Deleted {count} keys."),
        None if existed => println!("Deleted."),
        _ => println!("The key does not exist."),
    }
    Ok(exit)
}
