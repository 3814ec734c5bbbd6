//! The rules of the labs `work-queue` and `durable-queue`.
//!
//! A lease begins at some moment between a `take` and its reply. A request that a power cut has left without a reply
//! may have taken effect, so a task may have had deliveries that nobody has seen.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tester::{
    MILLISECOND_NS, SECOND_NS,
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
    workloads::shared_rules::REPLY,
};

use super::workload::{
    ATTEMPTS, ATTEMPTS_MAX, DELIVER, DONE, EXPIRY, KEEP, LEASE, LEASE_MS, LEASE_NS_MIN, NEW_TOKEN,
    TOKEN, is_token,
};
use crate::shared::requests::{Request, Requests, Restart, error_code, text};

/// So long after a delivery, every queue has noticed that the lease has ended.
pub(super) const NOTICED_NS: u64 = LEASE_MS * MILLISECOND_NS + SECOND_NS;

struct Delivery {
    token: String,
    asked_ns: u64,
    replied_ns: u64,
}

#[derive(Default)]
struct Task {
    confirmed_ns: Option<u64>,
    deliveries: Vec<Delivery>,
    /// The greatest number of deliveries whose replies a power cut has prevented.
    unseen: usize,
    /// If the last delivery may be such a one: the latest time at which it began.
    unseen_ns: Option<u64>,
    done_ns: Option<u64>,
    /// True if a `complete` may have succeeded, although no reply has said so for a known token.
    may_be_done: bool,
}

impl Task {
    /// True if the lease of its last known delivery cannot have ended at this time.
    fn is_leased(&self, ns: u64) -> bool {
        self.deliveries.last().is_some_and(|last| ns < last.asked_ns + LEASE_NS_MIN)
    }

    /// When a reply last said something about it.
    fn promised_ns(&self) -> u64 {
        let delivered_ns = self.deliveries.last().map(|last| last.replied_ns);
        self.done_ns.or(delivered_ns).or(self.confirmed_ns).unwrap_or(u64::MAX)
    }
}

#[derive(Default)]
pub(super) struct Queue {
    requests: Requests,
    /// By their names as JSON.
    tasks: BTreeMap<String, Task>,
    /// The tokens that were accepted before any reply had shown them, with their tasks.
    guessed: BTreeSet<(String, String)>,
    restart: Restart,
}

impl Queue {
    fn judge(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        if request.kind() == "complete" && error_code(reply) == Some(code::PRECONDITION_FAILED) {
            return self.judge_refusal(at, request);
        }
        request.expect_ok(at, reply, REPLY)?;
        match request.kind() {
            "put" => {
                let task = self.tasks.entry(request.text("task")).or_default();
                task.confirmed_ns.get_or_insert(at.now_ns);
                Ok(())
            }
            "take" if reply["task"].is_null() => self.judge_empty(at, request),
            "take" => self.judge_delivery(at, request, reply),
            "complete" => self.judge_completion(at, request),
            _ => self.judge_dead_letters(at, request, reply),
        }
    }

    fn is_being_completed(&self, name: &str) -> bool {
        self.requests.of_kind("complete").any(|request| request.text("task") == name)
    }

    /// The tasks that were neither done nor leased at any time since the request arrived.
    fn idle_tasks(&self, at: &Moment, request: &Request) -> impl Iterator<Item = (&String, &Task)> {
        // A queue that polls its leases gets its second after a start, too.
        let has_settled =
            at.is_scene() && !self.restart.follows(request.arrived_ns.saturating_sub(SECOND_NS));
        self.tasks.iter().filter(move |(name, task)| {
            let leased_ns = task.unseen_ns.max(task.deliveries.last().map(|last| last.replied_ns));
            request.follows(task.confirmed_ns)
                && task.done_ns.is_none()
                && !task.may_be_done
                && leased_ns.is_none_or(|ns| has_settled && ns + NOTICED_NS <= request.arrived_ns)
                && !self.is_being_completed(name)
        })
    }

