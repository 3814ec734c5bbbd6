//! The storage quota. When the tables exceed it, the node raises an alarm, and writes that need space are refused until
//! an operator frees space and disarms the alarm.

use kernel::{FatalError, ReadView, Wire};
use kv::{Alarm, AlarmKind, Command};
use raft::Request;

use framework::{LimitUsage, NodeServer, StorageLimit, consistency::local_view};

/// True if this node's tables exceed their quota and the command would need more space. In that case it raises an
/// alarm, which informs all members.
pub async fn is_exceeded(server: &NodeServer, command: &Command) -> bool {
    let Some(bytes_max) = server.limits.tables_bytes_max else {
        return false;
    };
    if !command.needs_space() || used_bytes(server) < bytes_max {
        return false;
    }
    let alarm = Alarm { kind: AlarmKind::NoSpace, member: server.node.me().node.0 };
    if !is_raised(server, alarm).await {
        tracing::warn!(
            "The tables are above their quota of {bytes_max} bytes. Writes that need space are refused \
             until the alarm is disarmed."
        );
        let data = Command::RaiseAlarm(alarm).to_bytes();
        // If this fails too, the next command tries again.
        let _ = server.node.request(Request::Command { data, session: None }).await;
    }
    true
}

/// How much of the quota is used, if there is one. It counts as reached until the alarm is disarmed.
pub(super) fn usage(
    server: &NodeServer,
    view: &ReadView,
) -> Result<Option<LimitUsage>, FatalError> {
    let Some(bytes_max) = server.limits.tables_bytes_max else {
        return Ok(None);
    };
    let mut usage = StorageLimit::QUOTA.usage(used_bytes(server), bytes_max);
    usage.reached = kv::alarm::all(view)?.iter().any(|alarm| alarm.kind == AlarmKind::NoSpace);
    Ok(Some(usage))
}

/// The bytes that count against the quota. Sessions are excluded: they have their own limit, and deleting keys would
/// not free their space.
fn used_bytes(server: &NodeServer) -> u64 {
    server.node.tables_used_bytes().saturating_sub(server.node.session_bytes())
}

async fn is_raised(server: &NodeServer, alarm: Alarm) -> bool {
    let Ok(view) = local_view(&server.node).await else {
        return false;
    };
    kv::alarm::is_raised(&view, alarm).unwrap_or(false)
}
