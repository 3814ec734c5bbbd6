//! Formats queue commands as human-readable text.

use kernel::{Bytes, Wire};
use queue::{Command, ConnectionId, LeaseOwner, Put, Take, TaskId};
use raft::print;

/// For example `put(a:t17)`, `take(a b 2)` or `complete(17#3)`.
pub(super) fn describe_command(data: &[u8]) -> String {
    let command = Command::from_bytes(Bytes::copy_from_slice(data));
    command.map_or_else(|_| print::command_label(data), |command| describe(&command))
}

fn describe(command: &Command) -> String {
    match command {
        Command::Put(put) | Command::PutIgnoringFailed(put) => describe_put(put),
        Command::SetClock { wall_ms } => format!("clock({wall_ms})"),
        Command::Take(take) => describe_take(take),
        Command::TakeTask { task, .. } => format!("take_one({task})"),
        Command::Complete { task, claim, .. } => describe_claimed("complete", *task, *claim),
        Command::Fail { task, claim, .. } => describe_claimed("fail", *task, *claim),
        Command::Extend { task, claim, .. } => describe_claimed("extend", *task, *claim),
        Command::Release { task, claim, .. } => describe_claimed("release", *task, *claim),
        Command::Bury { task, claim, .. } => describe_claimed("bury", *task, *claim),
        Command::Kick { queue, .. } => format!("kick({})", text(queue)),
        Command::KickTask { task } => format!("kick_one({task})"),
        Command::Delete { task, .. } => format!("delete({task})"),
        Command::ReleaseConnection { holder } => {
            format!("let_go({})", describe_connection(*holder))
        }
        Command::ReleaseEarlierIncarnations { node, incarnation } => {
            format!("let_go_before({node}.{})", incarnation.0)
        }
        Command::Configure { queue, .. } => format!("configure({})", text(queue)),
        Command::Pause { queue, for_ms: None } => format!("pause({})", text(queue)),
        Command::Pause { queue, for_ms: Some(for_ms) } => {
            format!("pause({} {for_ms}ms)", text(queue))
        }
        Command::Resume { queue } => format!("resume({})", text(queue)),
        Command::Purge { queue, count } => format!("purge({} {count})", text(queue)),
    }
}

fn describe_put(put: &Put) -> String {
    let name = put.payload.split(|byte| *byte == b'.').next().unwrap_or_default();
    format!("put({}:{})", text(&put.queue), String::from_utf8_lossy(name))
}

fn describe_take(take: &Take) -> String {
    let queues: Vec<String> = take.queues.iter().map(text).collect();
    let holder =
        take.holder.map_or_else(String::new, |holder| format!(" {}", describe_connection(holder)));
    format!("take({} {}{holder})", queues.join(" "), take.count)
}

fn describe_claimed(verb: &str, task: TaskId, claim: LeaseOwner) -> String {
    match claim {
        LeaseOwner::Token(token) => format!("{verb}({task}#{token})"),
        LeaseOwner::Connection(holder) => format!("{verb}({task} {})", describe_connection(holder)),
    }
}

fn describe_connection(holder: ConnectionId) -> String {
    format!("{}.{}/{}", holder.node, holder.incarnation.0, holder.connection)
}

fn text(name: &Bytes) -> String {
    String::from_utf8_lossy(name).into_owned()
}
