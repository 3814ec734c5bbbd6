//! A client with a persistent WebSocket connection. Each text frame is the body of one message, in both directions.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use framework::{
    ClientInfo,
    error::ApiError,
    response::ApiResponse,
    server::wait_for_stop,
    websocket::{WebSocket, close, frame_for, send_text},
};
use futures_util::{SinkExt, StreamExt};
use hyper::{HeaderMap, StatusCode};
use node_tester::message::code;
use serde_json::{Value, json};
use tokio::{
    sync::watch,
    time::{MissedTickBehavior, interval, timeout},
};
use tokio_tungstenite::tungstenite::{
    Message, Utf8Bytes,
    protocol::{CloseFrame, frame::coding::CloseCode},
};

use crate::{
    request,
    router::{Client, RequestOrigin, Router},
};

/// The longest message of a client, in bytes.
const MESSAGE_BYTES_MAX: usize = 64 << 10;
/// Heartbeats: the number of pings that a chat user gets per client timeout. By default that is one ping every five
/// seconds.
const PINGS_PER_TIMEOUT: u32 = 6;
/// After this many pings without any frame in return, the client counts as dead. Pings are counted instead of seconds,
/// so a node that was paused does not drop its clients.
const UNANSWERED_PINGS_MAX: u32 = 2;

/// The response that opens a WebSocket.
pub(crate) fn accept(
    headers: &HeaderMap,
    router: Arc<Router>,
    info: Arc<ClientInfo>,
    client_timeout: Duration,
) -> Result<ApiResponse, ApiError> {
    framework::websocket::accept(headers, MESSAGE_BYTES_MAX, move |mut socket, stop| {
        Box::pin(async move {
            let mut client = router.connect(false);
            let mut last_id = 0;
            let frame =
                converse(&mut socket, &mut client, &mut last_id, &info, client_timeout, stop).await;
            client.leave(last_id);
            close(&mut socket, frame).await;
        })
    })
}

/// Passes messages in both directions. Returns the frame that tells the client why the connection ends.
async fn converse(
    socket: &mut WebSocket,
    client: &mut Client,
    last_id: &mut u64,
    info: &ClientInfo,
    client_timeout: Duration,
    mut stop: watch::Receiver<bool>,
) -> Option<CloseFrame> {
    let closing = |code, reason: &'static str| Some(CloseFrame { code, reason: reason.into() });
    let mut pings = interval(client_timeout / PINGS_PER_TIMEOUT);
    let mut unanswered = 0;
    pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
    pings.reset();
    loop {
        let frame = tokio::select! {
            () = wait_for_stop(&mut stop) => break,
            body = client.bodies.next() => match body {
                Some(body) => Message::Text(Utf8Bytes::try_from(body).expect("JSON text is UTF-8")),
                None if *stop.borrow() => break,
                None => return closing(CloseCode::Policy, "the client reads too slowly"),
            },
            _ = pings.tick() => {
                if !client.has_joined() {
                    continue;
                }
                if unanswered == UNANSWERED_PINGS_MAX {
                    return closing(CloseCode::Policy, "the client does not answer pings");
                }
                unanswered += 1;
                Message::Ping(Bytes::new())
            }
            received = socket.next() => {
                unanswered = 0;
                info.throttle().await;
                match received? {
                    Ok(Message::Text(text)) => match forward(client, &text, last_id) {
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
        let sending = async {
            match frame {
                Message::Text(text) => send_text(socket, text).await,
                frame => socket.send(frame).await,
            }
        };
        timeout(client_timeout, sending).await.ok()?.ok()?;
    }
    closing(CloseCode::Away, "the node is stopping")
}

/// Sends a client's message to the program, or returns the error reply. A message without `msg_id` gets the number
/// after the highest one so far.
fn forward(client: &Client, text: &str, last_id: &mut u64) -> Result<(), Value> {
    let language = client.router.language;
    let mut body =
        request::parse(text.as_bytes(), language).map_err(|error| error_reply(&error, None))?;
    let given_id = body["msg_id"].as_u64();
    request::check(&body, &client.router.request_types, language)
        .map_err(|error| error_reply(&error, given_id))?;
    let id = given_id.unwrap_or_else(|| last_id.saturating_add(1));
    *last_id = id.max(*last_id);
    body["msg_id"] = id.into();
    let origin = RequestOrigin { tag: given_id, port: None };
    if client.send(body, origin) {
        Ok(())
    } else {
        Err(error_reply(&request::busy(language), Some(id)))
    }
}

fn error_reply(error: &ApiError, in_reply_to: Option<u64>) -> Value {
    let is_busy = error.status() == StatusCode::SERVICE_UNAVAILABLE;
    let code = if is_busy { code::TEMPORARILY_UNAVAILABLE } else { code::MALFORMED_REQUEST };
    json!({ "type": "error", "code": code, "text": error.message(), "in_reply_to": in_reply_to })
}