    fn judge_empty(&self, at: &Moment, request: &Request) -> Result<(), RuleViolation> {
        let idle = self.idle_tasks(at, request);
        let mut waiting =
            idle.filter(|(_, task)| task.deliveries.len() + task.unseen < ATTEMPTS_MAX);
        // Each of the other open requests may have got one.
        let Some((name, task)) = waiting.nth(self.requests.of_kind("take").count()) else {
            return Ok(());
        };
        let violation = match task.deliveries.last() {
            None => violation!(
                at,
                if self.restart.follows(task.promised_ns()) { KEEP } else { DELIVER },
                "But {name} was waiting: you had confirmed it, and never delivered it.",
                "Or {name} attendait : vous l'aviez confirmée, et jamais livrée."
            ),
            Some(last) => {
                let (count, ms) =
                    (task.deliveries.len(), (at.now_ns - last.replied_ns) / MILLISECOND_NS);
                violation!(
                    at,
                    EXPIRY,
                    "But {name} was waiting: it was not done, and its delivery number {count} was {ms} ms old.",
                    "Or {name} attendait : elle n'était pas finie, et sa livraison numéro {count} datait de {ms} ms."
                )
            }
        };
        Err(self.restart.explain(at, task.promised_ns(), violation))
    }

    fn judge_delivery(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let known = |name| Some(text(name)).filter(|name| self.tasks.contains_key(name));
        let name = request.field(at, (reply, "task"), REPLY, known)?;
        let token =
            request.field(at, (reply, "token"), REPLY, |it| is_token(it).then(|| text(it)))?;
        let task = self.tasks.entry(name.clone()).or_default();
        let violation = if task.done_ns.is_some() {
            violation!(
                at,
                DONE,
                "But you had accepted a `complete` of this task.",
                "Or vous aviez accepté un `complete` de cette tâche."
            )
        } else if at.is_scene() && task.is_leased(at.now_ns) {
            let ms = at.now_ns.saturating_sub(task.promised_ns()) / MILLISECOND_NS;
            violation!(
                at,
                LEASE,
                "But you had delivered this task only {ms} ms earlier, so its lease had not ended.",
                "Or vous aviez livré cette tâche {ms} ms plus tôt seulement : son bail n'avait pas expiré."
            )
        } else if task.deliveries.len() >= ATTEMPTS_MAX {
            violation!(
                at,
                ATTEMPTS,
                "That was its fourth delivery.",
                "C'était sa quatrième livraison."
            )
        } else if task.deliveries.iter().any(|earlier| earlier.token == token) {
            violation!(
                at,
                NEW_TOKEN,
                "But an earlier delivery of this task had the same token.",
                "Or une livraison précédente de cette tâche avait le même jeton."
            )
        } else {
            task.may_be_done = self.guessed.contains(&(name, token.clone()));
            task.unseen_ns = None;
            task.confirmed_ns.get_or_insert(at.now_ns);
            task.deliveries.push(Delivery {
                token,
                asked_ns: request.arrived_ns,
                replied_ns: at.now_ns,
            });
            return Ok(());
        };
        Err(self.restart.explain(at, task.promised_ns(), violation))
    }

    fn judge_completion(&mut self, at: &Moment, request: &Request) -> Result<(), RuleViolation> {
        let (name, token) = (request.text("task"), request.text("token"));
        let is_being_taken = self.requests.of_kind("take").next().is_some();
        if let Some(task) = self.tasks.get_mut(&name) {
            match task.deliveries.iter().rev().position(|delivery| delivery.token == token) {
                Some(0) => {
                    task.done_ns.get_or_insert(at.now_ns);
                    return Ok(());
                }
                Some(_) => {
                    let violation = violation!(
                        at,
                        TOKEN,
                        "But that token was out of date: you had delivered the task again since.",
                        "Or ce jeton était périmé : vous aviez relivré la tâche depuis."
                    );
                    return Err(self.restart.explain(at, task.promised_ns(), violation));
                }
                None if is_being_taken || task.unseen_ns.is_some() => {
                    task.may_be_done = true;
                    self.guessed.insert((name, token));
                    return Ok(());
                }
                None => {}
            }
        }
        Err(violation!(
            at,
            TOKEN,
            "But you had never issued that token for this task.",
            "Or vous n'aviez jamais émis ce jeton pour cette tâche."
        ))
    }

