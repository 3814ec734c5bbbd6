//! Nodes fill their disks with their own files, and are killed meanwhile. After deletions, a full cluster accepts
//! writes again.

#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use archipel_clusters::{Kv, RaftCluster, Store, System, WorkQueue};
use engine::{ExternalResult, NodeAction, ScheduledAction, ScriptedAction, Settings, Simulation};
use kernel::{Bytes, FormatVersion, NodeId, Refusal, Rng, Wire};
use raft::Request;
use replica::RequestError;

const SECOND_NS: u64 = 1_000_000_000;
const CAPACITY_BYTES: u64 = 512 << 10;
const VALUE_BYTES: u64 = 3000;
const NODES: u64 = 3;

/// The commands of a system.
struct Commands {
    /// Adds the value with this number.
    add: fn(u64) -> Bytes,
    /// Delete everything, given the number of `add` commands so far.
    delete: fn(u64) -> Vec<Bytes>,
}

struct Trial<S: System> {
    cluster: Simulation<RaftCluster<S>>,
    rng: Rng,
    requests: u64,
    added: u64,
}

impl<S: System> Trial<S> {
    fn new(seed: u64) -> Self {
        let mut settings = Settings::fault_free(seed);
        let mut rng = Rng::new(seed);
        settings.clients.are_idle = true;
        settings.disk.capacity_bytes = Some(CAPACITY_BYTES);
        for second in (1..100).step_by(2) {
            let node = NodeId(rng.between(1, NODES));
            for (action, after_ns) in [(NodeAction::Kill, 0), (NodeAction::Start, SECOND_NS / 2)] {
                let action = ScriptedAction::Node(action, node);
                settings
                    .actions
                    .push(ScheduledAction { at_ns: second * SECOND_NS + after_ns, action });
            }
        }
        let cluster = Simulation::new(RaftCluster::draw(seed), settings, None);
        Self { cluster, rng, requests: 0, added: 0 }
    }

    /// Sends a command to a random node, and waits for half a second at most.
    fn send(&mut self, data: Bytes) -> Result<(), RequestError> {
        let node = NodeId(self.rng.between(1, NODES));
        self.request(node, Request::Command { data, session: None })
    }

    fn reach_latest_format(&mut self) {
        for node in (1..=NODES).map(NodeId) {
            while self.request(node, Request::AnnounceFormat(FormatVersion::LATEST)).is_err() {}
        }
    }

    fn request(&mut self, node: NodeId, request: Request) -> Result<(), RequestError> {
        self.requests += 1;
        self.cluster.submit_external(node, self.requests, request).unwrap();
        let deadline_ns = self.cluster.now_ns() + SECOND_NS / 2;
        assert!(
            deadline_ns < 300 * SECOND_NS,
            "the cluster is stuck: {:?}",
            self.cluster.disk_use(node)
        );
        while self.cluster.now_ns() < deadline_ns {
            self.cluster.step().unwrap();
            let results = self.cluster.take_external_results(node);
            match results.into_iter().find(|(id, _)| *id == self.requests) {
                Some((_, ExternalResult::Failed(error))) => return Err(error),
                Some(_) => return Ok(()),
                None => {}
            }
        }
        Err(RequestError::Unknown)
    }

    /// Adds values until the cluster has refused them for a second. Returns how many it has accepted. A shorter refusal
    /// can be left over from before a deletion, because a member's notice that it lacks space expires only later.
    fn fill(&mut self, commands: &Commands) -> u64 {
        let mut accepted = 0;
        let mut refused = 0;
        let mut accepted_at_ns = 0;
        while refused < 20 || accepted == 0 || self.cluster.now_ns() < accepted_at_ns + SECOND_NS {
            let result = self.send((commands.add)(self.added));
            match result {
                Ok(()) => {
                    accepted += 1;
                    refused = 0;
                    accepted_at_ns = self.cluster.now_ns();
                }
                Err(RequestError::Refused(Refusal::DiskFull)) => refused += 1,
                Err(_) => {}
            }
            self.added += u64::from(!matches!(result, Err(RequestError::Refused(_))));
            assert!(accepted * VALUE_BYTES < CAPACITY_BYTES, "more is stored than fits");
        }
        accepted
    }
}

