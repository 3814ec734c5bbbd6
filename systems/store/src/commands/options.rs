//! Options and subcommands that differ from their command: they were introduced later, or need other permissions.
//!
//! To add an option to a command, add a row with the next format version, and parse the option with
//! [`CommandContext::is_option`], which requires the row. `tests/machine/options.rs` detects options that are parsed
//! any other way.

use bytes::Bytes;
use kernel::FormatVersion;

use super::{
    access::{RequiredAccess, read_write},
    is_enabled,
    key_positions::NONE,
    spec::CommandSpec,
};
use crate::context::{CommandContext, CommandError, float, is};

/// An option or a subcommand.
#[derive(Debug)]
struct CommandOption {
    command: &'static str,
    name: &'static str,
    position: Position,
    /// The access that the command needs with this option, if it differs.
    access: Option<RequiredAccess>,
    /// The format version that introduced the option. No member accepts the option until the group writes that version.
    since: FormatVersion,
}

/// Where an option can be among the arguments.
#[derive(Debug)]
enum Position {
    /// At this index: it is a subcommand.
    At(usize),
    /// At or after this index.
    AnyFrom(usize),
    /// At or after this index, but before the first number.
    BeforeNumbers(usize),
    /// Among the options that begin at this index, but not as the value of another option.
    Keyword(usize),
}

use Position::{AnyFrom, At, BeforeNumbers, Keyword};

const FIRST: FormatVersion = FormatVersion::FIRST;
const SINCE_7: FormatVersion = FormatVersion(7);
const SINCE_11: FormatVersion = crate::FOLLOWS_REDIS_7_4;
const NO_ACCESS: RequiredAccess = RequiredAccess::Nothing;
const READ_WRITE: RequiredAccess = read_write(NONE).access;

/// All such options.
#[rustfmt::skip]
static OPTIONS: &[CommandOption] = &[
    CommandOption { command: "delex", name: "ifdeq", position: At(2), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "delex", name: "ifdne", position: At(2), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "delex", name: "ifeq", position: At(2), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "delex", name: "ifne", position: At(2), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "function", name: "dump", position: At(1), access: Some(NO_ACCESS), since: FIRST },
    CommandOption { command: "function", name: "list", position: At(1), access: Some(NO_ACCESS), since: FIRST },
    CommandOption { command: "function", name: "stats", position: At(1), access: Some(NO_ACCESS), since: FIRST },
    CommandOption { command: "hscan", name: "novalues", position: Keyword(3), access: None, since: SINCE_11 },
    CommandOption { command: "script", name: "exists", position: At(1), access: Some(NO_ACCESS), since: FIRST },
    CommandOption { command: "script", name: "load", position: At(1), access: Some(NO_ACCESS), since: FIRST },
    CommandOption { command: "set", name: "get", position: AnyFrom(3), access: Some(READ_WRITE), since: FIRST },
    CommandOption { command: "set", name: "ifdeq", position: Keyword(3), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "set", name: "ifdne", position: Keyword(3), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "set", name: "ifeq", position: Keyword(3), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "set", name: "ifne", position: Keyword(3), access: Some(READ_WRITE), since: SINCE_11 },
    CommandOption { command: "xadd", name: "acked", position: Keyword(2), access: None, since: SINCE_11 },
    CommandOption { command: "xadd", name: "delref", position: Keyword(2), access: None, since: SINCE_11 },
    CommandOption { command: "xadd", name: "keepref", position: Keyword(2), access: None, since: SINCE_11 },
    CommandOption { command: "xinfo", name: "consumers", position: At(1), access: None, since: SINCE_7 },
    CommandOption { command: "xinfo", name: "full", position: At(3), access: None, since: SINCE_7 },
    CommandOption { command: "xinfo", name: "groups", position: At(1), access: None, since: SINCE_7 },
    CommandOption { command: "xreadgroup", name: "claim", position: Keyword(1), access: None, since: SINCE_11 },
    CommandOption { command: "xtrim", name: "acked", position: Keyword(2), access: None, since: SINCE_11 },
    CommandOption { command: "xtrim", name: "delref", position: Keyword(2), access: None, since: SINCE_11 },
    CommandOption { command: "xtrim", name: "keepref", position: Keyword(2), access: None, since: SINCE_11 },
    CommandOption { command: "zadd", name: "incr", position: BeforeNumbers(2), access: Some(READ_WRITE), since: FIRST },
    #[cfg(test)]
    CommandOption { command: "zzlater", name: "twice", position: AnyFrom(2), access: None, since: FormatVersion(101) },
];

impl CommandOption {
    fn is_among(&self, args: &[Bytes]) -> bool {
        let is_option = |arg: &Bytes| is(arg, self.name);
        match self.position {
            At(index) => args.get(index).is_some_and(is_option),
            AnyFrom(first) => args.iter().skip(first).any(is_option),
            Keyword(first) => keywords(args, first).any(is_option),
            BeforeNumbers(first) => {
                args.iter().skip(first).take_while(|arg| float(arg).is_none()).any(is_option)
            }
        }
    }
}

/// Option names, each with the number of values that it takes.
#[rustfmt::skip]
const VALUE_COUNTS: [(&str, usize); 21] = [
    ("block", 1), ("count", 1), ("ex", 1), ("exat", 1), ("get", 0), ("group", 2), ("ifdeq", 1), ("ifdne", 1),
    ("ifeq", 1), ("ifne", 1), ("keepttl", 0), ("limit", 1), ("match", 1), ("maxlen", 1), ("minid", 1), ("noack", 0),
    ("nomkstream", 0), ("nx", 0), ("px", 1), ("pxat", 1), ("xx", 0),
];

