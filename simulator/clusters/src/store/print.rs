//! Formats store commands as human-readable text.

use kernel::{Bytes, Wire};
use raft::print;
use store::{Batch, Command, CommandArgs};

use crate::trace::without_padding;

/// For example `set key1 17.` or `[incr a; incr b]`.
pub(super) fn describe_command(data: &[u8]) -> String {
    match Command::from_bytes(Bytes::copy_from_slice(data)) {
        Err(_) => print::command_label(data),
        Ok(Command::Batch(batch)) => describe_batch(&batch),
        Ok(Command::Batches(batches)) => {
            batches.iter().map(describe_batch).collect::<Vec<_>>().join(" | ")
        }
        Ok(Command::Configure(setting)) => format!("{setting:?}"),
        Ok(Command::Clock { wall_ms }) => format!("clock({wall_ms})"),
        Ok(Command::Track) => "track".to_owned(),
        Ok(Command::Report(report)) => format!("report({})", report.node.0),
        Ok(Command::Ceiling(ceiling)) => format!("ceiling({})", ceiling.node.0),
        Ok(Command::Chunk { object, number, .. }) => format!("piece({object} {number})"),
    }
}

fn describe_batch(batch: &Batch) -> String {
    match &batch.commands[..] {
        [call] => describe(call),
        calls => format!("[{}]", calls.iter().map(describe).collect::<Vec<_>>().join("; ")),
    }
}

fn describe(call: &CommandArgs) -> String {
    let is_script = call.0[0].eq_ignore_ascii_case(b"eval");
    let describe_arg = |(index, arg): (usize, &Bytes)| match index {
        1 if is_script => "SCRIPT".to_owned(),
        _ => without_padding(&String::from_utf8_lossy(&arg[..arg.len().min(64)])),
    };
    call.0.iter().enumerate().map(describe_arg).collect::<Vec<_>>().join(" ")
}
