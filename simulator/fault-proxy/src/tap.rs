//! [`Tap`]: reads what passes over a link, and can inject a fault into a single request or response.

use std::fmt;

/// What becomes of a piece of data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is forwarded.
    Pass,
    /// The connection ends in its place.
    Break,
    /// Nothing passes any more, and the connection stays open until its sender closes it.
    Silence,
}

/// Watches the connections of a [`Direction`](crate::Direction).
pub trait Tap: fmt::Debug + Send + Sync {
    /// Is called for each connection that reaches its receiver.
    fn open(&self) -> Box<dyn Inspector>;

    /// Is called with the first piece of a connection that a cut holds back. It must not block.
    fn hold(&self, _piece: &[u8], _is_response: bool) {}
}

/// Watches one connection.
pub trait Inspector: Sync {
    /// Is called before a piece is forwarded. It may block, which holds the piece back.
    fn inspect(&self, piece: &[u8], is_response: bool) -> Fate;
}
