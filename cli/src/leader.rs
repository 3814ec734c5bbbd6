//! `archipel leader`: transfers leadership.

use api::node::{NewLeader, Transfer};
use clap::{Args, Subcommand};
use client::Request;
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{escape_line, print_json},
};

/// Transfer leadership to another node.
#[derive(Debug, Subcommand)]
pub(crate) enum LeaderCommand {
    Transfer(TransferOptions),
}

/// Transfer leadership to another voter without losing a request.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel leader transfer
  archipel leader transfer --to node2")]
pub(crate) struct TransferOptions {
    /// The new leader, by name or id. Default: the voter whose log is the most complete.
    #[arg(long, value_name = "MEMBER")]
    to: Option<String>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Runs `archipel leader`.
pub(crate) async fn run(command: &LeaderCommand) -> CommandResult {
    let LeaderCommand::Transfer(options) = command;
    let body = api::to_json(&Transfer { to: options.to.clone() });
    let request = Request::post("/leader/transfer", &body);
    let reply =
        options.cluster.current_cluster().await?.send(&request).await?.error_for_status()?;
    if options.cluster.json {
        print_json(&reply.body);
    } else {
        let NewLeader { leader, term } = api::read(&reply.body);
        println!("{} is now the leader, in term {term}.", escape_line(&leader));
    }
    Ok(Exit::Success)
}
