//! Commands about the node: `INFO`, `ROLE`, `WAIT` and others for operators.

mod process;
mod sections;

use std::{fmt::Write as _, io, time::Duration};

use bytes::Bytes;
use store::{Reply, commands::CommandSpec, error_texts::NOT_SUPPORTED};

use super::{
    Server,
    all_disks::wait_for_disks,
    connection::{equals_ignoring_case, unknown_subcommand},
    pipeline::reply_error,
    session::Session,
};
pub(super) use sections::ExpiryCount;
use sections::{DEFAULT_SECTIONS, Section};

/// The timeout that is used for a `WAIT` without a time limit.
const FOREVER: Duration = Duration::from_secs(365 * 86_400);

/// True if the server executes a command that normally belongs to the store, because this subcommand is about the node.
pub(super) fn is_about_node(spec: &CommandSpec, args: &[Bytes]) -> bool {
    let is_usage = |arg: &Bytes| equals_ignoring_case(arg, "usage") && args.len() > 2;
    spec.name == "memory" && !args.get(1).is_some_and(is_usage)
}

pub(super) fn refuse_unsupported(reply: &mut Reply, name: &str) {
    reply.error(format!("ERR '{name}' {NOT_SUPPORTED}: {}", advice(name)).as_bytes());
}

/// `MEMORY` with subcommands about the node.
pub(super) async fn memory(session: &Session, reply: &mut Reply, args: &[Bytes]) -> io::Result<()> {
    match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
        (b"stats", []) => return memory_stats(session, reply).await,
        (b"purge", []) => reply.ok(),
        (b"doctor", []) => reply.verbatim(
            "Memory that is freed is returned to the system at once. `archipel doctor` examines the cluster.\n",
        ),
        (b"malloc-stats", []) => {
            reply.verbatim("Stats not supported for the current allocator");
        }
        _ => unknown_subcommand(reply, "MEMORY", &args[1]),
    }
    Ok(())
}

async fn memory_stats(session: &Session, reply: &mut Reply) -> io::Result<()> {
    let view = match session.server.service.local_view().await {
        Ok(view) => view,
        Err(error) => return reply_error(reply, &error, 1),
    };
    let info = store::store_info(&view).map_err(|fault| io::Error::other(fault.to_string()))?;
    let keys: u64 = if session.may_count_keys() { info.keys.iter().sum() } else { 0 };
    let memory = process::memory();
    let fields = [
        ("peak.allocated", memory.peak_bytes),
        ("total.allocated", memory.resident_bytes),
        ("overhead.total", memory.resident_bytes.saturating_sub(info.used_bytes)),
        ("keys.count", keys),
        ("keys.bytes-per-key", info.used_bytes.checked_div(keys).unwrap_or_default()),
        ("dataset.bytes", info.used_bytes),
        ("allocator.resident", memory.resident_bytes),
    ];
    reply.map(fields.len() as u64);
    for (name, value) in fields {
        reply.bulk(name.as_bytes());
        reply.length(value);
    }
    Ok(())
}

/// `WAIT` and `WAITAOF`. Every acknowledged write is on a majority of disks, so only a higher number has to be
/// waited for.
pub(super) async fn wait_for_replicas(
    server: &Server,
    reply: &mut Reply,
    args: &[Bytes],
    must_not_wait: bool,
) -> io::Result<()> {
    let [.., wanted, ms] = args else {
        return Ok(());
    };
    let wanted = parse_integer(wanted).and_then(|wanted| u32::try_from(wanted.max(0)).ok());
    let (wanted, ms) = match (wanted, parse_integer(ms)) {
        (Some(wanted), Some(ms @ 0..)) => (wanted, ms.unsigned_abs()),
        (wanted, ms) => {
            reply.error(match (wanted, ms) {
                (None, _) => b"ERR value is not an integer or out of range",
                (_, None) => b"ERR timeout is not an integer or out of range",
                _ => b"ERR timeout is negative",
            });
            return Ok(());
        }
    };
    let timeout = if must_not_wait {
        Duration::ZERO
    } else if ms == 0 {
        FOREVER
    } else {
        Duration::from_millis(ms).min(FOREVER)
    };
    // Redis does not count the master's own disk.
    let (written, _) = wait_for_disks(server, wanted as usize + 1, timeout).await;
    if equals_ignoring_case(&args[0], "waitaof") {
        reply.list(2);
        reply.integer(1);
    }
    reply.length(written as u64 - 1);
    Ok(())
}

pub(super) async fn execute(
    session: &Session,
    reply: &mut Reply,
    wanted: &[Bytes],
) -> io::Result<()> {
    let view = match session.server.service.local_view().await {
        Ok(view) => view,
        Err(error) => return reply_error(reply, &error, 1),
    };
    let is_selected = |name: &str| {
        let is_default = DEFAULT_SECTIONS.contains(&name);
        let selects = |section: &Bytes| match section.to_ascii_lowercase().as_slice() {
            b"all" => name != "modules",
            b"everything" => true,
            b"default" => is_default,
            section => section == name.as_bytes(),
        };
        if wanted.is_empty() { is_default } else { wanted.iter().any(selects) }
    };
    let mut sections = session.server.sections(&view, is_selected).await?;
    if !session.may_count_keys() {
        sections
            .iter_mut()
            .filter(|section| section.name == "keyspace")
            .for_each(|section| section.lines.clear());
    }
    let mut text = String::new();
    for Section { name, lines } in sections {
        let mut title = name.to_owned();
        title[..1].make_ascii_uppercase();
        let _ = write!(text, "{}# {title}\r\n", if text.is_empty() { "" } else { "\r\n" });
        for (name, value) in lines {
            let _ = write!(text, "{name}:{value}\r\n");
        }
    }
    reply.verbatim(&text);
    Ok(())
}

pub(super) fn parse_integer(arg: &[u8]) -> Option<i64> {
    std::str::from_utf8(arg).ok()?.parse().ok()
}

/// What to do instead of a command that is not supported.
fn advice(name: &str) -> &'static str {
    match name {
        "shutdown" => "stop the node with SIGTERM.",
        "module" => "this store has no modules.",
        "migrate" => {
            "`archipel import` copies keys from Redis, and DUMP and RESTORE move single keys."
        }
        "sync" | "psync" | "replconf" => {
            "the nodes replicate by a protocol of their own. `redis-cli --rdb` and `archipel export` copy the data."
        }
        "restore-asking" => "every node has all keys.",
        "replicaof" | "slaveof" | "failover" => {
            "the nodes elect their leader themselves. `archipel member` shows and changes the members."
        }
        _ => "`archipel docs store` describes what is supported.",
    }
}
