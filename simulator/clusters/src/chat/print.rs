//! Formats chat commands as human-readable text.

use chat::{Command, EditMessage, PostMessage, PresenceReport};
use kernel::{Bytes, Wire};
use raft::print;

/// For example `say(r1:t17)`, `open(r1)` or `report(2.1 3)`.
pub(super) fn describe_command(data: &[u8]) -> String {
    let text = |name: &Bytes| String::from_utf8_lossy(name).into_owned();
    match Command::from_bytes(Bytes::copy_from_slice(data)) {
        Ok(Command::PostMessage(PostMessage { room, text: message, .. })) => {
            format!("say({}:{})", text(&room), text(&message))
        }
        Ok(Command::EditMessage(EditMessage { room, number, text: message, .. })) => {
            format!("edit({}:{number} {})", text(&room), text(&message))
        }
        Ok(Command::OpenRoom { room, .. }) => format!("open({})", text(&room)),
        Ok(Command::ClaimNick(claim)) => format!("claim({})", text(&claim.name)),
        Ok(Command::Register { name, .. }) => format!("register({})", text(&name)),
        Ok(Command::ChangeRoom { room, change, .. }) => {
            format!("change({} {change:?})", text(&room))
        }
        Ok(Command::ReportPresence(PresenceReport { node, incarnation, changes })) => {
            format!("report({node}.{} {})", incarnation.0, changes.len())
        }
        Ok(Command::EnterRoom { room, user, .. }) => {
            format!("enter({} {})", text(&room), text(&user))
        }
        Ok(Command::SendUnstored { room, user, .. }) => {
            format!("send({} {})", text(&room), text(&user))
        }
        Ok(Command::ReportReads(reads)) => format!("reads({})", reads.len()),
        Ok(Command::Purge { room, .. }) => format!("purge({})", text(&room)),
        Err(_) => print::command_label(data),
    }
}
