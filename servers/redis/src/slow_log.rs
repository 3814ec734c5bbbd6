//! [`SlowLog`]: the commands of this node that took long (`SLOWLOG`).

use std::{
    collections::VecDeque,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use store::{
    CommandArgs, Reply,
    commands::{CommandSpec, lookup_command},
};

use super::{
    Server, connection::unknown_subcommand, info::parse_integer, session::Session,
    stats::short_index_of,
};

/// The maximum number of arguments that an entry records, and the maximum bytes of each argument.
const LOGGED_MAX: (usize, usize) = (32, 128);

/// The number of entries that `SLOWLOG GET` returns without an argument.
const DEFAULT_COUNT: i64 = 10;

/// Commands that the slow log leaves out, because they contain passwords, or run other commands that are logged
/// individually.
const UNLOGGED: [&str; 3] = ["auth", "exec", "hello"];

/// The slow commands of a node, the latest one first.
#[derive(Debug)]
pub(super) struct SlowLog {
    /// `slowlog-log-slower-than`, in microseconds. Nothing is logged if it is negative.
    pub(super) threshold_us: AtomicI64,
    /// `slowlog-max-len`
    pub(super) length_max: AtomicI64,
    state: Mutex<SlowLogState>,
}

#[derive(Debug, Default)]
struct SlowLogState {
    next_id: i64,
    entries: VecDeque<SlowCommand>,
}

#[derive(Clone, Debug)]
struct SlowCommand {
    id: i64,
    /// When the command finished, in seconds since 1970.
    at_s: u64,
    took_us: i64,
    args: Vec<Bytes>,
    /// The address and the name of the client.
    client: (String, String),
}

impl Default for SlowLog {
    /// With the settings that Redis has by default.
    fn default() -> Self {
        Self {
            threshold_us: AtomicI64::new(10_000),
            length_max: AtomicI64::new(128),
            state: Mutex::default(),
        }
    }
}

impl SlowLog {
    fn state(&self) -> MutexGuard<'_, SlowLogState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_slow(&self, took: Duration) -> bool {
        let threshold = u64::try_from(self.threshold_us.load(Ordering::Relaxed));
        threshold.is_ok_and(|threshold| took >= Duration::from_micros(threshold))
    }

    fn add(&self, args: &[Bytes], took: Duration, client: (String, String)) {
        let took_us = i64::try_from(took.as_micros()).unwrap_or(i64::MAX);
        let mut state = self.state();
        let id = state.next_id;
        let at_s = host_io::wall_ms() / 1000;
        let args = shorten(args);
        state.next_id += 1;
        state.entries.push_front(SlowCommand { id, at_s, took_us, args, client });
        drop(state);
        self.trim();
    }

    /// Deletes the oldest entries if there are too many.
    pub(super) fn trim(&self) {
        let length_max = self.length_max.load(Ordering::Relaxed);
        self.state().entries.truncate(usize::try_from(length_max).unwrap_or(usize::MAX));
    }
}

/// A copy of the arguments in which overlong arguments and overlong argument lists are truncated, with a note about
/// their length.
fn shorten(args: &[Bytes]) -> Vec<Bytes> {
    let (count_max, bytes_max) = LOGGED_MAX;
    let shown = if args.len() > count_max { count_max - 1 } else { args.len() };
    let shorten = |arg: &Bytes| match arg.len().checked_sub(bytes_max) {
        None | Some(0) => Bytes::copy_from_slice(arg),
        Some(more) => {
            [&arg[..bytes_max], format!("... ({more} more bytes)").as_bytes()].concat().into()
        }
    };
    let mut shortened: Vec<Bytes> = args[..shown].iter().map(shorten).collect();
    if shown < args.len() {
        shortened.push(format!("... ({} more arguments)", args.len() - shown).into());
    }
    shortened
}

/// Counts commands that were executed together, and logs them if they were slow. Each command is assumed to have taken
/// the same time.
pub(super) fn record_commands(
    session: &Session,
    calls: &[CommandArgs],
    indexes: &[u16],
    took: Duration,
    replies: &[u8],
) {
    session.server.stats.record(indexes, took, replies);
    let took = took / u32::try_from(calls.len().max(1)).unwrap_or(u32::MAX);
    record_slowness(session, calls, took);
}

