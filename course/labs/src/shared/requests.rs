//! [`Requests`]: what a node has been asked and has not answered yet, for the models of the labs.

use std::sync::LazyLock;

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    explain::format_body,
    message::{Message, abbreviate},
    rulebook::{Moment, Rule, RuleViolation},
    scenes::ENDLESS,
    translate, violation,
    workloads::replies::integer,
};
use serde_json::{Map, Value};

use super::fields::{self, Expected, ExpectingField};

/// A reply that takes longer may arrive after the requester has stopped waiting, so the node need not act on it.
pub(crate) const PROMPT_NS: u64 = 10 * MILLISECOND_NS;
/// The slack that a node may add to a period stated on a lab's page, because it polls its timers or waits for a flush.
pub(crate) const SLACK_NS: u64 = 250 * MILLISECOND_NS;
/// The maximum number of recent open requests from other nodes. Models search them on each message, so there must be a
/// limit.
const BACKLOG_MAX: usize = 1_000;
/// Older requests do not count, because a long run with faults may leave any number of them.
const BACKLOG_NS: u64 = 10 * SECOND_NS;

/// A value as JSON, in which `5.0` is `5`.
pub(crate) fn text(value: &Value) -> String {
    integer(value).map_or_else(|| value.to_string(), |number| number.to_string())
}

/// The items of a list. Go writes `null` for a nil slice, so that is an empty list.
pub(crate) fn as_list(value: &Value) -> Option<&[Value]> {
    if value.is_null() { Some(&[]) } else { value.as_array().map(Vec::as_slice) }
}

/// The fields of an object. Go writes `null` for a nil map, so that is an empty object.
pub(crate) fn as_map(value: &Value) -> Option<&Map<String, Value>> {
    static EMPTY: LazyLock<Map<String, Value>> = LazyLock::new(Map::new);
    if value.is_null() { Some(&EMPTY) } else { value.as_object() }
}

/// A name from a message for a sentence: a plain word as it is, and anything else as JSON.
pub(crate) fn show_name(name: &Value) -> String {
    let is_plain = |word: &&str| {
        (1..=20).contains(&word.len()) && word.bytes().all(|byte| byte.is_ascii_alphanumeric())
    };
    name.as_str().filter(is_plain).map_or_else(|| abbreviate(name, 60), str::to_owned)
}

/// True if this message is from a client. Invariants of a service ignore what its nodes tell each other.
pub(crate) fn is_from_client(message: &Message) -> bool {
    message.src.starts_with('c')
}

/// The code, if this body is an error.
pub(crate) fn error_code(body: &Value) -> Option<i64> {
    match node_tester::message::code::of(body) {
        None if body["type"] == "error" => integer(&body["code"]),
        code => code,
    }
}

/// True if `reply` answers the request that `src` has sent with this body.
pub(crate) fn answers(reply: &Message, src: &str, body: &Value) -> bool {
    reply.dest == src && is_reply(reply) && reply.body["in_reply_to"] == body["msg_id"]
}

fn is_reply(message: &Message) -> bool {
    message.body.get("in_reply_to").is_some() || message.kind().ends_with("_ok")
}

