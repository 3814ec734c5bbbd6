//! `work-queue`: workers take tasks for the time of a lease, and some of them die or stall.
//!
//! The checker knows neither the queue's clock nor the meaning of its tokens. An operation has taken effect at some
//! moment between its start and its end, and one without a reply may have. Only what no such moments explain is a
//! violation. In the final phase, one worker completes all that is left, and then asks for the dead letters.

use std::collections::BTreeMap;

use kernel::Rng;
use serde_json::{Value, json};
use tester::{
    MILLISECOND_NS, SECOND_NS,
    history::{Operation, Outcome},
    language::Language,
    message::code,
    options::Options,
    rules, translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        general::may_stop_nodes,
        replies::{ReplyFields, items, reply},
        shared_rules::{unusable_reply, violation},
    },
};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "work-queue",
    create: |options| Ok(Box::new(WorkQueue::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Any,
    has_refusals: false,
});

pub(crate) const LEASE_MS: u64 = 5000;
pub(crate) const ATTEMPTS_MAX: usize = 3;
/// The shortest lease that passes. Programs round their clocks.
pub(crate) const LEASE_NS_MIN: u64 = (LEASE_MS - 10) * MILLISECOND_NS;

rules! {
    DELIVER = "deliver":
        "`take` hands out a task if one is waiting.",
        "`take` donne une tâche dès qu'il y en a une en attente.";
    LEASE = "lease":
        "For 5 seconds after a delivery, no other worker gets the task. Otherwise two would do it for no reason.",
        "Pendant les 5 secondes qui suivent une livraison, aucun autre worker ne reçoit la tâche. Sinon, deux workers \
         la feraient sans raison.";
    EXPIRY = "expiry":
        "A task whose lease has ended is delivered again, up to three times in all, because its worker may be dead.",
        "Une tâche dont le bail a expiré est relivrée, jusqu'à trois fois en tout, car son worker est peut-être mort.";
    NEW_TOKEN = "new-token":
        "Each delivery of a task has a token that no earlier delivery of that task had.",
        "Chaque livraison d'une tâche a un jeton qu'aucune livraison précédente de cette tâche n'a eu.";
    TOKEN = "token":
        "`complete` succeeds with the token of the last delivery while its lease lasts. An earlier token \
         gets error 22.",
        "`complete` réussit avec le jeton de la dernière livraison tant que le bail dure. Un jeton plus ancien reçoit \
         l'erreur 22.";
    DONE = "done":
        "A task that was completed is never delivered again.",
        "Une tâche terminée n'est plus jamais livrée.";
    ATTEMPTS = "attempts":
        "A task is delivered at most three times. When the third lease ends, it becomes a dead letter.",
        "Une tâche est livrée au plus trois fois. À l'expiration du troisième bail, elle devient une lettre morte.";
    KEEP = "keep":
        "A task that you have confirmed stays in the queue until it is done or dead, also across a power cut.",
        "Une tâche confirmée reste dans la file jusqu'à ce qu'elle soit finie ou morte, même après une coupure.";
}

/// True if a worker can keep this value and send it back.
pub(crate) fn is_token(value: &Value) -> bool {
    value.is_number() || value.is_string()
}

struct WorkQueue {
    language: Language,
    may_time_out: bool,
    /// The `complete` requests of workers that have stalled.
    stalled: Vec<Value>,
    /// The final requests, in reverse order. A `take` stays until it gets no task.
    final_kinds: Vec<&'static str>,
}

impl WorkQueue {
    fn new(options: &Options) -> Self {
        Self {
            language: options.language,
            may_time_out: may_stop_nodes(options),
            stalled: Vec::new(),
            final_kinds: vec!["dead_letters", "take"],
        }
    }
}

impl Workload for WorkQueue {
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        match rng.below(10) {
            0..3 => json!({ "type": "put", "task": format!("task-{number}") }),
            3 if !self.stalled.is_empty() => {
                self.stalled.swap_remove(rng.below(self.stalled.len() as u64) as usize)
            }
            _ => json!({ "type": "take" }),
        }
    }

    /// About half of the workers complete their task at once.
    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let taken = reply(KIND, operation)
            .filter(|body| operation.kind() == "take" && body["task"].is_string());
        let Some(taken) = taken else {
            if operation.is_final && operation.kind() != "complete" {
                self.final_kinds.pop();
            }
            return None;
        };
        let complete =
            json!({ "type": "complete", "task": taken["task"], "token": taken["token"] });
        if operation.is_final || Rng::new(operation.start.ns).ratio(2, 5) {
            return Some(complete);
        }
        self.stalled.push(complete);
        None
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.final_kinds.last().filter(|_| client == 0).map(|kind| json!({ "type": kind }))
    }

    fn timeout_ns(&self) -> u64 {
        SECOND_NS
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let checker = Checker { language: self.language, history };
        let violation = checker.judge(self.may_time_out).err().map(|found| *found);
        Verdict { violation, ..Verdict::default() }
    }
}

