//! The rules of the lab `quorums`: what a replica may report, and what a coordinator must have heard before it answers.
//!
//! A coordinator may use its own replica without a message, so the model always counts that one. If a majority needs
//! it, the reply to the client is also a promise of that replica.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tester::{
    explain::format_body,
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
    workloads::replies::integer,
};

use super::{
    replicas::Item,
    scenes::{
        DURABLE_SET, HIGHER_VERSION, KEEP_NEWEST, READ_QUORUM, REPLICA_ANSWERS, SAME_VERSION,
        UNIQUE_VERSION, UNKNOWN_OUTCOME, WRITE_BACK, WRITE_QUORUM,
    },
};
use crate::shared::{
    requests::{Request, Requests, Restart, error_code, text},
    store::cluster::FORMAT,
};

/// What orders versions. The default is that of a key that was never written.
type Rank = (i128, String);

fn item_of(body: &Value) -> Option<(Rank, Item)> {
    let item = Item { version: body["version"].clone(), value: body["value"].clone() };
    let rank = item.rank().map(|(number, text)| (number, text.to_owned()))?;
    Some((rank, item))
}

/// A `get` or `set` that the node has sent to a peer.
struct Call {
    key: String,
    /// The version of a `set`.
    rank: Rank,
    sent_ns: u64,
}

/// A peer's `get_ok`.
struct Report {
    peer: String,
    rank: Rank,
    asked_ns: u64,
    received_ns: u64,
}

#[derive(Default)]
struct Key {
    /// Every version that the node has sent or received.
    items: BTreeMap<Rank, Item>,
    /// The highest version that its replica must have after a power cut.
    promised: Rank,
    promised_ns: u64,
    /// True if a reply to a client has promised that version, and no `set_ok`.
    is_promised_to_client: bool,
    /// The highest version that its replica must have until then.
    shown: Rank,
    /// The highest version that each peer has reported or acknowledged.
    stored: BTreeMap<String, Rank>,
    reports: Vec<Report>,
    /// The values of the writes that may still get a version, as JSON.
    unfinished: Vec<String>,
    /// The values to which the node has given a version, and those whose write it has refused.
    offered: BTreeSet<String>,
    refused: BTreeSet<String>,
}

impl Key {
    fn promise(&mut self, at: &Moment, rank: Rank, is_to_client: bool) {
        if rank > self.promised {
            self.shown = self.shown.clone().max(rank.clone());
            (self.promised, self.promised_ns) = (rank, at.now_ns);
            self.is_promised_to_client = is_to_client;
        }
    }

    fn describe(&self, rank: &Rank) -> String {
        self.items.get(rank).cloned().unwrap_or_default().to_string()
    }

    fn ranks_of(&self, value: &str) -> Vec<Rank> {
        let items = self.items.iter().filter(|(_, item)| text(&item.value) == value);
        items.map(|(rank, _)| rank.clone()).collect()
    }

    /// The number of peers that have this version or a higher one.
    fn count_holders(&self, rank: &Rank) -> usize {
        if *rank == Rank::default() {
            usize::MAX
        } else {
            self.stored.values().filter(|it| *it >= rank).count()
        }
    }

    /// The number of peers that were asked after a request had arrived, and have reported a version that fits.
    fn count_reports(&self, request: &Request, fits: impl Fn(&Rank) -> bool) -> usize {
        let recent =
            self.reports.iter().rev().take_while(|it| it.received_ns >= request.arrived_ns);
        let fitting = recent.filter(|it| it.asked_ns >= request.arrived_ns && fits(&it.rank));
        fitting.map(|it| &it.peer).collect::<BTreeSet<_>>().len()
    }

    /// Takes the version and the value of a message that the node sends.
    fn judge_item(&mut self, at: &Moment, body: &Value) -> Result<Rank, RuleViolation> {
        let Some((rank, item)) = item_of(body) else {
            return Err(violation!(
                at,
                FORMAT,
                "Its `version` must be a list of a number and a text.",
                "Sa `version` doit être une liste d'un nombre et d'un texte."
            ));
        };
        let value = text(&item.value);
        let is_written = self.unfinished.contains(&value);
        match self.items.get(&rank) {
            _ if rank == Rank::default() && item.value.is_null() => Ok(rank),
            Some(known) if text(&known.value) == value => Ok(rank),
            Some(known) => Err(violation!(
                at,
                if is_written { UNIQUE_VERSION } else { KEEP_NEWEST },
                "But that version belongs to another value: {known}.",
                "Or cette version appartient à une autre valeur : {known}."
            )),
            None if is_written => {
                self.offered.insert(value);
                self.items.insert(rank.clone(), item);
                Ok(rank)
            }
            None if self.refused.contains(&value) => Err(violation!(
                at,
                UNKNOWN_OUTCOME,
                "But you had refused the write of this value, with an error that promises that nothing is written.",
                "Or vous aviez refusé l'écriture de cette valeur, par une erreur qui promet que rien n'est écrit."
            )),
            None => Err(violation!(
                at,
                SAME_VERSION,
                "But you had not received this value with this version, and no client was writing it.",
                "Or vous n'aviez pas reçu cette valeur avec cette version, et aucun client ne l'écrivait."
            )),
        }
    }

