//! `LEVEL`: the consistency level of a connection's requests. Redis has no such command. `READONLY`, with which Redis
//! clients allow reads from a replica, sets the weakest level.

use bytes::Bytes;
use framework::level::{ReadConsistency, WriteConcern};
use kernel::Index;
use store::Reply;

use super::session::Session;

/// `LEVEL`, `LEVEL eventual`, `LEVEL all`, `LEVEL session 1234`
pub(super) fn execute(session: &mut Session, reply: &mut Reply, name: &str, args: &[Bytes]) {
    if name != "level" {
        session.level.read = if name == "readonly" {
            ReadConsistency::Eventual
        } else {
            session.default_level().read
        };
        return reply.ok();
    }
    let Some((first, rest)) = args.split_first() else {
        reply.list(2);
        reply.bulk(session.level.read.to_string().as_bytes());
        reply.bulk(session.level.write.to_string().as_bytes());
        return;
    };
    let text = String::from_utf8_lossy(first).to_lowercase();
    let seen = match rest {
        [] => Some(session.last_seen),
        [entry] => std::str::from_utf8(entry).ok().and_then(|entry| entry.parse().ok()).map(Index),
        _ => None,
    };
    match (ReadConsistency::of(&text), WriteConcern::of(&text), seen) {
        (Some(read), _, Some(seen)) if read == ReadConsistency::Session || rest.is_empty() => {
            session.level.read = read;
            session.last_seen = seen;
            reply.ok();
        }
        (_, Some(WriteConcern::Leader), _) => {
            reply.error(
                b"ERR The level leader, at which writes may be lost, is available over HTTP only",
            );
        }
        (_, Some(write), _) if rest.is_empty() => {
            session.level.write = write;
            reply.ok();
        }
        _ => {
            let text = format!(
                "ERR Invalid level. The read level must be {}, and the write level majority or all. The level session \
                 can be followed by a number from REVISION",
                ReadConsistency::NAMES
            );
            reply.error(text.as_bytes());
        }
    }
}
