//! Executes reads until their replies reach a limit, so that slow clients do not fill the memory.

use alloc::vec::Vec;
use core::ops::AddAssign;

use kernel::{ClusterTime, FatalError, ReadView, Rng, tables::CODED_BYTES_PER_UNIT};

use crate::{
    command::CommandArgs,
    commands::{CommandSpec, lookup_command},
    keyspace::{Keyspace, Lookups},
    reply::Reply,
    state_machine::execute_one,
};

/// Limits for the size of replies, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct ReplyLimits {
    /// No further command is executed once the replies have this size.
    pub stop_after_bytes: usize,
    /// A reply that would exceed this size is replaced by an error, as is the reply of a command that would copy more
    /// than this. `None` is no limit.
    pub reply_bytes_max: Option<usize>,
    /// The memory that the caller has for the replies. A reply that does not fit is only measured: see
    /// [`ReadResult::needed_bytes`].
    pub room_bytes: usize,
}

impl ReplyLimits {
    /// No limits.
    pub const NONE: Self =
        Self { stop_after_bytes: usize::MAX, reply_bytes_max: None, room_bytes: usize::MAX };
}

/// What a read depends on besides the tables.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadConditions {
    /// The seed of random results.
    pub seed: u64,
    /// The cluster time that `TTL` and `TIME` report. It does not decide which keys exist.
    pub cluster_time: ClusterTime,
    /// The node's wall clock in microseconds since 1970, or 0. `TIME` never reports a time before this, because a node
    /// that received the last entry late underestimates the cluster time.
    pub wall_us: u64,
}

/// What was read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReadResult {
    /// The number of commands that were executed.
    pub executed: usize,
    /// How many keys were found.
    pub lookups: Lookups,
    /// The commands with which the node has to publish the keyspace event `keymiss` for these reads.
    pub miss_events: Vec<CommandArgs>,
    /// If the next command was not executed for lack of room: the size of the replies with its own.
    pub needed_bytes: Option<usize>,
}

impl AddAssign for ReadResult {
    fn add_assign(&mut self, later: Self) {
        self.executed += later.executed;
        self.lookups.hits += later.lookups.hits;
        self.lookups.misses += later.lookups.misses;
        self.miss_events.extend(later.miss_events);
        self.needed_bytes = later.needed_bytes;
    }
}

const TOO_LONG: &[u8] =
    b"OOM This reply is longer than this node has memory for (--memory-mib). Ask for less at a time.";

/// As [`run_read_only`](crate::run_read_only()), until the replies reach a limit. At least one command is executed,
/// unless there is no room for its reply.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read, or [`FatalError::TooMuchWork`] if the view's budget is exhausted.
/// The replies are incomplete then.
///
/// # Panics
/// If a command can write.
pub fn run_read_only_within(
    view: &ReadView,
    database: u8,
    calls: &[CommandArgs],
    conditions: ReadConditions,
    reply: &mut Reply,
    limits: ReplyLimits,
) -> Result<ReadResult, FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    keyspace.reported_time = conditions.cluster_time.max(keyspace.now.cluster_time);
    if kernel::wall_clock::is_plausible(conditions.wall_us / 1000) {
        keyspace.node_wall_us = conditions.wall_us;
    }
    let mut rng = Rng::new(conditions.seed);
    let mut result = ReadResult::default();
    let budget = view.budget();
    let bytes_max = limits.reply_bytes_max.unwrap_or(usize::MAX);
    if let Some(bytes) = limits.reply_bytes_max {
        keyspace.tables.memory.set_ceiling(bytes as u64);
    }
    for CommandArgs(args) in calls {
        assert!(
            lookup_command(&args[0]).is_some_and(|spec| !spec.has(CommandSpec::WRITE)),
            "a read must not write"
        );
        keyspace.prefetch(calls, result.executed);
        let start = reply.bytes.len();
        reply.bytes_max =
            bytes_max.min(start.saturating_add(budget.bytes_left(CODED_BYTES_PER_UNIT)));
        reply.room_bytes = limits.room_bytes;
        let earlier_lookups = keyspace.lookups;
        let earlier_misses = keyspace.misses.unpublished.len();
        let executed = execute_one(&mut keyspace, args, reply, &mut rng);
        reply.bytes_max = usize::MAX;
        reply.room_bytes = usize::MAX;
        let is_truncated = core::mem::take(&mut reply.is_truncated);
        let measured_bytes = core::mem::take(&mut reply.measured_bytes);
        executed?;
        let whole_bytes = reply.bytes.len() + measured_bytes;
        if is_truncated || measured_bytes > 0 && whole_bytes > bytes_max {
            // The budget may have caused the truncation. Only a read without a budget shows whether the reply exceeds
            // the node's limit.
            budget.reserve(u64::MAX)?;
            reply.bytes.truncate(start);
            reply.error(TOO_LONG);
        } else if measured_bytes > 0 {
            // The command will be executed again, and must count only once.
            reply.bytes.truncate(start);
            keyspace.lookups = earlier_lookups;
            keyspace.misses.unpublished.truncate(earlier_misses);
            result.needed_bytes = Some(whole_bytes);
            break;
        }
        result.executed += 1;
        if reply.bytes.len() > limits.stop_after_bytes {
            break;
        }
    }
    result.lookups = keyspace.lookups;
    result.miss_events = keyspace.misses.unpublished;
    Ok(result)
}
