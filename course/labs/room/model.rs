//! The rules of the room, as a judge of each message of one node: the numbers that n0 gives, the pushes to users, and
//! the names in `who_ok` and `present`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tester::{
    MILLISECOND_NS, SECOND_NS,
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
    violation,
    workloads::replies::{items, show},
};

use super::scenes::{IN_ORDER, ONE_NUMBER, PRESENCE, REPORT};

pub(super) const SEQUENCER: &str = "n0";
/// A report counts for two to five seconds. The margins are for a node that looks at its clock now and then.
const REPORT_NS_MIN: u64 = 1_900 * MILLISECOND_NS;
const REPORT_NS_MAX: u64 = 5_500 * MILLISECOND_NS;

/// The sender and the `msg_id` of a request.
type RequestId = (String, Option<u64>);
/// Names as JSON texts.
type Names = BTreeSet<String>;

#[derive(Default)]
pub(super) struct Room {
    /// The text of each number that the node has announced or received.
    pub(super) texts: BTreeMap<u64, Value>,
    /// On n0: the posts that it has received and cannot have lost, by their ids.
    posts: BTreeMap<String, Post>,
    /// On n0: the ids that each request may stand for. A peer that restarts may use a `msg_id` again.
    requested_ids: BTreeMap<RequestId, BTreeSet<String>>,
    /// The requests of clients that wait for a reply.
    open: BTreeMap<RequestId, Request>,
    /// For each client that has joined: its user, and the number of the next message.
    pub(super) readers: BTreeMap<String, (String, u64)>,
    users: BTreeMap<String, Stay>,
    /// The last report of each peer, with its time.
    reports: BTreeMap<String, (u64, Names)>,
}

struct Post {
    text: Value,
    /// The records on the disk when it first arrived. Only a later one can contain it.
    records_before: usize,
    number: Option<u64>,
}

enum Request {
    Join(String),
    Leave(String),
    /// The names that belong in the reply at every moment since the request, and at some moment.
    Who(Names, Names),
}

/// What is known about one of the node's own users.
#[derive(Clone, Copy, Default)]
struct Stay {
    /// When the `join` was confirmed, unless a `leave` has arrived since.
    since_ns: Option<u64>,
    /// When the `leave` was confirmed, unless a `join` has arrived since.
    left_ns: Option<u64>,
}

fn names(list: &Value) -> Names {
    items(list).iter().map(Value::to_string).collect()
}

impl Model for Room {
    fn receive(&mut self, at: &Moment, message: &Message) {
        let (body, user) = (&message.body, message.body["user"].to_string());
        let id = (message.src.clone(), body["msg_id"].as_u64());
        match message.kind() {
            "post" if at.name == SEQUENCER => {
                let post =
                    Post { text: body["text"].clone(), records_before: at.appended, number: None };
                self.posts.entry(body["id"].to_string()).or_insert(post);
                self.requested_ids.entry(id).or_default().insert(body["id"].to_string());
            }
            "publish" | "fetch_ok" if at.name != SEQUENCER && message.src == SEQUENCER => {
                let numbered = |it: &Value| Some((it["number"].as_u64()?, it["text"].clone()));
                self.texts.extend(items(&body["messages"]).iter().filter_map(numbered));
            }
            "join" => {
                let next = body["after"].as_u64().unwrap_or_default().saturating_add(1);
                self.readers.insert(message.src.clone(), (user.clone(), next));
                self.users.entry(user.clone()).or_default().left_ns = None;
                self.open.insert(id, Request::Join(user));
            }
            "leave" => {
                self.users.entry(user.clone()).and_modify(|stay| stay.since_ns = None);
                self.open.insert(id, Request::Leave(user));
            }
            "present" if message.src != at.name => {
                self.reports.insert(message.src.clone(), (at.now_ns, names(&body["users"])));
            }
            "who" => {
                let (required, allowed) = self.listed(at);
                self.open.insert(id, Request::Who(required, allowed));
            }
            _ => {}
        }
        self.widen_open_whos(at);
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let (body, id) = (&message.body, (message.dest.clone(), message.in_reply_to()));
        let is_sequencer = at.name == SEQUENCER;
        match message.kind() {
            _ if message.dest == at.name => Ok(()),
            "message" => self.push(at, message),
            "post_ok" if is_sequencer => self.confirm_post(at, &id, body),
            "publish" | "fetch_ok" if is_sequencer => items(&body["messages"])
                .iter()
                .try_for_each(|it| self.announce(at, &it["number"], &it["text"])),
            "present" if at.is_scene() => self.report(at, &names(&body["users"])),
            _ => self.reply(at, &id, message),
        }
    }

