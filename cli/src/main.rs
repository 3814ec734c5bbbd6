//! archipel: real distributed systems that you can run, break and understand.

mod arguments;
mod chaos;
mod check;
mod class;
mod completions;
mod docs;
mod exercise;
mod fault;
mod lab;
mod learn;
mod manual;
mod play;
mod server_commands;
mod sim;

// The server commands, which are not available on Windows.
#[cfg(unix)]
mod backup;
#[cfg(unix)]
mod bench;
#[cfg(unix)]
mod certs;
#[cfg(unix)]
mod chat;
#[cfg(unix)]
mod dht;
#[cfg(unix)]
mod doctor;
#[cfg(unix)]
mod dynamo;
#[cfg(unix)]
mod export;
#[cfg(unix)]
mod import;
#[cfg(unix)]
mod kv;
#[cfg(unix)]
mod leader;
#[cfg(unix)]
mod line_reader;
#[cfg(unix)]
mod member;
#[cfg(unix)]
mod openapi;
#[cfg(unix)]
mod output_file;
#[cfg(unix)]
mod queue;
#[cfg(unix)]
mod replay;
#[cfg(unix)]
mod restore;
#[cfg(unix)]
mod send_once;
#[cfg(unix)]
mod status;
#[cfg(unix)]
mod store;
#[cfg(unix)]
mod user;

#[cfg(all(test, unix))]
mod layers;

use std::{
    io::{self, Write},
    process::ExitCode,
};

use clap::CommandFactory;
use command::{
    desktop,
    exit::{self, CommandError, CommandResult, Exit},
    invocation::adapt,
    stop_signals, table,
};
use serde_json::json;
// `Cargo.toml` explains why the program names these two packages.
use {memchr as _, once_cell as _};

use arguments::{Arguments, Command, ParsedArguments};

/// mimalloc is fast where many small blocks are allocated in one thread and freed in another.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    exit::handle_closed_stdout();
    desktop::prepare_console();
    stop_signals::stop_in_container();
    let parsed = arguments::parse(arguments::redirect_to_dht(std::env::args_os().collect()));
    let wants_json = parsed.as_ref().is_ok_and(ParsedArguments::wants_json);
    parsed.and_then(run).unwrap_or_else(|error| fail(&error, wants_json)).into()
}

/// Prints why a command failed: to people on standard error, and with `--json` also on standard output.
fn fail(error: &CommandError, wants_json: bool) -> Exit {
    if wants_json {
        let json = json!({ "error": error.message, "exitCode": error.exit as u8 });
        table::print_json(&json);
    }
    // If standard error is closed, the exit code still tells the caller.
    let message = table::escape_lines(&adapt(&error.message));
    let _ = writeln!(io::stderr(), "{}{message}", exit::ERROR_PREFIX);
    error.exit
}

fn run(ParsedArguments { command, matches }: ParsedArguments) -> CommandResult {
    match command {
        Command::Server(command) => server_commands::run(command, &matches),
        Command::Chaos(options) => chaos::run(&options),
        Command::Check(options) => check::run(&options),
        Command::Fault(command) => command::block_on(fault::run(&command)),
        Command::Sim(options) => sim::run(&options),
        Command::Lab(command) => lab::run(&command),
        Command::Learn(options) => learn::run(&options),
        Command::Class(options) => command::block_on(class::run(&options)),
        Command::Exercise(options) => exercise::run(&options),
        Command::Play(options) => play::run(&options),
        Command::Completions(options) => completions::run(&options, &Arguments::command()),
        Command::Man(options) => manual::run(&options, Arguments::command()),
        Command::Docs(options) => docs::run(&options),
    }
}
