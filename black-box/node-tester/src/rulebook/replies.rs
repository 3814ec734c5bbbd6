//! [`Replies`]: checks, in every lab, that a request never gets two contradictory replies.
//!
//! A node may repeat a reply, and may send the result after an indefinite error. A request that arrived several times
//! may get a different reply for each arrival.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Model, Moment, RuleViolation};
use crate::{explain::format_body, message::Message};

/// The codes of the errors that leave the outcome of a request unknown: timeout and crash.
const INDEFINITE_CODES: [i64; 2] = [0, 13];

rules! {
    ONE_REPLY = "one-reply":
        "A request never gets two replies that contradict each other, because its sender may act on either.",
        "Une requête ne reçoit jamais deux réponses contradictoires, car son expéditeur peut se fier à l'une ou à \
         l'autre.";
}

#[derive(Default)]
struct Exchange {
    kind: String,
    /// The event number of each arrival of the request.
    arrivals: Vec<usize>,
    /// The distinct replies so far, each with its event number.
    replies: Vec<(usize, Value)>,
}

/// The requests that one node has received, and its replies.
pub(super) struct Replies {
    /// True if replies to peers are checked too. It is false in labs where each program may define its own protocol
    /// between nodes.
    includes_peers: bool,
    /// The exchanges, keyed by the sender and the `msg_id` of the request.
    exchanges: BTreeMap<(String, u64), Exchange>,
}

impl Replies {
    pub(super) const fn new(includes_peers: bool) -> Self {
        Self { includes_peers, exchanges: BTreeMap::new() }
    }
}

/// The outcome that a reply reports, in a comparable form; `None` if it reports no definite outcome.
fn outcome(reply: &Message, request_kind: &str) -> Option<Value> {
    if reply.kind() == "error" {
        let code = reply.body["code"].as_i64().filter(|code| !INDEFINITE_CODES.contains(code))?;
        return Some(serde_json::json!({ "type": "error", "code": code }));
    }
    let mut fields = reply.body.as_object()?.clone();
    fields.retain(|name, _| name != "msg_id" && name != "in_reply_to");
    (reply.kind().strip_suffix("_ok") == Some(request_kind)).then(|| fields.into())
}

impl Model for Replies {
    fn receive(&mut self, at: &Moment, message: &Message) {
        let is_judged = self.includes_peers || !at.names.contains(&message.src);
        if let Some(msg_id) = message.body["msg_id"].as_u64()
            && is_judged
        {
            let exchange = self.exchanges.entry((message.src.clone(), msg_id)).or_default();
            message.kind().clone_into(&mut exchange.kind);
            exchange.arrivals.push(at.event);
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let key = message.in_reply_to().map(|msg_id| (message.dest.clone(), msg_id));
        let Some(Exchange { kind, arrivals, replies }) =
            key.and_then(|key| self.exchanges.get_mut(&key))
        else {
            return Ok(());
        };
        let is_new = |outcome: &Value| replies.iter().all(|(_, earlier)| earlier != outcome);
        let Some(outcome) = outcome(message, kind).filter(is_new) else { return Ok(()) };

        // Each arrival of the request permits one distinct reply.
        let (event, first) = match replies.last() {
            Some(last) if replies.len() >= arrivals.len() => last,
            _ => {
                replies.push((at.event, outcome));
                return Ok(());
            }
        };

        let src = &message.dest;
        let first = format_body(first);
        let second = format_body(&outcome);
        let violation = violation!(
            at,
            ONE_REPLY,
            "You answered the same `{kind}` from {src} twice: with {first}, and then with {second}.",
            "Vous avez répondu deux fois au même `{kind}` de {src} : par {first}, puis par {second}."
        );
        Err(violation.citing(arrivals.last().copied()).citing([*event]))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Message, Model, Moment, Replies};
    use crate::{language::Language, rulebook::Setting};

    /// True if a node may send these replies to a `take` request that has arrived `arrivals` times.
    fn is_legal(src: &str, arrivals: usize, replies: &[Value]) -> bool {
        let at =
            Moment::new("n0", &["n0", "n1"].map(String::from), Setting::Run, Language::English);
        let mut judge = Replies::new(false);
        for _ in 0..arrivals {
            judge.receive(&at, &Message::new(src, "n0", json!({ "type": "take", "msg_id": 7 })));
        }
        replies.iter().cloned().zip(1..).all(|(mut body, msg_id)| {
            body["msg_id"] = json!(msg_id);
            body["in_reply_to"] = json!(7);
            judge.send(&at, &Message::new("n0", src, body)).is_ok()
        })
    }

    #[test]
    fn only_contradictory_replies_to_one_request_break_the_rule() {
        let ok = |task| json!({ "type": "take_ok", "task": task });
        let error = |code, text| json!({ "type": "error", "code": code, "text": text });
        assert!(!is_legal("c1", 1, &[error(22, ""), ok("a")]));
        assert!(!is_legal("c1", 1, &[ok("a"), error(11, "")]));
        assert!(!is_legal("c1", 1, &[ok("a"), ok("b")]));
        assert!(!is_legal("c1", 2, &[ok("a"), ok("b"), ok("c")]));

        assert!(is_legal("c1", 1, &[ok("a"), ok("a")]));
        assert!(is_legal("c1", 1, &[error(22, "old"), error(22, "stale")]));
        assert!(is_legal("c1", 1, &[error(0, ""), ok("a"), error(13, "")]));
        assert!(is_legal("c1", 2, &[ok("a"), ok("b")]));
        assert!(is_legal("n1", 1, &[ok("a"), ok("b")]));
    }
}
