//! The producers and workers of a queue in generated scenes. They tend to act just before or after a lease expires.

use std::collections::BTreeSet;

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    message::Message,
    scenes::{Move, Peers, Play, SceneFault, Stop},
    tell,
    workloads::replies::integer,
};
use serde_json::{Value, json};

use super::{ATTEMPTS_MAX, LEASE_MS, invariants::NOTICED_NS};
use crate::shared::clients::{Clients, WithClients, new_name, pick_recent};

/// The last steps are skipped once the node has taken this many turns, which happens only if it polls very fast.
const TURNS_MAX: usize = 30_000;
/// More tasks than a program is likely to hold or to remember, if it has a limit.
const CROWD: usize = 110;

#[derive(Clone)]
struct Delivery {
    task: Value,
    token: Value,
    replied_ns: u64,
}

#[derive(Default)]
pub(crate) struct Users<const IS_DURABLE: bool> {
    clients: Clients,
    tasks: Vec<String>,
    deliveries: Vec<Delivery>,
    /// The replies that confirm a `put` or a `complete`, each with its task.
    promises: BTreeSet<String>,
}

fn promise(request: &Value) -> String {
    format!("{} {}", request["type"], request["task"])
}

fn complete(task: &Value, token: &Value) -> Value {
    json!({ "type": "complete", "task": task, "token": token })
}

impl<const IS_DURABLE: bool> Users<IS_DURABLE> {
    fn put(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let is_used = |name: &str| self.tasks.iter().any(|task| task == name);
        let task = new_name(play, "t", self.tasks.len(), is_used);
        self.tasks.push(task.clone());
        self.begin_with_copy(play, json!({ "type": "put", "task": task }))
    }

    fn take(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.begin_with_copy(play, json!({ "type": "take" }))
    }

    fn complete(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(delivery) = pick_recent(play, &self.deliveries) else { return play.skip() };
        self.begin_with_copy(play, complete(&delivery.task, &delivery.token))
    }

    /// Sends a token that resembles one that the queue has issued, for any task.
    fn forge(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(Delivery { task, token, .. }) = pick_recent(play, &self.deliveries) else {
            return play.skip();
        };
        let tokens = match (integer(&token), token.as_str()) {
            (Some(number), _) => {
                [json!(number.saturating_add(1)), json!(number.saturating_sub(1)), json!(0), token]
            }
            (_, Some(text)) => {
                [json!(format!("{text}1")), json!(format!("1{text}")), json!(""), token]
            }
            _ => [json!(1e12), json!(-1), json!(0), token],
        };
        let other = json!(pick_recent(play, &self.tasks));
        let task = play.pick(&[task.clone(), task, other.clone(), other, json!("unknown")]);
        let token = play.pick(&tokens);
        self.begin(play, complete(&task, &token))
    }

    /// Each of three new tasks is reported with another task's token, while two are leased and one is waiting.
    fn swap_tokens(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let tasks = ["left", "middle", "right"].map(Value::from);
        let first = self.deliveries.len();
        tasks.iter().try_for_each(|task| self.ask(play, json!({ "type": "put", "task": task })))?;
        (0..2).try_for_each(|_| self.ask(play, json!({ "type": "take" })))?;
        for Delivery { task, token, .. } in self.deliveries.split_off(first) {
            let mut others = tasks.iter().filter(|other| **other != task);
            others.try_for_each(|other| self.ask(play, complete(other, &token)))?;
        }
        Ok(())
    }

    fn list_dead_letters(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.begin(play, json!({ "type": "dead_letters" }))
    }

    fn take_all(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        for _ in 0..=self.tasks.len() {
            let count = self.deliveries.len();
            self.ask(play, json!({ "type": "take" }))?;
            if self.deliveries.len() == count {
                break;
            }
        }
        Ok(())
    }

    /// Asks for the dead letters and for all tasks. The order varies, because a queue might expire its leases in only
    /// one of the two handlers.
    fn inspect(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if play.rng.ratio(1, 2) {
            self.ask(play, json!({ "type": "dead_letters" }))?;
        }
        self.take_all(play)
    }

    fn approach_lease_end(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(Delivery { task, token, replied_ns }) = pick_recent(play, &self.deliveries) else {
            return play.skip();
        };
        let until_ns =
            replied_ns + play.pick(&[LEASE_MS / 2, LEASE_MS - 60, LEASE_MS - 60]) * MILLISECOND_NS;
        if until_ns <= play.stage.now_ns() {
            return play.skip();
        }
        self.sleep_until(play, until_ns)?;
        if play.rng.ratio(1, 3) {
            self.begin(play, complete(&task, &token))
        } else {
            self.inspect(play)
        }
    }

