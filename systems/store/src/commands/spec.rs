//! [`CommandSpec`]: a row of the command table.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::FormatVersion;

use super::{
    access::{KeyAccess, RequiredAccess},
    in_scripts::handled_by_server,
    key_positions::{KeyPositions, NONE, find_read_option},
};
use crate::context::{CommandContext, CommandError, CommandResult, parse_integer};

/// A command: one row of the [table](super::COMMAND_TABLE).
#[derive(Clone, Copy, Debug)]
pub struct CommandSpec {
    /// Its name in lower case.
    pub name: &'static str,
    /// The number of arguments, including the command name. A negative arity means at least that many.
    pub arity: i32,
    /// Its flags: [`CommandSpec::WRITE`] and so on.
    pub flags: u32,
    /// The positions of the first and the last key, and the step between keys, as `COMMAND INFO` shows them: all 0 if
    /// there are no keys, or if the arguments decide where they are.
    pub keys: (i32, i32, i32),
    /// Which arguments are keys.
    pub positions: KeyPositions,
    /// The permissions that a user needs for the command. All replicas check scripts against this field and `keys`, so
    /// neither may ever change.
    pub(super) access: RequiredAccess,
    connection: &'static [ConnectionRule],
    /// The format version that introduced it. No member executes it before the group writes that version.
    pub since: FormatVersion,
    run: fn(&mut CommandContext<'_, '_>) -> CommandResult,
}

/// A rule by which a client's connection treats a command differently from others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConnectionRule {
    /// The command runs immediately inside `MULTI`, where other commands are queued.
    RunsInMulti,
    /// It changes the state of the connection, unless a transaction or a script runs it.
    ChangesConnection,
    /// The command waits, possibly for ever, until the client's writes are replicated.
    WaitsForReplicas,
    /// A client of RESP2 may use it while it is subscribed to a channel.
    WorksWhileSubscribed,
}

/// The position of a blocking command's timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeoutArgument {
    /// The first argument, in seconds.
    First,
    /// The last argument, in seconds.
    Last,
    /// The argument after `BLOCK`, in milliseconds. Without `BLOCK` the command does not wait.
    AfterBlock,
}

/// Builder methods for the remaining fields of a row in the command table.
impl CommandSpec {
    /// A command without flags and keys that the server executes.
    pub(super) const fn new(name: &'static str, arity: i32, since: FormatVersion) -> Self {
        Self {
            name,
            arity,
            flags: Self::BY_SERVER,
            keys: (0, 0, 0),
            positions: NONE,
            access: RequiredAccess::Nothing,
            connection: &[],
            since,
            run: handled_by_server,
        }
    }

    pub(super) const fn with_flags(mut self, flags: u32) -> Self {
        self.flags |= flags;
        self
    }

    pub(super) const fn with_connection_rules(mut self, rules: &'static [ConnectionRule]) -> Self {
        self.connection = rules;
        self
    }

    pub(super) const fn with_keys(mut self, keys: KeyAccess) -> Self {
        self.positions = keys.positions;
        self.access = keys.access;
        match keys.positions {
            KeyPositions::Range { first, last, step } => {
                self.keys = (first as i32, last, step as i32);
            }
            _ => self.flags |= Self::MOVABLE_KEYS,
        }
        self
    }

    /// Sets the function with which the store executes the command.
    pub(super) const fn run_by(
        mut self,
        run: fn(&mut CommandContext<'_, '_>) -> CommandResult,
    ) -> Self {
        self.flags &= !Self::BY_SERVER;
        self.run = run;
        self
    }
}

impl CommandSpec {
    /// `write`: it can change the store.
    pub const WRITE: u32 = 1;
    /// `readonly`: it only reads.
    pub const READONLY: u32 = 1 << 1;
    /// `denyoom`: it can need more memory.
    pub const DENY_OOM: u32 = 1 << 2;
    /// `fast`: it takes constant or logarithmic time.
    pub const FAST: u32 = 1 << 3;
    /// `blocking`: it can wait for items.
    pub const BLOCKING: u32 = 1 << 4;
    /// `movablekeys`: its arguments decide where its keys are.
    pub const MOVABLE_KEYS: u32 = 1 << 5;
    /// `admin`: it is for operators.
    pub const ADMIN: u32 = 1 << 6;
    /// `pubsub`: it publishes or subscribes.
    pub const PUBSUB: u32 = 1 << 7;
    /// `noscript`: scripts cannot use it.
    pub const NOSCRIPT: u32 = 1 << 8;
    /// It can read a whole collection or database, so threads that serve other clients give it only a small budget.
    pub const LONG_RUNNING: u32 = 1 << 9;
    /// It is nondeterministic: two identical calls can have different replies.
    pub const NONDETERMINISTIC: u32 = 1 << 10;
    /// `no_auth`: clients can use it before they authenticate.
    pub const NO_AUTH: u32 = 1 << 11;
    /// The server executes it, because it is about a connection or a node.
    pub const BY_SERVER: u32 = 1 << 12;
    /// It runs a script, which can use keys that are not among its arguments.
    pub const RUNS_SCRIPT: u32 = 1 << 13;
    /// It writes, but publishes the event `keymiss` for each missing key, as a read does.
    pub const KEY_MISS: u32 = 1 << 14;
    /// It only removes data, so a full disk still accepts it.
    pub const REMOVES: u32 = 1 << 15;
    /// It adds a few bytes to existing data, such as a time to live, so only an almost completely full disk refuses it.
    pub const ADDS_LITTLE: u32 = 1 << 16;
    /// It can add any amount of data, although Redis does not give it the flag `denyoom`.
    pub const ADDS: u32 = 1 << 17;

