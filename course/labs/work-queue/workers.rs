//! [`Workers`]: the producers and workers of a queue, and the steps from which its scenes are made.
//!
//! Every delivery is checked against all earlier ones, so a script only says what must be delivered. A queue may hand
//! out its tasks in any order, with any tokens, and may need a second to notice that a lease has ended.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tester::{
    MILLISECOND_NS, fail,
    message::code,
    rulebook::Rule,
    scenes::{
        Stage, Stop,
        request::{Reply, Request, describe_loss, show, wait_until},
    },
    tell,
    workloads::shared_rules::REPLY,
};

use super::workload::{
    ATTEMPTS, ATTEMPTS_MAX, DELIVER, DONE, EXPIRY, KEEP, LEASE, LEASE_MS, NEW_TOKEN, TOKEN,
    is_token,
};

/// A task in the hands of a worker.
#[derive(Clone)]
pub(crate) struct Delivery {
    pub task: String,
    token: Value,
    worker: usize,
    /// When the worker asked for it. The lease cannot have begun earlier.
    asked_ns: u64,
}

#[derive(Default)]
struct Task {
    deliveries: Vec<Delivery>,
    is_done: bool,
}

/// Everything around the queue under test.
pub(crate) struct Workers<'s, 'n> {
    pub stage: &'s mut Stage<'n>,
    tasks: BTreeMap<String, Task>,
    worker_count: usize,
    /// The number of records that power cuts have lost, if there was one.
    lost_records: Option<usize>,
}

impl<'s, 'n> Workers<'s, 'n> {
    pub(crate) const fn new(stage: &'s mut Stage<'n>) -> Self {
        Self { stage, tasks: BTreeMap::new(), worker_count: 0, lost_records: None }
    }

    fn ask(&mut self, body: Value) -> Result<Reply, Stop> {
        Request::send_once(self.stage, body).reply(self.stage)
    }

    /// Ends a story whose last sentence says what went wrong. After a power cut, it adds the probable cause.
    fn broken(&mut self, rule: Rule) -> Stop {
        if let Some(lost_records) = self.lost_records {
            self.stage.tell(describe_loss(self.stage, lost_records));
        }
        Stop::Broken(rule)
    }

    pub(crate) fn put(&mut self, task: &str) -> Result<(), Stop> {
        self.put_copies(task, 1)
    }

    /// Sends several copies of a `put` at once, and waits for the first reply.
    pub(crate) fn put_copies(&mut self, task: &str, count: usize) -> Result<(), Stop> {
        let body = json!({ "type": "put", "task": task });
        let requests: Vec<_> =
            (0..count).map(|_| Request::send_once(self.stage, body.clone())).collect();
        Request::first_reply(self.stage, &requests, |_, _| Ok(()))?.1.expect_ok(self.stage)?;
        if count > 1 {
            tell!(
                self.stage,
                "A producer put the task \"{task}\" {count} times at once, and you confirmed one of these copies.",
                "Un producteur a déposé la tâche \"{task}\" {count} fois d'un coup, et vous avez confirmé l'une de ces \
                 copies."
            );
        } else if self.tasks.contains_key(task) {
            tell!(
                self.stage,
                "The producer had not got your reply, and put \"{task}\" again.",
                "Le producteur n'avait pas reçu votre réponse, et a redéposé \"{task}\"."
            );
        } else {
            tell!(
                self.stage,
                "A producer put the task \"{task}\", and you confirmed it.",
                "Un producteur a déposé la tâche \"{task}\", et vous l'avez confirmée."
            );
        }
        self.tasks.entry(task.to_owned()).or_default();
        Ok(())
    }

