//! The commands that scripts execute: `MONITOR` shows them, and the keys that they read are tracked for client-side
//! caching. The store returns them with the replies.

use std::{collections::BTreeSet, io};

use bytes::Bytes;
use store::{
    CommandArgs, NODES_REPORT, ScriptTrace,
    commands::{CommandSpec, lookup_command},
};

use super::{Server, supervision, tracking::Tracking};

fn has_flag(args: &[Bytes], flag: u32) -> bool {
    lookup_command(&args[0]).is_some_and(|spec| spec.has(flag))
}

/// True if the store must return a trace of the commands that the scripts in `calls` execute.
pub(super) fn needs_script_trace(server: &Server, calls: &[CommandArgs], is_tracked: bool) -> bool {
    (is_tracked || server.supervision.has_monitors())
        && calls.iter().any(|CommandArgs(args)| has_flag(args, CommandSpec::RUNS_SCRIPT))
        && server.node_server.written_format() >= NODES_REPORT
}

/// Passes the script trace at the start of a response to monitors and key tracking. Returns the replies that follow the
/// trace.
pub(super) async fn use_script_trace(
    server: &Server,
    tracking: &Tracking,
    response: Bytes,
    is_tracked: bool,
) -> io::Result<Bytes> {
    let (trace, replies) = ScriptTrace::split(response)
        .map_err(|error| io::Error::other(format!("cannot decode a script trace: {error}")))?;
    for (database, CommandArgs(args)) in &trace.calls {
        supervision::show_script_command(server, *database, args);
    }
    if let Some(tracker) = tracking.tracker()
        && is_tracked
    {
        let keys_with = |flag| {
            let calls =
                trace.calls.iter().filter(move |(_, CommandArgs(args))| has_flag(args, flag));
            calls.flat_map(|(database, CommandArgs(args))| {
                let keys = lookup_command(&args[0]).map(|spec| spec.keys_in(args));
                keys.into_iter().flatten().map(|key| (*database, key.clone()))
            })
        };
        let read = keys_with(CommandSpec::READONLY).collect();
        // The writer id is nonzero only with `NOLOOP`, where the client wants no invalidations for its own writes.
        let written = if tracking.writer() == 0 {
            keys_with(CommandSpec::WRITE).collect()
        } else {
            BTreeSet::new()
        };
        let tracked = tracker.track_past_reads(trace.revision, &read, &written).await;
        tracked.map_err(|error| io::Error::other(error.to_string()))?;
    }
    Ok(replies)
}
