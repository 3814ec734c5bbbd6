//! archipel: real distributed systems that you can run, break and understand.

mod arguments;
mod backup;
mod bench;
mod certs;
mod chat;
mod check;
mod completions;
mod course_progress;
mod dht;
mod docs;
mod doctor;
mod dynamo;
mod exercise;
mod export;
mod fault;
mod import;
mod kv;
mod lab;
#[cfg(test)]
mod layers;
mod leader;
mod learn;
mod line_reader;
mod manual;
mod member;
mod openapi;
mod output_file;
mod play;
mod queue;
mod replay;
mod restore;
mod send_once;
mod sim;
mod status;
mod store;
mod user;

use std::{
    io::{self, Write},
    process::ExitCode,
};

use clap::CommandFactory;
use command::{
    block_on,
    exit::{self, CommandError, CommandResult, Exit},
    stop_signals, table,
};
use serde_json::json;

use arguments::{Arguments, Command, ParsedArguments, parse_node_options};

/// mimalloc is fast where many small blocks are allocated in one thread and freed in another.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    exit::handle_closed_stdout();
    stop_signals::stop_in_container();
    let parsed = arguments::parse(std::env::args_os().collect());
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
    let message = table::escape_lines(&error.message);
    let _ = writeln!(io::stderr(), "archipel: {message}");
    error.exit
}

fn run(ParsedArguments { command, matches }: ParsedArguments) -> CommandResult {
    match command {
        Command::Up(options) => supervisor::run(&options),
        Command::Node(options) => node::run(&options, &matches, play::pages_of_node()),
        Command::Import(options) => import::run(&options, parse_node_options),
        Command::Export(options) => block_on(export::run(&options)),
        Command::Backup(options) => block_on(backup::run(&options)),
        Command::Restore(options) => restore::run(&options, parse_node_options),
        Command::Certs(command) => certs::run(&command),
        Command::User(command) => user::run(&command),
        Command::Kv(command) => block_on(kv::run(&command)),
        Command::Queue(command) => block_on(queue::run(&command)),
        Command::Store(command) => block_on(store::run(&command)),
        Command::Chat(command) => block_on(chat::run(&command)),
        Command::Shop(options) => shop_demo::run(&options),
        Command::Dynamo(command) => block_on(dynamo::run(&command)),
        Command::Status(options) => block_on(status::run(&options)),
        Command::Fault(command) => block_on(fault::run(&command)),
        Command::Doctor(options) => block_on(doctor::run(&options, &matches)),
        Command::Member(command) => block_on(member::run(&command)),
        Command::Leader(command) => block_on(leader::run(&command)),
        Command::Bench(command) => bench::run(&command),
        Command::Dht(command) => dht::run(&command),
        Command::Check(options) => check::run(&options),
        Command::Sim(options) => sim::run(&options),
        Command::Lab(command) => lab::run(&command),
        Command::Learn(options) => learn::run(&options),
        Command::Exercise(options) => exercise::run(&options),
        Command::Play(options) => play::run(&options),
        Command::Replay(options) => replay::run(&options),
        Command::Openapi(options) => openapi::run(&options),
        Command::Completions(options) => completions::run(&options, &Arguments::command()),
        Command::Man(options) => manual::run(&options, Arguments::command()),
        Command::Docs(options) => docs::run(&options),
    }
}
