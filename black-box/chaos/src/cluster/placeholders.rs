//! The values of the placeholders in a node's commands, variables and files. `docs/test/chaos-reference.md` lists them.

use super::{
    Cluster,
    ports::{FOR_CLIENTS, FOR_PEERS},
};
use crate::{config::node_name, template};

/// Stands in for a position in `ports` if a placeholder does not start with a port's name. Real positions start at 1.
const UNNAMED: usize = 0;

/// Returns the value of `{name}`, `{number}` or `{index}` for a node.
pub(crate) fn identity(node: usize, placeholder: &str) -> Option<String> {
    match placeholder {
        "name" => Some(node_name(node)),
        "number" => Some((node + 1).to_string()),
        "index" => Some(node.to_string()),
        _ => None,
    }
}

impl Cluster {
    /// Replaces the placeholders in `text` with this node's values.
    pub(crate) fn fill(&self, node: usize, text: &str) -> String {
        // Unknown placeholders are kept, because a generated command may contain a path with braces.
        let value_of =
            |name: &str| self.value_of(node, name).or_else(|| Some(format!("{{{name}}}")));
        template::fill(text, value_of).expect("each placeholder has a value")
    }

    /// Splits a placeholder such as `bus_port` into the 1-based position of `bus` in `ports`, and the suffix `port`.
    /// The position is [`UNNAMED`] if the placeholder does not start with a port's name.
    fn split_port<'a>(&self, placeholder: &'a str) -> (usize, &'a str) {
        let split = |(number, name): (usize, &String)| {
            let rest = placeholder.strip_prefix(name.as_str())?.strip_prefix('_')?;
            ["port", "address", "announced_port"].contains(&rest).then_some((number, rest))
        };
        (1..).zip(&self.config.ports).find_map(split).unwrap_or((UNNAMED, placeholder))
    }

    fn value_of(&self, node: usize, placeholder: &str) -> Option<String> {
        let nodes = 0..self.nodes.len();

        // Placeholders such as `{n2}` and `{n2.port}` describe a specific node.
        let (name, detail) = placeholder.split_once('.').unwrap_or((placeholder, ""));
        if let Some(peer) = nodes.clone().find(|peer| node_name(*peer) == name) {
            return match detail {
                "" => Some(self.describe_peer(node, peer)),
                _ => self.value_for_peer(node, peer, detail),
            };
        }
        let list = |nodes: &mut dyn Iterator<Item = usize>| {
            let peers: Vec<String> = nodes.map(|peer| self.describe_peer(node, peer)).collect();
            peers.join(&self.config.separator)
        };
        Some(match self.split_port(placeholder) {
            (UNNAMED, "port") => self.ports.get(FOR_CLIENTS, node).to_string(),
            (number, "port" | "peer_port") => self.ports.get(FOR_PEERS + number, node).to_string(),
            (number, "announced_port") => self.network.nth_port(number, node, node).to_string(),
            (_, "address") => self.value_for_peer(node, node, placeholder)?,
            (_, "folder") => self.data_folder(node).display().to_string(),
            (_, "here") => self.config.nodes[node].folder.display().to_string(),
            (_, "peers") => list(&mut nodes.filter(|peer| *peer != node)),
            (_, "cluster") => list(&mut { nodes }),
            _ => identity(node, placeholder)?,
        })
    }

    /// Returns the value of a placeholder that describes the node `to`, as seen from the node `from`.
    fn value_for_peer(&self, from: usize, to: usize, placeholder: &str) -> Option<String> {
        let (number, rest) = self.split_port(placeholder);
        let port = self.network.nth_port(number, from, to);
        match rest {
            "address" => Some(format!("127.0.0.1:{port}")),
            "port" | "peer_port" => Some(port.to_string()),
            "client_port" => Some(self.ports.get(FOR_CLIENTS, to).to_string()),
            "folder" => Some(self.data_folder(to).display().to_string()),
            _ => identity(to, placeholder),
        }
    }

    fn describe_peer(&self, from: usize, to: usize) -> String {
        template::fill(&self.config.peer, |name| self.value_for_peer(from, to, name))
            .expect("the placeholders are checked")
    }
}
