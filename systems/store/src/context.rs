//! [`CommandContext`]: what a command works with: its arguments, the keys and the reply.

use alloc::{
    borrow::Cow,
    format,
    string::{String, ToString},
};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Rng};

use crate::{
    commands::CommandSpec,
    hashes::Hash,
    keyspace::{Keyspace, PreviousEntry},
    reply::Reply,
    streams::Stream,
    strings::StringValue,
    tree::{Tree, TreeError},
    value::{SortedSet, Value},
};

/// Why a command ended early.
#[derive(Debug)]
pub(crate) enum CommandError {
    /// The reply is this error, and nothing else.
    Refused(Cow<'static, str>),
    /// The nodes of a tree are inconsistent. Nothing was changed.
    Damaged,
    /// The replica must stop.
    Fatal(FatalError),
}

/// The result of a command that has written its reply.
pub(crate) type CommandResult = Result<(), CommandError>;

impl From<FatalError> for CommandError {
    fn from(error: FatalError) -> Self {
        Self::Fatal(error)
    }
}

impl From<TreeError> for CommandError {
    fn from(error: TreeError) -> Self {
        match error {
            TreeError::Damaged => Self::Damaged,
            TreeError::Tables(error) => Self::Fatal(error),
        }
    }
}

pub(crate) const fn refuse<T>(text: &'static str) -> Result<T, CommandError> {
    Err(CommandError::Refused(Cow::Borrowed(text)))
}

pub(crate) const fn refuse_with<T>(text: String) -> Result<T, CommandError> {
    Err(CommandError::Refused(Cow::Owned(text)))
}

/// From this format on, a command that removes data rejects extra arguments, because the client may have meant
/// something else.
const REJECTS_EXTRA_ARGS: FormatVersion = FormatVersion(6);

/// From this format on, all commands have the results and errors of Redis 7.
const FOLLOWS_REDIS_7: FormatVersion = FormatVersion(7);

pub(crate) const SYNTAX: &str = "ERR syntax error";
pub(crate) const WRONG_TYPE: &str =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
pub(crate) const NOT_AN_INTEGER: &str = "ERR value is not an integer or out of range";
pub(crate) const NOT_A_FLOAT: &str = "ERR value is not a valid float";
pub(crate) const NO_SUCH_KEY: &str = "ERR no such key";

/// The context of the command being executed.
#[derive(Debug)]
pub(crate) struct CommandContext<'r, 't> {
    pub(crate) keyspace: &'r mut Keyspace<'t>,
    pub(crate) spec: &'r CommandSpec,
    /// Its name, then its arguments.
    pub(crate) args: &'r [Bytes],
    pub(crate) reply: &'r mut Reply,
    /// Draws the same numbers on every replica.
    pub(crate) rng: &'r mut Rng,
}

impl<'r> CommandContext<'r, '_> {
    /// True if extra arguments are an error instead of being ignored.
    pub(crate) fn rejects_extra_args(&self) -> bool {
        self.keyspace.tables.writes_format(REJECTS_EXTRA_ARGS)
    }

    /// True if the command returns the results and errors of Redis 7 where earlier formats differ. This is always true
    /// for a read outside the log, because no other replica executes it.
    pub(crate) fn follows_redis_7(&self) -> bool {
        let tables = &self.keyspace.tables;
        tables.is_read_only() || tables.writes_format(FOLLOWS_REDIS_7)
    }

    /// Like `follows_redis_7`, but for Redis 7.4 and later.
    pub(crate) fn follows_redis_7_4(&self) -> bool {
        self.keyspace.tables.follows_redis_7_4()
    }

    /// Refuses the command with the error text of Redis 7 or, in earlier formats, with the earlier text.
    pub(crate) fn refuse_as_redis_7<T>(
        &self,
        text: &'static str,
        earlier: &'static str,
    ) -> Result<T, CommandError> {
        refuse(if self.follows_redis_7() { text } else { earlier })
    }

