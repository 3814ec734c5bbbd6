//! Sends one request, and prints which nodes took part.

use clap::{Args, ValueEnum};
use client::{Cluster, NoAnswer, Reply, Request, encode};
use serde_json::Value;

use crate::{
    exit::{CommandError, CommandResult, Exit},
    table::{Table, escape_line, print_json},
};

/// The kind of a key's value. Keys with the same name and different kinds are different keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Kind {
    /// A text that is written as a whole.
    #[default]
    Register,
    /// A number to which clients add.
    Counter,
    /// Elements that clients insert and remove.
    Set,
    /// Fields of all kinds, such as a shopping cart.
    Map,
}

impl Kind {
    /// The path of a key.
    pub(super) fn path(self, key: &str) -> String {
        let folder = match self {
            Self::Register => "key",
            Self::Counter => "counter",
            Self::Set => "set",
            Self::Map => "map",
        };
        format!("/{folder}/{}", encode(key))
    }
}

/// How many nodes take part in a request.
#[derive(Args, Clone, Copy, Debug)]
pub(super) struct QuorumOptions {
    /// How many nodes must take part: r for a read, w for a write. Default: a majority of those that store the key.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..))]
    pub(super) nodes: Option<u8>,

    /// Count only nodes that store the key. Without it, others stand in for those that do not respond.
    #[arg(long)]
    strict: bool,
}

impl QuorumOptions {
    /// The query string. `parameter` is `r` for a read and `w` for a write.
    pub(super) fn query(self, parameter: &str) -> String {
        let nodes = self.nodes.map(|count| format!("{parameter}={count}"));
        let strict = self.strict.then(|| "strict=true".to_owned());
        let query: Vec<String> = nodes.into_iter().chain(strict).collect();
        if query.is_empty() { String::new() } else { format!("?{}", query.join("&")) }
    }
}

/// Sends a request to the first node that can be reached. A change is never repeated, because no node could tell that
/// it is the same one: a counter would count twice.
pub(super) async fn send(cluster: &Cluster, request: &Request<'_>) -> CommandResult<Reply> {
    let mut reasons = Vec::new();
    for address in cluster.addresses() {
        match cluster.ask_one(address, request, cluster.patience()).await {
            // A node that stops or has left has done nothing, so the next one can be asked.
            Ok(reply) if reply.body["code"] == "stopping" => {
                reasons.push(format!("{address}: {}", escape_line(reply.error())));
            }
            Ok(reply) => return Ok(reply),
            Err(NoAnswer::Lost(reason)) if request.method != "GET" => {
                let message = format!(
                    "{address} did not respond: {}. It may have made the change, which can still become visible. If \
                     you repeat it, an addition to a counter may count twice.",
                    escape_line(&reason)
                );
                return Err(CommandError::new(Exit::Unknown, message));
            }
            Err(reason) => reasons.push(format!("{address}: {}", escape_line(&reason.to_string()))),
        }
    }
    let message = format!(
        "No node responds ({}). Start a cluster with `archipel up --system dynamo`, or give the addresses of its nodes \
         with --cluster.",
        reasons.join("; ")
    );
    Err(CommandError::new(Exit::Unavailable, message))
}

/// Prints the result of a change: the whole reply with `--json`, otherwise who has it.
pub(super) fn print_change(reply: Reply, json: bool) -> CommandResult {
    // Elsewhere this status means that nothing was done. Here some nodes may have made the change.
    if reply.body["code"] == "too_few_nodes" {
        return Err(CommandError::new(Exit::Unknown, escape_line(reply.error())));
    }
    let reply = reply.done()?;
    if json {
        print_json(&reply.body);
        return Ok(Exit::Success);
    }
    let names = reply.body["nodes"].as_array().into_iter().flatten();
    let names: Vec<String> =
        names.filter_map(|node| node["name"].as_str()).map(escape_line).collect();
    println!("Stored on the disks of {}.", names.join(", "));
    Ok(Exit::Success)
}

/// The nodes that took part, and how old their versions were.
pub(super) fn nodes_table(body: &Value) -> Table {
    let mut table = Table::new(&["node", "role", "version"]);
    for node in body["nodes"].as_array().into_iter().flatten() {
        let role = if node["replica"] == true { "replica" } else { "stands in" };
        let version = match node["versionAgeMs"].as_u64() {
            None => "none".to_owned(),
            Some(ms) => format!("{}.{:03} s old", ms / 1000, ms % 1000),
        };
        let name = node["name"].as_str().unwrap_or("?").to_owned();
        table.add_row(vec![name, role.to_owned(), version]);
    }
    table
}

#[cfg(test)]
mod tests {
    use client::Reply;
    use serde_json::json;

    use super::print_change;
    use crate::exit::Exit;

    #[test]
    fn the_outcome_of_a_change_on_too_few_nodes_is_unknown() {
        let exit = |status, code| {
            let body = json!({ "code": code, "error": "No." });
            print_change(Reply { status, revision: None, body }, false).unwrap_err().exit
        };
        assert_eq!(exit(503, "too_few_nodes"), Exit::Unknown);
        assert_eq!(exit(503, "busy"), Exit::Unavailable);
        assert_eq!(exit(400, "bad_quorum"), Exit::Usage);
    }
}
