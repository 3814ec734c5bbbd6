//! The quota of the tables. Above it a node raises an alarm, and writes that need space are refused until an operator
//! has made some and disarms the alarm.

use kernel::Wire;
use kv::{Alarm, AlarmKind, Command};
use raft::Request;

use framework::{NodeServer, consistency::local_view};

/// True if this node's tables are above their quota and the command would need more space. The alarm that it raises
/// tells all members.
pub async fn is_exceeded(server: &NodeServer, command: &Command) -> bool {
    let Some(bytes_max) = server.limits.tables_bytes_max else {
        return false;
    };
    // Sessions have a limit of their own, and no deletion would free their space.
    let used_bytes = server.node.tables_used_bytes().saturating_sub(server.node.session_bytes());
    if !command.needs_space() || used_bytes < bytes_max {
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

async fn is_raised(server: &NodeServer, alarm: Alarm) -> bool {
    let Ok(view) = local_view(&server.node).await else {
        return false;
    };
    kv::alarm::is_raised(&view, alarm).unwrap_or(false)
}
