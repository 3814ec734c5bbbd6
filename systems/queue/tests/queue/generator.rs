//! Random commands and queries. They use few names and ids, so that they affect each other.

use bytes::Bytes;
use kernel::{ClusterTime, Incarnation, NodeId, Rng};
use queue::{
    Command, ConnectionId, KickSource, LeaseOwner, Model, Put, Query, Retry, Schedule, Settings,
    State, Take, TaskAttributes, TaskId, WaitingState,
};

pub(crate) struct Generator {
    pub(crate) rng: Rng,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Self {
        Self { rng: Rng::new(seed) }
    }

    pub(crate) fn command(&mut self, model: &Model) -> Command {
        match self.rng.below(30) {
            0..=3 => Command::Put(self.put(model)),
            4..=7 => Command::PutIgnoringFailed(self.put(model)),
            8..=12 => Command::Take(self.take()),
            13 => Command::TakeTask {
                task: self.task(model),
                lease_ms: self.optional_ms(),
                holder: self.optional_holder(),
            },
            14..=19 => self.lease_command(model),
            20 => {
                let claim = self.rng.ratio(2, 3).then(|| self.claim(model).1);
                Command::Delete { task: self.task(model), claim }
            }
            21 | 22 => self.kick(model),
            23 => Command::Purge { queue: self.queue(), count: self.count() },
            24 => Command::ReleaseConnection { holder: self.holder() },
            25 => Command::ReleaseEarlierIncarnations {
                node: NodeId(self.rng.between(1, 2)),
                incarnation: Incarnation(self.rng.between(0, 3)),
            },
            26 => {
                let settings = self.rng.ratio(2, 3).then(|| self.settings());
                Command::Configure { queue: self.queue(), settings }
            }
            27 => Command::Pause { queue: self.queue(), for_ms: self.optional_ms() },
            // Usually the wall clock is a little ahead, as after a time without a leader. It can also be set back.
            28 => Command::SetClock { wall_ms: model.wall_ms + self.rng.below(3000) },
            _ => Command::Resume { queue: self.queue() },
        }
    }

    /// A command for which the caller usually has a lease.
    fn lease_command(&mut self, model: &Model) -> Command {
        let (task, claim) = self.claim(model);
        let priority = self.rng.ratio(1, 3).then(|| self.priority());
        match self.rng.below(6) {
            0 | 1 => Command::Complete { task, claim, result: self.text() },
            2 => Command::Fail { task, claim, error: self.text() },
            3 => Command::Extend { task, claim, lease_ms: self.optional_ms() },
            4 => Command::Release { task, claim, priority, delay_ms: self.duration_ms() },
            _ => Command::Bury { task, claim, priority, error: self.text() },
        }
    }

    fn kick(&mut self, model: &Model) -> Command {
        let kinds = [KickSource::Any, KickSource::Buried, KickSource::Delayed];
        match self.rng.pick(&kinds) {
            Some(sleepers) if self.rng.ratio(2, 3) => {
                Command::Kick { queue: self.queue(), source: *sleepers, count: self.count() }
            }
            _ => Command::KickTask { task: self.task(model) },
        }
    }

    pub(crate) fn query(&mut self, model: &Model) -> Query {
        match self.rng.below(8) {
            0 => Query::Get { task: self.task(model) },
            1 => {
                let states = [WaitingState::Ready, WaitingState::Delayed, WaitingState::Buried];
                let state = *self.rng.pick(&states).expect("some");
                Query::Peek { queue: self.queue(), state }
            }
            2 => Query::DeadLetters {
                queue: self.queue(),
                from: self.rng.below(3),
                limit: self.count(),
            },
            3 => Query::Queue { queue: self.queue() },
            4 => Query::Queues {
                after: self.rng.ratio(1, 2).then(|| self.queue()),
                limit: self.count(),
            },
            5 => Query::Totals,
            6 => Query::Held { holder: self.holder() },
            _ => {
                let take = self.take();
                Query::Ready { queues: take.queues, kinds: take.kinds }
            }
        }
    }

