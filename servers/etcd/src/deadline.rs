//! [`Deadline`]: the header `grpc-timeout`. Once that time has passed, nothing more is done for the call. A write that
//! the node has already accepted may still take effect.

use std::{
    future::poll_fn,
    pin::{Pin, pin},
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
use http::{HeaderMap, Response};
use hyper::body::{Body as HttpBody, Frame};
use tokio::time::{Instant, Sleep, sleep_until};
use tonic::{Status, body::Body};

use super::errors::deadline_exceeded;

/// The time at which a client gives up on its call, if there is one.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Deadline(Option<Instant>);

impl Deadline {
    /// The deadline of a call whose headers have just arrived. An invalid timeout counts as none.
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        let timeout = headers.get("grpc-timeout").and_then(|value| parse(value.as_bytes()));
        Self(timeout.and_then(|timeout| Instant::now().checked_add(timeout)))
    }

    pub(crate) const fn is_set(self) -> bool {
        self.0.is_some()
    }

    /// Runs a call until the deadline. Unlike tokio's `timeout`, this checks the clock before each poll, so that a call
    /// whose deadline has passed never goes on to submit a write.
    pub(crate) async fn limit<T>(
        self,
        mut call: Pin<&mut impl Future<Output = Result<T, Status>>>,
    ) -> Result<T, Status> {
        let Some(deadline) = self.0 else {
            return call.await;
        };
        let mut timer = pin!(sleep_until(deadline));
        poll_fn(|context| {
            if Instant::now() >= deadline {
                return Poll::Ready(Err(deadline_exceeded()));
            }
            match call.as_mut().poll(context) {
                Poll::Pending => timer.as_mut().poll(context).map(|()| Err(deadline_exceeded())),
                outcome => outcome,
            }
        })
        .await
    }

    /// Ends a stream of responses at the deadline.
    pub(crate) fn limit_stream(self, response: Response<Body>) -> Response<Body> {
        let Some(deadline) = self.0 else {
            return response;
        };
        let timer = Box::pin(sleep_until(deadline));
        response.map(|body| Body::new(LimitedStream { body, timer }))
    }
}

/// Parses a timeout: a number, and a letter for its unit.
fn parse(value: &[u8]) -> Option<Duration> {
    let (unit, digits) = value.split_last()?;
    let number = u64::from(str::from_utf8(digits).ok()?.parse::<u32>().ok()?);
    match unit {
        b'H' => Some(Duration::from_secs(number * 3600)),
        b'M' => Some(Duration::from_secs(number * 60)),
        b'S' => Some(Duration::from_secs(number)),
        b'm' => Some(Duration::from_millis(number)),
        b'u' => Some(Duration::from_micros(number)),
        b'n' => Some(Duration::from_nanos(number)),
        _ => None,
    }
}

struct LimitedStream {
    body: Body,
    timer: Pin<Box<Sleep>>,
}

impl HttpBody for LimitedStream {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.body.is_end_stream() || self.timer.as_mut().poll(context).is_pending() {
            return Pin::new(&mut self.body).poll_frame(context);
        }
        self.body = Body::empty();
        let mut trailers = HeaderMap::new();
        let added = deadline_exceeded().add_header(&mut trailers);
        Poll::Ready(Some(added.map(|()| Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, parse};

    #[test]
    fn a_timeout_is_parsed_in_every_unit() {
        for hour in ["1H", "60M", "3600S", "03600000m", "3600000000u"] {
            assert_eq!(parse(hour.as_bytes()), Some(Duration::from_secs(3600)), "{hour}");
        }
        assert_eq!(parse(b"99999999n"), Some(Duration::from_nanos(99_999_999)));
        for invalid in ["", "S", "5", "5s", "-5S", "1.5S", "99999999999H"] {
            assert_eq!(parse(invalid.as_bytes()), None, "{invalid}");
        }
    }
}