    fn restart(&mut self, at: &Moment, _lost_records: usize) {
        self.posts.retain(|_, post| post.records_before < at.durable);
        (self.open, self.readers, self.users, self.reports) = Default::default();
    }
}

impl Room {
    /// The node's own users that it must name, and those that it may name. It may be `late_ns` behind.
    fn own(&self, at: &Moment, late_ns: u64) -> (Names, Names) {
        let is_past = |ns: Option<u64>| ns.is_some_and(|ns| ns + late_ns <= at.now_ns);
        let select = |is_wanted: &dyn Fn(&Stay) -> bool| {
            self.users
                .iter()
                .filter(|(_, stay)| is_wanted(stay))
                .map(|(user, _)| user.clone())
                .collect()
        };
        (select(&|stay| is_past(stay.since_ns)), select(&|stay| !is_past(stay.left_ns)))
    }

    /// The same for `who`.
    fn listed(&self, at: &Moment) -> (Names, Names) {
        let (mut required, mut allowed) = self.own(at, 0);
        for (at_ns, users) in self.reports.values() {
            let age_ns = at.now_ns - at_ns;
            required.extend(users.iter().filter(|_| age_ns < REPORT_NS_MIN).cloned());
            allowed.extend(users.iter().filter(|_| age_ns < REPORT_NS_MAX).cloned());
        }
        (required, allowed)
    }

    fn widen_open_whos(&mut self, at: &Moment) {
        if self.open.is_empty() {
            return;
        }
        let (required_now, allowed_now) = self.listed(at);
        for request in self.open.values_mut() {
            if let Request::Who(required, allowed) = request {
                required.retain(|user| required_now.contains(user));
                allowed.extend(allowed_now.iter().cloned());
            }
        }
    }

