//! A small queue that is correct or has a bug, with clients whose responses come late or get lost.

use std::collections::BTreeMap;

use archipel_history_checker::queue::{
    Delivery, Event, Guarantees, QueueHistory, QueueInput, QueueOutput, Retry, Rule, TakenTask,
    Task, check_queue,
};

use crate::{queue::script::push, support::TestRng};

const LEASE_NS: u64 = 50;

/// How long a task waits after a failed attempt.
const WAIT_NS: u64 = 20;

const ATTEMPTS_MAX: u64 = 4;

/// What the queue does wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bug {
    None,
    ForgetsPuts,
    IgnoresLeases,
    AcceptsStaleTokens,
    ForgetsCompletions,
    NeverGivesUp,
    RetriesAtOnce,
    IgnoresDelays,
    ServesTheNewest,
    ForgetsTheDead,
}

/// A task in the queue.
#[derive(Clone)]
struct StoredTask {
    task: Task,
    number: u64,
    deliveries: u64,
    /// When it can be taken: when its lease ends, or when it has waited long enough.
    ready_ns: u64,
    is_held: bool,
}

/// A small queue.
struct Queue {
    bug: Bug,
    now_ns: u64,
    numbers: u64,
    tasks: BTreeMap<Vec<u8>, StoredTask>,
    dead: Vec<Vec<u8>>,
}

impl Queue {
    fn perform(&mut self, call: &QueueInput, rng: &mut TestRng) -> QueueOutput {
        self.now_ns += rng.next() % 30;
        self.end_leases();
        match call {
            QueueInput::Put(task) => self.put(task, rng),
            QueueInput::Take { count, .. } => self.take(*count, rng),
            QueueInput::ListDeadLetters(_) => QueueOutput::DeadLetters(self.dead.clone()),
            call => {
                let target = call.delivery().expect("the test asks for nothing else");
                self.end(call, target, rng).unwrap_or(QueueOutput::Refused)
            }
        }
    }

    fn put(&mut self, task: &Task, rng: &mut TestRng) -> QueueOutput {
        self.numbers += 1;
        let delay_ns = if self.bug == Bug::IgnoresDelays { 0 } else { task.delay_ns };
        let ready_ns = self.now_ns + delay_ns;
        let task = task.clone();
        let number = self.numbers;
        let stored = StoredTask { task, number, deliveries: 0, ready_ns, is_held: false };
        if self.bug != Bug::ForgetsPuts || !rng.one_in(5) {
            self.tasks.insert(stored.task.name.clone(), stored);
        }
        QueueOutput::Accepted { number, is_duplicate: false }
    }

    /// Tasks whose lease has run out have failed.
    fn end_leases(&mut self) {
        let late =
            self.tasks.values().filter(|stored| stored.is_held && stored.ready_ns <= self.now_ns);
        for name in late.map(|stored| stored.task.name.clone()).collect::<Vec<_>>() {
            let ended_ns = self.tasks[&name].ready_ns;
            self.fail(&name, ended_ns);
        }
    }

    /// Ends the current attempt as failed. Returns when the task is ready again. `None` if it is a dead letter.
    fn fail(&mut self, name: &[u8], at_ns: u64) -> Option<u64> {
        let wait_ns = if self.bug == Bug::RetriesAtOnce { 0 } else { WAIT_NS };
        let stored = self.tasks.get_mut(name).expect("a failed task is in the queue");
        stored.is_held = false;
        stored.ready_ns = at_ns + wait_ns;
        let until_ns = stored.ready_ns;
        if stored.deliveries < ATTEMPTS_MAX || self.bug == Bug::NeverGivesUp {
            return Some(until_ns);
        }
        self.tasks.remove(name);
        if self.bug != Bug::ForgetsTheDead {
            self.dead.push(name.to_vec());
        }
        None
    }

