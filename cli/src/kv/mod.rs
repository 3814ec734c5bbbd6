//! `archipel kv`: reads and writes keys from a shell.

mod bytes;
mod delete;
mod get;
mod list;
mod lock;
mod put;
mod supervise;
mod txn;
mod watch;

use api::kv::Expected;
use clap::Subcommand;
use client::Reply;
use command::{
    exit::{CommandResult, Exit},
    table::print_json,
};
use serde_json::Value;

/// Read and write the key/value store.
#[derive(Debug, Subcommand)]
pub(crate) enum KvCommand {
    Put(put::PutOptions),
    Get(get::GetOptions),
    Delete(delete::DeleteOptions),
    List(list::ListOptions),
    Watch(watch::WatchOptions),
    Txn(txn::TxnOptions),
    Lock(lock::LockOptions),
    #[command(hide = true)]
    Supervise(supervise::SuperviseOptions),
}

/// Runs a subcommand of `archipel kv`.
pub(crate) async fn run(command: &KvCommand) -> CommandResult {
    match command {
        KvCommand::Put(options) => put::run(options).await,
        KvCommand::Get(options) => get::run(options).await,
        KvCommand::Delete(options) => delete::run(options).await,
        KvCommand::List(options) => list::run(options).await,
        KvCommand::Watch(options) => watch::run(options).await,
        KvCommand::Txn(options) => txn::run(options).await,
        KvCommand::Lock(options) => lock::run(options).await,
        KvCommand::Supervise(options) => supervise::run(options).await,
    }
}

/// The `expect` field for the options of a conditional write.
fn expectation(
    absent: bool,
    value: Option<&String>,
    revision: Option<u64>,
) -> Option<Option<Expected>> {
    if absent {
        return Some(None);
    }
    let unchanged = revision.map(|revision| Expected::Unchanged { revision });
    value.cloned().map(Expected::Equal).or(unchanged).map(Some)
}

/// Prints the reply's body with its revision as JSON.
fn print_reply(reply: &Reply) -> Exit {
    let mut body = reply.body.clone();
    if let (Some(object), Some(revision)) = (body.as_object_mut(), reply.revision) {
        object.insert("revision".to_owned(), Value::from(revision));
    }
    print_json(&body);
    match reply.status {
        200 => Exit::Success,
        _ => Exit::Missing,
    }
}

/// True if the reply is a result to print: that includes a missing key and a condition that does not hold.
fn is_result(reply: &Reply) -> bool {
    reply.status == 200 || reply.status == 404 || reply.code() == "mismatch"
}
