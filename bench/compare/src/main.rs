//! `archipel-compare`: compares the key/value store with etcd, on the same disk and under the same load.
//!
//! ```text
//!   plan ──▶ rounds ──▶ contestant   a cluster of processes: etcd, ours, or the null server
//!               │  └──▶ load         clients in this process: puts, reads, watches, a million keys
//!               ▼
//!           outcome ──▶ table, JSON, plot
//! ```
//! `cargo xtask versus etcd` builds what is needed and runs this program. The same works with `queue` for work queues
//! (`queue/`), `redis` for the replicated store (`store/`) and `chat` for the chat (`chat.rs`). Without a name, it
//! prints one table of all of them (`summary.rs`), and `growth` measures ours at two sizes (`growth/`). The null server
//! uses the same gRPC library, flushes each batch of puts, and does nothing else.

mod chat;
mod contestant;
mod growth;
mod line_connection;
mod load;
mod null_server;
mod outcome;
mod plan;
mod plot;
mod process;
mod queue;
mod redis_commands;
mod rounds;
mod store;
mod summary;
mod table;

use std::process::ExitCode;

use plan::{Command, Plan};

/// The clients share the processors with the servers, so they should use as little of them as they can.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match args.split_first() {
        Some((subcommand, rest)) if subcommand == "all" => return exit_code(summary::run(rest)),
        Some((subcommand, rest)) if subcommand == "queue" => return exit_code(queue::run(rest)),
        Some((subcommand, rest)) if subcommand == "store" => return exit_code(store::run(rest)),
        Some((subcommand, rest)) if subcommand == "chat" => return exit_code(chat::run(rest)),
        Some((subcommand, rest)) if subcommand == "growth" => return exit_code(growth::run(rest)),
        _ => {}
    }
    let result = match plan::read(&args) {
        Ok(Command::NullServer { port, file }) => null_server::serve(port, &file),
        Ok(Command::Measure(plan)) => measure(&plan),
        Err(message) => Err(message),
    };
    exit_code(result)
}

fn exit_code(result: Result<(), String>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}

fn measure(plan: &Plan) -> Result<(), String> {
    let outcome = rounds::run(plan)?;
    if let Some(path) = &plan.plot {
        std::fs::write(path, plot::draw(&outcome))
            .map_err(|error| format!("{} could not be written: {error}", path.display()))?;
    }
    if plan.json {
        println!("{}", outcome.json());
    } else {
        print!("{}", table::draw(&outcome));
    }
    match outcome.problems().as_slice() {
        [] => Ok(()),
        problems => Err(problems.join("\n")),
    }
}
