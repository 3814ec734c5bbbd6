//! Random workers use the state machine, and the work queue's history checker verifies their history. The checker
//! shares no code with the model.

use std::collections::BTreeMap;

use history_checker::{
    Process,
    queue::{
        Delivery, Event, Guarantees, QueueHistory, QueueInput, QueueOutput, Retry as BackoffNs,
        TakenTask, Task, check_queue,
    },
};
use kernel::{EntryKind, Rng};
use queue::{
    Command, LeaseOwner, PRIORITY_HIGH, PRIORITY_NORMAL, Put, Response, Retry, State, TaskId,
};

use crate::{
    commands::{connection, put, take},
    store::Store,
};

const SEEDS: u64 = 200;
const STEPS: u64 = 400;

const MILLISECOND: u64 = 1_000_000;

/// Three attempts for each task.
const RETRY: Retry =
    Retry { attempts_max: 3, backoff_ms: 30, backoff_limit_ms: 100, jitter_percent: 50 };

/// A worker or a producer, with its current lease and its request in flight.
struct Client {
    process: Process,
    delivery: Option<Delivery>,
    pending: Option<(QueueInput, Option<QueueOutput>)>,
}

struct Run {
    rng: Rng,
    store: Store,
    history: QueueHistory,
    /// The ids of the tasks, by name.
    ids: BTreeMap<Vec<u8>, TaskId>,
    next_process: u64,
    /// When the terms began.
    terms_ns: Vec<u64>,
}

/// Responses are lost or late, leases expire, new terms begin, and ticks are late.
#[test]
fn no_task_is_lost_or_leased_twice() {
    for seed in 0..SEEDS {
        let rng = Rng::new(seed);
        let mut run = Run {
            rng,
            store: Store::new(),
            history: QueueHistory::default(),
            ids: BTreeMap::new(),
            next_process: 100,
            terms_ns: Vec::new(),
        };
        let client = |number| Client { process: Process(number), delivery: None, pending: None };
        let mut clients: Vec<Client> = (0..5).map(client).collect();
        for step in 0..STEPS {
            run.pass_time();
            let index = run.rng.below(clients.len() as u64);
            let client = &mut clients[usize::try_from(index).expect("few clients")];
            run.step(client, step);
        }
        for client in &clients {
            if client.pending.is_some() {
                run.push(client.process, Event::Info);
            }
        }
        run.drain();
        let guarantees = Guarantees {
            is_drained: true,
            term_starts_ns: Some(run.terms_ns),
            renewed_lease_ns: queue::TERM_GRACE_MS * MILLISECOND,
            ready_lag_ns: 0,
            clock_rest_ns: 0,
        };
        assert_eq!(check_queue(&run.history, &guarantees), None, "seed {seed}");
    }
}

impl Run {
    fn pass_time(&mut self) {
        let wait_ms = self.rng.below(40);
        self.store.wait_ms(wait_ms);
        if self.rng.ratio(1, 60) {
            self.store.apply_entry(EntryKind::Noop, &[]).expect("a new term may not fail");
            self.terms_ns.push(self.store.now.0);
        }
        if self.rng.ratio(1, 5) {
            self.store.run_ticks();
        }
        if self.rng.ratio(1, 40) {
            self.store.flush();
        }
    }

    /// Takes the next step of a client: it sends a request, the request is executed, or the response arrives or is
    /// lost.
    fn step(&mut self, client: &mut Client, step: u64) {
        match client.pending.take() {
            None => {
                let input = self.next_input(client.delivery.as_ref(), step);
                self.push(client.process, Event::Invoke(input.clone()));
                client.pending = Some((input, None));
            }
            Some((input, None)) => {
                let output = self.perform(&input);
                client.pending = Some((input, Some(output)));
            }
            Some((_, Some(_))) if self.rng.ratio(1, 15) => {
                self.push(client.process, Event::Info);
                *client =
                    Client { process: Process(self.next_process), delivery: None, pending: None };
                self.next_process += 1;
            }
            Some((input, Some(output))) => {
                client.delivery = match (&input, &output) {
                    (QueueInput::Extend(delivery), QueueOutput::Extended { .. }) => {
                        Some(delivery.clone())
                    }
                    (_, QueueOutput::Taken { tasks, .. }) => {
                        tasks.first().map(|taken| taken.delivery.clone())
                    }
                    _ => None,
                };
                self.push(client.process, Event::Ok(output));
            }
        }
    }

    fn next_input(&mut self, delivery: Option<&Delivery>, step: u64) -> QueueInput {
        match (delivery, self.rng.below(6)) {
            (None, 0..=2) => QueueInput::Put(self.task(step)),
            (None, _) => take_one(),
            (Some(delivery), 0..=2) => QueueInput::Complete(delivery.clone()),
            (Some(delivery), 3 | 4) => QueueInput::Fail(delivery.clone()),
            (Some(delivery), _) => QueueInput::Extend(delivery.clone()),
        }
    }

