//! [`StalledResponses`]: detects clients that do not read their responses.
//!
//! An HTTP/2 client decides how much data it accepts. If it accepted none, its responses would stay in memory forever.
//! So responses are sent in chunks, and a client that accepts none for too long is disconnected.

use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use http::Response;
use hyper::body::{Body, Frame, SizeHint};
use tokio::time::Instant;

/// Size of a chunk in bytes.
const CHUNK_BYTES: usize = 64 << 10;

/// Responses up to this size are not watched.
const SMALL_BYTES_MAX: u64 = 1 << 10;

/// Responses that their client has stopped reading, each with the time at which it stalled.
#[derive(Clone, Debug, Default)]
pub struct StalledResponses(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    last_id: u64,
    stalled_since: BTreeMap<u64, Instant>,
}

impl StalledResponses {
    /// Splits a response into chunks and watches it. `into_body` converts the result back to the type of the body.
    pub fn watch<B: Body>(
        &self,
        response: Response<B>,
        into_body: impl FnOnce(ChunkedBody<B>) -> B,
    ) -> Response<B> {
        if (1..=SMALL_BYTES_MAX).contains(&response.body().size_hint().lower()) {
            return response;
        }
        response.map(|body| into_body(ChunkedBody::of(body, self.clone())))
    }

    /// Returns once a response has waited for `timeout` without being read. While memory is short, a tenth of that is
    /// enough.
    pub async fn wait_for_stall(&self, timeout: Duration, is_memory_short: impl Fn() -> bool) {
        loop {
            tokio::time::sleep(timeout / 20).await;
            let timeout = if is_memory_short() { timeout / 10 } else { timeout };
            if self
                .lock()
                .stalled_since
                .values()
                .any(|stalled_since| stalled_since.elapsed() >= timeout)
            {
                return;
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A body that is sent in chunks. The next one is requested only when the client accepts more.
#[derive(Debug)]
pub struct ChunkedBody<B> {
    body: B,
    /// Data of the wrapped body that has not been sent yet.
    rest: Bytes,
    id: u64,
    stalled: StalledResponses,
}

impl<B> ChunkedBody<B> {
    fn of(body: B, stalled: StalledResponses) -> Self {
        let id = {
            let mut state = stalled.lock();
            state.last_id += 1;
            let id = state.last_id;
            state.stalled_since.insert(id, Instant::now());
            id
        };
        Self { body, rest: Bytes::new(), id, stalled }
    }
}

impl<B: Body<Data = Bytes> + Unpin> Body for ChunkedBody<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        self.stalled.lock().stalled_since.remove(&self.id);
        if self.rest.is_empty() {
            match Pin::new(&mut self.body).poll_frame(context) {
                Poll::Ready(Some(Ok(frame))) => match frame.into_data() {
                    Ok(data) => self.rest = data,
                    Err(frame) => return Poll::Ready(Some(Ok(frame))),
                },
                other => return other,
            }
        }
        let length = self.rest.len().min(CHUNK_BYTES);
        let chunk = self.rest.split_to(length);
        self.stalled.lock().stalled_since.insert(self.id, Instant::now());
        Poll::Ready(Some(Ok(Frame::data(chunk))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::default()
    }
}

impl<B> Drop for ChunkedBody<B> {
    fn drop(&mut self) {
        self.stalled.lock().stalled_since.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use http_body_util::{BodyExt, Full, combinators::UnsyncBoxBody};
    use tokio::time::timeout;

    use super::{Bytes, CHUNK_BYTES, Response, StalledResponses};

    const TIMEOUT: Duration = Duration::from_millis(20);

    #[tokio::test]
    async fn a_response_counts_as_stalled_only_while_unread_and_still_arrives_in_full() {
        let stalled = StalledResponses::default();
        let sent = vec![7; 3 * CHUNK_BYTES + 1];
        let response = Response::new(Full::new(Bytes::from(sent.clone())).boxed_unsync());
        let mut body = stalled.watch(response, UnsyncBoxBody::new).into_body();
        let first = body.frame().await.unwrap().unwrap().into_data().unwrap();
        assert_eq!(first.len(), CHUNK_BYTES);
        assert!(
            timeout(10 * TIMEOUT, stalled.wait_for_stall(TIMEOUT, || false)).await.is_ok(),
            "nobody reads it"
        );
        let has_ended =
            timeout(TIMEOUT, stalled.wait_for_stall(10 * TIMEOUT, || true)).await.is_ok();
        assert!(has_ended, "other responses need the space");
        let rest = body.collect().await.unwrap().to_bytes();
        assert_eq!([first, rest].concat(), sent);
        assert!(timeout(10 * TIMEOUT, stalled.wait_for_stall(TIMEOUT, || false)).await.is_err());
    }
}
