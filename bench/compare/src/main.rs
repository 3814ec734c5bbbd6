//! `archipel-compare`: compares the key/value store with etcd, on the same disk and under the same load.
//!
//! ```text
//!   plan ──▶ rounds ──▶ contestant   a cluster of processes: etcd, ours, or the null server
//!               │  └──▶ load         clients in this process: puts, reads, watches, a million keys
//!               ▼
//!           outcome ──▶ table, JSON, plot
//! ```
//! `cargo xtask versus etcd` builds what is needed and runs this program. The same works with `queue` for work queues
//! (`queue/`), `redis` for the Redis-compatible store (`store/`) and `chat` for the chat (`chat.rs`). Without a name,
//! it prints the tables of all of them (`summary/`), and `growth` measures ours at two sizes (`growth/`). The null
//! server uses the same gRPC library, flushes each batch of puts, and does nothing else.
//!
//! All of them share the options in `options.rs`, and print their results with `table.rs`.

mod chat;
mod contestant;
mod filled_kv;
mod goals;
mod growth;
mod line_connection;
mod load;
mod null_server;
mod options;
mod outcome;
mod plan;
mod plot;
mod process;
mod queue;
mod redis_commands;
mod rounds;
mod speed;
mod store;
mod summary;
mod table;
mod waiters;

use std::{path::PathBuf, process::ExitCode};

use clap::Parser;

/// The clients share the processors with the servers, so they should use as little of them as they can.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Compares servers, each in turn, on the same disk. Without a command, compares the key/value store with etcd
#[derive(Parser)]
#[command(args_override_self = true, args_conflicts_with_subcommands = true)]
struct CommandLine {
    #[command(subcommand)]
    comparison: Option<Comparison>,
    #[command(flatten)]
    plan: plan::Plan,
}

#[derive(clap::Subcommand)]
enum Comparison {
    /// Compare each system with its peer
    ///
    /// The key/value store with etcd (three nodes each), the Redis-compatible store with Redis and Valkey, the work
    /// queue with beanstalkd and the chat with ngircd (one node each). The tables have the medians of the rounds, with
    /// their range.
    All(summary::Settings),
    /// Compare the work queue with beanstalkd, Redis and NATS
    Queue(queue::Plan),
    /// Compare the Redis-compatible store with Redis and Valkey
    Store(store::Plan),
    /// Compare the chat with ngircd and Redis, by `archipel bench chat`
    Chat(chat::Plan),
    /// Measure time and memory with ten times the keys, members, connections, watchers and rooms
    ///
    /// All of it takes about twenty minutes, and ten gigabytes of disk.
    Growth(growth::Settings),
    #[command(hide = true)]
    NullServer { port: u16, file: PathBuf },
}

fn main() -> ExitCode {
    let result = match CommandLine::try_parse() {
        Ok(command_line) => run(command_line),
        Err(error) if error.use_stderr() => Err(error.to_string().trim_end().to_owned()),
        Err(help) => help.exit(),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}

fn run(CommandLine { comparison, plan }: CommandLine) -> Result<(), String> {
    match comparison {
        Some(Comparison::All(settings)) => summary::run(&settings),
        Some(Comparison::Queue(plan)) => queue::run(&plan),
        Some(Comparison::Store(plan)) => store::run(&plan),
        Some(Comparison::Chat(plan)) => chat::run(&plan),
        Some(Comparison::Growth(settings)) => growth::run(settings),
        Some(Comparison::NullServer { port, file }) => null_server::serve(port, &file),
        None => compare_with_etcd(&plan),
    }
}

/// Reports which contestant is measured next.
fn report_round(round: u32, rounds: u32, name: &str) {
    if rounds > 1 {
        eprint!("round {round} of {rounds}: ");
    }
    eprintln!("{name}");
}

fn compare_with_etcd(plan: &plan::Plan) -> Result<(), String> {
    let outcome = rounds::run(plan)?;
    if let Some(path) = &plan.plot {
        std::fs::write(path, plot::draw(&outcome))
            .map_err(|error| format!("{} could not be written: {error}", path.display()))?;
    }
    if plan.shared.json {
        println!("{}", outcome.json());
    } else {
        print!("{}", goals::table(&outcome));
    }
    match outcome.problems().as_slice() {
        [] => Ok(()),
        problems => Err(problems.join("\n")),
    }
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, Parser};

    use super::CommandLine;

    #[test]
    fn the_examples_in_the_help_are_accepted() {
        let all = CommandLine::command();
        all.clone().debug_assert();
        for command in all.get_subcommands().chain([&all]).filter(|command| !command.is_hide_set())
        {
            for example in command.get_after_help().unwrap().to_string().lines().skip(1) {
                CommandLine::try_parse_from(example.split_whitespace()).unwrap();
            }
        }
    }
}