/// Logs commands that each took `took`, if that counts as slow.
fn record_slowness(session: &Session, calls: &[CommandArgs], took: Duration) {
    if session.server.latency.is_slow(took) {
        for spec in calls.iter().filter_map(|CommandArgs(args)| lookup_command(&args[0])) {
            session.server.latency.add(spec, took);
        }
    }
    if !session.server.slow_log.is_slow(took) {
        return;
    }
    let entry = session.server.clients().get(&session.number).cloned();
    let client = entry.map(|entry| (entry.address, entry.name)).unwrap_or_default();
    for CommandArgs(args) in calls {
        session.server.slow_log.add(args, took, client.clone());
    }
}

/// `SLOWLOG`
pub(super) fn execute(server: &Server, reply: &mut Reply, args: &[Bytes]) {
    match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
        (b"len", []) => reply.length(server.slow_log.state().entries.len() as u64),
        (b"reset", []) => {
            server.slow_log.state().entries.clear();
            reply.ok();
        }
        (b"get", count @ ([] | [_])) => {
            match count.first().map_or(Some(DEFAULT_COUNT), |count| parse_integer(count)) {
                Some(-1) => write_slow_commands(server, reply, usize::MAX),
                Some(count @ 0..) => {
                    write_slow_commands(
                        server,
                        reply,
                        usize::try_from(count).unwrap_or(usize::MAX),
                    );
                }
                _ => {
                    reply.error(b"ERR count should be greater than or equal to -1");
                }
            }
        }
        _ => unknown_subcommand(reply, "SLOWLOG", &args[1]),
    }
}

fn write_slow_commands(server: &Server, reply: &mut Reply, count: usize) {
    let found: Vec<SlowCommand> =
        server.slow_log.state().entries.iter().take(count).cloned().collect();
    reply.list(found.len() as u64);
    for SlowCommand { id, at_s, took_us, args, client: (address, name) } in found {
        reply.list(6);
        reply.integer(id);
        reply.length(at_s);
        reply.integer(took_us);
        reply.list(args.len() as u64);
        args.iter().for_each(|arg| reply.bulk(arg));
        reply.bulk(address.as_bytes());
        reply.bulk(name.as_bytes());
    }
}

/// The request's arguments, if it is a server command that the slow log records.
pub(super) fn logged_args(spec: Option<&CommandSpec>, args: &[Bytes]) -> Option<CommandArgs> {
    let is_logged = |spec: &&CommandSpec| {
        !spec.runs_in_store() && !spec.waits_for_replicas() && !UNLOGGED.contains(&spec.name)
    };
    spec.filter(is_logged).map(|_| CommandArgs(args.to_vec()))
}

/// Counts a request if it is a command of the server. Its reply begins at `begin`.
pub(super) fn record_server_command(
    session: &Session,
    reply: &Reply,
    spec: Option<&'static CommandSpec>,
    logged: Option<CommandArgs>,
    took: Duration,
    begin: usize,
) {
    if let Some(spec) = spec.filter(|spec| !spec.runs_in_store()) {
        session.server.stats.record(&[short_index_of(spec)], took, &reply.bytes[begin..]);
        record_slowness(session, logged.as_slice(), took);
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::atomic::Ordering, time::Duration};

    use bytes::Bytes;

    use super::{SlowLog, shorten};

    #[test]
    fn the_log_keeps_the_latest_commands() {
        let log = SlowLog::default();
        assert!(!log.is_slow(Duration::from_millis(9)) && log.is_slow(Duration::from_millis(10)));
        log.length_max.store(2, Ordering::Relaxed);
        for name in ["one", "two", "three"] {
            log.add(&[Bytes::from(name)], Duration::from_millis(20), Default::default());
        }
        let entries: Vec<_> =
            log.state().entries.iter().map(|entry| (entry.id, entry.took_us)).collect();
        assert_eq!(entries, [(2, 20_000), (1, 20_000)]);
        log.threshold_us.store(-1, Ordering::Relaxed);
        assert!(!log.is_slow(Duration::from_secs(100)));
    }

    #[test]
    fn long_requests_are_shortened() {
        let shortened = shorten(&vec![Bytes::from("x".repeat(130)); 40]);
        assert_eq!(shortened.len(), 32);
        assert_eq!(shortened[0], format!("{}... (2 more bytes)", "x".repeat(128)));
        assert_eq!(shortened[31], "... (9 more arguments)");
    }
}
