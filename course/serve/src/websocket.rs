//! A client that stays. Each text frame is the body of one message, in both directions.

use std::sync::Arc;

use framework::{
    ClientInfo,
    error::ApiError,
    response::ApiResponse,
    server::wait_for_stop,
    websocket::{WebSocket, close, frame_for},
};
use futures_util::{SinkExt, StreamExt};
use hyper::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use tester::message::code;
use tokio::sync::watch;
use tokio_tungstenite::tungstenite::{
    Message, Utf8Bytes,
    protocol::{CloseFrame, frame::coding::CloseCode},
};

use crate::{
    request,
    router::{Client, Router},
};

/// The longest message of a client, in bytes.
const MESSAGE_BYTES_MAX: usize = 64 << 10;

/// The response that opens a WebSocket.
pub(crate) fn accept(
    headers: &HeaderMap,
    router: Arc<Router>,
    info: Arc<ClientInfo>,
) -> Result<ApiResponse, ApiError> {
    framework::websocket::accept(headers, MESSAGE_BYTES_MAX, move |mut socket, stop| {
        Box::pin(async move {
            let frame = converse(&mut socket, router.connect(false), &info, stop).await;
            close(&mut socket, frame).await;
        })
    })
}

/// Passes messages in both directions. Returns the frame that tells the client why the connection ends.
async fn converse(
    socket: &mut WebSocket,
    mut client: Client,
    info: &ClientInfo,
    mut stop: watch::Receiver<bool>,
) -> Option<CloseFrame> {
    let closing = |code, reason: &'static str| Some(CloseFrame { code, reason: reason.into() });
    let mut last_id = 0;
    loop {
        let text = tokio::select! {
            () = wait_for_stop(&mut stop) => break,
            body = client.bodies.next() => match body {
                Some(body) => Utf8Bytes::try_from(body).expect("JSON text is UTF-8"),
                None if *stop.borrow() => break,
                None => return closing(CloseCode::Policy, "the client reads too slowly"),
            },
            received = socket.next() => {
                info.throttle().await;
                match received? {
                    Ok(Message::Text(text)) => match forward(&client, &text, &mut last_id) {
                        Ok(()) => continue,
                        Err(reply) => reply.to_string().into(),
                    },
                    Ok(Message::Binary(_)) => return closing(CloseCode::Unsupported, "send text frames"),
                    Ok(Message::Close(_)) => return None,
                    Ok(_) => continue,
                    Err(error) => return frame_for(&error),
                }
            }
        };
        socket.send(Message::Text(text)).await.ok()?;
    }
    closing(CloseCode::Away, "the node is stopping")
}

/// Sends a client's message to the program, or returns the error reply. A message without `msg_id` gets the number
/// after the highest one so far.
fn forward(client: &Client, text: &str, last_id: &mut u64) -> Result<(), Value> {
    let mut body = request::parse(text.as_bytes()).map_err(|error| error_reply(&error, None))?;
    let given_id = body["msg_id"].as_u64();
    request::check(&body, &client.router.request_types)
        .map_err(|error| error_reply(&error, given_id))?;
    let id = given_id.unwrap_or_else(|| last_id.saturating_add(1));
    *last_id = id.max(*last_id);
    body["msg_id"] = id.into();
    if client.send(body) { Ok(()) } else { Err(error_reply(&request::busy(), Some(id))) }
}

fn error_reply(error: &ApiError, in_reply_to: Option<u64>) -> Value {
    let is_busy = error.status() == StatusCode::SERVICE_UNAVAILABLE;
    let code = if is_busy { code::TEMPORARILY_UNAVAILABLE } else { code::MALFORMED_REQUEST };
    json!({ "type": "error", "code": code, "text": error.message(), "in_reply_to": in_reply_to })
}
