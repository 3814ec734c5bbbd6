//! N, R and W: how many nodes store a key, and how many take part in a read and in a write.

use dynamo::{Quorum, Status};
use framework::{api_request::Query, error::ApiError};

/// The quorums of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Quorums {
    /// R, for a read.
    pub(super) read: Quorum,
    /// W, for a write.
    pub(super) write: Quorum,
}

impl Quorums {
    /// The quorums that the client has chosen. By default, R and W are both a majority of N, so that a read quorum
    /// overlaps the last write's quorum.
    pub(super) fn of(query: &Query, status: &Status) -> Result<Self, ApiError> {
        let replicas = status.replicas.min(status.members.len()).max(1);
        let replicas = u8::try_from(replicas).unwrap_or(u8::MAX);
        if let Some(number) = number(query, "n")?.filter(|number| *number != replicas) {
            return Err(invalid(format!(
                "n={number} does not fit this cluster: it stores each key on {replicas} nodes. Leave n out."
            )));
        }
        let majority = replicas / 2 + 1;
        let count = |name: &str| match number(query, name)? {
            None => Ok(majority),
            Some(0) => Err(invalid(format!(
                "{name}=0 is too small: at least one node must respond. Choose a number from 1 to {replicas}."
            ))),
            Some(number) if number > replicas => Err(invalid(format!(
                "{name}={number} is greater than n={replicas}: only {replicas} nodes store the key."
            ))),
            Some(number) => Ok(number),
        };
        let is_strict = match query.get("strict") {
            None | Some("false") => false,
            Some("true") => true,
            Some(_) => {
                return Err(invalid("The parameter \"strict\" must be true or false.".to_owned()));
            }
        };
        let quorum = |nodes| Quorum { nodes, is_strict };
        Ok(Self { read: quorum(count("r")?), write: quorum(count("w")?) })
    }
}

fn number(query: &Query, name: &str) -> Result<Option<u8>, ApiError> {
    let number = query.number(name, u64::from(u8::MAX))?;
    Ok(number.map(|number| u8::try_from(number).expect("it was checked")))
}

fn invalid(message: String) -> ApiError {
    ApiError::bad_request("bad_quorum", message)
}
