//! Reads whose responses can have any size. They find out that size first, and wait until there is memory for it.

use std::sync::Arc;

use framework::{api_request::ApiRequest, error::ApiError, response::ApiResponse};
use kernel::{FatalError, ReadView};
use store::{CommandArgs, ReadConditions, Reply, ReplyLimits};
use system_access::store::StoreServer;

use super::{
    level::ReadConsistency,
    read::{read_view, refusal_error},
};

/// A response of up to this many bytes is built before memory is reserved for it.
const UNRESERVED_BYTES: usize = 256 << 10;

/// Building a response takes this many times its size: for the store's reply, the JSON value and the body, and for the
/// buffers that they outgrow.
const PEAK_FACTOR: usize = 5;

/// Why an attempt has no response.
pub(super) enum AttemptError {
    /// The response needs this many bytes.
    NeedsMemory(usize),
    Failed(ApiError),
}

impl From<FatalError> for AttemptError {
    fn from(fault: FatalError) -> Self {
        Self::Failed(framework::outcome::storage_error(&fault))
    }
}

/// One attempt at a read.
pub(super) struct Attempt {
    pub(super) view: ReadView,
    room_bytes: usize,
}

impl Attempt {
    /// Executes commands of the store, and returns their replies.
    pub(super) fn run(&self, commands: &[CommandArgs]) -> Result<Vec<u8>, AttemptError> {
        let mut reply = Reply::default();
        let limits = ReplyLimits { room_bytes: self.room_bytes, ..ReplyLimits::NONE };
        let conditions = ReadConditions::default();
        let result =
            store::run_read_only_within(&self.view, 0, commands, conditions, &mut reply, limits)?;
        result.needed_bytes.map_or(Ok(reply.bytes), |bytes| Err(AttemptError::NeedsMemory(bytes)))
    }

    /// Ends the attempt unless there is memory for a response of `bytes`.
    pub(super) const fn require_room(&self, bytes: usize) -> Result<(), AttemptError> {
        if bytes > self.room_bytes { Err(AttemptError::NeedsMemory(bytes)) } else { Ok(()) }
    }
}

/// Calls `build` on a blocking thread, and again whenever it has got the memory that it asked for.
pub(super) async fn respond(
    server: &StoreServer,
    request: &ApiRequest,
    consistency: ReadConsistency,
    is_long_running: bool,
    build: impl Fn(&Attempt) -> Result<ApiResponse, AttemptError> + Send + Sync + 'static,
) -> Result<ApiResponse, ApiError> {
    let build = Arc::new(build);
    let mut permit = server.response_memory_permit(0);
    let mut room_bytes = UNRESERVED_BYTES;
    loop {
        let turn = if is_long_running {
            Some(server.response_memory.begin_long_read().await)
        } else {
            None
        };
        let attempt = Attempt { view: read_view(server, request, consistency).await?, room_bytes };
        let build = Arc::clone(&build);
        // The thread owns the permit, because it continues if the request times out.
        let building = tokio::task::spawn_blocking(move || (build(&attempt), permit));
        let result;
        (result, permit) = building.await.expect("a read does not panic");
        drop(turn);
        let bytes = match result {
            Ok(response) if room_bytes == UNRESERVED_BYTES => return Ok(response),
            Ok(response) => return Ok(response.holding(permit)),
            Err(AttemptError::Failed(error)) => return Err(error),
            Err(AttemptError::NeedsMemory(bytes)) => bytes,
        };
        // With its copies, a response takes about twice as much memory here as in the other protocols.
        if server.limits.response_bytes_max.is_some_and(|bytes_max| bytes > bytes_max / 2) {
            return Err(refusal_error(
                b"OOM This response is longer than this node has memory for (--memory-mib). Read it in parts: \
                  keys with /entries, a collection with /entry, and a long string with a Redis client's GETRANGE",
            ));
        }
        room_bytes = permit.wait_to_repeat(bytes).await;
        server.node.make_room(PEAK_FACTOR * bytes);
    }
}