    fn take(&mut self, count: u64, rng: &mut TestRng) -> QueueOutput {
        let now_ns = self.now_ns;
        let mut tasks = Vec::new();
        for _ in 0..count {
            let ignores_leases = self.bug == Bug::IgnoresLeases && rng.one_in(5);
            let is_free = |stored: &&mut StoredTask| {
                (stored.is_held && ignores_leases) || (!stored.is_held && stored.ready_ns <= now_ns)
            };
            let free = self.tasks.values_mut().filter(is_free);
            let order = |stored: &&mut StoredTask| match self.bug {
                Bug::ServesTheNewest => (0, u64::MAX - stored.number),
                _ => (stored.task.priority, stored.number),
            };
            let Some(stored) = free.min_by_key(order) else {
                break;
            };
            stored.deliveries += 1;
            stored.is_held = true;
            stored.ready_ns = now_ns + LEASE_NS;
            tasks.push(TakenTask {
                delivery: Delivery { task: stored.task.name.clone(), token: stored.deliveries },
                number: stored.number,
                priority: stored.task.priority,
                failures: stored.deliveries - 1,
                lease_end_ns: stored.ready_ns,
            });
        }
        QueueOutput::Taken { cluster_time_ns: now_ns, tasks }
    }

    fn end(
        &mut self,
        call: &QueueInput,
        target: &Delivery,
        rng: &mut TestRng,
    ) -> Option<QueueOutput> {
        let stored = self.tasks.get_mut(&target.task)?;
        let is_held_by_caller = stored.is_held && stored.deliveries == target.token;
        if !is_held_by_caller && self.bug != Bug::AcceptsStaleTokens {
            return None;
        }
        match call {
            QueueInput::Complete(_) => {
                if self.bug != Bug::ForgetsCompletions || !rng.one_in(5) {
                    self.tasks.remove(&target.task);
                }
                Some(QueueOutput::Completed { cluster_time_ns: self.now_ns })
            }
            QueueInput::Fail(_) => {
                let until_ns = self.fail(&target.task, self.now_ns);
                Some(until_ns.map_or(QueueOutput::Buried, |until_ns| QueueOutput::WaitsForRetry {
                    until_ns: Some(until_ns),
                }))
            }
            _ => {
                stored.ready_ns = self.now_ns + LEASE_NS;
                Some(QueueOutput::Extended { lease_end_ns: stored.ready_ns })
            }
        }
    }
}

/// Runs a few clients on a queue. Each operation takes effect somewhere between its invocation and its response, and
/// some responses are lost. At the end the queue is drained.
fn run(seed: u64, bug: Bug) -> QueueHistory {
    let mut rng = TestRng(seed);
    let mut queue = Queue { bug, now_ns: 0, numbers: 0, tasks: BTreeMap::new(), dead: Vec::new() };
    let mut history = QueueHistory::default();
    let mut workers: Vec<(u64, Option<Delivery>)> = (0..4).map(|worker| (worker, None)).collect();
    let mut open: BTreeMap<u64, (QueueInput, Option<QueueOutput>)> = BTreeMap::new();
    let mut next_process = 10;
    for step in 0..120_u64 {
        let index = rng.below(workers.len());
        let (process, delivery) = &mut workers[index];
        match open.remove(process) {
            None => {
                let call = next_call(delivery.as_ref(), step, &mut rng);
                push(&mut history, *process, Event::Invoke(call.clone()));
                open.insert(*process, (call, None));
            }
            Some((call, None)) => {
                let response = queue.perform(&call, &mut rng);
                open.insert(*process, (call, Some(response)));
            }
            Some((_, Some(_))) if rng.one_in(12) => {
                push(&mut history, *process, Event::Info);
                *process = next_process;
                *delivery = None;
                next_process += 1;
            }
            Some((call, Some(response))) => {
                *delivery = delivery_after(delivery.take(), &call, &response);
                push(&mut history, *process, Event::Ok(response));
            }
        }
    }
    for (process, _) in &workers {
        if open.contains_key(process) {
            push(&mut history, *process, Event::Info);
        }
    }
    drain(&mut history, &mut queue, &mut rng);
    history
}