    fn reply(
        &mut self,
        at: &Moment,
        id: &RequestId,
        message: &Message,
    ) -> Result<(), RuleViolation> {
        self.widen_open_whos(at);
        match (self.open.remove(id), message.kind()) {
            (Some(Request::Join(user)), "join_ok") => {
                self.readers.retain(|client, (other, _)| *other != user || *client == message.dest);
                self.users.entry(user).or_default().since_ns.get_or_insert(at.now_ns);
            }
            (Some(Request::Leave(user)), "leave_ok") => {
                self.readers.retain(|_, (other, _)| *other != user);
                self.users.entry(user).and_modify(|stay| _ = stay.left_ns.get_or_insert(at.now_ns));
            }
            // In a run, reports can overtake each other, and a node may tell which one is the last.
            (Some(Request::Who(required, allowed)), "who_ok") if at.is_scene() => {
                let listed = names(&message.body["users"]);
                if let Some(user) = required.difference(&listed).next() {
                    return Err(violation!(
                        at,
                        PRESENCE,
                        "Your reply to `who` lacked {user}, who is your own user, or in the last report of a peer that \
                         is less than two seconds old.",
                        "Il manquait {user} dans votre réponse à `who` : c'est l'un de vos utilisateurs, ou il figure \
                         dans la dernière annonce d'un pair, vieille de moins de deux secondes."
                    ));
                }
                if let Some(user) = listed.difference(&allowed).next() {
                    return Err(violation!(
                        at,
                        PRESENCE,
                        "Your reply to `who` still listed {user:.60}, who is neither your own user, nor in the last \
                         report of a peer that is at most five seconds old.",
                        "Votre réponse à `who` citait encore {user:.60} : ce n'est pas l'un de vos \
                         utilisateurs, et il ne figure dans la dernière annonce d'aucun pair qui date de cinq secondes \
                         au plus."
                    ));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn report(&self, at: &Moment, listed: &Names) -> Result<(), RuleViolation> {
        let (required, allowed) = self.own(at, SECOND_NS);
        if let Some(user) = required.difference(listed).next() {
            return Err(violation!(
                at,
                REPORT,
                "You sent a `present` without {user}, who had joined at your node.",
                "Vous avez envoyé un `present` sans {user}, qui avait rejoint le salon par votre nœud."
            ));
        }
        let Some(user) = listed.difference(&allowed).next() else { return Ok(()) };
        Err(violation!(
            at,
            REPORT,
            "You sent a `present` with {user:.60}, who is not one of your own users.",
            "Vous avez envoyé un `present` avec {user:.60}, qui n'est pas l'un de vos propres utilisateurs."
        ))
    }

    fn push(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let (client, body, number) = (&message.dest, &message.body, show(&message.body["number"]));
        if at.name == SEQUENCER {
            self.announce(at, &body["number"], &body["text"])?;
        }
        // The clients of a run join again after a timeout, so its own checker follows their visits.
        if !at.is_scene() {
            return Ok(());
        }
        let Some((user, next)) = self.readers.get_mut(client) else {
            return Err(violation!(
                at,
                IN_ORDER,
                "You sent message {number} to {client:.40}, whose user has left, has joined again as another client, \
                 or has not joined since you started.",
                "Vous avez envoyé le message {number} à {client:.40}, dont l'utilisateur est sorti, est revenu par \
                 un autre client, ou n'est pas entré depuis votre démarrage."
            ));
        };
        if body["number"] != *next {
            return Err(violation!(
                at,
                IN_ORDER,
                "You sent {user} message {number} when message {next} was due.",
                "Vous avez envoyé à {user} le message {number} à la place du message {next}."
            ));
        }
        let other_text = self.texts.get(next).filter(|text| **text != body["text"]).map(show);
        *next += 1;
        let (Some(text), found) = (other_text, show(&body["text"])) else { return Ok(()) };
        Err(violation!(
            at,
            IN_ORDER,
            "You sent {user} message {number} with the text {found}, but its text is {text}.",
            "Vous avez envoyé à {user} le message {number} avec le texte {found}, alors que son texte est {text}."
        ))
    }

    fn confirm_post(
        &mut self,
        at: &Moment,
        request: &RequestId,
        body: &Value,
    ) -> Result<(), RuleViolation> {
        let ids = self.requested_ids.get(request).filter(|ids| ids.len() == 1);
        let Some(id) = ids.and_then(BTreeSet::first).cloned() else { return Ok(()) };
        let (Some(post), Some(number)) = (self.posts.get(&id), body["number"].as_u64()) else {
            return Ok(());
        };
        if let Some(first) = post.number.filter(|first| *first != number) {
            return Err(violation!(
                at,
                ONE_NUMBER,
                "You gave the post {id} the number {number}. It had got the number {first} before.",
                "Vous avez donné au message {id} le numéro {number}. Il avait déjà reçu le numéro {first}."
            ));
        }
        let is_rival =
            |(other, post): &(&String, &Post)| **other != id && post.number == Some(number);
        if let Some((other, _)) = self.posts.iter().find(is_rival) {
            return Err(violation!(
                at,
                ONE_NUMBER,
                "You gave the post {id} the number {number}, which the post {other} has.",
                "Vous avez donné au message {id} le numéro {number}, qui est celui du message {other}."
            ));
        }
        self.announce(at, &body["number"], &post.text.clone())?;
        self.posts.entry(id).and_modify(|post| post.number = Some(number));
        Ok(())
    }

    /// n0 tells somebody that a number stands for a text.
    fn announce(&mut self, at: &Moment, number: &Value, text: &Value) -> Result<(), RuleViolation> {
        let Some(number) = number.as_u64() else { return Ok(()) };
        match self.texts.get(&number) {
            Some(known) if known == text => return Ok(()),
            Some(known) => {
                let (known, text) = (show(known), show(text));
                return Err(violation!(
                    at,
                    ONE_NUMBER,
                    "You used the number {number} for the text {text}. Earlier it stood for {known}.",
                    "Vous avez utilisé le numéro {number} pour le texte {text}. Il désignait auparavant {known}."
                ));
            }
            None => {}
        }
        let count = self.posts.len();
        if !(1..=count as u64).contains(&number) {
            return Err(violation!(
                at,
                ONE_NUMBER,
                "You announced the number {number}, but the posts so far need only the numbers up to {count}.",
                "Vous avez annoncé le numéro {number}, alors que les messages reçus ne vont que jusqu'au numéro \
                 {count}."
            ));
        }
        let durable = self.posts.values().filter(|post| post.records_before < at.durable).count();
        if number > durable as u64 {
            return Err(violation!(
                at,
                ONE_NUMBER,
                "You announced message {number} before it was flushed. After a power cut, another post would get \
                 that number.",
                "Vous avez annoncé le message {number} avant son `flush`. Après une coupure de courant, un autre \
                 message recevrait ce numéro."
            ));
        }
        self.texts.insert(number, text.clone());
        Ok(())
    }
}
