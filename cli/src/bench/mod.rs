//! `archipel bench`: all benchmarks. The benchmarks of `redis`, `dynamo`, `dht` and `sim` are in the modules of those
//! commands.
//!
//! ```text
//!   kv ─▶ step ─▶ client    one step: a number of clients, one operation, a duration
//!     ├ disk                this machine's fdatasync, measured in the same run
//!     ├ processor           processor time of the nodes, if they run on this machine
//!     └ report ─▶ plot
//!   chat/                   many connections, and messages in a room
//! ```

mod chat;
mod client;
pub(crate) mod disk;
mod kv;
mod plot;
mod processor;
mod report;
mod step;

use clap::Subcommand;
use command::{block_on, exit::CommandResult};

use crate::{dht, dynamo, sim, store};

/// Measure throughput, latency and availability.
#[derive(Debug, Subcommand)]
pub(crate) enum BenchCommand {
    Kv(kv::KvBenchOptions),
    #[command(subcommand)]
    Redis(store::StoreCommand),
    Chat(chat::ChatBenchOptions),
    Dynamo(dynamo::measure::MeasureOptions),
    Partition(dynamo::compare::CompareOptions),
    Dht(dht::sim::DhtSimOptions),
    Sim(sim::SimBenchOptions),
}

/// Runs a benchmark.
pub(crate) fn run(command: &BenchCommand) -> CommandResult {
    match command {
        BenchCommand::Kv(options) => block_on(kv::run(options)),
        BenchCommand::Redis(command) => block_on(store::run(command)),
        BenchCommand::Chat(options) => block_on(chat::run(options)),
        BenchCommand::Dynamo(options) => block_on(dynamo::measure::run(options)),
        BenchCommand::Partition(options) => block_on(dynamo::compare::run(options)),
        BenchCommand::Dht(options) => dht::sim::run(options),
        BenchCommand::Sim(options) => sim::bench(options),
    }
}
