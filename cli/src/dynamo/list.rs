//! `archipel dynamo list`.

use api::dynamo::{Listing, ListingItem};
use clap::Args;
use client::{Request, encode};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{escape_line, print_json},
};

use crate::send_once::send;

/// List the keys that begin with a prefix, or export them with their values.
///
/// Each line shows the type and the name of a key. The keys are in the order of the ring, not sorted by name. With
/// --json or --values, each line is a JSON object. If the command fails, its output is incomplete.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo list
  archipel dynamo list sessions/
  archipel dynamo list --values > all.jsonl")]
pub(crate) struct ListOptions {
    /// The prefix of the keys to list. Default: all keys.
    prefix: Option<String>,
    /// The same as PREFIX.
    #[arg(long = "prefix", value_name = "PREFIX", conflicts_with = "prefix")]
    prefix_option: Option<String>,
    /// Also print the values, as JSON.
    #[arg(long)]
    values: bool,
    /// R, the number of replicas of each key that must respond. Default: a majority.
    #[arg(short, long, alias = "nodes", value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..))]
    read_quorum: Option<u8>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &ListOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let prefix =
        encode(options.prefix.as_deref().or(options.prefix_option.as_deref()).unwrap_or_default());
    let nodes = options.read_quorum.map(|count| format!("&r={count}")).unwrap_or_default();
    let path = format!("/keys?prefix={prefix}&values={}{nodes}", options.values);
    let mut next = Some(String::new());
    while let Some(cursor) = next {
        let path = format!("{path}&cursor={}", encode(&cursor));
        let page = send(&cluster, &Request::get(&path)).await?.error_for_status()?.body;
        let page: Listing = api::read(&page);
        for key in &page.keys {
            print_key(key, options.values || options.cluster.json);
        }
        next = page.cursor;
    }
    Ok(Exit::Success)
}

fn print_key(key: &ListingItem, is_json: bool) {
    if is_json {
        print_json(key);
        return;
    }
    println!("{:8}  {}", escape_line(&key.kind), escape_line(&key.key));
}
