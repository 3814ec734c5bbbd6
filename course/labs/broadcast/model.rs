//! The rules of the lab `broadcast`: which values a node owes each neighbour, and when it must be silent.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    explain::format_body,
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
    translate, violation,
    workloads::replies::items,
};
use serde_json::Value;

use super::{CONFIRM, GOSSIP_ENDS, INVENTED_VALUE, LOST_VALUE};
use crate::shared::{
    chat::{
        close_request,
        cluster::{FORMAT, SERVE},
        list_in,
    },
    fields::{self, ExpectingField},
    requests::{PROMPT_NS, Request, Requests, SLACK_NS, text},
};

const RETRY_NS_MAX: u64 = 5 * SECOND_NS + SLACK_NS;
/// How long after the last confirmation of a value a retry may still be in flight.
const STOP_NS_MAX: u64 = 2 * SECOND_NS;

/// A value that the node has received.
#[derive(Default)]
struct Known {
    /// The events of the value's first and last arrival.
    arrivals: [usize; 2],
    arrived_ns: u64,
    /// The event in which the node first confirmed it to a sender.
    confirmation: Option<usize>,
    /// For each peer that has not promptly confirmed the value, the last attempt to send it.
    attempts: BTreeMap<String, Attempt>,
    /// The peers that have confirmed the value, each with the event of its confirmation, and the time of the last
    /// confirmation.
    holders: BTreeMap<String, usize>,
    settled_ns: u64,
}

struct Attempt {
    event: usize,
    sent_ns: u64,
    msg_id: Value,
}

#[derive(Default)]
pub(super) struct Node {
    requests: Requests,
    neighbours: Vec<String>,
    /// Keyed by the value as JSON.
    values: BTreeMap<String, Known>,
    /// For each value and each neighbour that must still get it, the time since which the next attempt has been due.
    owed: BTreeMap<(String, String), u64>,
    /// Nothing in `owed` is overdue before this time.
    next_check_ns: u64,
    /// The peers' `gossip`s, each with the values that are not confirmed.
    unconfirmed: Vec<(Request, BTreeSet<String>)>,
    /// The violation for a deadline that had already passed when the turn began. Messages sent in that turn are too
    /// late to meet it.
    overdue: Option<RuleViolation>,
    /// This lab does not ask a node to survive a crash.
    has_crashed: bool,
}

fn values_of(body: &Value) -> BTreeSet<String> {
    items(&body["messages"]).iter().map(text).collect()
}

impl Node {
    fn learn(&mut self, at: &Moment, value: String, sender: &str) {
        let known = self.values.entry(value.clone()).or_insert_with(|| {
            let owed =
                self.neighbours.iter().map(|name| ((value.clone(), name.clone()), at.now_ns));
            self.owed.extend(owed);
            Known { arrivals: [at.event; 2], arrived_ns: at.now_ns, ..Known::default() }
        });
        known.arrivals[1] = at.event;
        self.owed.remove(&(value, sender.to_owned()));
    }

    /// Records the node's first confirmation of a value. The value may have waited in the node's queue until now, so
    /// the deadline for the first attempt to pass it on restarts.
    fn confirm(&mut self, at: &Moment, value: &str) {
        let Some(known) = self.values.get_mut(value).filter(|known| known.confirmation.is_none())
        else {
            return;
        };
        known.confirmation = Some(at.event);
        for peer in self.neighbours.iter().filter(|peer| !known.attempts.contains_key(*peer)) {
            self.owed.entry((value.to_owned(), peer.clone())).and_modify(|ns| *ns = at.now_ns);
        }
    }

    /// The values in a message that the node sent. The node must have received each of them before.
    fn known_values(&self, at: &Moment, body: &Value) -> Result<BTreeSet<String>, RuleViolation> {
        let kind = body["type"].as_str().unwrap_or_default();
        let values = values_of(body);
        let Some(value) = values.iter().find(|value| !self.values.contains_key(*value)) else {
            return Ok(values);
        };
        Err(violation!(
            at,
            INVENTED_VALUE,
            "Your `{kind}` contained the value {value:.60}, which you had never received.",
            "Votre `{kind}` contenait la valeur {value:.60}, que vous n'aviez jamais reçue."
        ))
    }