    fn perform(&mut self, input: &QueueInput) -> QueueOutput {
        let command = match input {
            QueueInput::Put(task) => put_of(task),
            QueueInput::Take { .. } => {
                let holder = self.rng.ratio(1, 2).then(|| connection(1));
                Command::Take(queue::Take { holder, ..take("q", 1) })
            }
            QueueInput::Complete(delivery) => {
                let (task, claim) = self.claim(delivery);
                Command::Complete { task, claim, result: "done".into() }
            }
            QueueInput::Fail(delivery) => {
                let (task, claim) = self.claim(delivery);
                Command::Fail { task, claim, error: "oh".into() }
            }
            QueueInput::Extend(delivery) => {
                let (task, claim) = self.claim(delivery);
                Command::Extend { task, claim, lease_ms: None }
            }
            other => panic!("the test asks for nothing else: {other:?}"),
        };
        let response = self.store.apply(&command);
        if let (QueueInput::Put(put), Response::Put { task, .. }) = (input, &response) {
            self.ids.insert(put.name.clone(), *task);
        }
        output_of(response)
    }

    fn task(&mut self, step: u64) -> Task {
        Task {
            name: format!("task {step}").into_bytes(),
            queue: b"q".to_vec(),
            priority: if self.rng.ratio(1, 4) { PRIORITY_HIGH } else { PRIORITY_NORMAL },
            retry: BackoffNs {
                attempts_max: RETRY.attempts_max.into(),
                backoff_ns: RETRY.backoff_ms * MILLISECOND,
                backoff_limit_ns: RETRY.backoff_limit_ms * MILLISECOND,
                jitter_percent: RETRY.jitter_percent.into(),
            },
            ..Task::default()
        }
    }

    fn claim(&self, delivery: &Delivery) -> (TaskId, LeaseOwner) {
        (self.ids[&delivery.task], LeaseOwner::Token(delivery.token))
    }

    fn push(&mut self, process: Process, event: Event) {
        self.history.push(process, event).expect("the test makes well-formed histories");
    }

    /// Takes and completes tasks until there are none left.
    fn drain(&mut self) {
        let process = Process(99);
        let mut delivery = None;
        loop {
            self.store.run_ticks();
            let input = delivery.take().map_or_else(take_one, QueueInput::Complete);
            self.push(process, Event::Invoke(input.clone()));
            let output = self.perform(&input);
            if let QueueOutput::Taken { tasks, .. } = &output {
                delivery = tasks.first().map(|taken| taken.delivery.clone());
            }
            let is_empty = input == take_one() && delivery.is_none();
            self.push(process, Event::Ok(output));
            if is_empty {
                // Advance only to timers that are due soon, because they can make a task ready again. The later timers
                // just delete completed tasks.
                match self.store.deadline() {
                    Some(deadline) if deadline.0 < self.store.now.0 + 600_000_000_000 => {
                        self.store.now = deadline.max(self.store.now);
                    }
                    _ => return,
                }
            }
        }
    }
}

fn take_one() -> QueueInput {
    QueueInput::Take { queues: vec![b"q".to_vec()], count: 1, holder: None }
}

fn put_of(task: &Task) -> Command {
    Command::Put(Put {
        payload: task.name.clone().into(),
        lease_ms: Some(300),
        retry: Some(RETRY),
        priority: task.priority,
        ..put("q")
    })
}

fn output_of(response: Response) -> QueueOutput {
    match response {
        Response::Put { task, is_duplicate } => {
            QueueOutput::Accepted { number: task.0, is_duplicate }
        }
        Response::Delivered { cluster_time, tasks } => QueueOutput::Taken {
            cluster_time_ns: cluster_time.0,
            tasks: tasks.into_iter().map(observed).collect(),
        },
        Response::NewState(State::Completed { at, .. }) => {
            QueueOutput::Completed { cluster_time_ns: at.0 }
        }
        Response::NewState(State::Reserved { deadline, .. }) => {
            QueueOutput::Extended { lease_end_ns: deadline.0 }
        }
        Response::NewState(State::Buried { .. }) => QueueOutput::Buried,
        Response::NewState(State::Delayed { until }) => {
            QueueOutput::WaitsForRetry { until_ns: Some(until.0) }
        }
        Response::Failed(_) => QueueOutput::Refused,
        other => panic!("no answer of these commands: {other:?}"),
    }
}

fn observed(task: queue::Delivery) -> TakenTask {
    TakenTask {
        delivery: Delivery { task: task.payload.to_vec(), token: task.token },
        number: task.task.0,
        priority: task.priority,
        failures: task.failures.into(),
        lease_end_ns: task.deadline.0,
    }
}
