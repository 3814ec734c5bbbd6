//! Placeholders for the server commands on Windows. `--help` lists them, and each explains how to get the real command.
#![cfg_attr(unix, allow(dead_code, unused_imports, reason = "only its table is tested here"))]

use std::ffi::OsString;

use clap::{Arg, ArgMatches, Command, FromArgMatches, Subcommand, value_parser};
pub(crate) use command::duration::check_unit;
use command::exit::{CommandError, CommandResult};

use crate::play::{RecordingOptions, Runs};

/// The names and summaries of the commands.
const COMMANDS: [(&str, &str); 21] = [
    ("up", "Start a cluster on this machine, and keep it running"),
    ("node", "Run one node until Ctrl-C or a signal stops it"),
    ("import", "Import the data of Redis, Valkey or etcd"),
    ("export", "Export the Redis-compatible store as a file that Redis or Valkey loads"),
    ("backup", "Back up a cluster to a file"),
    ("restore", "Create a node's data folder from a backup"),
    ("certs", "Create TLS certificates for nodes and clients"),
    ("user", "Edit the file of users and roles for queue, redis or dynamo"),
    ("kv", "Read and write the key/value store"),
    ("queue", "Add tasks to the work queue, and process them"),
    ("chat", "Chat from a terminal"),
    ("shop", "Start a demo shop and its bank on this machine, with a page to inject faults"),
    ("dynamo", "Read and write the leaderless store, which stays available during partitions"),
    ("status", "Show the state of the cluster's nodes"),
    ("doctor", "Find out what is wrong with a cluster, and what to do"),
    ("member", "Show and change the members of a cluster"),
    ("leader", "Transfer leadership to another node"),
    ("dht", "Run and use a distributed hash table (BitTorrent's DHT)"),
    ("bench", "Measure throughput, latency and availability"),
    ("replay", "Replay the last inputs of a node that stopped because of a violated invariant"),
    ("openapi", "Print the HTTP API of a node as an OpenAPI document"),
];

/// The name of a command that this build does not include.
#[derive(Debug)]
pub(crate) struct ServerCommand(String);

impl FromArgMatches for ServerCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(matches.subcommand_name().unwrap_or_default().to_owned()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|command| *self = command)
    }
}

impl Subcommand for ServerCommand {
    fn augment_subcommands(root: Command) -> Command {
        let any = Arg::new("arguments").num_args(0..).allow_hyphen_values(true).hide(true);
        let any = any.value_parser(value_parser!(OsString));
        root.subcommands(COMMANDS.map(|(name, summary)| {
            Command::new(name)
                .about(format!("{summary} (in WSL or Docker)"))
                .after_help(advice(name))
                .arg(&any)
        }))
    }

    fn augment_subcommands_for_update(root: Command) -> Command {
        Self::augment_subcommands(root)
    }

    fn has_subcommand(name: &str) -> bool {
        COMMANDS.iter().any(|(own, _)| *own == name)
    }
}

fn advice(words: &str) -> String {
    format!(
        "\
`archipel {words}` is a server command, and the servers do not run natively on Windows.
With Docker, which `archipel learn docker/setup` explains:
  archipel learn --compose linux
  cd linux
  docker compose run --rm --service-ports course archipel {words} ...
Or in WSL: run `wsl --install`, and install archipel for Linux there, as
`archipel docs install` explains."
    )
}

pub(crate) fn run(command: ServerCommand, _: &ArgMatches) -> CommandResult {
    Err(CommandError::usage(advice(&command.0)))
}

pub(crate) fn load_recording(options: &RecordingOptions) -> CommandResult<Option<Runs>> {
    let words = if options.cluster.is_empty() { "play --recording" } else { "play --cluster" };
    Err(CommandError::usage(advice(words)))
}

pub(crate) const fn with_config_file(
    matches: ArgMatches,
    _: &[OsString],
) -> CommandResult<ArgMatches> {
    Ok(matches)
}

#[cfg(all(test, unix))]
mod tests {
    use super::{COMMANDS, Command, Subcommand};
    use crate::server_commands::ServerCommand;

    #[test]
    fn windows_lists_each_command_of_the_servers_with_its_summary() {
        let root = ServerCommand::augment_subcommands(Command::new("archipel"));
        let visible = root.get_subcommands().filter(|command| !command.is_hide_set());
        let rows: Vec<_> = visible
            .map(|command| (command.get_name(), command.get_about().unwrap().to_string()))
            .collect();
        assert_eq!(rows, COMMANDS.map(|(name, summary)| (name, summary.to_owned())));
    }
}
