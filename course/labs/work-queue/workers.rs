//! [`Workers`]: the producers and workers of a queue, and the steps from which its scenes are made.

use std::collections::BTreeSet;

use node_tester::{
    MILLISECOND_NS,
    scenes::{
        Stage, Stop,
        request::{Request, show, wait_until},
    },
    tell,
};
use serde_json::{Value, json};

use super::{LEASE_MS, invariants::describe_reply};

/// What a worker has got for its `take`.
pub(crate) struct Delivery {
    worker: String,
    reply: Value,
    /// When the worker asked. The lease cannot have begun earlier.
    asked_ns: u64,
}

/// Everything around the queue under test.
pub(crate) struct Workers<'s, 'n> {
    pub(crate) stage: &'s mut Stage<'n>,
    tasks: BTreeSet<String>,
}

impl<'s, 'n> Workers<'s, 'n> {
    pub(crate) const fn new(stage: &'s mut Stage<'n>) -> Self {
        Self { stage, tasks: BTreeSet::new() }
    }

    /// Sends a request, adds the reply to the story, and returns the reply.
    fn ask(&mut self, client: &str, msg_id: u64, body: Value) -> Result<Value, Stop> {
        let reply = Request::send(self.stage, client, msg_id, body).reply(self.stage)?;
        self.stage.tell(describe_reply(self.stage.language(), &reply));
        Ok(reply.body)
    }

    pub(crate) fn put(&mut self, task: &str) -> Result<(), Stop> {
        if self.tasks.insert(task.to_owned()) {
            tell!(
                self.stage,
                "A producer put the task \"{task}\".",
                "Un producteur a déposé la tâche \"{task}\"."
            );
        } else {
            tell!(
                self.stage,
                "The producer had not received your reply, and put \"{task}\" again.",
                "Le producteur n'avait pas reçu votre réponse, et a redéposé \"{task}\"."
            );
        }
        let producer = self.stage.new_client();
        self.ask(&producer, 1, json!({ "type": "put", "task": task })).map(drop)
    }

    /// Sends two copies of a `put` at once, and waits for the first reply.
    pub(crate) fn put_twice(&mut self, task: &str) -> Result<(), Stop> {
        tell!(
            self.stage,
            "A producer put the task \"{task}\" twice at the same moment.",
            "Un producteur a déposé la tâche \"{task}\" deux fois au même instant."
        );
        let body = json!({ "type": "put", "task": task });
        let requests = [body.clone(), body].map(|body| Request::send_once(self.stage, body));
        Request::first_reply(self.stage, &requests, |_, _| Ok(()))?;
        tell!(
            self.stage,
            "You confirmed one of these copies.",
            "Vous avez confirmé l'une de ces copies."
        );
        Ok(())
    }

    /// A new worker asks for a task.
    pub(crate) fn take(&mut self) -> Result<Delivery, Stop> {
        let worker = self.stage.new_client();
        let asked_ns = self.stage.now_ns();
        tell!(
            self.stage,
            "The worker {worker} asked for a task.",
            "Le worker {worker} a demandé une tâche."
        );
        let reply = self.ask(&worker, 1, json!({ "type": "take" }))?;
        Ok(Delivery { worker, reply, asked_ns })
    }

    /// The worker reports its task as done.
    pub(crate) fn complete(&mut self, delivery: &Delivery) -> Result<(), Stop> {
        let worker = &delivery.worker;
        let task = &delivery.reply["task"];
        let token = &delivery.reply["token"];
        let shown = show(token);
        tell!(
            self.stage,
            "{worker} sent `complete` for {task}, with the token {shown}.",
            "{worker} a envoyé `complete` pour {task}, avec le jeton {shown}."
        );
        self.ask(worker, 2, json!({ "type": "complete", "task": task, "token": token })).map(drop)
    }

    pub(crate) fn list_dead_letters(&mut self) -> Result<(), Stop> {
        let client = self.stage.new_client();
        self.ask(&client, 1, json!({ "type": "dead_letters" })).map(drop)
    }

    /// Lets time pass until shortly before the lease ends.
    pub(crate) fn wait_within(&mut self, delivery: &Delivery) -> Result<(), Stop> {
        wait_until(self.stage, delivery.asked_ns + (LEASE_MS - 1100) * MILLISECOND_NS)?;
        tell!(self.stage, "Almost 4 seconds passed.", "Près de 4 secondes ont passé.");
        Ok(())
    }

    /// Lets time pass until every queue has noticed that all leases have ended.
    pub(crate) fn wait_for_expiry(&mut self) -> Result<(), Stop> {
        let deadline_ns = self.stage.after_ms(LEASE_MS + 1000);
        wait_until(self.stage, deadline_ns)?;
        tell!(
            self.stage,
            "For 6 seconds, you heard from no worker.",
            "Pendant 6 secondes, aucun worker n'a donné signe de vie."
        );
        Ok(())
    }
}
