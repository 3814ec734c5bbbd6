//! `archipel dynamo bucket`.

use api::dynamo::BucketChange;
use clap::Args;
use client::{Request, encode};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{escape_line, print_json},
};

use crate::send_once::send;

/// Choose what happens to concurrent writes in a bucket: all keys that begin with its name and a slash.
///
/// By default, all concurrent values remain as siblings.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo bucket sessions --last-write-wins true
  archipel dynamo put sessions/ann 12")]
pub(crate) struct BucketOptions {
    /// The name of the bucket, without the slash. The empty name stands for all keys without a slash.
    bucket: String,
    /// Whether to keep only the last of several concurrent writes.
    #[arg(long, value_name = "BOOL", action = clap::ArgAction::Set)]
    last_write_wins: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn change_bucket(options: &BucketOptions) -> CommandResult {
    let path = format!("/bucket/{}", encode(&options.bucket));
    let body = api::to_json(&BucketChange { last_write_wins: options.last_write_wins });
    let request = Request { method: "PUT", path: &path, body: &body };
    let body = send(&options.cluster.cluster()?, &request).await?.error_for_status()?.body;
    if options.cluster.json {
        print_json(&body);
        return Ok(Exit::Success);
    }
    let keys = match options.bucket.as_str() {
        "" => "of keys without a slash".to_owned(),
        bucket => format!("in {}/", escape_line(bucket)),
    };
    if options.last_write_wins {
        println!("For concurrent writes {keys}, the last write wins.");
    } else {
        println!("Concurrent writes {keys} remain as siblings.");
    }
    Ok(Exit::Success)
}
