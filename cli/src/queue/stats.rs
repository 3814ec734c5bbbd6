//! `archipel queue stats`.

use api::queue::{QueuePage, QueueState, Stats};
use clap::Args;
use client::{Cluster, Request, encode};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::{Table, escape_line, print_json},
};
use serde_json::{Value, json};

/// List the queues with the number of tasks in each state.
///
/// A task is ready (it waits for a worker), delayed, reserved (a worker is processing it), dead (its last attempt has
/// failed) or completed.
///
/// If a task has been ready for a minute or more, the last line says for how long. With --json, each queue reports this
/// time in the field oldestReadyMs.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel queue stats
  archipel queue stats --json")]
pub(crate) struct StatsOptions {
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &StatsOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let queues = queues(&cluster).await?;
    if options.cluster.json {
        print_json(&json!({ "queues": queues }));
        return Ok(Exit::Success);
    }
    if queues.is_empty() {
        println!("There are no queues yet. A queue is created with its first task.");
        return Ok(Exit::Success);
    }
    let queues: Vec<QueueState> = queues.iter().map(api::read).collect();
    table(&queues).print();
    if let Some(waiting) = longest_wait(&queues) {
        println!("\n{waiting}");
    }
    Ok(Exit::Success)
}

/// Tells how long the oldest ready task of all queues has waited, if that is a minute or more.
fn longest_wait(queues: &[QueueState]) -> Option<String> {
    let waits = queues.iter().filter_map(|queue| Some((queue.oldest_ready_ms?, queue)));
    let (wait_ms, queue) = waits.max_by_key(|(wait_ms, _)| *wait_ms)?;
    let minutes = wait_ms / 60_000;
    let wait = match minutes {
        0 => return None,
        1 => "a minute".to_owned(),
        2..120 => format!("{minutes} minutes"),
        120..2880 => format!("{} hours", minutes / 60),
        _ => format!("{} days", minutes / 1440),
    };
    let name = escape_line(&queue.queue);
    Some(format!("The oldest ready task has waited for {wait}, in the queue {name}."))
}

/// The statistics of all queues.
async fn queues(cluster: &Cluster) -> CommandResult<Vec<Value>> {
    let mut queues = Vec::new();
    let mut after = String::new();
    loop {
        let page =
            cluster.send(&Request::get(&format!("/queues{after}"))).await?.error_for_status()?.body;
        let page: QueuePage = api::read(&page);
        for name in &page.queues {
            let path = format!("/queues/{}", encode(name));
            let reply = cluster.send(&Request::get(&path)).await?;
            // The queue may have been deleted in the meantime.
            if reply.status != 404 {
                queues.push(reply.error_for_status()?.body);
            }
        }
        let Some(last) = &page.after else {
            return Ok(queues);
        };
        after = format!("?after={}", encode(last));
    }
}

fn table(queues: &[QueueState]) -> Table {
    let mut table =
        Table::new(&["queue", "ready", "delayed", "reserved", "dead", "completed", "state"]);
    for queue in queues {
        let mut row = vec![escape_line(&queue.queue)];
        let Stats { ready, delayed, processing, failed, completed, .. } = queue.stats;
        row.extend([ready, delayed, processing, failed, completed].map(|count| count.to_string()));
        row.push(if queue.paused { "paused" } else { "open" }.to_owned());
        table.add_row(row);
    }
    table
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::longest_wait;

    #[test]
    fn the_longest_wait_of_all_queues_is_shown() {
        let queue = |name: &str, wait_ms: Value| {
            api::read(&json!({ "queue": name, "oldestReadyMs": wait_ms }))
        };
        let shown = |wait_ms: u64| {
            longest_wait(&[
                queue("a", json!(null)),
                queue("b", json!(wait_ms)),
                queue("c", json!(5)),
            ])
        };
        assert_eq!(shown(59_999), None);
        let sentence =
            |wait| format!("The oldest ready task has waited for {wait}, in the queue b.");
        assert_eq!(shown(60_000), Some(sentence("a minute")));
        assert_eq!(shown(7_100_000), Some(sentence("118 minutes")));
        assert_eq!(shown(7_200_000), Some(sentence("2 hours")));
        assert_eq!(shown(259_200_000), Some(sentence("3 days")));
        assert_eq!(longest_wait(&[]), None);
    }
}
