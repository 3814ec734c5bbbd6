//! [`Finding`]: the result of a run that found a bug.

use alloc::string::String;
use core::fmt;

/// Something that must not happen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// A guarantee was violated.
    Safety(String),
    /// The cluster made no progress although there were no faults.
    Liveness(String),
    /// A node violated an invariant that it asserts. Only a caller that catches the panic knows that.
    Assertion(String),
    /// The simulator has a bug.
    Simulator(String),
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Safety(what) => write!(formatter, "safety violation: {what}"),
            Self::Liveness(what) => write!(formatter, "liveness violation: {what}"),
            Self::Assertion(what) => write!(formatter, "assertion failure: {what}"),
            Self::Simulator(what) => write!(formatter, "simulator error: {what}"),
        }
    }
}

impl core::error::Error for Finding {}
