//! `archipel queue pause` and `archipel queue resume`.

use std::time::Duration;

use api::Integer;
use api::queue::PauseQueue;
use clap::Args;
use client::{Request, encode};
use command::{
    cluster::ClusterOptions,
    duration::{self, MILLISECOND},
    exit::{CommandResult, Exit},
    table::print_json,
};

/// Pause a queue: workers get no tasks from it.
///
/// The pause lasts until the queue is resumed, or for the given time. Tasks can still be added. A queue that does not
/// exist yet is created.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel queue pause print
  archipel queue pause print --for 10m")]
pub(crate) struct PauseOptions {
    /// The queue.
    #[arg(default_value = "default")]
    queue: String,
    /// End the pause after this time.
    #[arg(
        long = "for",
        alias = "for-ms",
        value_name = "DURATION",
        value_parser = duration::parser(MILLISECOND, 0..=u64::MAX)
    )]
    length: Option<Duration>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Resume a paused queue.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel queue resume print")]
pub(crate) struct ResumeOptions {
    /// The queue.
    #[arg(default_value = "default")]
    queue: String,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn pause(options: &PauseOptions) -> CommandResult {
    let for_ms = options.length.map(|length| Integer(duration::to_ms(length)));
    let body = api::to_json(&PauseQueue { for_ms });
    let message = format!("The queue {} is paused.", options.queue);
    change(&options.cluster, &options.queue, "pause", &body, &message).await
}

pub(super) async fn resume(options: &ResumeOptions) -> CommandResult {
    let message = format!("The queue {} is no longer paused.", options.queue);
    change(&options.cluster, &options.queue, "resume", "", &message).await
}

async fn change(
    cluster: &ClusterOptions,
    queue: &str,
    action: &str,
    body: &str,
    message: &str,
) -> CommandResult {
    let path = format!("/queues/{}/{action}", encode(queue));
    let reply = cluster.cluster()?.send(&Request::post(&path, body)).await?.error_for_status()?;
    if cluster.json {
        print_json(&reply.body);
    } else {
        println!("{message}");
    }
    Ok(Exit::Success)
}
