//! A stream of responses as newline-delimited JSON.
//!
//! ```text
//! {"result":{...}}     one for each message
//! {"error":{...}}      the last line, if the stream fails
//! ```

use std::{convert::Infallible, mem};

use bytes::Bytes;
use http_body_util::{Full, StreamBody};
use hyper::{Response, StatusCode, body::Frame};
use serde::Serialize;
use tokio_stream::{Stream, StreamExt};
use tonic::{Status, body::Body};

use super::{
    error::{StreamError, http_status},
    response,
};
use crate::streaming::Responses;

/// Responds with the messages of a stream, or with its error. The HTTP status is sent with the first message: if that
/// is an error, it decides the status.
pub(super) async fn respond<Resp: Serialize + Send + 'static>(
    result: Result<Responses<Resp>, Status>,
) -> Response<Body> {
    let mut messages = match result {
        Ok(messages) => messages,
        Err(status) => return error_response(&status),
    };
    match messages.next().await {
        Some(Err(status)) => error_response(&status),
        Some(Ok(first)) => stream_response(tokio_stream::once(Ok(first)).chain(messages)),
        None => stream_response(tokio_stream::empty::<Result<Resp, Status>>()),
    }
}

fn stream_response<Resp: Serialize>(
    messages: impl Stream<Item = Result<Resp, Status>> + Send + 'static,
) -> Response<Body> {
    let mut has_failed = false;
    let lines = messages.map_while(move |message| {
        let json = message.and_then(|message| response::to_json(&message));
        let had_failed = mem::replace(&mut has_failed, json.is_err());
        let line = json.map_or_else(|status| error_line(&status), |json| result_line(&json));
        (!had_failed).then(|| Ok::<_, Infallible>(Frame::data(line)))
    });
    response::with_json_body(StatusCode::OK, StreamBody::new(lines))
}

fn error_response(status: &Status) -> Response<Body> {
    response::with_json_body(http_status(status.code()), Full::new(error_line(status)))
}

fn result_line(json: &[u8]) -> Bytes {
    Bytes::from([br#"{"result":"#, json, b"}\n"].concat())
}

fn error_line(status: &Status) -> Bytes {
    Bytes::from(format!("{{\"error\":{}}}\n", api::to_json(&StreamError::of(status))))
}