    /// A queue may refuse the token of a task that is done.
    fn judge_refusal(&self, at: &Moment, request: &Request) -> Result<(), RuleViolation> {
        let (name, token) = (request.text("task"), request.text("token"));
        let is_held = |task: &&Task| {
            let is_last =
                |last: &Delivery| last.token == token && request.follows(Some(last.replied_ns));
            task.deliveries.last().is_some_and(is_last)
                && task.is_leased(at.now_ns)
                && task.done_ns.is_none()
                && !task.may_be_done
        };
        match self.tasks.get(&name).filter(is_held) {
            Some(task) if at.is_scene() && !self.is_being_completed(&name) => {
                let violation = violation!(
                    at,
                    TOKEN,
                    "But it was the token of the last delivery, and the lease had not ended.",
                    "Or c'était le jeton de la dernière livraison, et le bail n'avait pas expiré."
                );
                Err(self.restart.explain(at, task.promised_ns(), violation))
            }
            _ => Ok(()),
        }
    }

    fn judge_dead_letters(
        &self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let listed = request.field(at, (reply, "tasks"), REPLY, |tasks| {
            let (tasks, names) = (tasks.as_array()?, tasks.as_array()?.iter().map(text));
            Some(names.collect::<BTreeSet<_>>()).filter(|names| names.len() == tasks.len())
        })?;
        // A dead letter whose late `complete` was accepted may stay in the list.
        let may_be_dead = |task: &Task| {
            task.deliveries.len() + task.unseen >= ATTEMPTS_MAX
                && !(at.is_scene() && task.is_leased(task.done_ns.unwrap_or(at.now_ns)))
        };
        if let Some(name) =
            listed.iter().find(|name| !self.tasks.get(*name).is_some_and(may_be_dead))
        {
            return Err(violation!(
                at,
                ATTEMPTS,
                "But {name} was not dead: it was done, or had not reached the end of its third lease.",
                "Or {name} n'était pas morte : elle était finie, ou son troisième bail n'avait pas expiré."
            ));
        }
        let mut dead =
            self.idle_tasks(at, request).filter(|(_, it)| it.deliveries.len() == ATTEMPTS_MAX);
        let Some((name, task)) = dead.find(|(name, _)| !listed.contains(*name)) else {
            return Ok(());
        };
        let violation = violation!(
            at,
            ATTEMPTS,
            "But {name} was dead: its third lease had ended, and it was not done.",
            "Or {name} était morte : son troisième bail avait expiré sans qu'elle soit finie."
        );
        Err(self.restart.explain(at, task.promised_ns(), violation))
    }
}

impl Model for Queue {
    fn receive(&mut self, at: &Moment, message: &Message) {
        if matches!(message.kind(), "put" | "take" | "complete" | "dead_letters") {
            let request = self.requests.receive(at, message);
            if request.kind() == "put" {
                self.tasks.entry(request.text("task")).or_default();
            }
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.end_turn(at)?;
        let Some(request) = self.requests.close(message) else { return Ok(()) };
        let reply = &message.body;
        self.judge(at, &request, reply).map_err(|violation| request.blame(at, reply, violation))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.requests.check_delays(at, REPLY, |_| true)
    }

    fn restart(&mut self, at: &Moment, lost_records: usize) {
        let takes = self.requests.of_kind("take").count();
        for (name, task) in &mut self.tasks {
            let is_open = task.done_ns.is_none() && task.deliveries.len() < ATTEMPTS_MAX;
            if takes > 0 && is_open && !(at.is_scene() && task.is_leased(at.now_ns)) {
                task.unseen += takes;
                task.unseen_ns = Some(at.now_ns);
            }
            task.may_be_done |=
                self.requests.of_kind("complete").any(|it| it.text("task") == *name);
        }
        self.requests.open.clear();
        self.restart = Restart::new(at, lost_records);
    }
}
