//! `archipel dynamo`: reads and writes the leaderless store, and shows what sets it apart.
//!
//! ```text
//!   put  get  change  delete ─▶ exchange     one request, which is never repeated by itself
//!   list ─▶ exchange                         one request for each page of keys
//!   ring                                     which node has what
//!   bucket ─▶ settings                       what happens to concurrent writes
//!   compare  measure                         the same requests to two systems, with nodes that are cut off or slow
//!            measure ─▶ repair               how long a node takes to get what it has missed
//! ```

mod change;
pub(crate) mod compare;
mod delete;
mod exchange;
mod get;
mod list;
pub(crate) mod measure;
mod put;
mod repair;
mod ring;
mod settings;

use clap::Subcommand;
use command::exit::CommandResult;

use crate::member;

/// Read and write the leaderless store, which stays available during partitions.
#[derive(Debug, Subcommand)]
pub(crate) enum DynamoCommand {
    Put(put::PutOptions),
    Get(get::GetOptions),
    List(list::ListOptions),
    #[command(alias = "change")]
    Update(change::ChangeOptions),
    Delete(delete::DeleteOptions),
    Ring(ring::RingOptions),
    #[command(hide = true)]
    Remove(member::RemoveOptions),
    Bucket(settings::BucketOptions),
    #[command(hide = true)]
    Compare(compare::CompareOptions),
    #[command(hide = true)]
    Measure(measure::MeasureOptions),
}

/// Runs a subcommand of `archipel dynamo`.
pub(crate) async fn run(command: &DynamoCommand) -> CommandResult {
    match command {
        DynamoCommand::Put(options) => put::run(options).await,
        DynamoCommand::Get(options) => get::run(options).await,
        DynamoCommand::List(options) => list::run(options).await,
        DynamoCommand::Update(options) => change::run(options).await,
        DynamoCommand::Delete(options) => delete::run(options).await,
        DynamoCommand::Ring(options) => ring::run(options).await,
        DynamoCommand::Remove(options) => member::remove_leaderless(options).await,
        DynamoCommand::Bucket(options) => settings::change_bucket(options).await,
        DynamoCommand::Compare(options) => compare::run(options).await,
        DynamoCommand::Measure(options) => measure::run(options).await,
    }
}
