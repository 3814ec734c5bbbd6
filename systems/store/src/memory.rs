//! Refuses commands that need memory when the store has reached its limit (`maxmemory`).
//!
//! A single command is checked on its own. A transaction is executed completely or not at all, and a script is never
//! stopped once it has written something, so both are checked against the memory use at their start.

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Rng};

use crate::{
    command::CommandArgs,
    commands::{CommandSpec, lookup_command, scripts},
    context::is,
    evict::make_room,
    keyspace::Keyspace,
};

/// From this format on, the memory limit is checked once for a whole transaction or script. Earlier formats check each
/// of its commands separately.
const CHECKS_MEMORY_ONCE: FormatVersion = FormatVersion(6);

/// From this format on, the store refuses the same writes as Redis when the memory is full.
const REFUSES_AS_REDIS: FormatVersion = FormatVersion(15);

impl CommandSpec {
    /// True if this call is refused when the memory is full, in a group that writes `format`. The result can depend on
    /// the subcommand.
    #[must_use]
    pub fn needs_memory(&self, args: &[Bytes], format: FormatVersion) -> bool {
        let is_one_of = |names: [&str; 2]| {
            args.get(1).is_some_and(|arg| names.iter().any(|name| is(arg, name)))
        };
        match (self.name, format >= REFUSES_AS_REDIS) {
            ("xgroup", true) => is_one_of(["create", "createconsumer"]),
            ("function", true) => is_one_of(["load", "restore"]),
            ("smove", false) => true,
            _ => self.has(Self::DENY_OOM),
        }
    }
}

/// Which measurement of memory use decides whether a command may use more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum MemoryCheck {
    /// The current memory use.
    #[default]
    Current,
    /// The memory use before the transaction.
    BeforeTransaction { is_full: bool },
    /// The memory use before the script. It applies until the script's first write.
    BeforeScript { is_full: bool },
}

/// True if a command with the flag `denyoom` may run.
pub(crate) fn has_room(keyspace: &mut Keyspace<'_>, rng: &mut Rng) -> Result<bool, FatalError> {
    match keyspace.memory {
        MemoryCheck::Current => make_room(keyspace, rng),
        MemoryCheck::BeforeTransaction { is_full } | MemoryCheck::BeforeScript { is_full } => {
            Ok(!is_full)
        }
    }
}

/// Checks the memory for all commands of a transaction. False if the transaction is refused.
pub(crate) fn admit_transaction(
    keyspace: &mut Keyspace<'_>,
    calls: &[CommandArgs],
    rng: &mut Rng,
) -> Result<bool, FatalError> {
    let specs = || calls.iter().filter_map(|call| lookup_command(&call.0[0]));
    let needs_memory = calls.iter().any(|CommandArgs(args)| {
        lookup_command(&args[0]).is_some_and(|spec| spec.needs_memory(args, keyspace.tables.format))
    });
    if !keyspace.tables.writes_format(CHECKS_MEMORY_ONCE)
        || !needs_memory && !specs().any(|spec| spec.has(CommandSpec::RUNS_SCRIPT))
    {
        return Ok(true);
    }
    let is_full = !make_room(keyspace, rng)?;
    keyspace.memory = MemoryCheck::BeforeTransaction { is_full };
    Ok(!(is_full && needs_memory))
}

/// Checks the memory for a script. Returns the check that was in force before.
pub(crate) fn enter_script(
    keyspace: &mut Keyspace<'_>,
    args: &[Bytes],
    rng: &mut Rng,
) -> Result<MemoryCheck, FatalError> {
    let previous = keyspace.memory;
    if keyspace.tables.writes_format(CHECKS_MEMORY_ONCE) {
        let is_full = !has_room(keyspace, rng)? && !scripts::allows_oom(keyspace, args)?;
        keyspace.memory = MemoryCheck::BeforeScript { is_full };
    }
    Ok(previous)
}

/// Once a script has written something, the memory limit no longer stops it. Publishing does not count as a write.
pub(crate) fn note_write(keyspace: &mut Keyspace<'_>, spec: &CommandSpec) {
    if spec.has(CommandSpec::WRITE)
        && matches!(keyspace.memory, MemoryCheck::BeforeScript { .. })
        && !(spec.has(CommandSpec::PUBSUB) && keyspace.tables.writes_format(REFUSES_AS_REDIS))
    {
        keyspace.memory = MemoryCheck::BeforeScript { is_full: false };
    }
}