/// The option names starting at an index, up to and including the first name that is not in [`VALUE_COUNTS`].
fn keywords(args: &[Bytes], first: usize) -> impl Iterator<Item = &Bytes> {
    let next = |index: &usize| {
        let arg = args.get(*index)?;
        let (name, values) = VALUE_COUNTS.iter().find(|(name, _)| is(arg, name))?;
        let has_mode =
            matches!(*name, "maxlen" | "minid") && matches!(&args.get(index + 1)?[..], b"~" | b"=");
        Some(index + 1 + values + usize::from(has_mode))
    };
    core::iter::successors(Some(first), next).map_while(|index| args.get(index))
}

/// The rows of the options that are used in a command.
fn used(spec: &CommandSpec, args: &[Bytes]) -> impl Iterator<Item = &'static CommandOption> {
    // Most requests have no optional arguments, and need no search.
    let is_plain = spec.arity > 0 || spec.name == "set" && args.len() == 3;
    let rows = if is_plain { &[] } else { OPTIONS };
    let of_command = rows.iter().filter(|option| option.command == spec.name);
    of_command.filter(|option| option.is_among(args))
}

/// The access that a command needs with these arguments.
pub(super) fn access_of(spec: &CommandSpec, args: &[Bytes]) -> RequiredAccess {
    used(spec, args).filter_map(|option| option.access).last().unwrap_or(spec.access)
}

impl CommandSpec {
    /// The format version that the group must write before this command can be used with these arguments.
    #[must_use]
    pub fn required_format(&self, args: &[Bytes]) -> FormatVersion {
        used(self, args).map(|option| option.since).fold(self.since, FormatVersion::max)
    }
}

impl CommandContext<'_, '_> {
    /// True if an argument is this option of the command, and all members of the group know it.
    pub(super) fn is_option(&self, arg: &[u8], name: &str) -> Result<bool, CommandError> {
        if !is(arg, name) {
            return Ok(false);
        }
        let matches_option =
            |option: &&CommandOption| option.name == name && is(&self.args[0], option.command);
        match OPTIONS.iter().find(matches_option) {
            Some(option) => Ok(is_enabled(&self.keyspace.tables, option.since)?),
            None => Ok(false),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use alloc::{string::String, vec::Vec};

    use bytes::Bytes;
    use kernel::{FormatVersion, Rng, Tables, Wire as _, format::FORMATS};

    use crate::{
        commands::lookup_command,
        context::{CommandContext, CommandResult, SYNTAX, refuse},
        keyspace::{Keyspace, Now},
        reply::Reply,
        state_machine::{execute_one, unknown_command_error},
        tables::StoreTables,
        testing::tables,
    };

    /// A command of a later version: `ZZLATER key [TWICE]` increments the key.
    pub(in super::super) fn zzlater(context: &mut CommandContext<'_, '_>) -> CommandResult {
        let times = match context.args_from(2) {
            [] => 1,
            [arg] if context.is_option(arg, "twice")? => 2,
            _ => return refuse(SYNTAX),
        };
        let args = [Bytes::from("incr"), context.args[1].clone()];
        for _ in 0..times {
            execute_one(context.keyspace, &args, context.reply, context.rng)?;
        }
        Ok(())
    }

    fn run(tables: &mut Tables, line: &'static str) -> String {
        let args: Vec<Bytes> = line.split(' ').map(Bytes::from).collect();
        let tables = StoreTables::read_write(tables).unwrap();
        let mut keyspace = Keyspace::new(tables, Now::default());
        let mut reply = Reply::default();
        execute_one(&mut keyspace, &args, &mut reply, &mut Rng::new(1)).unwrap();
        keyspace.tables.flush_dirty_nodes().unwrap();
        String::from_utf8(reply.bytes).unwrap()
    }

    #[test]
    fn a_command_is_unknown_until_all_members_support_it() {
        let mut tables = tables();
        let args = ["ZZLater", "count"].map(Bytes::from);
        let unknown =
            String::from_utf8([b"-", &unknown_command_error(&args)[..], b"\r\n"].concat()).unwrap();
        for format in [1, 6, 99] {
            tables.put(FORMATS, &[], &FormatVersion(format).to_bytes()).unwrap();
            assert_eq!(run(&mut tables, "ZZLater count"), unknown);
            assert_eq!(run(&mut tables, "exists count"), ":0\r\n");
        }
        tables.put(FORMATS, &[], &FormatVersion(100).to_bytes()).unwrap();
        assert_eq!(run(&mut tables, "zzlater count"), ":1\r\n");
        assert_eq!(run(&mut tables, "zzlater count TWICE"), "-ERR syntax error\r\n");
        assert_eq!(run(&mut tables, "get count"), "$1\r\n1\r\n");
        tables.put(FORMATS, &[], &FormatVersion(101).to_bytes()).unwrap();
        assert_eq!(run(&mut tables, "zzlater count TWICE"), ":2\r\n:3\r\n");
    }

    #[test]
    fn a_server_knows_which_format_a_command_needs() {
        let format = |line: &'static str| {
            let args: Vec<Bytes> = line.split(' ').map(Bytes::from).collect();
            lookup_command(&args[0]).unwrap().required_format(&args)
        };
        assert_eq!(
            (format("set a b get"), format("get a")),
            (FormatVersion::FIRST, FormatVersion::FIRST)
        );
        assert_eq!(
            (format("zzlater a"), format("zzlater a Twice")),
            (FormatVersion(100), FormatVersion(101))
        );
        assert_eq!(format("zzlater twice"), FormatVersion(100), "a key may have any name");
    }
}