    /// True if it has one of these flags.
    #[must_use]
    pub const fn has(&self, flags: u32) -> bool {
        self.flags & flags != 0
    }

    /// True if the store executes it, and not the server.
    #[must_use]
    pub const fn runs_in_store(&self) -> bool {
        !self.has(Self::BY_SERVER)
    }

    /// True if this number of arguments is valid, including the name.
    #[must_use]
    pub const fn accepts_arg_count(&self, args: usize) -> bool {
        let arity = self.arity.unsigned_abs() as usize;
        if self.arity < 0 { args >= arity } else { args == arity }
    }

    /// True if it runs at once inside `MULTI`, where other commands are queued.
    #[must_use]
    pub fn runs_in_multi(&self) -> bool {
        self.connection.contains(&ConnectionRule::RunsInMulti)
    }

    /// True if it changes the state of the connection, unless a transaction or a script runs it.
    #[must_use]
    pub fn changes_connection(&self) -> bool {
        self.connection.contains(&ConnectionRule::ChangesConnection)
    }

    /// True if the command waits, possibly for ever, until the client's writes are replicated.
    #[must_use]
    pub fn waits_for_replicas(&self) -> bool {
        self.connection.contains(&ConnectionRule::WaitsForReplicas)
    }

    /// True if a client of RESP2 may use it while it is subscribed to a channel.
    #[must_use]
    pub fn works_while_subscribed(&self) -> bool {
        self.connection.contains(&ConnectionRule::WorksWhileSubscribed)
    }

    /// True if it subscribes to channels or unsubscribes. Its replies are pushes.
    #[must_use]
    pub fn changes_subscriptions(&self) -> bool {
        self.has(Self::PUBSUB) && self.works_while_subscribed()
    }

    /// Which argument of a blocking command is its timeout.
    #[must_use]
    pub const fn timeout_argument(&self) -> TimeoutArgument {
        match self.positions {
            KeyPositions::Streams | KeyPositions::StreamsOfGroup => TimeoutArgument::AfterBlock,
            KeyPositions::Numkeys(_) => TimeoutArgument::First,
            _ => TimeoutArgument::Last,
        }
    }

    /// True if the command reads the streams listed after `STREAMS`, starting from the ids that follow them.
    #[must_use]
    pub const fn reads_streams(&self) -> bool {
        matches!(self.positions, KeyPositions::Streams)
    }

    /// The value of `BLOCK` in `XREAD` or `XREADGROUP`.
    #[must_use]
    pub fn block_argument<'a>(&self, args: &'a [Bytes]) -> Option<&'a Bytes> {
        args.get(find_read_option(args, "block")? + 1)
    }

    /// The group for which `XREADGROUP` reads, and how many entries it takes.
    #[must_use]
    pub fn read_group(&self, args: &[Bytes]) -> Option<(Bytes, u64)> {
        if !matches!(self.positions, KeyPositions::StreamsOfGroup) {
            return None;
        }
        let group = args.get(find_read_option(args, "group")? + 1)?.clone();
        let count = find_read_option(args, "count").and_then(|index| args.get(index + 1));
        let count = count.and_then(|count| parse_integer(count)).filter(|count| *count > 0);
        Some((group, count.map_or(u64::MAX, i64::unsigned_abs)))
    }

    /// The value of `CLAIM` in `XREADGROUP`, in milliseconds.
    #[must_use]
    pub fn claim_idle_ms(&self, args: &[Bytes]) -> Option<u64> {
        u64::try_from(parse_integer(args.get(find_read_option(args, "claim")? + 1)?)?).ok()
    }

    /// The keys among its arguments.
    #[must_use]
    pub fn keys_in<'a>(&self, args: &'a [Bytes]) -> Vec<&'a Bytes> {
        self.positions.find(args)
    }

    pub(crate) fn execute(&self, context: &mut CommandContext<'_, '_>) -> Result<(), CommandError> {
        if self.accepts_arg_count(context.args.len()) {
            (self.run)(context)
        } else {
            context.wrong_arity()
        }
    }
}