fn check<S: System>(commands: &Commands, seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let mut trial = Trial::<S>::new(seed);
        for round in 0..3 {
            let accepted = trial.fill(commands);
            assert!(
                accepted * VALUE_BYTES > CAPACITY_BYTES / 8,
                "seed {seed}, round {round}: {accepted}"
            );
            for command in (commands.delete)(trial.added) {
                while trial.send(command.clone()).is_err() {}
            }
        }
    }
}

fn key(number: u64) -> Bytes {
    format!("key{number}").into()
}

fn value() -> Bytes {
    (0..VALUE_BYTES).map(|_| b'x').collect()
}

const KV: Commands = Commands {
    add: |number| {
        kv::Command::Put { key: key(number), value: value(), expect: kv::Expect::Any }.to_bytes()
    },
    delete: |added| {
        let all =
            kv::Delete { keys: kv::KeyRange::with_prefix("key".into()), return_previous: false };
        let success = vec![kv::Operation::Delete(all)];
        let delete = kv::Command::Txn(kv::Transaction { success, ..kv::Transaction::default() });
        // After writes with an unknown outcome, the current revision is unknown, so try a range of revisions.
        // Compacting at too high a revision has no effect.
        let compact = |revision| kv::Command::Compact { revision }.to_bytes();
        [delete.to_bytes()].into_iter().chain((added * 3 / 4..added + 10).map(compact)).collect()
    },
};

fn store_command(args: Vec<Bytes>) -> Bytes {
    let batch =
        store::Batch { commands: vec![store::CommandArgs(args)], ..store::Batch::default() };
    store::Command::Batch(batch).to_bytes()
}

const STORE: Commands = Commands {
    add: |number| store_command(vec!["SET".into(), key(number), value()]),
    delete: |added| {
        vec![store_command(["DEL".into()].into_iter().chain((0..added).map(key)).collect())]
    },
};

const QUEUE: Commands = Commands {
    add: |_| {
        let put = queue::Put {
            queue: "tasks".into(),
            attributes: queue::TaskAttributes::default(),
            payload: value(),
            priority: 0,
            schedule: queue::Schedule::AtOnce,
            lease_ms: None,
            retry: None,
            ttl_ms: None,
        };
        queue::Command::Put(put).to_bytes()
    },
    delete: |added| {
        let delete =
            |id| queue::Command::Delete { task: queue::TaskId(id), claim: None }.to_bytes();
        (1..=added).map(delete).collect()
    },
};

fn check_all(seeds: std::ops::Range<u64>) {
    check::<Kv>(&KV, seeds.clone());
    check::<Store>(&STORE, seeds.clone());
    check::<WorkQueue>(&QUEUE, seeds);
}

#[test]
fn a_full_cluster_accepts_writes_again_after_deletions() {
    check_all(0..2);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn a_full_cluster_accepts_writes_again_with_many_seeds() {
    check_all(2..40);
}

#[test]
fn a_result_that_is_larger_than_the_disk_is_refused() {
    let command = store_command(["SETRANGE", "key", "600000", "x"].map(Bytes::from).into());
    for seed in 0..2 {
        let mut trial = Trial::<Store>::new(seed);
        trial.reach_latest_format();
        for _ in 0..20 {
            assert!(trial.send(command.clone()).is_err(), "seed {seed}");
        }
        let accepted = trial.fill(&STORE);
        assert!(accepted * VALUE_BYTES > CAPACITY_BYTES / 8, "seed {seed}: {accepted}");
    }
}

/// The cluster uses the first format version, which has no size limits, so the oversized result is stored.
#[test]
fn deleting_a_result_that_is_larger_than_the_disk_ends_the_refusal() {
    let script = "for i=1,200 do redis.call('SET',i,string.rep('x',3000)) end";
    for seed in 0..2 {
        let mut trial = Trial::<Store>::new(seed);
        for args in [&["EVAL", script, "0"][..], &["FLUSHALL"]] {
            let command = store_command(args.iter().copied().map(Bytes::from).collect());
            while trial.send(command.clone()).is_err() {}
        }
        let accepted = trial.fill(&STORE);
        assert!(accepted * VALUE_BYTES > CAPACITY_BYTES / 8, "seed {seed}: {accepted}");
        let flushed = trial.cluster.disk_use(NodeId(1)).unwrap().data_bytes;
        assert!(flushed > CAPACITY_BYTES / 8, "seed {seed}: {flushed} bytes were flushed");
    }
}
