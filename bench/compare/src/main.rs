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
//! prints the tables of all of them (`summary/`), and `growth` measures ours at two sizes (`growth/`). The null server
//! uses the same gRPC library, flushes each batch of puts, and does nothing else.
//!
//! All of them read their command line with `options.rs`, and print their results with `table.rs`.

mod chat;
mod contestant;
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

use std::process::ExitCode;

/// The clients share the processors with the servers, so they should use as little of them as they can.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let result = match args.split_first().map(|(first, rest)| (first.as_str(), rest)) {
        Some(("all", rest)) => summary::run(rest),
        Some(("queue", rest)) => queue::run(rest),
        Some(("store", rest)) => store::run(rest),
        Some(("chat", rest)) => chat::run(rest),
        Some(("growth", rest)) => growth::run(rest),
        Some(("null-server", [port, file])) => match port.parse() {
            Ok(port) => null_server::serve(port, file.as_ref()),
            Err(_) => Err(format!("`{port}` is not a port")),
        },
        _ => compare_with_etcd(&args),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}

/// Says whose turn it is.
fn report_round(round: u32, rounds: u32, name: &str) {
    if rounds > 1 {
        eprint!("round {round} of {rounds}: ");
    }
    eprintln!("{name}");
}

fn compare_with_etcd(args: &[String]) -> Result<(), String> {
    let plan = plan::read(args)?;
    let outcome = rounds::run(&plan)?;
    if let Some(path) = &plan.plot {
        std::fs::write(path, plot::draw(&outcome))
            .map_err(|error| format!("{} could not be written: {error}", path.display()))?;
    }
    if plan.json {
        println!("{}", outcome.json());
    } else {
        print!("{}", goals::table(&outcome));
    }
    match outcome.problems().as_slice() {
        [] => Ok(()),
        problems => Err(problems.join("\n")),
    }
}
