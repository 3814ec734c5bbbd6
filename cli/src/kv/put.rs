//! `archipel kv put`.

use std::{io::Read, time::Duration};

use api::Integer;
use api::kv::PutPair;
use clap::Args;
use client::Request;
use command::{
    cluster::ClusterOptions,
    duration::{self, SECOND},
    exit::{CommandError, CommandResult, Exit},
};

use super::{expectation, is_result, print_reply};

/// Write a key, and print its new revision.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel kv put greeting hello
  archipel kv put lock me --if-absent
  archipel kv put greeting hallo --if-value hello
  archipel kv put session 4711 --ttl 1h30m
  archipel kv put page - < page.html")]
pub(crate) struct PutOptions {
    /// The key.
    key: String,
    /// The value. With -, it is read from standard input and may be any bytes.
    value: String,
    /// Delete the key after this time, unless it is written again; rounded up to whole seconds.
    #[arg(
        long,
        value_name = "DURATION",
        value_parser = duration::parser(SECOND, 1..=u64::MAX)
    )]
    ttl: Option<Duration>,
    /// Write only if the key does not exist.
    #[arg(long, group = "expectation")]
    if_absent: bool,
    /// Write only if the key has this value.
    #[arg(long, value_name = "VALUE", group = "expectation")]
    if_value: Option<String>,
    /// Write only if the key was last changed at this revision.
    #[arg(long, value_name = "REVISION", group = "expectation")]
    if_revision: Option<u64>,
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &PutOptions) -> CommandResult {
    let value = if options.value == "-" { from_stdin()? } else { options.value.clone().into() };
    let body = api::to_json(&PutPair {
        key: options.key.clone(),
        value_base64: api::base64_if_binary(&value),
        value: String::from_utf8(value).ok(),
        expect: expectation(options.if_absent, options.if_value.as_ref(), options.if_revision),
        ttl_seconds: options.ttl.map(|ttl| Integer(duration::to_ms(ttl).div_ceil(SECOND))),
        keep_lease: None,
    });
    let reply = options.cluster.cluster()?.send(&Request::post("/kv", &body)).await?;
    if options.cluster.json && is_result(&reply) {
        return Ok(print_reply(&reply));
    }
    let reply = reply.error_for_status()?;
    println!("Written at revision {}.", reply.revision.unwrap_or_default());
    Ok(Exit::Success)
}

fn from_stdin() -> CommandResult<Vec<u8>> {
    let mut value = Vec::new();
    std::io::stdin().read_to_end(&mut value).map_err(|error| {
        CommandError::usage(format!("The value cannot be read from standard input: {error}."))
    })?;
    Ok(value)
}
