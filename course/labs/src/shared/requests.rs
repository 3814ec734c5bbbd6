//! [`Requests`]: what a node has been asked and has not answered yet, for the models of the labs.

use serde_json::Value;
use tester::{
    MILLISECOND_NS, SECOND_NS,
    explain::format_body,
    message::Message,
    rulebook::{Moment, Rule, RuleViolation},
    translate, violation,
    workloads::replies::integer,
};

/// A reply that takes longer may find that its sender has stopped waiting, so it obliges the node to nothing.
pub(crate) const PROMPT_NS: u64 = 10 * MILLISECOND_NS;
/// What a node may add to a period that a page states, because it polls its timers or waits for a flush.
pub(crate) const SLACK_NS: u64 = 250 * MILLISECOND_NS;

/// A value as JSON, in which `5.0` is `5`.
pub(crate) fn text(value: &Value) -> String {
    integer(value).map_or_else(|| value.to_string(), |number| number.to_string())
}

/// The code, if this body is an error.
pub(crate) fn error_code(body: &Value) -> Option<i64> {
    integer(&body["code"]).filter(|_| body["type"] == "error")
}

/// True if `reply` answers the request that `src` has sent with this body.
pub(crate) fn answers(reply: &Message, src: &str, body: &Value) -> bool {
    let is_reply = reply.body.get("in_reply_to").is_some() || reply.kind().ends_with("_ok");
    is_reply && reply.dest == src && reply.body["in_reply_to"] == body["msg_id"]
}

/// A request that the node has received.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// The event in which it has arrived. It grows with each request.
    pub(crate) id: usize,
    pub(crate) src: String,
    pub(crate) body: Value,
    pub(crate) arrived_ns: u64,
}

impl Request {
    pub(crate) fn kind(&self) -> &str {
        self.body["type"].as_str().unwrap_or_default()
    }

    /// A field as JSON.
    pub(crate) fn text(&self, field: &str) -> String {
        text(&self.body[field])
    }

    /// True if something happened at this time, and so before the request arrived.
    pub(crate) fn follows(&self, ns: Option<u64>) -> bool {
        ns.is_some_and(|ns| ns < self.arrived_ns)
    }

    /// Puts the request and its reply in front of the reason why that reply is wrong.
    pub(crate) fn blame(
        &self,
        at: &Moment,
        reply: &Value,
        violation: RuleViolation,
    ) -> RuleViolation {
        let (src, request, reply) = (&self.src, format_body(&self.body), format_body(reply));
        let sentence = &violation.sentence;
        let sentence = translate!(
            at.language,
            "{src} had sent {request}, and you answered {reply}. {sentence}",
            "{src} avait envoyé {request}, et vous avez répondu {reply}. {sentence}"
        );
        RuleViolation { sentence, ..violation }.citing([self.id])
    }

    /// Demands that the reply reports a success.
    pub(crate) fn expect_ok(
        &self,
        at: &Moment,
        reply: &Value,
        rule: Rule,
    ) -> Result<(), RuleViolation> {
        let kind = self.kind();
        if reply["type"].as_str().and_then(|found| found.strip_suffix("_ok")) == Some(kind) {
            return Ok(());
        }
        Err(violation!(
            at,
            rule,
            "The reply must have the type \"{kind}_ok\".",
            "La réponse doit être de type \"{kind}_ok\"."
        ))
    }

    /// A field of a successful reply, which `parse` must accept.
    pub(crate) fn field<'a, T>(
        &self,
        at: &Moment,
        (reply, name): (&'a Value, &str),
        rule: Rule,
        parse: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<T, RuleViolation> {
        self.expect_ok(at, reply, rule)?;
        reply.get(name).and_then(parse).ok_or_else(|| {
            violation!(
                at,
                rule,
                "Its field `{name}` is missing, or is not what the lab's page describes.",
                "Son champ `{name}` manque, ou n'est pas ce que décrit la page du TP."
            )
        })
    }
}

/// The requests that await their replies.
#[derive(Default)]
pub(crate) struct Requests {
    /// The oldest is first.
    pub(crate) open: Vec<Request>,
}

impl Requests {
    pub(crate) fn receive(&mut self, at: &Moment, message: &Message) -> &Request {
        let (src, body) = (message.src.clone(), message.body.clone());
        self.open.push(Request { id: at.event, src, body, arrived_ns: at.now_ns });
        &self.open[self.open.len() - 1]
    }

    /// Removes the request that this message answers, if there is one.
    pub(crate) fn close(&mut self, reply: &Message) -> Option<Request> {
        let index = self.open.iter().position(|it| answers(reply, &it.src, &it.body))?;
        Some(self.open.remove(index))
    }

    pub(crate) fn of_kind(&self, kind: &'static str) -> impl Iterator<Item = &Request> {
        self.open.iter().filter(move |request| request.kind() == kind)
    }

    /// In a scene, demands that no request for which `is_due` holds has waited for more than a second.
    pub(crate) fn check_delays(
        &self,
        at: &Moment,
        rule: Rule,
        is_due: impl Fn(&Request) -> bool,
    ) -> Result<(), RuleViolation> {
        let is_old =
            |request: &&Request| at.is_scene() && at.now_ns > request.arrived_ns + SECOND_NS;
        let Some(late) = self.open.iter().take_while(is_old).find(|it| is_due(it)) else {
            return Ok(());
        };
        let (src, request, msg_id) = (&late.src, format_body(&late.body), &late.body["msg_id"]);
        Err(violation!(
            at,
            rule,
            "{src} had sent {request} with the `msg_id` {msg_id}, and got no reply within a second.",
            "{src} avait envoyé {request} avec le `msg_id` {msg_id}, et n'a reçu aucune réponse en une seconde."
        ).citing([late.id]))
    }
}

/// The last power cut of a node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Restart {
    /// When the node started again.
    pub(crate) ns: Option<u64>,
    lost_records: usize,
}

impl Restart {
    pub(crate) const fn new(at: &Moment, lost_records: usize) -> Self {
        Self { ns: Some(at.now_ns), lost_records }
    }

    /// True if the power has failed since this time.
    pub(crate) fn follows(self, earlier_ns: u64) -> bool {
        self.ns.is_some_and(|ns| ns >= earlier_ns)
    }

    /// Adds the probable cause to a violation, if the power has failed since the promise that it breaks.
    pub(crate) fn explain(
        self,
        at: &Moment,
        promised_ns: u64,
        mut violation: RuleViolation,
    ) -> RuleViolation {
        if self.follows(promised_ns) {
            violation.sentence += at.language.choose(if self.lost_records == 0 {
                [
                    " The last power cut erased no record, so this was not on your disk, or was not loaded correctly.",
                    " La dernière coupure n'a rien effacé : cela n'était donc pas sur le disque, ou a été mal \
                     rechargé.",
                ]
            } else {
                [
                    " The last power cut erased records that were not flushed. Had your message waited for the flush?",
                    " La dernière coupure a effacé ce qui attendait un flush. Votre message l'avait-il attendu ?",
                ]
            });
        }
        violation
    }
}
