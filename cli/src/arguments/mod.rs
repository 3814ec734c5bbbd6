//! The command line, declared with clap: the doc comments of commands and options are their help texts.

mod groups;
mod lab_twins;
mod nearest;
mod old_names;
mod service_links;
#[cfg(all(test, unix))]
mod tests;

use std::ffi::OsString;

use clap::{
    ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand,
    builder::StyledStr,
    error::{ContextKind, ContextValue, ErrorKind},
};
use command::{
    exit::{self, CommandError, CommandResult},
    invocation,
};
pub(crate) use nearest::redirect_to_dht;

use crate::{
    chaos::ChaosOptions,
    check::CheckOptions,
    class::ClassOptions,
    completions::CompletionsOptions,
    docs::DocsOptions,
    exercise::ExerciseOptions,
    fault::FaultCommand,
    lab::{self, LabCommand},
    learn::LearnOptions,
    manual::ManOptions,
    play::PlayOptions,
    server_commands::{self, ServerCommand},
    sim::SimOptions,
};

/// A course on distributed systems, with labs, a simulator and real servers.
#[derive(Debug, Parser)]
#[command(name = "archipel", version = version(), arg_required_else_help = true)]
#[command(after_help = after_help(), max_term_width = 100)]
pub(crate) struct Arguments {
    /// The subcommand.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The release, and the newest format of data and messages that it writes.
fn version() -> String {
    format!("{} (format {})", env!("CARGO_PKG_VERSION"), kernel::FormatVersion::LATEST.0)
}

fn after_help() -> String {
    format!(
        "Durations are written as 500ms, 30s, 10m, 2h or 1h30m. The commands and options of earlier versions still \
         work; with ARCHIPEL_HELP=all, the help lists them too.\n\n{}",
        exit::TABLE
    )
}

/// All subcommands. The comment of their options is their help text.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Server(ServerCommand),
    #[command(subcommand)]
    Fault(FaultCommand),
    Chaos(ChaosOptions),
    Check(CheckOptions),
    Learn(LearnOptions),
    Class(ClassOptions),
    Exercise(ExerciseOptions),
    #[command(subcommand)]
    Lab(LabCommand),
    Play(Box<PlayOptions>),
    Sim(Box<SimOptions>),
    Completions(CompletionsOptions),
    Man(ManOptions),
    Docs(DocsOptions),
}

/// The parsed command line.
#[derive(Debug)]
pub(crate) struct ParsedArguments {
    /// The subcommand with its options.
    pub(crate) command: Command,
    /// clap's matches, which know where each value came from: `archipel node --print-config` needs that.
    pub(crate) matches: ArgMatches,
}

impl ParsedArguments {
    /// True if `--json` was given.
    pub(crate) fn wants_json(&self) -> bool {
        fn has_json_flag(matches: &ArgMatches) -> bool {
            let has_flag =
                matches.try_get_one::<bool>("json").is_ok_and(|json| json == Some(&true));
            has_flag || matches.subcommand().is_some_and(|(_, inner)| has_json_flag(inner))
        }
        has_json_flag(&self.matches)
    }
}

/// clap's description of the program.
pub(crate) fn command() -> clap::Command {
    groups::with_groups(service_links::ignore(old_names::with_old_variables(Arguments::command())))
}

/// Parses the command line, and the configuration file if `archipel node` names one. Exits the process itself for
/// `--help`, `--version` and invalid arguments, after printing the help or the error.
pub(crate) fn parse(mut args: Vec<OsString>) -> CommandResult<ParsedArguments> {
    lab::repair_dashes(&mut args);
    let mut root = command();
    invocation::detect(&root);
    lab_twins::print_note(&args);
    let matches = root.try_get_matches_from_mut(&args);
    let matches = matches.unwrap_or_else(|error| exit_with(&improve_error(error, &args)));
    old_names::check_units(&root, &matches, &args).map_err(CommandError::usage)?;
    let matches = server_commands::with_config_file(matches, &args)?;
    service_links::warn(&matches);
    old_names::note_kill(&matches);
    let parsed = Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    Ok(ParsedArguments { command: parsed.command, matches })
}

/// Prints a help text or an error, with commands that this user can type.
fn exit_with(error: &clap::Error) -> ! {
    let Some(invocation) = invocation::current() else { error.exit() };
    let text = invocation.adapt(&error.to_string().replace("archipel.exe ", "archipel "));
    if error.use_stderr() {
        eprint!("{text}");
    } else {
        print!("{text}");
    }
    std::process::exit(error.exit_code())
}

/// Replaces a help text with the version that lists old names, if the user asked for it, and adds suggestions to other
/// errors.
fn improve_error(error: clap::Error, args: &[OsString]) -> clap::Error {
    if error.kind() == ErrorKind::DisplayHelp && old_names::are_listed() {
        let listed = old_names::listed(Arguments::command());
        return listed.try_get_matches_from(args).err().unwrap_or(error);
    }
    explain_number(&error)
        .or_else(|| nearest::explain(&error, args))
        .unwrap_or_else(|| suggest_group(error, args))
}

/// Rewords the error in plain language if a value could not be parsed as a number.
fn explain_number(error: &clap::Error) -> Option<clap::Error> {
    let advice = command::number::advice(std::error::Error::source(error)?)?;
    let value = error.get(ContextKind::InvalidValue)?;
    let option = error.get(ContextKind::InvalidArg)?;
    Some(clap::Error::raw(
        error.kind(),
        format!("invalid value '{value}' for '{option}': {advice}\n"),
    ))
}

/// Adds a suggestion to the error about `archipel put`: the command is `archipel kv put`.
fn suggest_group(mut error: clap::Error, args: &[OsString]) -> clap::Error {
    let name = args.get(1).and_then(|name| name.to_str()).unwrap_or_default();
    let unknown = ContextValue::String(name.to_owned());
    let root = Arguments::command();
    let is_current = |command: &&clap::Command| !command.is_hide_set();
    let groups = root.get_subcommands().filter(is_current).filter(|group| {
        group.get_subcommands().filter(is_current).any(|command| command.get_name() == name)
    });
    let commands: Vec<String> =
        groups.map(|group| format!("`archipel {} {name}`", group.get_name())).collect();
    let is_unknown = error.get(ContextKind::InvalidSubcommand) == Some(&unknown);
    if is_unknown && !commands.is_empty() {
        let suggestion = StyledStr::from(format!("try {}", commands.join(" or ")));
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![suggestion]));
    }
    error
}
