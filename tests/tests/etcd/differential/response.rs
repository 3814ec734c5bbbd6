//! Responses without the parts that vary between servers and runs.

use std::fmt::Debug;

use etcd_messages::etcdserverpb::{LeaseLeasesResponse, LeaseTimeToLiveResponse, ResponseHeader};
use tonic::{Response, Status};

use super::text::format_message;

/// An upper bound on how many seconds of a lease can elapse during a run.
const RUN_S: i64 = 600;

/// A comparable response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ComparableResponse {
    /// The message without zero values, or the code and text of an error.
    pub(crate) text: String,
    /// The revision in its header.
    pub(crate) revision: i64,
}

impl ComparableResponse {
    /// A response that consists of text only.
    pub(crate) const fn of_text(text: String) -> Self {
        Self { text, revision: 0 }
    }

    /// The response to a call. `header` returns the header of a message.
    pub(crate) fn of<T: Debug>(
        result: Result<Response<T>, Status>,
        header: impl FnOnce(&mut T) -> Option<&mut ResponseHeader>,
    ) -> Self {
        let mut message = match result {
            Ok(response) => response.into_inner(),
            Err(status) => return Self::of_text(of_status(&status)),
        };
        let revision = normalize(header(&mut message));
        Self { text: format_message(&message), revision }
    }
}

/// An error as text.
pub(crate) fn of_status(status: &Status) -> String {
    format!("{:?}: {}", status.code(), status.message())
}

/// Removes the server's ids and the term from a header, and returns its revision.
pub(crate) fn normalize(header: Option<&mut ResponseHeader>) -> i64 {
    let Some(header) = header else { return 0 };
    *header = ResponseHeader { revision: header.revision, ..ResponseHeader::default() };
    header.revision
}

/// Removes the remaining time after checking that it does not exceed the granted time, and sorts the keys.
pub(crate) fn without_time(mut response: LeaseTimeToLiveResponse) -> LeaseTimeToLiveResponse {
    response.keys.sort();
    let granted = response.granted_ttl;
    if (granted - RUN_S..=granted).contains(&response.ttl) && response.ttl > 0 {
        response.ttl = granted;
    }
    response
}

/// Sorts the leases. The server orders them by their remaining time, which can tie.
pub(crate) fn without_order(mut response: LeaseLeasesResponse) -> LeaseLeasesResponse {
    response.leases.sort_by_key(|lease| lease.id);
    response
}
