//! `archipel store`: measures the cost of consistency on a running cluster.
//!
//! ```text
//!   levels ─▶ OwnNodes          with --delay: three nodes with a delay between them
//!     └─────▶ staleness_probe   a growing number, which tells how stale a read is
//!   cache ─────┘
//! ```

mod cache;
mod levels;
mod staleness_probe;

use clap::Subcommand;
use command::exit::CommandResult;
use node::system::{self, System};

/// Measure the cost of consistency in the Redis-compatible store.
#[derive(Debug, Subcommand)]
pub(crate) enum StoreCommand {
    Levels(levels::LevelsOptions),
    Cache(cache::CacheOptions),
}

fn store_system() -> System {
    system::by_name("store").expect("a system of this build")
}

/// Runs a measurement.
pub(crate) async fn run(command: &StoreCommand) -> CommandResult {
    match command {
        StoreCommand::Levels(options) => levels::run(options).await,
        StoreCommand::Cache(options) => cache::run(options).await,
    }
}
