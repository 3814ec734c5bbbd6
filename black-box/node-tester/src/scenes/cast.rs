//! [`Cast`]: the names of the nodes and clients in a scene, and which node the program under test plays.

use crate::message::node_name;

pub(super) struct Cast {
    names: Vec<String>,
    /// The index in `names` of the node under test.
    position: usize,
    client_count: u64,
}

impl Cast {
    pub(super) fn new(node_count: usize, position: usize) -> Self {
        Self { names: (0..node_count).map(node_name).collect(), position, client_count: 0 }
    }

    pub(super) fn names(&self) -> &[String] {
        &self.names
    }

    /// The name of the node under test.
    pub(super) fn name(&self) -> &str {
        &self.names[self.position]
    }

    pub(super) const fn position(&self) -> usize {
        self.position
    }

    /// Lets the program under test play another node.
    pub(super) fn set_position(&mut self, position: usize) {
        assert!(position < self.names.len(), "the node belongs to the cluster");
        self.position = position;
    }

    pub(super) fn new_client(&mut self) -> String {
        self.client_count += 1;
        format!("c{}", self.client_count)
    }

    /// True if `name` belongs to a node of the cluster, or looks like the name of a client.
    pub(super) fn is_node_or_client(&self, name: &str) -> bool {
        self.names.iter().any(|node| node == name) || name.starts_with('c')
    }
}
