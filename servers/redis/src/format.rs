//! Commands that depend on the cluster's format: those that earlier versions do not know, and scripts.

use std::{sync::atomic::Ordering, time::Duration};

use bytes::Bytes;
use kernel::FormatVersion;
use store::{RedisVersion, Reply, commands::CommandSpec, error_texts::NOT_DONE};
use tokio::time::sleep;

use super::{
    Server, disconnect::watch_disconnect, pipeline::NO_MAJORITY, session::Session,
    transport::Transport,
};

/// How often a waiting request asks for the format again, and checks whether its client is still there.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Server {
    /// The version of Redis whose commands the cluster supports. Clients ask once per connection, so a node that has
    /// not learned the format yet reports what it supports itself: newer commands wait for the format anyway.
    pub(super) fn redis_version(&self) -> &'static str {
        let written = self.node_server.written_format();
        RedisVersion::of_format(if written == FormatVersion::FIRST {
            FormatVersion::LATEST
        } else {
            written
        })
        .text
    }
}

/// True if a command depends on the format, and this node has not learned it since its start.
pub(super) fn lacks_format(server: &Server, spec: &CommandSpec, args: &[Bytes]) -> bool {
    !server.node_server.knows_format()
        && (spec.has(CommandSpec::RUNS_SCRIPT) || spec.required_format(args) > FormatVersion::FIRST)
}

/// Waits for the format as long as other requests wait for a majority. [`format_error`] reports a failure.
pub(super) async fn wait_for_format(session: &Session, reply: &Reply, transport: &mut Transport) {
    // The previous request of the pipeline has just timed out, and waiting again would double the delay.
    if reply.bytes.trim_ascii_end().ends_with(NO_MAJORITY.as_bytes()) {
        return;
    }
    let node_server = &session.server.node_server;
    let has_disconnected = &session.has_disconnected;
    let learning = async {
        while node_server.learn_format().await.is_err() {
            sleep(POLL_INTERVAL).await;
        }
    };
    // The request of a client that has given up must not be executed later.
    let abandoned = async {
        while !has_disconnected.load(Ordering::Relaxed) {
            sleep(POLL_INTERVAL).await;
        }
    };
    let waiting = async {
        tokio::select! {
            () = learning => {}
            () = abandoned => {}
            () = sleep(node_server.limits.request_timeout) => {}
        }
    };
    watch_disconnect(waiting, has_disconnected, transport).await;
}

/// The error for a command that the cluster's format does not allow, or may not allow.
pub(super) fn format_error(server: &Server, spec: &CommandSpec, args: &[Bytes]) -> Option<String> {
    let written = server.node_server.written_format();
    if written >= FormatVersion::LATEST {
        None
    } else if lacks_format(server, spec, args) {
        Some(NO_MAJORITY.to_owned())
    } else if spec.required_format(args) <= written {
        None
    } else if written == FormatVersion::FIRST {
        // Every version that includes the store announces a later format than the first. So if the cluster still writes
        // the first format, some nodes have not started yet.
        Some(format!(
            "LOADING Some nodes of this new cluster have not started yet, and may run an earlier version that \
             does not support '{}' with these arguments. Try again when all nodes have started.",
            spec.name
        ))
    } else {
        Some(format!(
            "{NOT_DONE}: some nodes run an earlier version, which does not support '{}' with these arguments. \
             Try again when all nodes run the new version.",
            spec.name
        ))
    }
}