fn next_call(delivery: Option<&Delivery>, step: u64, rng: &mut TestRng) -> QueueInput {
    match (delivery, rng.below(6)) {
        (None, 0..=2) => QueueInput::Put(task(step, rng)),
        (None, _) => take(1 + rng.below(2) as u64),
        (Some(delivery), 0..=2) => QueueInput::Complete(delivery.clone()),
        (Some(delivery), 3 | 4) => QueueInput::Fail(delivery.clone()),
        (Some(delivery), _) => QueueInput::Extend(delivery.clone()),
    }
}

fn task(step: u64, rng: &mut TestRng) -> Task {
    Task {
        name: format!("task {step}").into_bytes(),
        queue: b"q".to_vec(),
        priority: if rng.one_in(4) { 1 } else { 2 },
        delay_ns: if rng.one_in(3) { 60 } else { 0 },
        retry: Retry {
            attempts_max: ATTEMPTS_MAX,
            backoff_ns: WAIT_NS,
            backoff_limit_ns: WAIT_NS,
            jitter_percent: 0,
        },
        ..Task::default()
    }
}

fn take(count: u64) -> QueueInput {
    QueueInput::Take { queues: vec![b"q".to_vec()], count, holder: None }
}

fn delivery_after(
    delivery: Option<Delivery>,
    call: &QueueInput,
    response: &QueueOutput,
) -> Option<Delivery> {
    match (call, response) {
        (_, QueueOutput::Taken { tasks, .. }) => tasks.first().map(|taken| taken.delivery.clone()),
        (QueueInput::Extend(_), QueueOutput::Extended { .. }) => delivery,
        _ => None,
    }
}

/// Takes and completes tasks until none is left, and reads the dead letters.
fn drain(history: &mut QueueHistory, queue: &mut Queue, rng: &mut TestRng) {
    let mut call_queue = |queue: &mut Queue, call: QueueInput| {
        push(history, 999, Event::Invoke(call.clone()));
        let response = queue.perform(&call, rng);
        push(history, 999, Event::Ok(response.clone()));
        response
    };
    queue.now_ns += 2 * LEASE_NS;
    while !queue.tasks.is_empty() {
        let call = take(1);
        let response = call_queue(queue, call.clone());
        if let Some(delivery) = delivery_after(None, &call, &response) {
            // Turn the bug off for this call, because a forgotten completion would make this loop endless.
            let bug = std::mem::replace(&mut queue.bug, Bug::None);
            call_queue(queue, QueueInput::Complete(delivery));
            queue.bug = bug;
        }
    }
    call_queue(queue, QueueInput::ListDeadLetters(b"q".to_vec()));
}

fn guarantees() -> Guarantees {
    Guarantees { is_drained: true, term_starts_ns: Some(vec![0]), ..Guarantees::default() }
}

#[test]
fn a_correct_queue_has_no_violation() {
    for seed in 0..3000 {
        assert_eq!(check_queue(&run(seed, Bug::None), &guarantees()), None, "seed {seed}");
    }
}

#[test]
fn each_faulty_queue_is_found() {
    let bugs = [
        (Bug::ForgetsPuts, Rule::Lost),
        (Bug::IgnoresLeases, Rule::TwoHolders),
        (Bug::AcceptsStaleTokens, Rule::StaleAccepted),
        (Bug::ForgetsCompletions, Rule::DeliveredAfterEnd),
        (Bug::NeverGivesUp, Rule::TooManyAttempts),
        (Bug::RetriesAtOnce, Rule::WrongBackoff),
        (Bug::IgnoresDelays, Rule::DeliveredEarly),
        (Bug::ServesTheNewest, Rule::OutOfOrder),
        (Bug::ForgetsTheDead, Rule::DeadLetterLost),
    ];
    for (bug, rule) in bugs {
        let rules = (0..300).filter_map(|seed| check_queue(&run(seed, bug), &guarantees()));
        let found = rules.filter(|violation| violation.rule == rule).count();
        assert!(found > 10, "{bug:?} is found as {rule:?} in {found} of 300 runs");
    }
}
