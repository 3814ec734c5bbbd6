//! The rules of the lab `broadcast`: which values a node owes each neighbour, and when it must be silent.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tester::{
    MILLISECOND_NS, SECOND_NS,
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
    rules, violation,
    workloads::replies::items,
};

use super::scenes::{CONFIRM, GOSSIP_ENDS, LOST_VALUE};
use crate::shared::{
    chat::cluster::{FORMAT, SERVE},
    requests::{PROMPT_NS, Request, Requests, SLACK_NS, text},
};

rules! {
    INVENTED_VALUE = "invented-value":
        "A node reports and passes on only values that it has received.",
        "Un nœud n'annonce et ne transmet que des valeurs qu'il a reçues.";
}

const RETRY_NS_MAX: u64 = 5 * SECOND_NS + SLACK_NS;
/// So long after the last confirmation of a value, a retry may still be under way.
const STOP_NS_MAX: u64 = 2 * SECOND_NS;

/// A value that the node has received.
#[derive(Default)]
struct Known {
    /// When the node first confirmed it to a sender.
    confirmed_ns: Option<u64>,
    /// The peers that it was sent to without a prompt confirmation, with the time and `msg_id` of the last attempt.
    attempts: BTreeMap<String, (u64, Value)>,
    /// The peers that have confirmed it promptly, and when the last of them did.
    holders: BTreeSet<String>,
    settled_ns: u64,
}

#[derive(Default)]
pub(super) struct Node {
    requests: Requests,
    neighbours: Vec<String>,
    /// By the value as JSON.
    values: BTreeMap<String, Known>,
    /// The values that neighbours must get, and since when they have waited for the next attempt.
    owed: BTreeMap<(String, String), u64>,
    /// Nothing in `owed` is overdue before this time.
    next_check_ns: u64,
    /// The peers' `gossip`s that are not confirmed: the sender, the values, and the time of arrival.
    unconfirmed: Vec<(String, BTreeSet<String>, u64)>,
    /// This lab does not ask a node to survive a crash.
    has_crashed: bool,
}

fn values_of(body: &Value) -> BTreeSet<String> {
    items(&body["messages"]).iter().map(text).collect()
}

impl Node {
    fn learn(&mut self, at: &Moment, value: String, sender: &str) {
        self.values.entry(value.clone()).or_insert_with(|| {
            let owed =
                self.neighbours.iter().map(|name| ((value.clone(), name.clone()), at.now_ns));
            self.owed.extend(owed);
            Known::default()
        });
        self.owed.remove(&(value, sender.to_owned()));
    }