    fn pass_lease_end(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(delivery) = pick_recent(play, &self.deliveries) else { return play.skip() };
        self.sleep_until(play, delivery.replied_ns + NOTICED_NS)?;
        if play.rng.ratio(3, 4) { self.inspect(play) } else { Ok(()) }
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let seconds = play.pick(&[1, 90, 4000, 100_000]);
        self.sleep(play, seconds * 1000)
    }

    /// Very many tasks are queued at once and completed. Then the first tasks are put again.
    fn crowd(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        tell!(
            play,
            "c4 began to put {CROWD} new tasks, and then to take and complete the same number.",
            "c4 a commencé à déposer {CROWD} nouvelles tâches, pour en prendre et en finir autant."
        );
        let put = |task: &String| json!({ "type": "put", "task": task });
        let tasks: Vec<String> = (0..CROWD).map(|number| format!("x{number}")).collect();
        self.ask_quietly(play, "c4", tasks.iter().map(put))?;
        for _ in 0..CROWD {
            let count = self.deliveries.len();
            self.ask_quietly(play, "c4", [json!({ "type": "take" })])?;
            let completion = self
                .deliveries
                .get(count)
                .map(|delivery| complete(&delivery.task, &delivery.token));
            self.ask_quietly(play, "c4", completion)?;
        }
        tell!(
            play,
            "c4 had asked for {CROWD} tasks, and completed each one that it got.",
            "c4 avait demandé {CROWD} tâches, et fini chacune de celles qu'il avait reçues."
        );
        let first: Vec<Value> = self.tasks.iter().take(4).chain(&tasks[..1]).map(put).collect();
        first.into_iter().try_for_each(|request| self.ask(play, request))?;
        self.take_all(play)
    }
}

impl<const IS_DURABLE: bool> Peers for Users<IS_DURABLE> {
    const MOVES: &'static [Move<Self>] = &[
        (5, Self::put),
        (5, Self::take),
        (4, Self::complete),
        (4, Self::forge),
        (1, Self::list_dead_letters),
        (2, Self::approach_lease_end),
        (3, Self::pass_lease_end),
        (1, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[(4, SceneFault::Retry)];
    const SCENES: u64 = if IS_DURABLE { 5 } else { 3 };
    const STEPS: u64 = 150;
    const POWER_CUTS: u64 = if IS_DURABLE { 3 } else { 0 };
    const DOWNTIMES_MS: &'static [u64] = &[0, 0, 0, 2000, 90_000];

    fn new(_play: &mut Play<'_, '_>) -> Self {
        Self::default()
    }

    fn is_promise(&self, _play: &Play<'_, '_>, message: &Message) -> bool {
        match (message.kind(), self.clients.request_of(message)) {
            ("take_ok", _) => !message.body["task"].is_null(),
            ("put_ok" | "complete_ok", Some(request)) => !self.promises.contains(&promise(request)),
            _ => false,
        }
    }

    fn may_repeat(message: &Message) -> bool {
        message.kind() == "put"
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.begin(play, request)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        let Some(request) = self.clients.hear(play, message) else { return Ok(()) };
        let task = message.body["task"].clone();
        let token = message.body["token"].clone();
        match message.kind() {
            "take_ok" if !task.is_null() => {
                self.deliveries.push(Delivery { task, token, replied_ns: play.stage.now_ns() });
            }
            "put_ok" | "complete_ok" => _ = self.promises.insert(promise(&request)),
            _ => {}
        }
        Ok(())
    }

    /// Checks what survived the power cut. A lost lease shows at once, a lease whose timer restarted shows after a
    /// second, and a lost completion shows when the task's lease expires.
    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        let started_ns = play.stage.now_ns();
        if play.rng.ratio(1, 2) {
            self.take_all(play)?;
        }
        self.sleep_until(play, started_ns + SECOND_NS)?;
        self.ask(play, json!({ "type": "dead_letters" }))?;
        self.take_all(play)?;
        if play.rng.ratio(1, 2) {
            return Ok(());
        }
        self.sleep_until(play, started_ns + NOTICED_NS)?;
        self.inspect(play)
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if play.rng.ratio(3, 4) { self.put(play) } else { self.take(play) }
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.wait_for_replies(play, 0)?;
        self.inspect(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.wait_for_replies(play, 0)?;
        for _ in 0..=ATTEMPTS_MAX {
            if play.stage.turn_count() < TURNS_MAX {
                self.sleep_until(play, play.stage.now_ns() + NOTICED_NS)?;
                self.take_all(play)?;
            }
        }
        if play.is_long && play.stage.turn_count() < TURNS_MAX {
            self.crowd(play)?;
        }
        self.swap_tokens(play)?;
        self.ask(play, json!({ "type": "dead_letters" }))
    }
}

impl<const IS_DURABLE: bool> WithClients for Users<IS_DURABLE> {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