/// A request that the node has received.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// The event in which the request arrived, so ids increase with each request.
    pub(crate) id: usize,
    /// The node at which it has arrived.
    pub(crate) node: String,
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

    /// True if `ns` is set, and the request arrived after that time.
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
        let src = &self.src;
        let request = format_body(&self.body);
        let reply = format_body(reply);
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
        )
        .expecting("type", format!("\"{kind}_ok\""), abbreviate(&reply["type"], 60)))
    }

    /// A field of a successful reply, which may hold any value.
    pub(crate) fn any_field<'a>(
        &self,
        at: &Moment,
        reply: &'a Value,
        name: &str,
        rule: Rule,
    ) -> Result<&'a Value, RuleViolation> {
        self.field(at, reply, name, fields::ANY.0, rule, Some)
    }

    /// A field of a successful reply, which `parse` must accept.
    pub(crate) fn field<'a, T>(
        &self,
        at: &Moment,
        reply: &'a Value,
        name: &str,
        expected: Expected,
        rule: Rule,
        parse: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<T, RuleViolation> {
        self.expect_ok(at, reply, rule)?;
        reply.get(name).and_then(parse).ok_or_else(|| {
            let description = at.language.choose(expected);
            let violation = match reply.get(name) {
                None => violation!(
                    at,
                    rule,
                    "The reply's field `{name}` is missing.",
                    "Le champ `{name}` de la réponse manque."
                ),
                Some(_) => violation!(
                    at,
                    rule,
                    "The reply's field `{name}` must be {description}.",
                    "Le champ `{name}` de la réponse doit être {description}."
                ),
            };
            violation.expecting_field(at.language, reply, name, expected)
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
        let src = message.src.clone();
        let body = message.body.clone();
        self.open.push(Request {
            id: at.event,
            node: at.name.clone(),
            src,
            body,
            arrived_ns: at.now_ns,
        });
        &self.open[self.open.len() - 1]
    }

    /// Removes the request that this message answers, if there is one.
    pub(crate) fn close(&mut self, reply: &Message) -> Option<Request> {
        if !is_reply(reply) {
            return None;
        }
        let index =
            self.open.iter().position(|request| answers(reply, &request.src, &request.body))?;
        Some(self.open.remove(index))
    }

    pub(crate) fn of_kind(&self, kind: &'static str) -> impl Iterator<Item = &Request> {
        self.open.iter().filter(move |request| request.kind() == kind)
    }

    fn check_backlog(&self, at: &Moment) -> Result<(), RuleViolation> {
        let recent =
            self.open.partition_point(|request| request.arrived_ns + BACKLOG_NS < at.now_ns);
        let recent = &self.open[recent..];
        let is_of_peer = |request: &&Request| {
            !request.src.starts_with('c') && request.body["msg_id"].is_number()
        };
        if recent.len() <= BACKLOG_MAX {
            return Ok(());
        }
        let Some(last) = recent.iter().filter(is_of_peer).nth(BACKLOG_MAX) else { return Ok(()) };
        let src = &last.src;
        let request = format_body(&last.body);
        Err(violation!(
            at,
            ENDLESS,
            "More than {BACKLOG_MAX} requests from other nodes were waiting for your reply. One of them was \
             {request}, from {src}. Do the nodes pass requests on in a circle?",
            "Plus de {BACKLOG_MAX} requêtes de nœuds attendaient votre réponse. L'une était {request}, de {src}. Les \
             nœuds se transmettent-ils des requêtes en boucle ?"
        )
        .citing([last.id]))
    }

    /// Checks that open requests do not pile up and, in a scene, that no request for which `is_due` holds has waited
    /// for more than a second.
    pub(crate) fn check_delays(
        &self,
        at: &Moment,
        rule: Rule,
        is_due: impl Fn(&Request) -> bool,
    ) -> Result<(), RuleViolation> {
        self.check_backlog(at)?;
        let is_old =
            |request: &&Request| at.is_scene() && at.now_ns > request.arrived_ns + SECOND_NS;
        let Some(late) = self.open.iter().take_while(is_old).find(|request| is_due(request)) else {
            return Ok(());
        };
        let src = &late.src;
        let request = format_body(&late.body);
        let msg_id = &late.body["msg_id"];
        Err(violation!(
            at,
            rule,
            "{src} had sent {request} with the `msg_id` {msg_id}, and got no reply within a second.",
            "{src} avait envoyé {request} avec le `msg_id` {msg_id}, et n'a reçu aucune réponse en une seconde."
        )
        .citing([late.id])
        .caused_earlier())
    }
}

/// Adds evidence from the disk to a violation, if the power has failed since the broken promise. A missing flush is
/// suggested only if a record from the time of that promise was erased.
pub(crate) fn explain_loss(
    at: &Moment,
    promised_ns: u64,
    mut violation: RuleViolation,
) -> RuleViolation {
    let Some(cut) = at.power_cut_since(promised_ns) else {
        return violation;
    };
    let was_unflushed = cut.erased_since_ns.is_some_and(|ns| ns <= promised_ns);
    violation.sentence += at.language.choose(if was_unflushed {
        [
            " The power cut erased records that were not flushed when you confirmed this change. Did your \
             confirmation wait for the flush? If the change did reach your disk, check your recovery.",
            " La coupure a effacé des enregistrements qui attendaient encore un flush quand vous avez confirmé cette \
             modification. Votre confirmation a-t-elle attendu le flush ? Si la modification figure bien sur le \
             disque, vérifiez votre reprise.",
        ]
    } else if at.power_cuts.last().is_some_and(|last| last.deleted > 0) {
        [
            " The power cut erased no record from that time, but you had deleted records yourself. Did the remaining \
             records hold this change, were they flushed before you deleted the others, and do you load them \
             correctly?",
            " La coupure n'a effacé aucun enregistrement de ce moment-là, mais vous en aviez supprimé vous-même. \
             Ceux qui restaient contenaient-ils cette modification, leur flush a-t-il précédé la suppression, et les \
             rechargez-vous ?",
        ]
    } else {
        [
            " The power cut erased no record from that time. If you lost this change in the restart, it was not on \
             your disk, or was not loaded correctly.",
            " La coupure n'a effacé aucun enregistrement de ce moment-là. Si vous avez perdu cette modification au \
             redémarrage, elle n'était pas sur le disque, ou a été mal rechargée.",
        ]
    });
    violation
}
