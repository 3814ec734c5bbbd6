//! `archipel dynamo get`.

use api::dynamo::Content;
use clap::Args;
use client::Request;
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{escape_line, print_json},
};
use serde_json::Value;

use super::exchange::{Kind, ReadQuorum, nodes_table};
use crate::send_once::send;

/// Print the value of a key.
///
/// If concurrent writes have left several values, each value is printed on its own line. The next `put` replaces them.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dynamo get color
  archipel dynamo get color --sources
  archipel dynamo get cart --type map")]
pub(crate) struct GetOptions {
    /// The key.
    key: String,
    /// The type of its value.
    #[arg(long = "type", alias = "kind", value_name = "TYPE", value_enum, default_value_t)]
    kind: Kind,
    /// Also show which nodes responded, and how old their versions were.
    #[arg(long)]
    sources: bool,
    #[command(flatten)]
    quorum: ReadQuorum,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &GetOptions) -> CommandResult {
    let path = options.kind.path(&options.key) + &options.quorum.query();
    let reply = send(&options.cluster.cluster()?, &Request::get(&path)).await?;
    if options.cluster.json && [200, 404].contains(&reply.status) {
        print_json(&reply.body);
        return Ok(if reply.status == 200 { Exit::Success } else { Exit::Missing });
    }
    let body = reply.error_for_status()?.body;
    for line in lines(api::read(&body)) {
        println!("{}", escape_line(&line));
    }
    if options.sources {
        println!();
        nodes_table(&body).print();
    }
    Ok(Exit::Success)
}

/// The value as text: siblings and elements have a line each, and a map is JSON.
fn lines(content: Content) -> Vec<String> {
    match content {
        Content { siblings: Some(all), .. } => {
            all.into_iter().map(|sibling| sibling.value).collect()
        }
        Content { elements: Some(elements), .. } => elements,
        Content { fields: Some(fields), .. } => vec![api::to_json(&fields)],
        Content { value: Some(Value::String(text)), .. } => vec![text],
        Content { value, .. } => vec![value.unwrap_or_default().to_string()],
    }
}
