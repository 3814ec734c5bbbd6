//! The queues alone: the state machine with its tables, for typed commands and queries.

use std::ops::{Deref, DerefMut};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Wire};
use queue::{Command, Query, QueueMachine, Response};
use standalone::SingleReplica;

/// A state machine with its tables. Each command is applied at once, as if a cluster had committed it.
pub(crate) struct Store(SingleReplica<QueueMachine>);

impl Deref for Store {
    type Target = SingleReplica<QueueMachine>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Store {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl Store {
    /// Queues in the first format.
    pub(crate) fn new() -> Self {
        Self::from_replica(SingleReplica::default())
    }

    /// Queues in a group that writes this format.
    pub(crate) fn of_format(format: FormatVersion) -> Self {
        Self::from_replica(SingleReplica::of_format(format))
    }

    fn from_replica(mut replica: SingleReplica<QueueMachine>) -> Self {
        replica.applies_twice = false;
        Self(replica)
    }

    pub(crate) fn apply(&mut self, command: &Command) -> Response {
        self.apply_bytes(&command.to_bytes()).expect("a command may not fail")
    }

    /// Applies a command with these bytes.
    pub(crate) fn apply_bytes(&mut self, data: &[u8]) -> Result<Response, FatalError> {
        self.0.apply_command(data).map(decode)
    }

    pub(crate) fn query(&self, query: &Query) -> Response {
        self.query_bytes(query.to_bytes())
    }

    /// Runs a query with these bytes.
    pub(crate) fn query_bytes(&self, query: Bytes) -> Response {
        decode(self.0.query(query))
    }

    pub(crate) fn check(&self) {
        self.0.check();
        self.machine.check_all(&self.read_view()).expect("the storage can be read");
    }
}

fn decode(response: Bytes) -> Response {
    Response::from_bytes(response).expect("a response can be decoded")
}
