//! `archipel member add`, `promote` and `remove`.

use api::node::{ListedMember, MemberId, NewMember, Promotion};
use api::to_json;
use clap::Args;
use client::{Cluster, Reply, Request};
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
    survey::Survey,
    table::{escape_line, print_json},
};

use crate::send_once;

/// Add a node as a learner, which receives the data but has no vote.
///
/// A node that is started with `archipel node --join` adds itself automatically.
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  archipel member add node4 --peer-address 192.0.2.4:4000 \\
      --client-address 192.0.2.4:3000")]
pub(crate) struct AddOptions {
    /// The node's name.
    name: String,
    /// The address at which other nodes reach the new node, host:port.
    #[arg(long, value_name = "HOST:PORT")]
    peer_address: String,
    /// The address at which clients reach the new node, host:port.
    #[arg(long, value_name = "HOST:PORT")]
    client_address: String,
    /// The id in the node's data folder, if it has one already.
    #[arg(long)]
    id: Option<u64>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Promote a learner to a voter.
///
/// The learner must have caught up with the leader.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel member promote node4
  archipel member promote node4 --replacing node2")]
pub(crate) struct PromoteOptions {
    /// The learner, by name or id.
    member: String,
    /// A voter to remove in the same step, by name or id.
    #[arg(long, value_name = "MEMBER")]
    replacing: Option<String>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Remove a member from the cluster.
///
/// In a system with a leader, the member's process can then be stopped and its data deleted. With --system dynamo, the
/// node first hands its data over to the others: stop it once `archipel dynamo ring` no longer lists it.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel member remove node4

Remove a node of dynamo whose machine is gone:
  archipel member remove node2 --lost")]
pub(crate) struct RemoveOptions {
    /// The member, by name or id.
    member: String,
    /// Declare that the node will never return. With --system dynamo, it is removed without a handover, and any data
    /// that no other node stores is lost. Systems with a leader need no handover.
    #[arg(long)]
    lost: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn add(options: &AddOptions) -> CommandResult {
    let body = NewMember {
        name: options.name.clone(),
        peer_address: options.peer_address.clone(),
        client_address: options.client_address.clone(),
        id: options.id.map(|id| MemberId::Digits(id.to_string())),
    };
    let reply = post(&options.cluster, "/members", &to_json(&body)).await?;
    print_result(&options.cluster, &reply, "is a learner now; promote it once it has caught up");
    Ok(Exit::Success)
}

pub(super) async fn promote(options: &PromoteOptions) -> CommandResult {
    let path = format!("/members/{}/promote", client::encode(&options.member));
    let body = to_json(&Promotion { replacing: options.replacing.clone() });
    let reply = post(&options.cluster, &path, &body).await?;
    print_result(&options.cluster, &reply, "is a voter now");
    Ok(Exit::Success)
}

pub(super) async fn remove(options: &RemoveOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let survey = Survey::of(&cluster).await?;
    let cluster = survey.client(cluster);
    if survey.best().members.system == "dynamo" {
        return remove_leaderless_from(&cluster, options).await;
    }
    let path = format!("/members/{}", client::encode(&options.member));
    let request = Request { method: "DELETE", path: &path, body: "" };
    let reply = cluster.send(&request).await?.error_for_status()?;
    print_result(&options.cluster, &reply, "is no longer a member; its process can be stopped");
    Ok(Exit::Success)
}

/// Removes a member of the leaderless store.
pub(crate) async fn remove_leaderless(options: &RemoveOptions) -> CommandResult {
    remove_leaderless_from(&options.cluster.current_cluster().await?, options).await
}

async fn remove_leaderless_from(cluster: &Cluster, options: &RemoveOptions) -> CommandResult {
    let query = if options.lost { "?lost=true" } else { "" };
    let path = format!("/members/{}{query}", client::encode(&options.member));
    let request = Request { method: "DELETE", path: &path, body: "" };
    let reply = send_once::send(cluster, &request).await?;
    // The node's own message refers to an HTTP parameter, so it is replaced by one that names the command's option.
    if reply.code() == "does_not_respond" {
        let message = format!(
            "{} does not respond, so it cannot hand over the data that no other node stores. Start it again. If it \
             will never return, remove it with --lost.",
            escape_line(&options.member)
        );
        return Err(CommandError::new(Exit::Refused, message));
    }
    let body = reply.error_for_status()?.body;
    if options.cluster.json {
        print_json(&body);
        return Ok(Exit::Success);
    }
    let name = escape_line(&api::read::<ListedMember>(&body).name);
    if options.lost {
        println!("{name} was removed. The other nodes are re-replicating its data.");
    } else {
        println!(
            "{}",
            adapt(&format!(
                "{name} is leaving. Stop it once `archipel dynamo ring` no longer lists it."
            ))
        );
    }
    Ok(Exit::Success)
}

async fn post(options: &ClusterOptions, path: &str, body: &str) -> CommandResult<Reply> {
    let cluster = options.current_cluster().await?;
    Ok(cluster.send(&Request::post(path, body)).await?.error_for_status()?)
}

fn print_result(cluster: &ClusterOptions, reply: &Reply, result: &str) {
    if cluster.json {
        print_json(&reply.body);
    } else {
        println!("{} {result}.", escape_line(&api::read::<ListedMember>(&reply.body).name));
    }
}