    fn judge_gossip(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let Message { dest, body, .. } = message;
        let values = self.known_values(at, body)?;
        if !at.is_scene() {
            return Ok(());
        }
        // A `gossip` without values may leave out the list.
        let has_list = |list: &Value| list.is_array() || list.is_null();
        if !body.get("messages").map_or_else(|| format_body(body) == "gossip", has_list) {
            let sent = format_body(body);
            return Err(violation!(
                at,
                FORMAT,
                "You sent {sent} to {dest}, but a `gossip` needs a list in the field `messages`.",
                "Vous avez envoyé {sent} à {dest}, mais un `gossip` doit avoir une liste dans le champ `messages`."
            )
            .expecting_field(at.language, body, "messages", fields::LIST.0));
        }
        let is_alone = values.len() == 1;
        for value in values {
            self.owed.entry((value.clone(), dest.clone())).and_modify(|ns| *ns = at.now_ns);
            let owes = |peer: &String| self.owed.contains_key(&(value.clone(), peer.clone()));
            let is_owed = self.neighbours.iter().any(owes);
            let known = self.values.entry(value.clone()).or_default();
            let Some(&confirmation) = known.holders.get(dest) else {
                let event = at.event;
                let sent_ns = at.now_ns;
                let msg_id = body["msg_id"].clone();
                known.attempts.insert(dest.clone(), Attempt { event, sent_ns, msg_id });
                continue;
            };
            if is_owed || !known.attempts.is_empty() || at.now_ns <= known.settled_ns + STOP_NS_MAX
            {
                continue;
            }
            let sent = format_body(body);
            let mut violation = violation!(
                at,
                GOSSIP_ENDS,
                "You sent {sent} to {dest}, which had acknowledged {value} more than two seconds earlier.",
                "Vous avez envoyé {sent} à {dest}, qui avait confirmé {value} plus de deux secondes auparavant."
            );
            // If the value was sent with other values, the cause may instead be a list that includes too many values.
            if is_alone && known.arrivals[1] > confirmation {
                violation.sentence += &translate!(
                    at.language,
                    " {value} had reached you again since then, but was not new to you.",
                    " Vous aviez de nouveau reçu {value} entre-temps, mais vous connaissiez déjà cette valeur."
                );
            }
            return Err(violation.citing(known.arrivals).citing([confirmation]));
        }
        Ok(())
    }

    fn receive_confirmation(&mut self, at: &Moment, message: &Message) {
        let peer = &message.src;
        for value in values_of(&message.body) {
            let Some(known) = self.values.get_mut(&value) else { continue };
            let is_prompt = |attempt: &Attempt| {
                at.now_ns <= attempt.sent_ns + PROMPT_NS
                    && message.body["in_reply_to"] == attempt.msg_id
            };
            if known.attempts.get(peer).is_some_and(is_prompt) {
                known.attempts.remove(peer);
                known.holders.insert(peer.clone(), at.event);
                known.settled_ns = at.now_ns;
            }
            self.owed.remove(&(value, peer.clone()));
        }
    }

    fn judge_reply(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        request.expect_ok(at, reply, FORMAT)?;
        if request.kind() == "broadcast" {
            self.confirm(at, &request.text("message"));
        }
        if request.kind() != "read" {
            return Ok(());
        }
        list_in(at, request, reply, "messages")?;
        let values = self.known_values(at, reply)?;
        let is_lost = |(value, known): &(&String, &Known)| {
            known.confirmation.is_some_and(|event| event < request.id) && !values.contains(*value)
        };
        let Some((value, known)) = self.values.iter().find(is_lost) else { return Ok(()) };
        let violation = violation!(
            at,
            LOST_VALUE,
            "Your reply is missing {value}, which you had received and confirmed.",
            "Il y manque {value}, que vous aviez reçu et confirmé."
        );
        Err(violation.citing([known.arrivals[0]]).citing(known.confirmation))
    }

