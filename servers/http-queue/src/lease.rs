//! [`Lease`]: the token by which a worker proves that a task is leased to it.
//!
//! ```text
//! without users:   delivery number
//! with users:      delivery number . proof
//! ```
//! The queue counts the deliveries of each task, so the token of an earlier lease is stale: it is a fencing token. The
//! number can be guessed. If the queue has users, the token therefore contains a proof (a message authentication code),
//! which every node can check with the key in the users file.

use api::queue::SentLease;
use framework::{
    access::{is_proof, prove},
    error::ApiError,
};
use queue::{Failure, LeaseOwner, Query, Response, State, TaskId};
use system_access::queue::QueueServer;

use super::{failure_error, read_error, run_query, service};

const KIND: &str = "lease";

/// A lease as the client sends it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Lease<'a> {
    token: u64,
    proof: Option<&'a str>,
}

impl<'a> Lease<'a> {
    /// Reads the field `lease`.
    pub(super) fn of(sent: &'a SentLease) -> Result<Self, ApiError> {
        match sent {
            SentLease::Token(text) => Self::parse(text).ok_or_else(invalid_lease),
            SentLease::Number(token) => Ok(Self { token: *token, proof: None }),
        }
    }

    fn parse(text: &'a str) -> Option<Self> {
        let (token, proof) = match text.split_once('.') {
            Some((token, proof)) => (token, Some(proof)),
            None => (text, None),
        };
        Some(Self { token: token.parse().ok()?, proof })
    }

    /// Checks the proof, and returns the owner for a command about `task`.
    pub(super) async fn verify(
        self,
        server: &QueueServer,
        task: TaskId,
    ) -> Result<LeaseOwner, ApiError> {
        let owner = LeaseOwner::Token(self.token);
        let Some(key) = key(server) else {
            return Ok(owner);
        };
        let is_valid = match self.proof {
            Some(proof) => is_proof(proof, &key, KIND, &signed_text(task, self.token)),
            None => !server.gives_proofs() || may_lack_proof(server, task).await?,
        };
        if is_valid { Ok(owner) } else { Err(failure_error(Failure::NotLeaseOwner)) }
    }
}

pub(super) fn invalid_lease() -> ApiError {
    let message = "The field \"lease\" is missing or not valid. Send the text that GET /dequeue returned: it proves \
                   that the task is leased to you.";
    ApiError::bad_request("bad_lease", message)
}

/// The text of a lease for the worker.
pub(super) fn lease_text(server: &QueueServer, task: TaskId, token: u64) -> String {
    match key(server) {
        Some(key) if server.gives_proofs() => {
            format!("{token}.{}", prove(&key, KIND, &signed_text(task, token)))
        }
        _ => token.to_string(),
    }
}

/// The secret that all nodes share if there are users.
fn key(server: &QueueServer) -> Option<bytes::Bytes> {
    server.system.users.as_ref().map(|users| users.key())
}

fn signed_text(task: TaskId, token: u64) -> Vec<u8> {
    format!("{task}.{token}").into_bytes()
}

/// True if a node of an earlier version may have issued the task's present lease, without a proof.
async fn may_lack_proof(server: &QueueServer, task: TaskId) -> Result<bool, ApiError> {
    let Some(until) = server.gave_no_proofs_until() else {
        return Ok(false);
    };
    let view = service(server).read_view().await.map_err(|error| read_error(&error))?;
    Ok(match run_query(server, view, Query::Get { task }).await? {
        Response::Found(details) => {
            matches!(details.task.state, State::Reserved { since, .. } if since <= until)
        }
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::Lease;
    use api::{Input, queue::DeleteTask};

    #[test]
    fn a_lease_is_read_from_a_text_or_a_number() {
        let parse = |value: Value| {
            let fields = value.as_object().unwrap().clone();
            let sent = DeleteTask::from_object(fields).map_err(crate::fields::invalid)?.lease;
            let lease = sent.as_ref().map(Lease::of).transpose();
            lease.map(|lease| lease.map(|lease| (lease.token, lease.proof.map(str::to_owned))))
        };
        assert_eq!(parse(json!({ "lease": "3" })).unwrap(), Some((3, None)));
        assert_eq!(parse(json!({ "lease": 3 })).unwrap(), Some((3, None)));
        assert_eq!(parse(json!({ "lease": "3.ab" })).unwrap(), Some((3, Some("ab".to_owned()))));
        assert_eq!(parse(json!({})).unwrap(), None);
        for wrong in [json!("mine"), json!(".ab"), json!(-1), json!(null), json!({})] {
            assert!(parse(json!({ "lease": wrong })).is_err(), "{wrong}");
        }
    }
}