    /// A new worker asks for a task. Any task that it gets must be one that may be delivered.
    pub(crate) fn try_take(&mut self) -> Result<Option<Delivery>, Stop> {
        self.worker_count += 1;
        let (worker, asked_ns) = (self.worker_count, self.stage.now_ns());
        let reply = self.ask(json!({ "type": "take" }))?;
        reply.expect_ok(self.stage)?;
        if reply.body["task"].is_null() {
            tell!(
                self.stage,
                "Worker {worker} asked for a task, and got none.",
                "Le worker {worker} a demandé une tâche, et n'en a pas reçu."
            );
            return Ok(None);
        }
        let shape =
            ["the name of a task that was put, or null", "le nom d'une tâche déposée, ou null"];
        let task = reply.field(self.stage, "task", shape, |task| {
            task.as_str().filter(|task| self.tasks.contains_key(*task)).map(str::to_owned)
        })?;
        let shape = ["a number or a string", "un nombre ou une chaîne"];
        let token = reply
            .field(self.stage, "token", shape, |token| is_token(token).then(|| token.clone()))?;
        let shown = show(&token);
        tell!(
            self.stage,
            "You gave \"{task}\" to worker {worker}, with the token {shown}.",
            "Vous avez donné \"{task}\" au worker {worker}, avec le jeton {shown}."
        );
        let delivery = Delivery { task, token, worker, asked_ns };
        if let Some(rule) = self.tell_objection(&delivery) {
            return Err(self.broken(rule));
        }
        self.tasks.entry(delivery.task.clone()).or_default().deliveries.push(delivery.clone());
        Ok(Some(delivery))
    }

    /// If the delivery breaks a rule, this tells how, and returns that rule.
    fn tell_objection(&mut self, delivery: &Delivery) -> Option<Rule> {
        let Task { deliveries, is_done } = &self.tasks[&delivery.task];
        let last = deliveries.last()?;
        let (worker, ms) = (last.worker, (self.stage.now_ns() - last.asked_ns) / MILLISECOND_NS);
        if *is_done {
            tell!(
                self.stage,
                "But that task was already done.",
                "Or cette tâche était déjà finie."
            );
            Some(DONE)
        } else if ms < LEASE_MS {
            tell!(
                self.stage,
                "But worker {worker} had got it only {ms} ms earlier, so its lease had not ended.",
                "Or le worker {worker} ne l'avait reçue que {ms} ms plus tôt : son bail n'avait pas expiré."
            );
            Some(LEASE)
        } else if deliveries.len() >= ATTEMPTS_MAX {
            tell!(
                self.stage,
                "That was its fourth delivery. It should have become a dead letter.",
                "C'était sa quatrième livraison. Elle aurait dû devenir une lettre morte."
            );
            Some(ATTEMPTS)
        } else {
            let worker = deliveries.iter().find(|earlier| earlier.token == delivery.token)?.worker;
            tell!(
                self.stage,
                "Worker {worker} has the same token, so you cannot tell the two apart.",
                "Le worker {worker} a le même jeton : vous ne pouvez donc pas les distinguer."
            );
            Some(NEW_TOKEN)
        }
    }

    /// A new worker must get a task. The script has made sure that one is waiting.
    pub(crate) fn take(&mut self) -> Result<Delivery, Stop> {
        if let Some(delivery) = self.try_take()? {
            return Ok(delivery);
        }
        let open = self.tasks.iter().filter(|(_, task)| !task.is_done);
        let (name, task) = open
            .min_by_key(|(_, task)| task.deliveries.len())
            .expect("a script takes only while a task is waiting");
        let count = task.deliveries.len();
        if count == 0 {
            tell!(self.stage, "But \"{name}\" was waiting.", "Or \"{name}\" attendait.");
            return Err(self.broken(if self.lost_records.is_some() { KEEP } else { DELIVER }));
        }
        tell!(
            self.stage,
            "But nobody had completed \"{name}\", and the lease of attempt {count} of {ATTEMPTS_MAX} had ended.",
            "Or personne n'avait terminé \"{name}\", et le bail de la tentative {count} sur \
             {ATTEMPTS_MAX} avait expiré."
        );
        Err(self.broken(EXPIRY))
    }