    fn confirm<'a>(&mut self, at: &Moment, values: impl IntoIterator<Item = &'a String>) {
        for value in values {
            if let Some(known) = self.values.get_mut(value) {
                known.confirmed_ns.get_or_insert(at.now_ns);
            }
        }
    }

    fn expect_known(
        &self,
        at: &Moment,
        kind: &str,
        values: &BTreeSet<String>,
    ) -> Result<(), RuleViolation> {
        let Some(value) = values.iter().find(|it| !self.values.contains_key(*it)) else {
            return Ok(());
        };
        let value: String = value.chars().take(60).collect();
        Err(violation!(
            at,
            INVENTED_VALUE,
            "Your `{kind}` had the value {value}, which you had never received.",
            "Votre `{kind}` contenait la valeur {value}, que vous n'aviez jamais reçue."
        ))
    }

    fn judge_gossip(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let (dest, values) = (&message.dest, values_of(&message.body));
        self.expect_known(at, "gossip", &values)?;
        for value in values.into_iter().filter(|_| at.is_scene()) {
            if let Some(since_ns) = self.owed.get_mut(&(value.clone(), dest.clone())) {
                *since_ns = at.now_ns;
            }
            let is_owed = self
                .neighbours
                .iter()
                .any(|it| self.owed.contains_key(&(value.clone(), it.clone())));
            let known = self.values.entry(value.clone()).or_default();
            if !known.holders.contains(dest) {
                known.attempts.insert(dest.clone(), (at.now_ns, message.body["msg_id"].clone()));
            } else if !is_owed
                && known.attempts.is_empty()
                && at.now_ns > known.settled_ns + STOP_NS_MAX
            {
                return Err(violation!(
                    at,
                    GOSSIP_ENDS,
                    "You sent {value} to {dest} again, although all your neighbours had long had it.",
                    "Vous avez renvoyé {value} à {dest}, alors que tous vos voisins l'avaient depuis longtemps."
                ));
            }
        }
        Ok(())
    }

    fn receive_confirmation(&mut self, at: &Moment, message: &Message) {
        let peer = &message.src;
        for value in values_of(&message.body) {
            let Some(known) = self.values.get_mut(&value) else { continue };
            let is_prompt = |(sent_ns, msg_id): &(u64, Value)| {
                at.now_ns <= sent_ns + PROMPT_NS && message.body["in_reply_to"] == *msg_id
            };
            if known.attempts.get(peer).is_some_and(is_prompt) {
                known.attempts.remove(peer);
                known.holders.insert(peer.clone());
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
            self.confirm(at, [&request.text("message")]);
        }
        if request.kind() != "read" {
            return Ok(());
        }
        let values = values_of(reply);
        self.expect_known(at, "read_ok", &values)?;
        let is_lost = |(value, known): &(&String, &Known)| {
            request.follows(known.confirmed_ns) && !values.contains(*value)
        };
        let Some((value, _)) = self.values.iter().find(is_lost) else { return Ok(()) };
        Err(violation!(
            at,
            LOST_VALUE,
            "That lacks {value}, which you had received and confirmed.",
            "Il y manque {value}, que vous aviez reçu et confirmé."
        ))
    }

    fn check_retries(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        if at.now_ns <= self.next_check_ns {
            return Ok(());
        }
        let oldest = self.owed.iter().min_by_key(|(_, since_ns)| **since_ns);
        self.next_check_ns = oldest.map_or(at.now_ns, |(_, since_ns)| *since_ns) + RETRY_NS_MAX;
        let Some(((value, peer), since_ns)) = oldest.filter(|_| at.now_ns > self.next_check_ns)
        else {
            return Ok(());
        };
        let ms = (at.now_ns - since_ns) / MILLISECOND_NS;
        Err(violation!(
            at,
            LOST_VALUE,
            "For {ms} ms, you sent {peer} no `gossip` with {value}, which it had never confirmed.",
            "Pendant {ms} ms, vous n'avez envoyé à {peer} aucun `gossip` avec {value}, qu'il n'avait jamais confirmé."
        ))
    }
}

impl Model for Node {
    fn receive(&mut self, at: &Moment, message: &Message) {
        let Message { src, body, .. } = message;
        match message.kind() {
            "gossip" => {
                values_of(body).into_iter().for_each(|value| self.learn(at, value, src));
                let values = Some(values_of(body)).filter(|values| !values.is_empty());
                self.unconfirmed.extend(values.map(|values| (src.clone(), values, at.now_ns)));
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
        self.end_turn(at)?;
        let body = &message.body;
        match message.kind() {
            _ if self.has_crashed => Ok(()),
            "gossip" => self.judge_gossip(at, message),
            "gossip_ok" => {
                let values = values_of(body);
                self.expect_known(at, "gossip_ok", &values)?;
                self.confirm(at, &values);
                self.unconfirmed.retain_mut(|(src, waiting, _)| {
                    waiting.retain(|value| *src != message.dest || !values.contains(value));
                    !waiting.is_empty()
                });
                Ok(())
            }
            _ => {
                let Some(request) = self.requests.close(message) else { return Ok(()) };
                self.judge_reply(at, &request, body)
                    .map_err(|violation| request.blame(at, body, violation))
            }
        }
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        if !at.is_scene() || self.has_crashed {
            return Ok(());
        }
        let late = self.unconfirmed.first().filter(|(.., ns)| at.now_ns > ns + SECOND_NS);
        if let Some((src, Some(value))) = late.map(|(src, values, _)| (src, values.first())) {
            return Err(violation!(
                at,
                CONFIRM,
                "{src} had sent you {value}, and got no `gossip_ok` with that value within a second.",
                "{src} vous avait envoyé {value}, et n'a reçu aucun `gossip_ok` avec cette valeur en une seconde."
            ));
        }
        self.requests.check_delays(at, SERVE, |_| true)?;
        self.check_retries(at)
    }

    fn restart(&mut self, _at: &Moment, _lost_records: usize) {
        self.has_crashed = true;
    }
}
