//! The status of connections to other nodes, for people.

use std::time::Duration;

use kernel::NodeId;

/// State of the connection over which this node sends to another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkState {
    /// Messages can be sent.
    Connected,
    /// The connection is being opened.
    Connecting,
    /// The connection broke or could not be opened. The node will try again.
    Down,
    /// One of the two nodes refuses the other, for this reason. The node will try again.
    Refused(String),
}

/// The connection over which this node sends to another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkStatus {
    /// The other node.
    pub node: NodeId,
    /// Its address.
    pub address: String,
    /// The state of the connection.
    pub state: LinkState,
    /// Time since the last message from the other node; `None` if there was none since this node was started.
    pub silent_for: Option<Duration>,
}
