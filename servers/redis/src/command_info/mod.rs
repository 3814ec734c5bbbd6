//! `COMMAND`: describes the commands to clients.

mod arguments;
mod details;
mod docs;
mod key_specs;
mod subcommand_docs;

use bytes::Bytes;
use store::{
    Access, Reply,
    commands::{COMMAND_TABLE, CommandSpec, lookup_command},
};

use super::connection::unknown_subcommand;
use details::CommandDetails;
pub(super) use details::{
    ACL_CATEGORIES, details_of, short_name, subcommand_error, subcommand_in, subcommands_of,
};
use docs::{CommandDocs, docs_of};
use subcommand_docs::SUBCOMMAND_DOCS;

/// Tells whether `COMMAND LIST` shows a command or a subcommand.
type CommandFilter<'f> = Box<dyn Fn(&CommandDetails) -> bool + 'f>;

/// The details of all commands.
fn all_commands() -> impl Iterator<Item = &'static CommandDetails> {
    COMMAND_TABLE.iter().filter_map(|spec| details_of(spec.name))
}

/// The commands and subcommands of a category of `ACL CAT`.
pub(super) fn commands_in(category: &str) -> Vec<&'static str> {
    let with_subcommands = all_commands()
        .flat_map(|details| std::iter::once(details).chain(subcommands_of(details.name)));
    with_subcommands.filter(|details| details.is_in(category)).map(|details| details.name).collect()
}

/// Finds a command, or a subcommand by `command|subcommand`.
fn find_details(name: &[u8]) -> Option<&'static CommandDetails> {
    details_of(std::str::from_utf8(name).ok()?.to_lowercase().as_str())
}

pub(super) fn execute(reply: &mut Reply, args: &[Bytes]) {
    let Some(subcommand) = args.get(1) else {
        reply.list(COMMAND_TABLE.len() as u64);
        all_commands().for_each(|details| details.write(reply));
        return;
    };
    match (subcommand.to_ascii_lowercase().as_slice(), &args[2..]) {
        (b"count", []) => reply.length(COMMAND_TABLE.len() as u64),
        (b"list", filter) => command_list(reply, filter),
        (b"info", names) => {
            let all: Vec<_> = if names.is_empty() {
                all_commands().map(Some).collect()
            } else {
                names.iter().map(|name| find_details(name)).collect()
            };
            reply.list(all.len() as u64);
            for details in all {
                match details {
                    Some(details) => details.write(reply),
                    None => reply.null(),
                }
            }
        }
        (b"docs", names) => command_docs(reply, names),
        (b"getkeys", [_, ..]) => command_keys(reply, &args[2..], false),
        (b"getkeysandflags", [_, ..]) => command_keys(reply, &args[2..], true),
        _ => unknown_subcommand(reply, "COMMAND", subcommand),
    }
}

/// `HELP`, which every command with subcommands has.
pub(super) fn write_help(reply: &mut Reply, spec: &CommandSpec) {
    let docs: Vec<&CommandDocs> = subcommand_docs_of(spec.name).collect();
    reply.list(docs.len() as u64 * 2 + 1);
    let command = spec.name.to_uppercase();
    let title = format!("{command} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
    reply.status(&title);
    for CommandDocs { name, summary, syntax, .. } in docs {
        let name = name.split_once('|').map_or(*name, |(_, name)| name).to_uppercase();
        reply.status(format!("{name} {syntax}").trim_end());
        reply.status(&format!("    {summary}"));
    }
}

/// `COMMAND LIST [FILTERBY MODULE|ACLCAT|PATTERN value]`
fn command_list(reply: &mut Reply, filter: &[Bytes]) {
    let is_selected: CommandFilter<'_> = match filter {
        [] => Box::new(|_| true),
        [by, kind, value] if by.eq_ignore_ascii_case(b"filterby") => {
            match kind.to_ascii_lowercase().as_slice() {
                b"module" => Box::new(|_| false),
                b"aclcat" => {
                    let category = String::from_utf8_lossy(value).to_lowercase();
                    Box::new(move |details| details.is_in(&category))
                }
                b"pattern" => {
                    let pattern = value.to_ascii_lowercase();
                    Box::new(move |details| store::glob::matches(&pattern, details.name.as_bytes()))
                }
                _ => return reply.error(b"ERR syntax error"),
            }
        }
        _ => return reply.error(b"ERR syntax error"),
    };
    let with_subcommands = all_commands()
        .flat_map(|details| std::iter::once(details).chain(subcommands_of(details.name)));
    let selected: Vec<&CommandDetails> =
        with_subcommands.filter(|details| is_selected(details)).collect();
    reply.list(selected.len() as u64);
    selected.iter().for_each(|details| reply.bulk(details.name.as_bytes()));
}

