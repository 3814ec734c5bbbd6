//! HTTP responses with CORS headers, so that pages of other sites can read them.

use std::{error::Error, io};

use bytes::Bytes;
use framework::memory::MemoryPermit;
use http_body_util::Full;
use hyper::{
    Response, StatusCode,
    header::{
        ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
        CONTENT_TYPE, HeaderName, HeaderValue,
    },
};
use prost::Message;
use serde::Serialize;
use tonic::{Status, body::Body};

/// The JSON of a longer message is measured before it is written, in bytes.
const LONG_MESSAGE_BYTES: usize = 2 << 20;

const JSON: HeaderValue = HeaderValue::from_static("application/json");
const TEXT: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");
const CORS_HEADERS: [(HeaderName, &str); 3] = [
    (ACCESS_CONTROL_ALLOW_HEADERS, "accept, content-type, authorization"),
    (ACCESS_CONTROL_ALLOW_METHODS, "POST, GET, OPTIONS, PUT, DELETE"),
    (ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
];

/// A message as JSON. The permit is held until the client has received it.
pub(super) fn from_message(
    message: &(impl Message + Serialize),
    permit: Option<MemoryPermit>,
) -> Result<Response<Body>, Status> {
    let is_long = message.encoded_len() > LONG_MESSAGE_BYTES;
    let mut body = Bytes::from(if is_long { to_long_json(message)? } else { to_json(message)? });
    if let Some(permit) = permit {
        body = permit.attach_to(body);
    }
    Ok(with_json_body(StatusCode::OK, Full::new(body)))
}

/// Encodes a message as JSON. This fails only if an enum has a number without a name.
pub(super) fn to_json(message: &impl Serialize) -> Result<Vec<u8>, Status> {
    serde_json::to_vec(message).map_err(|error| Status::internal(error.to_string()))
}

/// As [`to_json`], but measures the JSON first. A growing buffer would take up to three times its memory.
fn to_long_json(message: &impl Serialize) -> Result<Vec<u8>, Status> {
    struct Length(usize);
    impl io::Write for Length {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0 += bytes.len();
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    let internal = |error: serde_json::Error| Status::internal(error.to_string());
    let mut length = Length(0);
    serde_json::to_writer(&mut length, message).map_err(internal)?;
    let mut json = Vec::with_capacity(length.0);
    serde_json::to_writer(&mut json, message).map_err(internal)?;
    Ok(json)
}

/// A JSON value, such as an error.
pub(super) fn from_json(status: StatusCode, value: &impl Serialize) -> Response<Body> {
    with_json_body(status, Full::new(Bytes::from(api::to_json(value))))
}

/// A JSON body, in one piece or as a stream.
pub(super) fn with_json_body<B>(status: StatusCode, body: B) -> Response<Body>
where
    B: hyper::body::Body<Data = Bytes> + Send + 'static,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    respond(status, Some(JSON), Body::new(body))
}

/// A plain text.
pub(super) fn from_text(status: StatusCode, text: &'static str) -> Response<Body> {
    respond(status, Some(TEXT), Body::new(Full::new(Bytes::from_static(text.as_bytes()))))
}

/// The response to a browser's CORS preflight request.
pub(super) fn preflight() -> Response<Body> {
    respond(StatusCode::OK, None, Body::empty())
}

fn respond(status: StatusCode, content_type: Option<HeaderValue>, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let headers = response.headers_mut();
    for (name, value) in CORS_HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    if let Some(content_type) = content_type {
        headers.insert(CONTENT_TYPE, content_type);
    }
    response
}
