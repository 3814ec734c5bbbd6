//! Old names of commands, options, values and environment variables. They all keep working.
//!
//! An old name is declared beside the current one, as clap's `alias` or as a hidden command or option. Help texts,
//! completions and manual pages leave these out. With `ARCHIPEL_HELP=all`, the help lists them too: that is how a
//! user looks up an option in an old script, and how the tests of promises see that nothing has been removed.

use std::{
    env,
    ffi::{OsStr, OsString},
};

use clap::{
    Arg, ArgMatches, Command,
    builder::{PossibleValue, PossibleValuesParser},
};
use labs::mentions_kill;

use super::service_links;
use crate::server_commands::check_unit;

/// The current and the old name of environment variables.
const VARIABLES: [(&str, &str); 5] = [
    ("ARCHIPEL_NAME", "NODE_ID"),
    ("ARCHIPEL_PEERS", "PEER_IDS"),
    ("ARCHIPEL_PORT", "PORT"),
    ("ARCHIPEL_CLUSTER_TOKEN", "CLUSTER_TOKEN"),
    ("ARCHIPEL_REDIS_ADVERTISED", "REDIS_ADVERTISED"),
];

/// Hidden commands and options with which the program calls itself. Users cannot rely on them.
const INTERNAL: [&str; 4] = ["supervise", "guard", "stop_with_stdin", "peer_route"];

/// True if the help is to list old names and hidden options.
pub(super) fn are_listed() -> bool {
    env::var_os("ARCHIPEL_HELP").is_some_and(|value| value == "all")
}

fn old_variable(option: &Arg) -> Option<&'static str> {
    let current = option.get_env()?;
    VARIABLES.iter().find(|(name, _)| current == *name).map(|(_, old)| *old)
}

/// Makes an option read its old environment variable if only that one is set.
pub(super) fn with_old_variables(command: Command) -> Command {
    let is_set = |name: &OsStr| env::var_os(name).is_some() && !service_links::is_link(name);
    let command = command.mut_args(|option| match old_variable(&option) {
        Some(old) if !option.get_env().is_some_and(is_set) && is_set(old.as_ref()) => {
            option.env(old)
        }
        _ => option,
    });
    command.mut_subcommands(with_old_variables)
}

/// Returns a command for help texts only, in which each name that the parser accepts has an entry of its own.
pub(super) fn listed(command: Command) -> Command {
    let old_options: Vec<Arg> = command.get_arguments().flat_map(entries_for_aliases).collect();
    let is_internal = INTERNAL.contains(&command.get_name());
    let command =
        command.hide(is_internal).mut_args(unhide).args(old_options).mut_subcommands(listed);
    let mut old_commands = Vec::new();
    let command = command.mut_subcommands(|current| {
        let aliases: Vec<String> = current.get_aliases().map(str::to_owned).collect();
        let current = if aliases.is_empty() { current } else { current.alias(None) };
        let about = format!("The old name of `{}`", current.get_name());
        old_commands.extend(aliases.into_iter().map(|old| current.clone().name(old).about(&about)));
        current
    });
    command.subcommands(old_commands)
}

/// Shows an option with all its values and its old variable, and drops its aliases.
fn unhide(option: Arg) -> Arg {
    if INTERNAL.contains(&option.get_id().as_str()) {
        return option;
    }
    let values = option.get_possible_values();
    let mut option = option.hide(false).hide_short_help(false).hide_long_help(false);
    if option.get_aliases().is_some_and(|aliases| !aliases.is_empty()) {
        option = option.alias(None);
    }
    let has_old_values =
        values.iter().any(|value| value.is_hide_set() || value.get_name_and_aliases().count() > 1);
    if has_old_values && option.get_action().takes_values() {
        let names = values.iter().flat_map(PossibleValue::get_name_and_aliases).map(str::to_owned);
        option = option.value_parser(PossibleValuesParser::new(names.collect::<Vec<_>>()));
    }
    match old_variable(&option) {
        Some(old) => option.env(old),
        None => option,
    }
}

/// A separate help entry for each hidden alias of an option. The entry's default value is also shown under its old
/// name.
fn entries_for_aliases(option: &Arg) -> Vec<Arg> {
    let values = option.get_possible_values();
    let old_default = option.get_default_values().first().and_then(|default| {
        let value = values.iter().find(|value| default == value.get_name())?;
        value.get_name_and_aliases().nth(1)
    });
    let help = format!("An alias of --{}", option.get_long().unwrap_or_default());
    let entry = |old: &str| {
        let entry = unhide(option.clone()).id(format!("old {old}")).long(old.to_owned());
        let entry = entry.short(None).required(false).help(&help).long_help(None);
        match old_default {
            Some(default) => entry.default_value(default.to_owned()),
            None => entry,
        }
    };
    option.get_aliases().into_iter().flatten().map(entry).collect()
}

/// Prints a note if `kill` is used as the old name of `power-cut`. It is the only old name that is also a current one:
/// in `fault` and `chaos`, a kill keeps unflushed data.
pub(super) fn note_kill(matches: &ArgMatches) {
    if let Some((_, inner)) = matches.subcommand() {
        return note_kill(inner);
    }
    let lists = ["nemesis", "actions", "deeds"].map(|id| matches.try_get_raw(id).ok().flatten());
    if lists.into_iter().flatten().flatten().any(|list| mentions_kill(&list.to_string_lossy())) {
        eprintln!(
            "archipel: Here `kill` is the old name of `power-cut`: the node loses unflushed data. Write `power-cut` \
             instead."
        );
    }
}

/// Applies [`check_unit`] to the options that appear in `args` under their current names.
pub(super) fn check_units(
    command: &Command,
    matches: &ArgMatches,
    args: &[OsString],
) -> Result<(), String> {
    if let Some((name, inner)) = matches.subcommand() {
        return command
            .find_subcommand(name)
            .map_or(Ok(()), |command| check_units(command, inner, args));
    }
    let own_args = args.iter().filter_map(|arg| arg.to_str()).take_while(|arg| *arg != "--");
    for name in own_args.filter_map(|arg| arg.strip_prefix("--")?.split('=').next()) {
        let Some(option) = command.get_arguments().find(|option| option.get_long() == Some(name))
        else {
            continue;
        };
        for value in matches.get_raw(option.get_id().as_str()).into_iter().flatten() {
            check_unit(option, &value.to_string_lossy())
                .map_err(|why| format!("--{name}: {why}."))?;
        }
    }
    Ok(())
}
