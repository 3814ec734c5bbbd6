//! [`ServerCommand`]: the commands of the servers, on systems that have them.

use std::{ffi::OsString, path::PathBuf};

use clap::{ArgMatches, Subcommand};
use command::{block_on, exit::CommandResult};
use framework::PageFile;
use node::{NodeOptions, Pages, config_file, node_command};
use shop_demo::ShopOptions;
use supervisor::UpOptions;

use crate::{
    arguments::{self, Command},
    backup::{self, BackupOptions},
    bench::{self, BenchCommand},
    certs::{self, CertsCommand},
    chat::{self, ChatCommand},
    dht::{self, DhtCommand},
    doctor::{self, DoctorOptions},
    dynamo::{self, DynamoCommand},
    export::{self, ExportOptions},
    import::{self, ImportOptions},
    kv::{self, KvCommand},
    leader::{self, LeaderCommand},
    member::{self, MemberCommand},
    openapi::{self, OpenapiOptions},
    play,
    queue::{self, QueueCommand},
    replay::{self, ReplayOptions},
    restore::{self, RestoreOptions},
    status::{self, StatusOptions},
    store::{self, StoreCommand},
    user::{self, UserCommand},
};

// Each command's help text is the doc comment of its options. A doc comment here would replace the program's help text.
#[derive(Debug, Subcommand)]
pub(crate) enum ServerCommand {
    Up(UpOptions),
    Node(Box<NodeOptions>),
    Import(Box<ImportOptions>),
    Export(ExportOptions),
    Backup(BackupOptions),
    Restore(RestoreOptions),
    #[command(subcommand)]
    Certs(CertsCommand),
    #[command(subcommand)]
    User(UserCommand),
    #[command(subcommand)]
    Kv(KvCommand),
    #[command(subcommand)]
    Queue(QueueCommand),
    #[command(subcommand, hide = true)]
    Store(StoreCommand),
    #[command(subcommand)]
    Chat(ChatCommand),
    Shop(ShopOptions),
    #[command(subcommand)]
    Dynamo(DynamoCommand),
    Status(StatusOptions),
    Doctor(DoctorOptions),
    #[command(subcommand)]
    Member(MemberCommand),
    #[command(subcommand)]
    Leader(LeaderCommand),
    #[command(subcommand)]
    Dht(DhtCommand),
    #[command(subcommand)]
    Bench(BenchCommand),
    Replay(ReplayOptions),
    Openapi(OpenapiOptions),
}

/// Runs a command. `matches` are those of the whole command line.
pub(crate) fn run(command: ServerCommand, matches: &ArgMatches) -> CommandResult {
    match command {
        ServerCommand::Up(options) => supervisor::run(&options),
        ServerCommand::Node(options) => node::run(&options, matches, pages_of_node()),
        ServerCommand::Import(options) => import::run(&options, parse_node_options),
        ServerCommand::Export(options) => block_on(export::run(&options)),
        ServerCommand::Backup(options) => block_on(backup::run(&options)),
        ServerCommand::Restore(options) => restore::run(&options, parse_node_options),
        ServerCommand::Certs(command) => certs::run(&command),
        ServerCommand::User(command) => user::run(&command),
        ServerCommand::Kv(command) => block_on(kv::run(&command)),
        ServerCommand::Queue(command) => block_on(queue::run(&command)),
        ServerCommand::Store(command) => block_on(store::run(&command)),
        ServerCommand::Chat(command) => block_on(chat::run(&command)),
        ServerCommand::Shop(options) => shop_demo::run(&options),
        ServerCommand::Dynamo(command) => block_on(dynamo::run(&command)),
        ServerCommand::Status(options) => block_on(status::run(&options)),
        ServerCommand::Doctor(options) => block_on(doctor::run(&options, matches)),
        ServerCommand::Member(command) => block_on(member::run(&command)),
        ServerCommand::Leader(command) => block_on(leader::run(&command)),
        ServerCommand::Bench(command) => bench::run(&command),
        ServerCommand::Dht(command) => dht::run(&command),
        ServerCommand::Replay(options) => replay::run(&options),
        ServerCommand::Openapi(options) => openapi::run(&options),
    }
}

/// The pages that a node serves. Without the modules, `/play/` says how to get them.
fn pages_of_node() -> Pages {
    const NOTICE: &[PageFile] = &[PageFile {
        name: "index.html",
        content_type: "text/html; charset=utf-8",
        bytes: include_bytes!("../play/without_modules.html"),
    }];
    Pages {
        play: play::pages().unwrap_or(NOTICE),
        cluster: &play::CLUSTER_PAGE,
        replay: &play::WITHOUT_MODULES,
    }
}

/// Parses the command line again with the options of the configuration file, if `archipel node` names one.
pub(crate) fn with_config_file(
    matches: ArgMatches,
    args: &[OsString],
) -> CommandResult<ArgMatches> {
    let node = matches.subcommand_matches("node");
    let Some((node, path)) = node.and_then(|node| Some((node, node.get_one::<PathBuf>("config")?)))
    else {
        return Ok(matches);
    };
    let flags = config_file::flags(path, &node_command(), node)?;
    let position = 1 + args.iter().position(|arg| arg == "node").expect("clap has just found it");
    let (before, after) = args.split_at(position);
    let all_args = before.iter().chain(&flags).chain(after).cloned();
    let all_matches = arguments::command().try_get_matches_from(all_args);
    all_matches.map_err(|error| config_file::combination_error(path, &error))
}

/// Parses the options after the two dashes like those of `archipel node`, including a configuration file.
fn parse_node_options(args: &[String]) -> CommandResult<NodeOptions> {
    let before = ["archipel", "node"].into_iter().map(OsString::from);
    let args = before.chain(args.iter().map(OsString::from)).collect();
    match arguments::parse(args)?.command {
        Command::Server(ServerCommand::Node(node)) => Ok(*node),
        _ => unreachable!("the command is node"),
    }
}
