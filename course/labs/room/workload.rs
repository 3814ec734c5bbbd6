//! `room`: clients post, repeat posts, leave and join, and nodes push numbered messages to them.
//!
//! Each client has one user. It leaves before it joins, so that every push belongs to one `join`. It joins after any
//! number that was confirmed, as a user does who has read that far at another node.

use std::collections::BTreeMap;

use checker::chat::DisplayedMessages;
use kernel::Rng;
use serde_json::{Value, json};
use tester::{
    SECOND_NS,
    history::Operation,
    message::Message,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{FieldType, ReplyFields, items, reply, show},
    },
};

use crate::shared::{chat::violation, store::check_final_requests};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "room",
    create: |options| Ok(Box::new(Room::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Only(&[
        ("post", "number", FieldType::Integer),
        ("who", "users", FieldType::List),
    ]),
    has_refusals: false,
});

const ONE_NUMBER: [&str; 2] = [
    "Each post must have one number, and each number one post, for all users and also after a crash.",
    "Chaque message doit avoir un seul numéro, et chaque numéro un seul message, pour tous et même après une panne.",
];
const IN_ORDER: [&str; 2] = [
    "A user must get all messages that follow `after`, each once and in order.",
    "Un utilisateur doit recevoir tous les messages qui suivent `after`, chacun une fois et dans l'ordre.",
];
const PRESENCE: [&str; 2] = [
    "Ten seconds after the last change, `who` must list exactly the users who are in the room.",
    "Dix secondes après le dernier changement, `who` doit lister exactement les utilisateurs présents.",
];

struct Room {
    options: Options,
    users: Vec<User>,
    visits: Vec<Visit>,
    /// The highest number that was confirmed before the final phase.
    last_number: u64,
}

/// The user of a client.
#[derive(Clone)]
struct User {
    /// `None` after a request whose outcome is unknown.
    is_present: Option<bool>,
    /// The index of the visit that receives pushes.
    visit: Option<usize>,
    /// The request that follows the current one.
    planned: Option<Value>,
    final_request_count: usize,
}

/// The time from a `join` until the user leaves or the node crashes.
struct Visit {
    client: usize,
    after: u64,
    pushes: Vec<Value>,
}

fn user_name(client: usize) -> String {
    format!("user-{}", client + 1)
}

fn post(name: &str) -> Value {
    json!({ "type": "post", "id": name, "text": format!("text {name}") })
}

impl Room {
    fn new(options: &Options) -> Self {
        let user =
            User { is_present: Some(false), visit: None, planned: None, final_request_count: 0 };
        let users = vec![user; options.concurrency];
        Self { options: options.clone(), users, visits: Vec::new(), last_number: 0 }
    }

    /// The visits, each with the index of its `join` in the history. Both are in the order in which they began.
    fn joins<'a>(&'a self, history: &'a [Operation]) -> impl Iterator<Item = (&'a Visit, usize)> {
        self.visits.iter().zip((0..history.len()).filter(|index| history[*index].kind() == "join"))
    }

    /// Compares the numbers and texts of all replies and pushes.
    fn check_numbers(&self, history: &[Operation]) -> Option<Violation> {
        let Options { language, workload, .. } = self.options;
        let posts = history.iter().enumerate().filter(|(_, operation)| operation.kind() == "post");
        let confirmed = posts.clone().filter_map(|(index, post)| {
            Some((&reply(workload, post)?["number"], &post.request["text"], index))
        });
        let pushed = self.joins(history).flat_map(|(visit, join)| {
            visit.pushes.iter().map(move |push| (&push["number"], &push["text"], join))
        });
        let mut numbers: BTreeMap<String, _> =
            posts.map(|(_, post)| (show(&post.request["text"]), None)).collect();
        let mut texts = BTreeMap::new();
        for (number, text, index) in confirmed.chain(pushed) {
            let (number, text) = (show(number), show(text));
            let Some(first) = numbers.get_mut(&text) else {
                let summary = translate!(
                    language,
                    "After this `join`, the user got the text {text}, which nobody had posted.",
                    "Après ce `join`, l'utilisateur a reçu le texte {text}, que personne n'avait publié."
                );
                let guarantee = language.choose(ONE_NUMBER);
                return Some(violation("invented-value", guarantee, summary, [index]));
            };
            let (old_number, numbered_in) = first.get_or_insert_with(|| (number.clone(), index));
            let (old_text, used_in) =
                texts.entry(number.clone()).or_insert_with(|| (text.clone(), index));
            let (summary, earlier) = if *old_number != number {
                let summary = translate!(
                    language,
                    "The post {text} has both the numbers {old_number} and {number}.",
                    "Le message {text} porte à la fois les numéros {old_number} et {number}."
                );
                (summary, *numbered_in)
            } else if *old_text != text {
                let summary = translate!(
                    language,
                    "The number {number} stands for both {old_text} and {text}.",
                    "Le numéro {number} désigne à la fois {old_text} et {text}."
                );
                (summary, *used_in)
            } else {
                continue;
            };
            let guarantee = language.choose(ONE_NUMBER);
            return Some(violation("one-number", guarantee, summary, [earlier, index]));
        }
        None
    }

    fn check_visit(&self, index: usize, join: usize) -> Option<Violation> {
        let (language, visit) = (self.options.language, &self.visits[index]);
        let (name, guarantee) = (user_name(visit.client), language.choose(IN_ORDER));
        let (mut displayed, mut next) = (DisplayedMessages::after(0, visit.after), visit.after + 1);
        for push in &visit.pushes {
            if displayed.show(0, push["number"].as_u64().unwrap_or(0)).is_err() {
                let number = show(&push["number"]);
                let summary = translate!(
                    language,
                    "After this `join`, {name} got message {number} when message {next} was due.",
                    "Après ce `join`, {name} a reçu le message {number} à la place du message {next}."
                );
                return Some(violation("once-in-order", guarantee, summary, [join]));
            }
            next += 1;
        }
        let user = &self.users[visit.client];
        let has_stayed = user.visit == Some(index) && user.is_present == Some(true);
        (has_stayed && next <= self.last_number).then(|| {
            let summary = translate!(
                language,
                "{name} has stayed since this `join`, but lacks message {next} after ten seconds without faults.",
                "{name} est là depuis ce `join`, mais n'a pas le message {next} après dix secondes sans panne."
            );
            violation("withheld-message", guarantee, summary, [join])
        })
    }

    fn check_presence(&self, index: usize, who: &Operation) -> Option<Violation> {
        let Options { language, workload, .. } = self.options;
        let (listed, node) = (items(&reply(workload, who)?["users"]), who.node);
        self.users.iter().enumerate().find_map(|(client, user)| {
            let name = user_name(client);
            let summary = match (user.is_present?, listed.contains(&json!(name))) {
                (true, false) => translate!(
                    language,
                    "n{node} does not list {name}, who has joined and stayed.",
                    "n{node} ne cite pas {name}, qui a rejoint le salon et ne l'a pas quitté."
                ),
                (false, true) => translate!(
                    language,
                    "n{node} lists {name}, who has left or whose node has crashed.",
                    "n{node} cite {name}, qui a quitté le salon ou dont le nœud est tombé en panne."
                ),
                _ => return None,
            };
            Some(violation("presence", language.choose(PRESENCE), summary, [index]))
        })
    }
}