fn command_docs(reply: &mut Reply, names: &[Bytes]) {
    let found: Vec<&CommandDocs> = if names.is_empty() {
        COMMAND_TABLE.iter().filter_map(|spec| docs_of(spec.name)).collect()
    } else {
        let docs = |name: &Bytes| docs_of(find_details(name)?.name);
        names.iter().filter_map(docs).collect()
    };
    reply.map(found.len() as u64);
    found.into_iter().for_each(|docs| write_docs(reply, docs));
}

/// Writes the name of a command, and what `COMMAND DOCS` says of it.
fn write_docs(
    reply: &mut Reply,
    CommandDocs { name, group, since, summary, syntax }: &CommandDocs,
) {
    let command = name.split('|').next().unwrap_or(name);
    let group =
        if group.is_empty() { docs_of(command).map_or("", |docs| docs.group) } else { group };
    let subcommands: Vec<&CommandDocs> = subcommand_docs_of(name).collect();
    // The syntax of a command with subcommands only says that subcommands exist.
    let syntax = if subcommands.is_empty() { syntax } else { "" };
    let arguments = arguments::parse(syntax);
    reply.bulk(name.as_bytes());
    let fields = 3 + usize::from(!arguments.is_empty()) + usize::from(!subcommands.is_empty());
    reply.map(fields as u64);
    for (field, value) in [("summary", *summary), ("since", since), ("group", group)] {
        reply.bulk(field.as_bytes());
        reply.bulk(value.as_bytes());
    }
    if !arguments.is_empty() {
        reply.bulk(b"arguments");
        arguments::write_all(&arguments, reply);
    }
    if !subcommands.is_empty() {
        reply.bulk(b"subcommands");
        reply.map(subcommands.len() as u64);
        subcommands.into_iter().for_each(|docs| write_docs(reply, docs));
    }
}

/// `COMMAND GETKEYS` and `COMMAND GETKEYSANDFLAGS`
fn command_keys(reply: &mut Reply, args: &[Bytes], has_flags: bool) {
    let Some(spec) = lookup_command(&args[0]) else {
        return reply.error(b"ERR Invalid command specified");
    };
    let details = subcommand_in(spec, args).or_else(|| details_of(spec.name));
    let Some(details) = details.filter(|details| details.has_keys()) else {
        return reply.error(b"ERR The command has no key arguments");
    };
    if !spec.accepts_arg_count(args.len()) || subcommand_error(spec, args).is_some() {
        return reply.error(b"ERR Invalid number of arguments specified for command");
    }
    let keys = details.keys_in(args).unwrap_or_else(|| keys_by_access(spec, args));
    if keys.is_empty() && !details.may_lack_keys() {
        return reply.error(b"ERR Invalid arguments specified for command");
    }
    reply.list(keys.len() as u64);
    for (key, flags) in keys {
        if has_flags {
            reply.list(2);
        }
        reply.bulk(key);
        if has_flags {
            reply.set(flags.len() as u64);
            flags.iter().for_each(|flag| reply.status(flag));
        }
    }
}

/// The keys of a request whose options determine how the keys are accessed.
fn keys_by_access<'a>(
    spec: &CommandSpec,
    args: &'a [Bytes],
) -> Vec<(&'a Bytes, &'static [&'static str])> {
    const READ: &[&str] = &["RO", "access"];
    const WRITE: &[&str] = &["OW", "update"];
    const READ_WRITE: &[&str] = &["RW", "access", "update"];
    let required = spec.required_permissions(args);
    let changes =
        |arg: &Bytes| arg.eq_ignore_ascii_case(b"set") || arg.eq_ignore_ascii_case(b"incrby");
    let only_reads = spec.name == "bitfield" && !args.iter().skip(2).any(changes);
    let flags_of = |key: &Bytes| {
        let access = required.iter().find(|(_, names)| names.contains(key));
        match access.map(|(access, _)| access) {
            _ if only_reads => READ,
            Some(Access::Read) => READ,
            Some(Access::Write) => WRITE,
            Some(Access::ReadWrite) | None => READ_WRITE,
        }
    };
    spec.keys_in(args).into_iter().map(|key| (key, flags_of(key))).collect()
}

/// The documentation of the subcommands of a command.
fn subcommand_docs_of(command: &str) -> impl Iterator<Item = &'static CommandDocs> {
    SUBCOMMAND_DOCS.iter().filter(move |docs| {
        docs.name.strip_prefix(command).is_some_and(|rest| rest.starts_with('|'))
    })
}
