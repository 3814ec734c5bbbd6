//! [`WatchClient`]: what a client asks of a watch stream, and what it receives.

use std::sync::Arc;

use kernel::{FatalError, ReadView};
use kv::{KeyRange, WatchFilter};
use service::RequestFailure;

use crate::{Change, Permit};

/// What a client wants to watch, and how.
#[derive(Clone, Debug)]
pub struct WatchSpec {
    /// The id that the client wants; 0 for any.
    pub id: i64,
    /// The changes that match.
    pub filter: WatchFilter,
    /// The first revision that is wanted; 0 for all changes from now on.
    pub start_revision: i64,
    /// True if events must include the previous key/value pair.
    pub wants_previous: bool,
    /// The events of one revision may come in several responses.
    pub may_split: bool,
    /// The client wants regular progress notifications.
    pub wants_progress: bool,
}

/// What a stream sends to its client.
#[derive(Debug)]
pub enum WatchResponse<'a> {
    /// The watch with this id exists now.
    Created(i64),
    /// No watch was created, for this reason.
    Refused(&'a str),
    /// The next changes of a watch, with a memory permit if they were read for this watch alone.
    Changes(&'a WatchSpec, Vec<Arc<Change>>, Option<Permit>),
    /// This watch, or every watch, has got all changes up to the revision of the response.
    Progress(Option<i64>),
    /// The watch has ended: on request, or for this reason.
    Canceled(i64, Option<String>),
    /// The watch has ended because its next revision is gone.
    Compacted {
        /// The watch.
        watch: i64,
        /// The revision of the compaction.
        revision: i64,
    },
}

/// Why a stream has ended.
#[derive(Debug)]
pub enum StreamEnd {
    /// The client has disconnected, or the node has stopped.
    Disconnected,
    /// The tables cannot be read.
    Failed(RequestFailure),
}

impl From<FatalError> for StreamEnd {
    fn from(error: FatalError) -> Self {
        Self::Failed(error.into())
    }
}

/// The connection to the client of a stream.
pub trait WatchClient: Sync {
    /// Checks that the client may watch these keys.
    ///
    /// # Errors
    /// The reason for the client.
    fn check_permission(&self, view: &ReadView, keys: &KeyRange) -> Result<(), String>;

    /// Sends a response with this revision in its header.
    fn send(
        &self,
        revision: u64,
        response: WatchResponse<'_>,
    ) -> impl Future<Output = Result<(), StreamEnd>> + Send;

    /// Backpressure: waits until the client has read what was sent and can take more.
    fn wait_for_demand(&self) -> impl Future<Output = ()> + Send;

    /// Waits until the client has disconnected.
    fn closed(&self) -> impl Future<Output = ()> + Send;
}