    fn put(&mut self, model: &Model) -> Put {
        let schedule = match self.rng.below(4) {
            0 | 1 => Schedule::AtOnce,
            2 => Schedule::AfterMs(self.duration_ms()),
            _ => Schedule::At(ClusterTime(
                model.now.0.saturating_sub(500_000_000) + self.rng.below(3_000_000_000),
            )),
        };
        Put {
            queue: self.queue(),
            attributes: TaskAttributes {
                kind: if self.rng.ratio(1, 2) { Bytes::new() } else { self.kind() },
                key: self.rng.ratio(1, 5).then(|| self.kind()),
            },
            payload: self.text(),
            priority: self.priority(),
            schedule,
            lease_ms: self.optional_ms(),
            retry: self.rng.ratio(1, 2).then(|| self.retry()),
            ttl_ms: self.rng.ratio(1, 5).then(|| self.rng.below(8000)),
        }
    }

    fn take(&mut self) -> Take {
        let queues = self.rng.between(1, 3);
        let kinds = self.rng.below(3);
        Take {
            queues: (0..queues).map(|_| self.queue()).collect(),
            kinds: if self.rng.ratio(1, 2) {
                vec![]
            } else {
                (0..kinds).map(|_| self.kind()).collect()
            },
            count: self.count(),
            lease_ms: self.optional_ms(),
            holder: self.optional_holder(),
        }
    }

    /// A task and a proof of ownership, which is usually valid.
    fn claim(&mut self, model: &Model) -> (TaskId, LeaseOwner) {
        let reserved: Vec<TaskId> = model
            .tasks
            .iter()
            .filter(|(_, item)| item.task.state.is_reserved())
            .map(|(id, _)| *id)
            .collect();
        let id = match self.rng.pick(&reserved).copied() {
            Some(id) if self.rng.ratio(9, 10) => id,
            _ => {
                let task = self.task(model);
                return (task, LeaseOwner::Token(self.rng.below(3)));
            }
        };
        let task = &model.tasks[&id].task;
        match task.state {
            State::Reserved { holder: Some(holder), .. } if self.rng.ratio(2, 3) => {
                (id, LeaseOwner::Connection(holder))
            }
            _ if self.rng.ratio(1, 8) => (id, LeaseOwner::Connection(self.holder())),
            _ => (id, LeaseOwner::Token(task.deliveries - self.rng.below(8) / 7)),
        }
    }

    fn task(&mut self, model: &Model) -> TaskId {
        TaskId(self.rng.below(model.last_task.0 + 2))
    }

    fn holder(&mut self) -> ConnectionId {
        ConnectionId {
            node: NodeId(self.rng.between(1, 2)),
            incarnation: Incarnation(self.rng.between(1, 2)),
            connection: self.rng.below(2),
        }
    }

    fn optional_holder(&mut self) -> Option<ConnectionId> {
        self.rng.ratio(1, 2).then(|| self.holder())
    }

    fn settings(&mut self) -> Settings {
        Settings {
            length_max: self.rng.below(2) * 6,
            lease_ms: self.duration_ms(),
            retry: self.retry(),
            retention_ms: self.rng.below(3) * 2000,
        }
    }

    fn retry(&mut self) -> Retry {
        let attempts_max = u32::try_from(self.rng.below(4)).expect("small");
        let jitter_percent = u8::try_from(self.rng.below(3) * 50).expect("small");
        Retry {
            attempts_max,
            backoff_ms: self.rng.below(2) * 300,
            backoff_limit_ms: 1000,
            jitter_percent,
        }
    }

    fn queue(&mut self) -> Bytes {
        self.pick(["a", "b", "c"])
    }

    fn kind(&mut self) -> Bytes {
        self.pick(["email", "image", "report"])
    }

    fn text(&mut self) -> Bytes {
        self.pick(["", "x", "yy"])
    }

    fn pick(&mut self, texts: [&'static str; 3]) -> Bytes {
        Bytes::from(*self.rng.pick(&texts).expect("there are words"))
    }

    fn priority(&mut self) -> u32 {
        *self.rng.pick(&[0, 1000, 70_000]).expect("there are priorities")
    }

    fn count(&mut self) -> u32 {
        u32::try_from(self.rng.below(4)).expect("small")
    }

    /// A duration, which can be 0.
    fn duration_ms(&mut self) -> u64 {
        self.rng.below(4) * 700
    }

    fn optional_ms(&mut self) -> Option<u64> {
        self.rng.ratio(1, 2).then(|| self.duration_ms())
    }
}
