//! `archipel kv txn`: runs a transaction from standard input.

use std::io::{Read, stdin};

use clap::Args;
use client::Request;
use command::{
    cluster::ClusterOptions,
    exit::{CommandError, CommandResult, Exit},
    table::print_json,
};
use etcd_messages::etcdserverpb::{ResponseOp, TxnResponse, response_op::Response};
use framework::text_encoding;

use parsers::txn_format::transaction;

use super::bytes;

/// Run a transaction: check conditions, and then change several keys atomically.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  printf 'value(\"a\") = \"5\"\\n\\nput a 4\\nput b 1\\n\\nget a\\n' | archipel kv txn
  archipel kv txn --json < move.txt

Standard input has three parts, separated by empty lines: the conditions, the operations if all of them hold, and the \
operations if not. Each part may be empty, and has at most 128 lines. The format is that of `etcdctl txn`. The exit \
code is 1 if a condition does not hold.

Conditions:
  value(\"KEY\") = \"TEXT\"      also != < >
  version(\"KEY\") > \"0\"       how often the key was written; 0 if there is none
  create(\"KEY\"), mod(\"KEY\")  the revision that created it, or wrote it last

Operations:
  put KEY VALUE    get KEY    del KEY    with \"...\" around text with spaces")]
pub(crate) struct TxnOptions {
    #[command(flatten)]
    cluster: ClusterOptions,
}

pub(super) async fn run(options: &TxnOptions) -> CommandResult {
    let read_error = |why: String| {
        CommandError::usage(format!("The transaction cannot be read from standard input: {why}."))
    };
    let mut bytes = Vec::new();
    stdin().read_to_end(&mut bytes).map_err(|error| read_error(error.to_string()))?;
    let text = text_encoding::decode_lines(bytes).map_err(|wrong| read_error(wrong.to_string()))?;
    let transaction = transaction(&text).map_err(CommandError::usage)?;
    let body = api::to_json(&transaction);
    let reply = options
        .cluster
        .cluster()?
        .send(&Request::post("/v3/kv/txn", &body))
        .await?
        .error_for_status()?;
    let TxnResponse { succeeded, responses, .. } = api::read(&reply.body);
    let is_empty = text.trim().is_empty();
    if is_empty {
        eprintln!(
            "archipel: Standard input is empty, so nothing was checked or changed. `archipel kv txn --help` shows a \
             transaction."
        );
    }
    if options.cluster.json {
        print_json(&reply.body);
    } else if !is_empty {
        let verdict = match (succeeded, transaction.compare.is_empty()) {
            (true, true) => "There are no conditions.",
            (true, false) => "All conditions hold.",
            (false, _) => "A condition does not hold.",
        };
        println!("{verdict}");
        responses.iter().for_each(print);
    }
    Ok(if succeeded { Exit::Success } else { Exit::Missing })
}

fn print(operation: &ResponseOp) {
    match &operation.response {
        Some(Response::ResponseDeleteRange(range)) => println!("deleted {}", range.deleted),
        Some(Response::ResponseRange(range)) => {
            for pair in &range.kvs {
                println!("{} {}", bytes::escape(&pair.key), bytes::escape(&pair.value));
            }
        }
        _ => {}
    }
}
