//! [`Request`]: a client's request in a scene, and the wait for its reply.

use std::slice;

use serde_json::{Value, json};

use super::{Scene, Stage, Stop};
use crate::{
    message::{Message, abbreviate},
    workloads::shared_rules::REPLY,
};

/// A script waits a little longer than the second in which a reply is due, so that a model can say what is missing.
const REPLY_TIMEOUT_MS: u64 = 1050;

/// A scene whose node has no peers.
pub const fn scene(
    name: &'static str,
    script: fn(&mut Stage<'_>) -> Result<(), Stop>,
    summary: [&'static str; 2],
) -> Scene {
    Scene { name, summary, node_count: 1, script, rulebook: None }
}

/// A value from the program, short enough for a sentence.
pub fn show(value: &Value) -> String {
    abbreviate(value, 100)
}

/// Lets time pass, and drops what the node sends.
pub fn wait_until(stage: &mut Stage<'_>, deadline_ns: u64) -> Result<(), Stop> {
    while stage.receive(deadline_ns)?.is_some() {}
    Ok(())
}

/// Why something is missing after a power cut that has lost this many records, as a sentence.
pub fn describe_loss(stage: &Stage<'_>, lost_records: usize) -> &'static str {
    stage.language().choose(if lost_records == 0 {
        [
            "The power cut lost no record, so this was not on your disk, or you did not load it correctly.",
            "La coupure n'a perdu aucun enregistrement : cela n'était donc pas sur votre disque, ou a \
             été mal rechargé.",
        ]
    } else {
        [
            "You had sent your message before the record was flushed, so the power cut erased that record.",
            "Vous aviez envoyé votre message avant le flush : la coupure a donc effacé l'enregistrement.",
        ]
    })
}

/// A request that has been sent to the node.
pub struct Request {
    client: String,
    msg_id: u64,
    kind: String,
}

impl Request {
    /// Sends a request in the name of this client.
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
    pub fn reply(&self, stage: &mut Stage<'_>) -> Result<Reply, Stop> {
        Self::first_reply(stage, slice::from_ref(self), |_, _| Ok(())).map(|(_, reply)| reply)
    }

    /// Waits for the first reply to one of the requests, and returns it with the index of its request. Messages to
    /// other nodes go to `on_peer_message`.
    pub fn first_reply(
        stage: &mut Stage<'_>,
        requests: &[Self],
        mut on_peer_message: impl FnMut(&mut Stage<'_>, &Message) -> Result<(), Stop>,
    ) -> Result<(usize, Reply), Stop> {
        let deadline_ns = stage.after_ms(REPLY_TIMEOUT_MS);
        while let Some(message) = stage.receive(deadline_ns)? {
            let is_answered = |request: &Self| {
                message.dest == request.client && message.in_reply_to() == Some(request.msg_id)
            };
            if let Some(index) = requests.iter().position(is_answered) {
                let kind = requests[index].kind.clone();
                return Ok((index, Reply { kind, body: message.body }));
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

/// The reply to a request of the type `kind`.
pub struct Reply {
    kind: String,
    /// The body of the reply.
    pub body: Value,
}

impl Reply {
    /// True if it is an error with this code.
    pub fn is_error(&self, code: i64) -> bool {
        self.body["type"] == "error" && self.body["code"] == code
    }

    /// Demands that the request has succeeded.
    pub fn expect_ok(&self, stage: &mut Stage<'_>) -> Result<(), Stop> {
        let (kind, body) = (&self.kind, show(&self.body));
        if self.body["type"] == format!("{kind}_ok") {
            return Ok(());
        }
        Err(fail!(
            stage,
            REPLY,
            "You answered `{kind}` with {body}, but the reply must have the type \"{kind}_ok\".",
            "Vous avez répondu à `{kind}` par {body}, mais la réponse doit être de type \"{kind}_ok\"."
        ))
    }

    /// A field of a successful reply. `expected` says in both languages what `parse` accepts: "a number".
    pub fn field<T>(
        &self,
        stage: &mut Stage<'_>,
        name: &str,
        expected: [&'static str; 2],
        parse: impl FnOnce(&Value) -> Option<T>,
    ) -> Result<T, Stop> {
        self.expect_ok(stage)?;
        let (kind, body, expected) =
            (&self.kind, show(&self.body), stage.language().choose(expected));
        self.body.get(name).and_then(parse).ok_or_else(|| {
            fail!(
                stage,
                REPLY,
                "You answered `{kind}` with {body}, but the reply needs the field `{name}`, with {expected}.",
                "Vous avez répondu à `{kind}` par {body}, mais la réponse doit avoir le champ `{name}`, avec {expected}."
            )
        })
    }
}
