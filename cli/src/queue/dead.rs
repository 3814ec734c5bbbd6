//! `archipel queue dead`.

use std::collections::BTreeMap;

use api::queue::{DeadLetters, Purged};
use clap::Args;
use client::{Cluster, Request, encode};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{Table, print_json, print_raw_json},
};
use serde_json::value::RawValue;

use super::display;

/// List the dead tasks of a queue.
///
/// These are the tasks that have used up all their attempts (dead letters), the oldest failure first.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel queue dead
  archipel queue dead --queue print --json
  archipel queue dead --queue print --purge")]
pub(crate) struct DeadOptions {
    /// The queue.
    #[arg(long, value_name = "NAME", default_value = "default")]
    queue: String,
    /// Delete all dead tasks instead of listing them. This cannot be undone.
    #[arg(long)]
    purge: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &DeadOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    if options.purge {
        return purge(options, &cluster).await;
    }
    let tasks = list_dead(&cluster, &options.queue).await?;
    if options.cluster.json {
        let tasks: Vec<&str> = tasks.iter().map(|task| task.get()).collect();
        print_raw_json(&format!("{{\"tasks\":[{}]}}", tasks.join(",")));
        return Ok(Exit::Success);
    }
    if tasks.is_empty() {
        println!("The queue {} has no dead tasks.", options.queue);
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["task", "type", "retries", "error", "payload"]);
    for task in &tasks {
        let cell = |name: &str| display::field_line(task, name);
        table.add_row(vec![
            cell("id"),
            cell("type"),
            cell("retries"),
            cell("error"),
            cell("payload"),
        ]);
    }
    table.print();
    Ok(Exit::Success)
}

/// All dead tasks, as raw JSON from the server.
async fn list_dead(cluster: &Cluster, queue: &str) -> CommandResult<Vec<Box<RawValue>>> {
    let mut tasks = Vec::new();
    let mut after = String::new();
    loop {
        let path = format!("/dead?queue={}{after}", encode(queue));
        let (reply, text) = cluster.send_raw(&Request::get(&path)).await?;
        let page = reply.error_for_status()?.body;
        let fields: BTreeMap<String, &RawValue> = serde_json::from_slice(&text).unwrap_or_default();
        let listed = fields.get("tasks").map(|tasks| serde_json::from_str::<Vec<_>>(tasks.get()));
        tasks.extend(listed.and_then(Result::ok).unwrap_or_default());
        let Some(last) = api::read::<DeadLetters>(&page).after else {
            return Ok(tasks);
        };
        after = format!("&after={last}");
    }
}

async fn purge(options: &DeadOptions, cluster: &Cluster) -> CommandResult {
    let path = format!("/dead?queue={}", encode(&options.queue));
    let request = Request { method: "DELETE", path: &path, body: "" };
    let body = cluster.send(&request).await?.error_for_status()?.body;
    if options.cluster.json {
        print_json(&body);
    } else {
        println!("Deleted tasks: {}.", api::read::<Purged>(&body).purged);
    }
    Ok(Exit::Success)
}
