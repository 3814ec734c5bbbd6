//! [`Finding`]: the result of a run that found a bug.

use alloc::{string::String, sync::Arc};
use core::fmt;

use crate::Violation;

/// Something that must not happen. Every step of a simulation may return one, so it is kept small.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// A guarantee was violated.
    Safety(Arc<Violation>),
    /// The cluster made no progress although there were no faults.
    Liveness(Arc<Violation>),
    /// An assertion in a node failed. Only a caller that catches the panic can report this finding.
    Assertion(String),
    /// The simulator has a bug.
    Simulator(String),
}

impl Finding {
    /// A safety violation that is described only by a message.
    #[must_use]
    pub fn safety(text: String) -> Self {
        Violation::Other(text).into()
    }

    /// A liveness violation that is described only by a message.
    #[must_use]
    pub fn liveness(text: String) -> Self {
        Self::Liveness(Arc::new(Violation::Other(text)))
    }
}

impl From<Violation> for Finding {
    #[cold]
    fn from(violation: Violation) -> Self {
        let violation = Arc::new(violation);
        match *violation {
            Violation::Stalled(..) => Self::Liveness(violation),
            _ => Self::Safety(violation),
        }
    }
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