/// The operations that concern one task, as indexes into the history.
#[derive(Default)]
struct Task {
    put: usize,
    /// In the order of their replies.
    deliveries: Vec<usize>,
    completes: Vec<usize>,
}

struct Checker<'a> {
    language: Language,
    history: &'a [Operation],
}

impl<'a> Checker<'a> {
    fn reply(&self, index: usize) -> Option<&'a Value> {
        reply(KIND, &self.history[index])
    }

    fn token(&self, delivery: usize) -> Option<&'a Value> {
        self.reply(delivery).map(|body| &body["token"])
    }

    fn is_refused(&self, index: usize) -> bool {
        matches!(
            self.history[index].outcome,
            Outcome::Error { code: code::PRECONDITION_FAILED, .. }
        )
    }

    fn judge(&self, may_time_out: bool) -> Result<(), Box<Violation>> {
        let tasks = self.sort_by_task(may_time_out)?;
        for (name, task) in &tasks {
            self.check_deliveries(name, task)?;
            self.check_completes(name, task)?;
        }
        // Without this request, the final phase has run out of time, and tasks may rightly be left.
        let Some(end) = self.history.iter().rposition(|last| last.kind() == "dead_letters") else {
            return Ok(());
        };
        tasks.iter().try_for_each(|(name, task)| self.check_end(name, task, end))
    }

    /// Also checks the form of all replies.
    fn sort_by_task(&self, may_time_out: bool) -> Result<BTreeMap<&'a str, Task>, Box<Violation>> {
        let mut tasks: BTreeMap<&str, Task> = BTreeMap::new();
        let name =
            |operation: &'a Operation| operation.request["task"].as_str().unwrap_or_default();
        for (put, operation) in self.history.iter().enumerate() {
            if operation.kind() == "put" {
                tasks.insert(name(operation), Task { put, ..Task::default() });
            }
        }
        for (index, operation) in self.history.iter().enumerate() {
            let is_known =
                |task: &Value| task.as_str().is_some_and(|task| tasks.contains_key(task));
            let body = self.reply(index);
            let (is_usable, expected) = match operation.kind() {
                "put" => (body.is_some(), "put_ok"),
                "take" => (
                    body.is_some_and(|body| {
                        body["task"].is_null()
                            || (is_known(&body["task"]) && is_token(&body["token"]))
                    }),
                    "take_ok {task, token}",
                ),
                "complete" => (body.is_some() || self.is_refused(index), "complete_ok"),
                _ => (
                    body.and_then(|body| body["tasks"].as_array())
                        .is_some_and(|names| names.iter().all(is_known)),
                    "dead_letters_ok {tasks}",
                ),
            };
            let is_excused =
                may_time_out && !operation.is_final && operation.outcome == Outcome::Timeout;
            if !is_usable && !is_excused {
                return Err(unusable_reply(self.language, index, expected));
            }
            match (operation.kind(), body.and_then(|body| body["task"].as_str())) {
                ("take", Some(task)) => tasks.entry(task).or_default().deliveries.push(index),
                ("complete", _) => tasks.entry(name(operation)).or_default().completes.push(index),
                _ => {}
            }
        }
        for task in tasks.values_mut() {
            task.deliveries.sort_by_key(|index| self.history[*index].end);
        }
        Ok(tasks)
    }

    fn check_deliveries(&self, name: &str, task: &Task) -> Result<(), Box<Violation>> {
        let language = self.language;
        for (position, &later) in task.deliveries.iter().enumerate() {
            for &earlier in &task.deliveries[..position] {
                let ns = self.history[later].end.ns - self.history[earlier].start.ns;
                if ns < LEASE_NS_MIN {
                    let ms = ns / MILLISECOND_NS;
                    let summary = translate!(
                        language,
                        "You delivered {name} twice within {ms} ms.",
                        "Vous avez livré {name} deux fois en {ms} ms."
                    );
                    return Err(violation(LEASE, language, summary, &[earlier, later]));
                }
                if self.token(earlier) == self.token(later) {
                    let summary = translate!(
                        language,
                        "You delivered {name} twice with the same token.",
                        "Vous avez livré {name} deux fois avec le même jeton."
                    );
                    return Err(violation(NEW_TOKEN, language, summary, &[earlier, later]));
                }
            }
        }
        if let Some(evidence) = task.deliveries.get(..=ATTEMPTS_MAX) {
            let summary = translate!(
                language,
                "You delivered {name} a fourth time.",
                "Vous avez livré {name} une quatrième fois."
            );
            return Err(violation(ATTEMPTS, language, summary, evidence));
        }
        Ok(())
    }

    /// A worker sends `complete` once, so each delivery has at most one.
    fn check_completes(&self, name: &str, task: &Task) -> Result<(), Box<Violation>> {
        let language = self.language;
        for &complete in &task.completes {
            let operation = &self.history[complete];
            let has_token = |index: &usize| self.token(*index) == Some(&operation.request["token"]);
            let Some(position) = task.deliveries.iter().position(has_token) else { continue };
            let own = task.deliveries[position];
            if self.is_refused(complete)
                && operation.end.ns - self.history[own].start.ns < LEASE_NS_MIN
            {
                let summary = translate!(
                    language,
                    "You refused to complete {name}, although the worker's lease had not ended.",
                    "Vous avez refusé de terminer {name}, alors que le bail du worker n'avait pas expiré."
                );
                return Err(violation(TOKEN, language, summary, &[own, complete]));
            }
            let (Some(_), Some(&next)) = (self.reply(complete), task.deliveries.get(position + 1))
            else {
                continue;
            };
            if self.history[next].start < operation.start {
                let summary = translate!(
                    language,
                    "A worker completed {name} with an old token, after you had given it to another one.",
                    "Un worker a terminé {name} avec un ancien jeton, alors que vous l'aviez donnée à un autre."
                );
                return Err(violation(TOKEN, language, summary, &[own, next, complete]));
            }
            let summary = translate!(
                language,
                "You delivered {name} again after it was done.",
                "Vous avez relivré {name} alors qu'elle était finie."
            );
            return Err(violation(DONE, language, summary, &[complete, next]));
        }
        Ok(())
    }

    /// In the end, a task is either done or dead. `end` is the final `dead_letters` request.
    fn check_end(&self, name: &str, task: &Task, end: usize) -> Result<(), Box<Violation>> {
        let language = self.language;
        let is_dead =
            self.reply(end).is_some_and(|body| items(&body["tasks"]).contains(&json!(name)));
        let is_done = task.completes.iter().any(|index| self.reply(*index).is_some());
        let may_be_done = task.completes.iter().any(|index| !self.is_refused(*index));
        let unseen = self.history.iter().filter(|operation| {
            operation.kind() == "take" && operation.outcome == Outcome::Timeout
        });
        let count = task.deliveries.len();
        let (rule, summary) = if is_dead && is_done {
            let summary = translate!(
                language,
                "You list {name} as a dead letter, although it is done.",
                "Vous donnez {name} comme lettre morte, alors qu'elle est finie."
            );
            (ATTEMPTS, summary)
        } else if is_dead && count + unseen.count() < ATTEMPTS_MAX {
            let summary = translate!(
                language,
                "You list {name} as a dead letter after only {count} of {ATTEMPTS_MAX} attempts.",
                "Vous donnez {name} comme lettre morte après seulement {count} tentatives sur {ATTEMPTS_MAX}."
            );
            (ATTEMPTS, summary)
        } else if !is_dead && !may_be_done && (count > 0 || self.reply(task.put).is_some()) {
            let summary = translate!(
                language,
                "Nobody completed {name}. In the end, you neither deliver it nor list it as a dead letter.",
                "Personne n'a terminé {name}. À la fin, vous ne la livrez pas, et elle n'est pas dans \
                 les lettres mortes."
            );
            (KEEP, summary)
        } else {
            return Ok(());
        };
        let evidence =
            [&[task.put], &task.deliveries[..], &task.completes[..], &[end - 1, end]].concat();
        Err(violation(rule, language, summary, &evidence))
    }
}