    /// The arguments from an index on; 0 is the name.
    pub(crate) fn args_from(&self, count: usize) -> &'r [Bytes] {
        self.args.get(count..).unwrap_or_default()
    }

    /// The name of the command in lower case.
    pub(crate) const fn name(&self) -> &'static str {
        self.spec.name
    }

    pub(crate) fn wrong_arity<T>(&self) -> Result<T, CommandError> {
        refuse_with(format!("ERR wrong number of arguments for '{}' command", self.name()))
    }

    /// Looks up the subcommand in a list of names and arities. The arities work as in the command table.
    pub(crate) fn subcommand(
        &self,
        known: &[(&'static str, i32)],
    ) -> Result<&'static str, CommandError> {
        let arg = &self.args[1];
        let Some((name, arity)) = known.iter().find(|(name, _)| is(arg, name)) else {
            return self.unknown_subcommand();
        };
        let count = self.args.len();
        let wanted = arity.unsigned_abs() as usize;
        if count == wanted || *arity < 0 && count > wanted {
            return Ok(name);
        }
        let command = self.name();
        refuse_with(format!("ERR wrong number of arguments for '{command}|{name}' command"))
    }

    pub(crate) fn unknown_subcommand<T>(&self) -> Result<T, CommandError> {
        let command = self.name().to_uppercase();
        let arg = &self.args[1];
        let arg = String::from_utf8_lossy(&arg[..arg.len().min(128)]);
        refuse_with(format!("ERR unknown subcommand '{arg}'. Try {command} HELP."))
    }

    /// Refuses a subcommand that was given unsupported options.
    pub(crate) fn wrong_subcommand<T>(&self) -> Result<T, CommandError> {
        let command = self.name().to_uppercase();
        let arg = &self.args[1];
        let arg = String::from_utf8_lossy(&arg[..arg.len().min(128)]);
        refuse_with(format!(
            "ERR unknown subcommand or wrong number of arguments for '{arg}'. Try {command} HELP."
        ))
    }

    /// Replies with a list of the subcommands and their descriptions.
    pub(crate) fn reply_help(&mut self, subcommands: &[(&str, &str)]) {
        self.reply.list(subcommands.len() as u64 * 2 + 1);
        self.reply.status(&format!("{} has these subcommands:", self.name().to_uppercase()));
        for (syntax, effect) in subcommands {
            self.reply.status(syntax);
            self.reply.status(&format!("    {effect}"));
        }
    }

    pub(crate) fn string(
        &mut self,
        key: &[u8],
    ) -> Result<Option<(StringValue, PreviousEntry)>, CommandError> {
        match self.keyspace.find(key)? {
            None => Ok(None),
            Some(stored) => match (stored.previous(), stored.value) {
                (previous, Value::String(string)) => Ok(Some((string, previous))),
                _ => refuse(WRONG_TYPE),
            },
        }
    }

    /// All bytes of a string; `None` if the key does not exist.
    pub(crate) fn string_bytes(&mut self, key: &[u8]) -> Result<Option<Bytes>, CommandError> {
        match self.string(key)? {
            None => Ok(None),
            Some((StringValue::Whole(bytes), _)) => Ok(Some(bytes)),
            Some((string, _)) => Ok(Some(string.all(&self.keyspace.tables)?)),
        }
    }

    fn value<T: Default>(
        &mut self,
        key: &[u8],
        extract: impl FnOnce(Value) -> Option<T>,
    ) -> Result<(T, PreviousEntry), CommandError> {
        let Some(stored) = self.keyspace.find(key)? else {
            return Ok((T::default(), PreviousEntry::Nothing));
        };
        let previous = stored.previous();
        match extract(stored.value) {
            Some(value) => Ok((value, previous)),
            None => refuse(WRONG_TYPE),
        }
    }

    /// The list under a key, empty if the key does not exist. The following methods do the same for other types.
    pub(crate) fn list(&mut self, key: &[u8]) -> Result<(Tree, PreviousEntry), CommandError> {
        self.value(key, |value| if let Value::List(tree) = value { Some(tree) } else { None })
    }

    pub(crate) fn hash(&mut self, key: &[u8]) -> Result<(Hash, PreviousEntry), CommandError> {
        self.value(key, |value| if let Value::Hash(hash) = value { Some(hash) } else { None })
    }

    pub(crate) fn set(&mut self, key: &[u8]) -> Result<(Tree, PreviousEntry), CommandError> {
        self.value(key, |value| if let Value::Set(tree) = value { Some(tree) } else { None })
    }

    pub(crate) fn sorted_set(
        &mut self,
        key: &[u8],
    ) -> Result<(SortedSet, PreviousEntry), CommandError> {
        self.value(key, |value| if let Value::SortedSet(set) = value { Some(set) } else { None })
    }

    pub(crate) fn stream(&mut self, key: &[u8]) -> Result<(Stream, PreviousEntry), CommandError> {
        self.value(key, |value| if let Value::Stream(stream) = value { Some(stream) } else { None })
    }
}

/// Parses an integer as Redis does: without a plus, spaces or leading zeros.
pub(crate) fn integer(arg: &[u8]) -> Result<i64, CommandError> {
    parse_integer(arg).map_or_else(|| refuse(NOT_AN_INTEGER), Ok)
}

pub(crate) fn parse_integer(arg: &[u8]) -> Option<i64> {
    let text = core::str::from_utf8(arg).ok()?;
    let digits = text.strip_prefix('-').unwrap_or(text);
    let is_plain =
        digits == "0" && text != "-0" || matches!(digits.as_bytes().first(), Some(b'1'..=b'9'));
    if is_plain { text.parse().ok() } else { None }
}

/// Parses a float, which may be infinite.
pub(crate) fn float(arg: &[u8]) -> Option<f64> {
    let text = core::str::from_utf8(arg).ok()?;
    text.parse().ok().filter(|number: &f64| !number.is_nan())
}

/// Compares an argument with a keyword, ignoring case.
pub(crate) fn is(arg: &[u8], name: &str) -> bool {
    arg.eq_ignore_ascii_case(name.as_bytes())
}

/// The range between two indexes, both included. Negative ones count from the end.
pub(crate) fn index_range(first: i64, last: i64, length: u64) -> core::ops::Range<u64> {
    let signed_length = i64::try_from(length).unwrap_or(i64::MAX);
    let from_start =
        |index: i64| if index < 0 { index.saturating_add(signed_length) } else { index };
    let start = from_start(first).max(0);
    let end = from_start(last).min(signed_length - 1);
    if start > end { 0..0 } else { start.unsigned_abs()..end.unsigned_abs() + 1 }
}

/// Like [`index_range`], but for bytes and bits, where an index before the start is clamped to the start.
pub(crate) fn clamped_range(first: i64, last: i64, length: u64) -> core::ops::Range<u64> {
    let signed_length = i64::try_from(length).unwrap_or(i64::MAX);
    let from_start =
        |index: i64| if index < 0 { index.saturating_add(signed_length).max(0) } else { index };
    index_range(from_start(first), from_start(last), length)
}

pub(crate) fn decimal(number: i64) -> String {
    number.to_string()
}
