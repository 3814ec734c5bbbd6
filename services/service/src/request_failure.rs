//! [`RequestFailure`]: why a service has no response for a client.

use kernel::FatalError;
use replica::RequestError;

/// Why a request got no response from the state machine.
#[derive(Debug)]
pub enum RequestFailure {
    /// The request was refused, or its outcome is unknown.
    Request(RequestError),
    /// This node's data is damaged.
    Fatal(FatalError),
}

impl From<RequestError> for RequestFailure {
    fn from(error: RequestError) -> Self {
        Self::Request(error)
    }
}

impl From<FatalError> for RequestFailure {
    fn from(error: FatalError) -> Self {
        Self::Fatal(error)
    }
}
