//! [`Tap`]: inspects the traffic on a link, and can inject a fault into a single request or response.

use std::fmt;

/// What the proxy does with a piece of data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The data is forwarded.
    Pass,
    /// The data is dropped, and the connection is closed.
    Break,
    /// This piece and all later data are dropped, but the connection stays open until its sender closes it.
    Silence,
}

/// Watches the connections of a [`Direction`](crate::Direction).
pub trait Tap: fmt::Debug + Send + Sync {
    /// Called for each connection that reaches its receiver.
    fn open(&self) -> Box<dyn Inspector>;

    /// Called with the first piece of data that a cut link blocks on a connection. This method must not block.
    fn hold(&self, _piece: &[u8], _is_response: bool) {}
}

/// Watches one connection.
pub trait Inspector: Sync {
    /// Called before a piece of data is forwarded. This method may block, which delays the data.
    fn inspect(&self, piece: &[u8], is_response: bool) -> Fate;
}
