//! [`Request`]: a client's request in a scene, and the wait for its reply.

use std::slice;

use serde_json::{Value, json};

use super::{Stage, Stop};
use crate::{
    message::{Message, abbreviate},
    workloads::shared_rules::REPLY,
};

/// A reply is due within a second. The script waits slightly longer, so that a model can report the missing reply
/// first.
const REPLY_TIMEOUT_MS: u64 = 1050;

/// Formats a value from the program, shortened to fit into a sentence.
pub fn show(value: &Value) -> String {
    abbreviate(value, 100)
}

/// Lets time pass, and drops what the node sends.
pub fn wait_until(stage: &mut Stage<'_>, deadline_ns: u64) -> Result<(), Stop> {
    while stage.receive(deadline_ns)?.is_some() {}
    Ok(())
}

/// A request that has been sent to the node.
pub struct Request {
    client: String,
    msg_id: u64,
    kind: String,
}

impl Request {
    /// Sends a request on behalf of `client`.
    pub fn send(stage: &mut Stage<'_>, client: &str, msg_id: u64, mut body: Value) -> Self {
        let kind = body["type"].as_str().unwrap_or_default().to_owned();
        body["msg_id"] = json!(msg_id);
        stage.send(client, body);
        Self { client: client.to_owned(), msg_id, kind }
    }

    /// Sends the only request of a new client.
    pub fn send_once(stage: &mut Stage<'_>, body: Value) -> Self {
        let client = stage.new_client();
        Self::send(stage, &client, 1, body)
    }

    /// Waits for the reply, which may be an error.
    pub fn reply(&self, stage: &mut Stage<'_>) -> Result<Message, Stop> {
        Self::first_reply(stage, slice::from_ref(self), |_, _| Ok(())).map(|(_, reply)| reply)
    }

    /// Waits for the first reply to one of the requests, and returns it with the index of its request. Messages to
    /// other nodes go to `on_peer_message`.
    pub fn first_reply(
        stage: &mut Stage<'_>,
        requests: &[Self],
        mut on_peer_message: impl FnMut(&mut Stage<'_>, &Message) -> Result<(), Stop>,
    ) -> Result<(usize, Message), Stop> {
        let deadline_ns = stage.after_ms(REPLY_TIMEOUT_MS);
        while let Some(message) = stage.receive(deadline_ns)? {
            let is_answered = |request: &Self| {
                message.dest == request.client && message.in_reply_to() == Some(request.msg_id)
            };
            if let Some(index) = requests.iter().position(is_answered) {
                return Ok((index, message));
            }
            if stage.names().contains(&message.dest) {
                on_peer_message(stage, &message)?;
            }
        }

        let Self { client, kind, .. } = &requests[0];
        Err(fail!(
            stage,
            REPLY,
            "{client} got no reply to its `{kind}` request within a second.",
            "{client} n'a reçu aucune réponse à sa requête `{kind}` en une seconde."
        ))
    }
}
