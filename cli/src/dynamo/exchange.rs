//! The options of one request, and the output that lists the nodes involved.

use api::dynamo::RegisterReply;
use clap::{Args, ValueEnum};
use client::{Reply, encode};
use command::{
    exit::{CommandError, CommandResult, Exit},
    table::{Table, escape_line, print_json},
};
use serde_json::Value;

/// The kind of a key's value. Keys with the same name and different kinds are different keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Kind {
    /// A string that is written as a whole.
    #[default]
    Register,
    /// A number that clients increment or decrement.
    Counter,
    /// Elements that clients insert and remove.
    Set,
    /// Fields of any type, such as a shopping cart.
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

/// The quorum of a read.
#[derive(Args, Clone, Copy, Debug)]
pub(super) struct ReadQuorum {
    /// R, the number of nodes that must respond. Default: a majority of the key's replicas.
    #[arg(short, long, alias = "nodes", value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..))]
    read_quorum: Option<u8>,

    /// Count only the key's replicas. Otherwise the quorum is sloppy: fallback nodes replace replicas that do not
    /// respond.
    #[arg(long, alias = "strict")]
    strict_quorum: bool,
}

/// The quorum of a write.
#[derive(Args, Clone, Copy, Debug)]
pub(super) struct WriteQuorum {
    /// W, the number of nodes that must store the write. Default: a majority of the key's replicas.
    #[arg(short, long, alias = "nodes", value_name = "COUNT", value_parser = clap::value_parser!(u8).range(1..))]
    pub(super) write_quorum: Option<u8>,

    /// Count only the key's replicas. Otherwise the quorum is sloppy: fallback nodes replace replicas that do not
    /// respond.
    #[arg(long, alias = "strict")]
    strict_quorum: bool,
}

impl ReadQuorum {
    /// The query string of the read.
    pub(super) fn query(self) -> String {
        query("r", self.read_quorum, self.strict_quorum)
    }
}

impl WriteQuorum {
    /// The query string of the write.
    pub(super) fn query(self) -> String {
        query("w", self.write_quorum, self.strict_quorum)
    }
}

fn query(parameter: &str, count: Option<u8>, is_strict: bool) -> String {
    let count = count.map(|count| format!("{parameter}={count}"));
    let strict = is_strict.then(|| "strict=true".to_owned());
    let query: Vec<String> = count.into_iter().chain(strict).collect();
    if query.is_empty() { String::new() } else { format!("?{}", query.join("&")) }
}

/// Prints the result of a write: the whole reply with `--json`, otherwise the nodes that stored it.
pub(super) fn print_change(reply: Reply, json: bool) -> CommandResult {
    // For other requests this status means that nothing was done. Here some nodes may have stored the write, so the
    // outcome is unknown.
    if reply.code() == "too_few_nodes" {
        return Err(CommandError::new(Exit::Unknown, escape_line(reply.error())));
    }
    let reply = reply.error_for_status()?;
    if json {
        print_json(&reply.body);
        return Ok(Exit::Success);
    }
    let RegisterReply { nodes, .. } = api::read(&reply.body);
    let names: Vec<String> = nodes.iter().map(|node| escape_line(&node.name)).collect();
    println!("Stored on the disks of {}.", names.join(", "));
    Ok(Exit::Success)
}

/// The nodes that took part, and how old their versions were.
pub(super) fn nodes_table(body: &Value) -> Table {
    let mut table = Table::new(&["node", "role", "version"]);
    for node in api::read::<RegisterReply>(body).nodes {
        let role = if node.replica { "replica" } else { "fallback" };
        let version = match node.version_age_ms {
            None => "none".to_owned(),
            Some(ms) => format!("{}.{:03} s old", ms / 1000, ms % 1000),
        };
        table.add_row(vec![node.name, role.to_owned(), version]);
    }
    table
}

#[cfg(test)]
mod tests {
    use client::Reply;
    use command::exit::Exit;
    use serde_json::json;

    use super::print_change;

    #[test]
    fn a_write_that_reaches_too_few_nodes_has_an_unknown_outcome() {
        let exit = |status, code| {
            let body = json!({ "code": code, "error": "No." });
            print_change(Reply { status, revision: None, body }, false).unwrap_err().exit
        };
        assert_eq!(exit(503, "too_few_nodes"), Exit::Unknown);
        assert_eq!(exit(503, "busy"), Exit::Unavailable);
        assert_eq!(exit(400, "bad_quorum"), Exit::Usage);
    }
}