    fn check_deadlines(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        if !at.is_scene() || self.has_crashed {
            return Ok(());
        }
        if let Some((Request { id, src, arrived_ns, .. }, values)) = self.unconfirmed.first()
            && let Some(value) = values.first()
            && at.now_ns > arrived_ns + SECOND_NS
        {
            let violation = violation!(
                at,
                CONFIRM,
                "You did not send {src} a `gossip_ok` with {value} in `messages` within a second, so {src} would \
                 repeat the value forever.",
                "En une seconde, vous n'avez envoyé à {src} aucun `gossip_ok` avec {value} dans `messages` : {src} \
                 répéterait la valeur sans fin."
            );
            return Err(violation.citing([self.values[value].arrivals[0], *id]));
        }
        self.requests.check_delays(at, SERVE, |_| true)?;
        if at.now_ns <= self.next_check_ns {
            return Ok(());
        }
        let oldest = self.owed.iter().min_by_key(|(_, since_ns)| **since_ns);
        self.next_check_ns = oldest.map_or(at.now_ns, |(_, since_ns)| *since_ns) + RETRY_NS_MAX;
        if at.now_ns <= self.next_check_ns {
            return Ok(());
        }
        let Some(((value, peer), _)) = oldest else {
            return Ok(());
        };
        let known = &self.values[value];
        let Some(attempt) = known.attempts.get(peer) else {
            let violation = violation!(
                at,
                LOST_VALUE,
                "For more than five seconds, you sent {peer} no `gossip` with {value}, although {peer} had never \
                 acknowledged this value.",
                "Pendant plus de cinq secondes, vous n'avez envoyé à {peer} aucun `gossip` avec {value}, qu'il n'avait \
                 jamais confirmé."
            );
            return Err(violation.citing([known.arrivals[0]]));
        };
        let ms = (attempt.sent_ns - known.arrived_ns) / MILLISECOND_NS;
        let violation = violation!(
            at,
            LOST_VALUE,
            "Your last attempt to send {value} to {peer} came {ms} ms after you received the value, and was not \
             acknowledged. You then did not retry for more than five seconds.",
            "Vous avez envoyé {value} à {peer} pour la dernière fois {ms} ms après l'avoir reçu, sans obtenir de \
             confirmation. Ensuite, vous n'avez pas réessayé pendant plus de cinq secondes."
        );
        Err(violation.citing([known.arrivals[0], attempt.event]))
    }
}

impl Model for Node {
    fn begin_turn(&mut self, at: &Moment) {
        self.overdue = self.check_deadlines(at).err().map(RuleViolation::caused_earlier);
    }

    fn receive(&mut self, at: &Moment, message: &Message) {
        let Message { src, body, .. } = message;
        match message.kind() {
            "gossip" => {
                values_of(body).into_iter().for_each(|value| self.learn(at, value, src));
                let id = at.event;
                let src = src.clone();
                let arrived_ns = at.now_ns;
                let request =
                    Request { node: at.name.clone(), id, src, body: Value::Null, arrived_ns };
                let values = Some(values_of(body)).filter(|values| !values.is_empty());
                self.unconfirmed.extend(values.map(|values| (request, values)));
                return;
            }
            "gossip_ok" => return self.receive_confirmation(at, message),
            "broadcast" => self.learn(at, text(&body["message"]), src),
            "topology" => {
                let names = items(&body["topology"][&at.name]).iter().filter_map(Value::as_str);
                self.neighbours = names.map(str::to_owned).collect();
            }
            "read" => {}
            _ => return,
        }
        self.requests.receive(at, message);
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let body = &message.body;
        match message.kind() {
            _ if self.has_crashed => Ok(()),
            "gossip" => self.judge_gossip(at, message),
            "gossip_ok" => {
                let values = self.known_values(at, body)?;
                values.iter().for_each(|value| self.confirm(at, value));
                self.unconfirmed.retain_mut(|(request, waiting)| {
                    waiting.retain(|value| request.src != message.dest || !values.contains(value));
                    !waiting.is_empty()
                });
                Ok(())
            }
            _ => {
                let Some(request) = close_request(&mut self.requests, at, message)? else {
                    return Ok(());
                };
                self.judge_reply(at, &request, body)
                    .map_err(|violation| request.blame(at, body, violation))
            }
        }
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.overdue.take().map_or_else(|| self.check_deadlines(at), Err)
    }

    fn restart(&mut self, _at: &Moment) {
        self.has_crashed = true;
    }
}
