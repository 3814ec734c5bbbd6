//! `archipel kv get`.

use std::io::{ErrorKind, IsTerminal, Write, stdout};

use api::kv::Pair;
use clap::Args;
use client::Request;
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
};

use super::{bytes, is_result, print_reply};

/// Print the value of a key.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel kv get greeting
  archipel kv get greeting --stale --cluster 127.0.0.1:3002
  archipel kv get page --raw > page.html")]
pub(crate) struct GetOptions {
    /// The key.
    key: String,
    /// Read the node's own copy. This is fast and needs no majority, but the value may be out of date.
    #[arg(long)]
    stale: bool,
    /// Print the exact bytes of the value, without a trailing newline.
    #[arg(long)]
    raw: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &GetOptions) -> CommandResult {
    let consistency = if options.stale { "?consistency=stale" } else { "" };
    let path = format!("/kv/{}{consistency}", client::encode(&options.key));
    let reply = options.cluster.cluster()?.send(&Request::get(&path)).await?;
    if options.cluster.json && is_result(&reply) {
        return Ok(print_reply(&reply));
    }
    let reply = reply.error_for_status()?;
    let pair: Pair = api::read(&reply.body);
    let mut value = api::exact_bytes(&pair.value, pair.value_base64.as_deref());
    if !options.raw {
        if stdout().is_terminal() {
            value = bytes::escape(&value).into_bytes();
        }
        value.push(b'\n');
    }
    write(&value)
}

/// It is not an error if the reader has closed the pipe.
fn write(value: &[u8]) -> CommandResult {
    let mut out = stdout().lock();
    match out.write_all(value).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(CommandError::new(
            Exit::OutputError,
            format!("The value could not be written: {error}."),
        )),
        _ => Ok(Exit::Success),
    }
}