    fn finish_write(&mut self, value: &str) {
        if let Some(index) = self.unfinished.iter().position(|other| other == value) {
            self.unfinished.remove(index);
        }
    }

    fn judge_error(
        &mut self,
        at: &Moment,
        request: &Request,
        error: i64,
    ) -> Result<(), RuleViolation> {
        let value = request.text("value");
        if request.kind() == "write" && code::is_definite(error) {
            if self.offered.contains(&value) {
                return Err(violation!(
                    at,
                    UNKNOWN_OUTCOME,
                    "That error promises that nothing was written, but you had already sent the value in a `set`.",
                    "Cette erreur promet que rien n'a été écrit, alors que la valeur était déjà partie dans un `set`."
                ));
            }
            self.finish_write(&value);
            self.refused.insert(value);
        }
        if matches!(error, code::TIMEOUT | code::TEMPORARILY_UNAVAILABLE) {
            return Ok(());
        }
        Err(violation!(
            at,
            FORMAT,
            "A request that fails gets error 0 or 11, or no reply.",
            "Une requête qui échoue reçoit l'erreur 0 ou 11, ou aucune réponse."
        ))
    }

    /// `own` is the version that the node's replica had promised when the request arrived.
    fn judge_client(
        &mut self,
        at: &Moment,
        request: &Request,
        own: &Rank,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let (is_write, majority) = (request.kind() == "write", at.names.len() / 2 + 1);
        let mut ranks = match error_code(reply) {
            Some(code::KEY_DOES_NOT_EXIST) if !is_write => vec![Rank::default()],
            Some(error) => return self.judge_error(at, request, error),
            None if is_write => {
                request.expect_ok(at, reply, FORMAT)?;
                self.finish_write(&request.text("value"));
                self.ranks_of(&request.text("value"))
            }
            None => self.ranks_of(&text(request.field(at, (reply, "value"), FORMAT, Some)?)),
        };
        let was_sent = !ranks.is_empty();
        ranks.retain(|rank| {
            let fits = |other: &Rank| if is_write { other < rank } else { other <= rank };
            self.count_reports(request, fits) + usize::from(fits(own)) >= majority
        });
        // A value can have several versions. The lowest has the most holders.
        let best = ranks.into_iter().min();
        let (holders, total) =
            (best.as_ref().map_or(0, |it| self.count_holders(it)), at.names.len());
        match best {
            None if is_write && was_sent => Err(violation!(
                at,
                HIGHER_VERSION,
                "But since this write had begun, no {majority} of the {total} nodes had reported a lower version.",
                "Or, depuis le début de cette écriture, il n'y a pas eu {majority} nœuds sur {total} pour annoncer une \
                 version plus basse."
            )),
            None if !is_write => Err(violation!(
                at,
                READ_QUORUM,
                "But that is not the newest value of any {majority} of the {total} nodes that you asked for this read.",
                "Or ce n'est pas la valeur la plus récente de {majority} nœuds sur {total} interrogés pour cette \
                 lecture."
            )),
            Some(rank) if holders >= majority - 1 => {
                if holders < majority {
                    self.promise(at, rank, true);
                }
                Ok(())
            }
            _ => Err(violation!(
                at,
                if is_write { WRITE_QUORUM } else { WRITE_BACK },
                "But the other nodes that had acknowledged this value were {holders}. A majority of {total} is \
                 {majority}.",
                "Or les autres nœuds qui avaient acquitté cette valeur étaient {holders}. La majorité de {total} est \
                 {majority}."
            )),
        }
    }
}

#[derive(Default)]
pub(super) struct Node {
    requests: Requests,
    /// For each open request: what the replica had promised and shown when it arrived.
    arrivals: BTreeMap<usize, (Rank, Rank)>,
    keys: BTreeMap<String, Key>,
    /// By peer, type of the reply, and `msg_id`.
    calls: BTreeMap<(String, String, String), Call>,
    restart: Restart,
    /// In a run, a clock gives fractions whose last digit changes as they are parsed and printed. The model stops then.
    has_fractions: bool,
}

