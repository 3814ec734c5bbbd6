//! Calls a method with the messages of a JSON body, and responds with JSON.

use bytes::Bytes;
use http_body_util::Full;
use hyper::Response;
use prost::Message;
use serde::{Serialize, de::DeserializeOwned};
use tonic::{Status, Streaming, body::Body};

use super::{json_lines, parse, response};
use crate::{
    MESSAGE_BYTES_MAX,
    reserved::{Reserved, UnaryResponse},
    streaming::{self, Responses},
    unary::encode_message,
};

/// Calls a unary method.
pub(crate) async fn unary<Req, Resp, Fut>(
    body: Bytes,
    method: impl FnOnce(Req) -> Fut,
) -> Result<Response<Body>, Status>
where
    Req: Message + Default + DeserializeOwned,
    Resp: UnaryResponse<Message: Message + Serialize>,
    Fut: Future<Output = Result<Resp, Status>>,
{
    let Reserved { message, permit } = method(parse::parse_one(&body)?).await?.into_reserved();
    response::from_message(&message, permit)
}

/// Calls a method that responds with a stream.
pub(crate) async fn server_stream<Req, Resp, Fut>(
    body: Bytes,
    method: impl FnOnce(Req) -> Fut,
) -> Result<Response<Body>, Status>
where
    Req: Message + Default + DeserializeOwned,
    Resp: Serialize + Send + 'static,
    Fut: Future<Output = Result<Responses<Resp>, Status>>,
{
    Ok(json_lines::respond(method(parse::parse_one(&body)?).await).await)
}

/// Calls a method with streams in both directions. All requests are in the body.
pub(crate) async fn bidi_stream<Req, Resp>(
    body: Bytes,
    method: impl FnOnce(Streaming<Req>) -> Responses<Resp>,
) -> Result<Response<Body>, Status>
where
    Req: Message + Default + DeserializeOwned + 'static,
    Resp: Serialize + Send + 'static,
{
    let requests = parse::parse_all::<Req>(&body)?.into_iter();
    let frames: Bytes =
        requests.flat_map(|request| encode_message(&request, request.encoded_len())).collect();
    let requests = streaming::decode(Body::new(Full::new(frames)), MESSAGE_BYTES_MAX);
    Ok(json_lines::respond(Ok(method(requests))).await)
}
