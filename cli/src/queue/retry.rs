//! `archipel queue retry`.

use api::queue::{Retried, RetriedTask};
use clap::Args;
use client::{Request, encode};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::print_json,
};

/// Retry dead tasks. Each task gets its full number of attempts again.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel queue retry 17 18
  archipel queue retry --all --queue print")]
pub(crate) struct RetryOptions {
    /// The ids of the tasks.
    #[arg(required_unless_present = "all")]
    tasks: Vec<u64>,
    /// Retry all dead tasks of the queue.
    #[arg(long, conflicts_with = "tasks")]
    all: bool,
    /// The queue.
    #[arg(long, value_name = "NAME", default_value = "default", conflicts_with = "tasks")]
    queue: String,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &RetryOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let paths: Vec<String> = match options.all {
        true => vec![format!("/dead/retry?queue={}", encode(&options.queue))],
        false => options.tasks.iter().map(|task| format!("/dead/{task}/retry")).collect(),
    };
    for path in &paths {
        let body = cluster.send(&Request::post(path, "")).await?.error_for_status()?.body;
        match options.all {
            _ if options.cluster.json => print_json(&body),
            false => println!("Task {} will be retried.", api::read::<RetriedTask>(&body).task_id),
            true => {
                println!("Tasks that will be retried: {}.", api::read::<Retried>(&body).retried);
            }
        }
    }
    Ok(Exit::Success)
}