impl Node {
    fn judge_reply(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let (promised, shown) = self.arrivals.remove(&request.id).unwrap_or_default();
        let key = self.keys.entry(request.text("key")).or_default();
        if matches!(request.kind(), "read" | "write") {
            return key.judge_client(at, request, &promised, reply);
        }
        request.expect_ok(at, reply, REPLICA_ANSWERS)?;
        if request.kind() == "set" {
            key.promise(
                at,
                item_of(&request.body).map(|(rank, _)| rank).unwrap_or_default(),
                false,
            );
            return Ok(());
        }
        let rank = key.judge_item(at, reply)?;
        if rank >= shown {
            key.shown = rank.max(key.shown.clone());
            return Ok(());
        }
        let (newer, is_lost) = (key.describe(&shown), self.restart.follows(key.promised_ns));
        if key.is_promised_to_client && shown == key.promised {
            return Err(violation!(
                at,
                WRITE_QUORUM,
                "So your replica lacks {newer}. When you answered a client with that value, the nodes that had \
                 acknowledged it were no majority without your replica.",
                "Il manque donc {newer} à votre réplique. Quand vous avez répondu à un client pour cette valeur, les \
                 nœuds qui l'avaient acquittée ne formaient pas une majorité sans elle."
            ));
        }
        let violation = violation!(
            at,
            if is_lost { DURABLE_SET } else { KEEP_NEWEST },
            "But your replica had already stored {newer}, which is newer.",
            "Or votre réplique avait déjà stocké {newer}, qui est plus récente."
        );
        Err(self.restart.explain(at, key.promised_ns, violation))
    }

    fn judge_call(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let (Message { dest, body, .. }, kind) = (message, message.kind());
        let (key, mut rank) = (text(&body["key"]), Rank::default());
        if kind == "set" {
            rank = self.keys.entry(key.clone()).or_default().judge_item(at, body).map_err(
                |violation| {
                    let (sent, reason) = (format_body(body), violation.sentence);
                    violation!(
                        at,
                        violation.rule,
                        "You sent {sent} to {dest}. {reason}",
                        "Vous avez envoyé {sent} à {dest}. {reason}"
                    )
                },
            )?;
        }
        let id = (dest.clone(), format!("{kind}_ok"), text(&body["msg_id"]));
        self.calls.insert(id, Call { key, rank, sent_ns: at.now_ns });
        Ok(())
    }

    fn note_fraction(&mut self, at: &Moment, message: &Message) {
        let number = &message.body["version"][0];
        self.has_fractions |= !at.is_scene() && number.is_f64() && integer(number).is_none();
    }

    fn receive_reply(&mut self, at: &Moment, message: &Message) {
        let (peer, body) = (&message.src, &message.body);
        let id = (peer.clone(), message.kind().to_owned(), text(&body["in_reply_to"]));
        let Some(call) = self.calls.get(&id).filter(|_| *peer != at.name) else { return };
        let (key, mut rank) = (self.keys.entry(call.key.clone()).or_default(), call.rank.clone());
        if let Some((reported, item)) = item_of(body).filter(|_| message.kind() == "get_ok") {
            rank = reported;
            if rank != Rank::default() {
                key.items.entry(rank.clone()).or_insert(item);
            }
            let (asked_ns, received_ns) = (call.sent_ns, at.now_ns);
            key.reports.push(Report {
                peer: peer.clone(),
                rank: rank.clone(),
                asked_ns,
                received_ns,
            });
        }
        let stored = key.stored.entry(peer.clone()).or_default();
        *stored = rank.max(stored.clone());
    }
}

impl Model for Node {
    fn receive(&mut self, at: &Moment, message: &Message) {
        self.note_fraction(at, message);
        if !matches!(message.kind(), "read" | "write" | "get" | "set") {
            return self.receive_reply(at, message);
        }
        let request = self.requests.receive(at, message);
        let key = self.keys.entry(request.text("key")).or_default();
        self.arrivals.insert(request.id, (key.promised.clone(), key.shown.clone()));
        if request.kind() == "write" {
            key.unfinished.push(request.text("value"));
        } else if let Some((rank, item)) =
            item_of(&request.body).filter(|(it, _)| *it != Rank::default())
        {
            key.items.entry(rank).or_insert(item);
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.note_fraction(at, message);
        self.end_turn(at)?;
        if self.has_fractions {
            return Ok(());
        }
        if matches!(message.kind(), "get" | "set") {
            return self.judge_call(at, message);
        }
        let Some(request) = self.requests.close(message) else { return Ok(()) };
        let reply = &message.body;
        self.judge_reply(at, &request, reply)
            .map_err(|violation| request.blame(at, reply, violation))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.requests.check_delays(at, REPLICA_ANSWERS, |it| {
            matches!(it.kind(), "get" | "set") && it.src != at.name
        })
    }

    fn restart(&mut self, at: &Moment, lost_records: usize) {
        self.keys.values_mut().for_each(|key| key.shown = key.promised.clone());
        self.requests.open.clear();
        self.arrivals.clear();
        self.calls.clear();
        self.restart = Restart::new(at, lost_records);
    }
}
