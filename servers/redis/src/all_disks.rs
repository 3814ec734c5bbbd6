//! The write level `all`: a client gets its replies once its writes are on every disk.
//!
//! A write cannot be undone if a disk is unavailable, and replacing its reply with an error must not lose data, such as
//! a popped item.
//!
//! ```text
//!   reply              a disk is missing before the write     only after it
//!   confirms or counts NOTALL, and the write remains          the same
//!   has data           NOREPLICAS, and nothing is done        the reply
//! ```

use std::time::Duration;

use bytes::Bytes;
use framework::level::WriteConcern;
use store::{
    Access, Batch, CommandArgs, Reply, RespItem,
    commands::{CommandSpec, lookup_command},
};

use super::{Server, session::Session};

/// Writes whose reply counts as data although they need no read permission: it is an id, or says whether a condition
/// held.
const DECIDING_WRITES: [&str; 7] =
    ["delex", "hsetex", "hsetnx", "msetex", "msetnx", "setnx", "xadd"];

fn is_write(CommandArgs(args): &CommandArgs) -> bool {
    lookup_command(&args[0]).is_some_and(|spec| spec.has(CommandSpec::WRITE))
}

/// True for a write whose reply is only a confirmation, or a count of what it changed.
fn only_confirms(CommandArgs(args): &CommandArgs) -> bool {
    lookup_command(&args[0]).is_some_and(|spec| {
        spec.has(CommandSpec::WRITE)
            && !spec.has(CommandSpec::RUNS_SCRIPT)
            && !DECIDING_WRITES.contains(&spec.name)
            && spec.required_permissions(args).iter().all(|(access, _)| *access == Access::Write)
    })
}

/// True if the reply to a write in this batch can contain data. A transaction has one reply for all its commands.
fn returns_data(batch: &Batch) -> bool {
    let has_data = |call| (batch.is_transaction || is_write(call)) && !only_confirms(call);
    batch.commands.iter().any(has_data)
}

/// Removes the next reply from the front, and returns it.
fn next_reply<'r>(rest: &mut &'r [u8]) -> &'r [u8] {
    let before = *rest;
    RespItem::skip(rest);
    &before[..before.len() - rest.len()]
}

/// Replaces the replies that only confirm a write by an error with this text.
pub(super) fn replace_confirmations(batch: &Batch, replies: &[u8], text: &str) -> Bytes {
    let mut rest = replies;
    let mut replaced = Reply::new(batch.version);
    if batch.is_transaction {
        let is_confirmation = |reply: &[u8]| matches!(reply[0], b'+' | b':');
        if returns_data(batch)
            || !matches!(RespItem::next(&mut rest), RespItem::List(_))
            || !batch.commands.iter().all(|_| is_confirmation(next_reply(&mut rest)))
        {
            return Bytes::copy_from_slice(replies);
        }
        replaced.error(text.as_bytes());
        return replaced.bytes.into();
    }
    for call in &batch.commands {
        // If the store has dropped the chunks of a batch, it replies only once.
        if rest.is_empty() {
            break;
        }
        let reply = next_reply(&mut rest);
        match RespItem::next(&mut &*reply) {
            RespItem::Status(_) if only_confirms(call) => replaced.error(text.as_bytes()),
            RespItem::Integer(count) if only_confirms(call) => {
                replaced.error(format!("{text}. Its reply is {count}").as_bytes());
            }
            _ => replaced.bytes.extend_from_slice(reply),
        }
    }
    replaced.bytes.into()
}

/// The error for batches that must not be executed, because they return data and a disk is missing.
pub(super) async fn check_all_disks(session: &Session, batches: &[Batch]) -> Option<String> {
    if session.level.write != WriteConcern::All || !batches.iter().any(returns_data) {
        return None;
    }
    missing_disks(&session.server).await.map(|(written, total)| {
        format!(
            "NOREPLICAS Only {written} of {total} disks are up to date, so nothing was done. Try again, or use \
             LEVEL majority."
        )
    })
}

/// Waits until the client's last write is on as many disks as the client wants. Returns the text for
/// [`replace_confirmations`] if some disks do not store the write in time.
pub(super) async fn wait_for_all_disks(session: &Session) -> Option<String> {
    if session.level.write != WriteConcern::All {
        return None;
    }
    missing_disks(&session.server).await.map(|(written, total)| {
        format!("NOTALL The write succeeded, but only {written} of {total} disks have it yet")
    })
}

async fn missing_disks(server: &Server) -> Option<(usize, usize)> {
    let timeout = server.node_server.limits.request_timeout;
    let (written, total) = wait_for_disks(server, usize::MAX, timeout).await;
    (written < total).then_some((written, total))
}

/// Waits until all writes of this client are on `wanted` disks. Returns the number of disks that store them, and the
/// total number of disks.
pub(super) async fn wait_for_disks(
    server: &Server,
    wanted: usize,
    timeout: Duration,
) -> (usize, usize) {
    let service = &server.service;
    let limit = server.node_server.limits.request_timeout;
    // A busy node briefly refuses read views, and the client must not lose its reply because of that.
    let view = service.node.timeout(limit, service.node.wait_for_local_view()).await;
    let last = view.flatten().map_or(u64::MAX, |view| view.meta().applied.index.0);
    service.wait_for_disks(last, wanted, timeout).await
}
