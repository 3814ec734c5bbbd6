//! `archipel queue peek`.

use clap::{Args, ValueEnum};
use client::{Request, encode};
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    table::print_raw_json,
};

use super::display;

/// Show a task with its state, attempts and result.
///
/// Without an id, shows the next task of the queue.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel queue peek 17
  archipel queue peek --queue print
  archipel queue peek --queue print --state dead")]
pub(crate) struct PeekOptions {
    /// The id of the task.
    task: Option<u64>,
    /// The queue whose next task is shown.
    #[arg(long, value_name = "NAME", default_value = "default", conflicts_with = "task")]
    queue: String,
    /// Show the next task in this state.
    #[arg(long, value_enum, default_value_t = State::Ready, conflicts_with = "task")]
    state: State,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// The states in which tasks wait in order.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum State {
    Ready,
    Delayed,
    #[value(alias = "failed")]
    Dead,
}

impl State {
    /// The value of the query parameter `state`.
    const fn parameter(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Delayed => "delayed",
            Self::Dead => "failed",
        }
    }
}

pub(super) async fn run(options: &PeekOptions) -> CommandResult {
    let path = match options.task {
        Some(task) => format!("/task/{task}"),
        None => {
            format!("/peek?queue={}&state={}", encode(&options.queue), options.state.parameter())
        }
    };
    let (reply, text) = options.cluster.cluster()?.send_raw(&Request::get(&path)).await?;
    let task = reply.error_for_status()?.body;
    let text = String::from_utf8_lossy(&text);
    if options.cluster.json {
        print_raw_json(&text);
    } else {
        display::print(&task, &text);
    }
    Ok(Exit::Success)
}
