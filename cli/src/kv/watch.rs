//! `archipel kv watch`.

use std::time::Duration;

use api::kv::{Events, WatchEvent};
use clap::Args;
use client::{Error, Request, encode};
use command::{cluster::ClusterOptions, exit::CommandResult, table::print_json};
use tokio::time::sleep;

use super::bytes;

/// How long a node may hold a request while it waits for a change (long polling). If the node hangs, the next node is
/// tried a second after this timeout.
const LONG_POLL: Duration = Duration::from_secs(5);
/// How long to wait before the next attempt if no node responds.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Print changes of keys as they happen, until Ctrl-C.
///
/// Each change is one line. No change is missed, even if nodes fail and restart.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel kv watch greeting
  archipel kv watch --prefix user/ --json
  archipel kv watch --after 17")]
pub(crate) struct WatchOptions {
    /// The key to watch. Without it and without --prefix, all keys are watched.
    key: Option<String>,
    /// Watch all keys with this prefix.
    #[arg(long, conflicts_with = "key")]
    prefix: Option<String>,
    /// Start after this revision instead of now.
    #[arg(long, value_name = "REVISION")]
    after: Option<u64>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &WatchOptions) -> CommandResult {
    let cluster = options.cluster.cluster()?;
    let keys = match (&options.key, &options.prefix) {
        (Some(key), _) => format!("key={}", encode(key)),
        (None, prefix) => format!("prefix={}", encode(prefix.as_deref().unwrap_or_default())),
    };
    // The first response comes at once, and contains the revision after which to watch.
    let mut after = options.after;
    loop {
        let (start, wait) = match after {
            Some(after) => (format!("&after={after}&wait={}", LONG_POLL.as_secs()), LONG_POLL),
            None => (String::new(), Duration::ZERO),
        };
        let path = format!("/watch?{keys}{start}");
        let reply = match cluster.send_long_poll(&Request::get(&path), wait).await {
            Err(Error::Unavailable(_)) if after.is_some() => {
                sleep(RETRY_PAUSE).await;
                continue;
            }
            reply => reply?.error_for_status()?,
        };
        let page: Events = api::read(&reply.body);
        for event in page.events {
            if options.cluster.json {
                print_json(&event);
            } else {
                println!("{}", format_event(event));
            }
        }
        after = Some(page.after);
    }
}

fn format_event(event: WatchEvent) -> String {
    let key = bytes::escape_field(&event.key, event.key_base64.as_deref());
    let value = event
        .value
        .map(|value| format!(" {}", bytes::escape_field(&value, event.value_base64.as_deref())));
    format!("{} {} {key}{}", event.revision, event.r#type, value.unwrap_or_default())
}