impl Workload for Room {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let (user, name) = (&mut self.users[client], user_name(client));
        if rng.ratio(3, 4) {
            let request = post(&format!("p{number}"));
            user.planned = rng.ratio(1, 3).then(|| request.clone());
            return request;
        }
        let after = self.last_number.saturating_sub(rng.below(5));
        (user.is_present, user.visit) = (None, None);
        user.planned =
            rng.ratio(4, 5).then(|| json!({ "type": "join", "user": name, "after": after }));
        json!({ "type": "leave", "user": name })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let (client, body) = (operation.client, reply(self.options.workload, operation));
        let user = &mut self.users[client];
        let planned = user.planned.take();
        match (operation.kind(), body) {
            ("post", Some(body)) if !operation.is_final => {
                self.last_number = self.last_number.max(body["number"].as_u64().unwrap_or(0));
            }
            ("join", Some(_)) => user.is_present = Some(true),
            ("leave", None) => return None,
            ("leave", Some(_)) => {
                user.is_present = Some(false);
                let after = planned.as_ref()?["after"].as_u64()?;
                (user.is_present, user.visit) = (None, Some(self.visits.len()));
                self.visits.push(Visit { client, after, pushes: Vec::new() });
            }
            _ => {}
        }
        planned
    }

    fn observe(&mut self, node: usize, _now_ns: u64, message: &Message) {
        if message.kind() == "init_ok" {
            // The node has started again, without its users.
            for user in self.users.iter_mut().skip(node).step_by(self.options.node_count) {
                user.is_present = user.is_present.map(|_| false);
            }
        } else if message.kind() == "message"
            && let Some(number) = message.dest.strip_prefix('c').and_then(|it| it.parse().ok())
            && let Some(client) = usize::checked_sub(number, 1)
            && let Some(visit) = self.users.get(client).and_then(|user| user.visit)
        {
            self.visits[visit].pushes.push(message.body.clone());
        }
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.users[client].final_request_count += 1;
        match self.users[client].final_request_count {
            1 => Some(json!({ "type": "who" })),
            2 => Some(post(&format!("last{client}"))),
            _ => None,
        }
    }

    fn timeout_ns(&self) -> u64 {
        self.options.latency_ns.saturating_mul(10).max(SECOND_NS)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let mut visits = self.joins(history).enumerate();
        let mut whos =
            history.iter().enumerate().filter(|(_, operation)| operation.kind() == "who");
        let violation = self
            .check_numbers(history)
            .or_else(|| visits.find_map(|(index, (_, join))| self.check_visit(index, join)))
            .or_else(|| check_final_requests(&self.options, history))
            .or_else(|| whos.find_map(|(index, who)| self.check_presence(index, who)));
        Verdict { violation, ..Verdict::default() }
    }
}
