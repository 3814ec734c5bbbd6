//! [`Calls`]: the requests that a node has sent to other nodes, and the replies that it may pass on.

use std::collections::BTreeMap;

use node_tester::{
    message::{Message, code},
    rulebook::{Moment, RuleViolation},
    violation,
};
use serde_json::Value;

use super::{FORWARD, ring::Contact};
use crate::shared::requests::{PROMPT_NS, Request, error_code, text};

struct Call {
    event: usize,
    sent_ns: u64,
    /// The replies, each with its event. The network may duplicate a request, which then gets several replies.
    replies: Vec<(usize, Value)>,
    is_answered_promptly: bool,
}

impl Call {
    fn is_refused(&self) -> bool {
        self.replies.iter().any(|(_, reply)| error_code(reply).is_some_and(code::is_definite))
    }
}

/// The requests with the same type, key and value.
#[derive(Default)]
struct Traffic {
    arrivals: Vec<usize>,
    calls: Vec<Call>,
}

#[derive(Default)]
pub(super) struct Calls {
    by_content: BTreeMap<String, Traffic>,
    /// For a receiver and a `msg_id`: the content of the last such call, and its index among the calls with that
    /// content.
    by_id: BTreeMap<(String, String), (String, usize)>,
}

fn content(body: &Value) -> String {
    ["type", "key", "value"].map(|field| text(&body[field])).join(" ")
}

fn is_same_reply(one: &Value, other: &Value) -> bool {
    one["type"] == other["type"]
        && (one["type"] != "read_ok" || one.get("value") == other.get("value"))
        && error_code(one).unwrap_or_default() == error_code(other).unwrap_or_default()
        && Contact::parse(&one["owner"]) == Contact::parse(&other["owner"])
}

impl Calls {
    pub(super) fn receive_request(&mut self, at: &Moment, body: &Value) {
        self.by_content.entry(content(body)).or_default().arrivals.push(at.event);
    }

    pub(super) fn receive_reply(&mut self, at: &Moment, reply: &Message) {
        let id = (reply.src.clone(), text(&reply.body["in_reply_to"]));
        if let Some((content, index)) = self.by_id.get(&id)
            && let Some(traffic) = self.by_content.get_mut(content)
        {
            let call = &mut traffic.calls[*index];
            call.replies.push((at.event, reply.body.clone()));
            call.is_answered_promptly |= at.now_ns <= call.sent_ns + PROMPT_NS;
        }
    }

    /// Notes a call. A `read` or a `write` must be one that the node has received.
    pub(super) fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let kind = message.kind();
        let content = content(&message.body);
        let Traffic { arrivals, calls } = self.by_content.entry(content.clone()).or_default();
        if matches!(kind, "read" | "write") && arrivals.is_empty() {
            return Err(violation!(
                at,
                FORWARD,
                "But you had received no `{kind}` with these fields.",
                "Or vous n'aviez reçu aucun `{kind}` avec ces champs."
            ));
        }
        let effective = || calls.iter().filter(|call| !call.is_refused()).map(|call| call.event);
        if kind == "write" && effective().count() >= arrivals.len() {
            return Err(violation!(
                at,
                FORWARD,
                "But you had already forwarded this write. The owner may carry out both copies, and so undo another \
                 write that came between them.",
                "Or vous l'aviez déjà transmis. Le propriétaire peut exécuter les deux, et annuler ainsi une écriture \
                 faite entre-temps."
            )
            .citing(effective().chain(arrivals.iter().copied())));
        }
        self.by_id
            .insert((message.dest.clone(), text(&message.body["msg_id"])), (content, calls.len()));
        calls.push(Call {
            event: at.event,
            sent_ns: at.now_ns,
            replies: Vec::new(),
            is_answered_promptly: false,
        });
        Ok(())
    }

    /// The calls that may have forwarded this request.
    fn of(&self, request: &Request) -> &[Call] {
        let Some(Traffic { calls, .. }) = self.by_content.get(&content(&request.body)) else {
            return &[];
        };
        &calls[calls.partition_point(|call| call.event < request.id)..]
    }

    pub(super) fn has_forwarded(&self, request: &Request) -> bool {
        !self.of(request).is_empty()
    }

    /// True if another node has kept this request waiting.
    pub(super) fn is_held_up(&self, request: &Request) -> bool {
        self.of(request).iter().any(|call| !call.is_answered_promptly)
    }

    /// Checks that this reply either relays another node's reply, or reports that no reply arrived.
    pub(super) fn check_relay(
        &self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let calls = self.of(request);
        let code = error_code(reply);
        let replies = || calls.iter().flat_map(|call| &call.replies);
        if replies().any(|(_, received)| is_same_reply(received, reply)) {
            return Ok(());
        }
        let has_failed = |call: &Call| {
            (!call.is_answered_promptly && at.now_ns >= call.sent_ns + PROMPT_NS)
                || call.replies.iter().any(|(_, reply)| is_failure(reply))
        };
        let violation = if !is_failure(reply) || (at.is_scene() && !calls.iter().any(has_failed)) {
            violation!(
                at,
                FORWARD,
                "But you had forwarded the request, and had not received this reply.",
                "Or vous aviez transmis la requête, et vous n'aviez pas reçu cette réponse."
            )
        } else if request.kind() == "write"
            && code.is_some_and(code::is_definite)
            && !calls.iter().all(Call::is_refused)
        {
            violation!(
                at,
                FORWARD,
                "That error promises that nothing has changed, but the owner may have carried out the write.",
                "Cette erreur promet que rien n'a changé, alors que le propriétaire a pu exécuter l'écriture."
            )
        } else {
            return Ok(());
        };
        Err(violation
            .citing(calls.last().map(|call| call.event))
            .citing(replies().next_back().map(|received| received.0)))
    }
}

/// True for an error that says nothing about the key.
pub(super) fn is_failure(reply: &Value) -> bool {
    reply["type"] == "error" && error_code(reply) != Some(code::KEY_DOES_NOT_EXIST)
}