    /// The worker reports its task as done. Returns whether the queue has accepted that.
    pub(crate) fn try_complete(&mut self, delivery: &Delivery) -> Result<bool, Stop> {
        let Delivery { task, token, worker, .. } = delivery;
        let shown = show(token);
        tell!(
            self.stage,
            "Worker {worker} sent `complete` for \"{task}\", with the token {shown}.",
            "Le worker {worker} a envoyé `complete` pour \"{task}\", avec le jeton {shown}."
        );
        let reply = self.ask(json!({ "type": "complete", "task": task, "token": token }))?;
        if reply.is_error(code::PRECONDITION_FAILED) {
            tell!(self.stage, "You refused that.", "Vous avez refusé.");
            return Ok(false);
        }
        if reply.body["type"] != "complete_ok" {
            let body = show(&reply.body);
            return Err(fail!(
                self.stage,
                REPLY,
                "You answered {body}, but the reply must be `complete_ok` or error 22.",
                "Vous avez répondu {body}, mais la réponse doit être `complete_ok` ou l'erreur 22."
            ));
        }
        tell!(self.stage, "You accepted that.", "Vous avez accepté.");
        self.tasks.entry(task.clone()).or_default().is_done = true;
        Ok(true)
    }

    /// The worker reports its task as done while its lease lasts.
    pub(crate) fn complete(&mut self, delivery: &Delivery) -> Result<(), Stop> {
        if self.try_complete(delivery)? {
            return Ok(());
        }
        tell!(
            self.stage,
            "But it was the token of the last delivery, and the lease had not ended.",
            "Or c'était le jeton de la dernière livraison, et le bail n'avait pas expiré."
        );
        Err(self.broken(TOKEN))
    }

    /// The worker reports its task as done after another one has got it.
    pub(crate) fn complete_too_late(&mut self, delivery: &Delivery) -> Result<(), Stop> {
        if !self.try_complete(delivery)? {
            return Ok(());
        }
        Err(fail!(
            self.stage,
            TOKEN,
            "But that token was out of date: the task belonged to another worker, who was still working on it.",
            "Or ce jeton était périmé : la tâche appartenait à un autre worker, qui y travaillait encore."
        ))
    }

    /// Lets time pass until shortly before the lease ends.
    pub(crate) fn wait_within(&mut self, delivery: &Delivery) -> Result<(), Stop> {
        tell!(self.stage, "Almost 4 seconds passed.", "Près de 4 secondes ont passé.");
        wait_until(self.stage, delivery.asked_ns + (LEASE_MS - 1100) * MILLISECOND_NS)
    }

    /// Lets time pass until every queue has noticed that all leases have ended.
    pub(crate) fn wait_for_expiry(&mut self) -> Result<(), Stop> {
        tell!(
            self.stage,
            "For 6 seconds, you heard from no worker.",
            "Pendant 6 secondes, aucun worker n'a donné signe de vie."
        );
        let deadline_ns = self.stage.after_ms(LEASE_MS + 1000);
        wait_until(self.stage, deadline_ns)
    }

    /// Demands that exactly this task is a dead letter, or that none is.
    pub(crate) fn expect_dead_letter(&mut self, expected: Option<&str>) -> Result<(), Stop> {
        let reply = self.ask(json!({ "type": "dead_letters" }))?;
        let shape = ["a list of names", "une liste de noms"];
        let listed = reply.field(self.stage, "tasks", shape, |tasks| {
            tasks.as_array()?.iter().all(Value::is_string).then(|| tasks.clone())
        })?;
        let expected = json!(expected.as_slice());
        if listed == expected {
            return Ok(());
        }
        let listed = show(&listed);
        tell!(
            self.stage,
            "You listed the dead letters {listed} instead of {expected}. A task is dead when its third lease has \
             ended and it is not done.",
            "Vous avez donné les lettres mortes {listed} au lieu de {expected}. Une tâche est morte quand son \
             troisième bail a expiré sans qu'elle soit finie."
        );
        Err(self.broken(ATTEMPTS))
    }

    pub(crate) fn cut_power(&mut self) -> Result<(), Stop> {
        *self.lost_records.get_or_insert(0) += self.stage.cut_power()?;
        Ok(())
    }
}
