//! Measures how long it takes to clone a replica, on the thread that runs it, and to record an input.
//!
//! This command prints the figures:
//!
//! ```text
//! cargo test --release -p archipel-raft --test copies -- --ignored --nocapture
//! ```

use std::{
    collections::BTreeMap,
    hint::black_box,
    time::{Duration, Instant as SystemInstant},
};

use archipel_raft::{Boot, Config, Raft, Request};
use kernel::{
    Bytes, ClusterTime, Effect, EntryId, HardState, Image, Incarnation, Index, Input, Instant,
    Lineage, Member, Membership, Node, NodeId, PeerId, Ticket, Wire, Writer,
};

/// The size of a small command of the store.
const COMMAND_BYTES: usize = 48;

/// A cluster of one leader, whose effects are executed at once.
struct Leader {
    raft: Raft,
    now: Instant,
    tickets: u64,
}

impl Leader {
    fn elected() -> Self {
        let me = PeerId { node: NodeId(1), incarnation: Incarnation(1) };
        let membership = Membership::of_voters(BTreeMap::from([(me.node, Member::default())]));
        let boot = Boot {
            me,
            seed: 1,
            hard_state: HardState::default(),
            base: EntryId::default(),
            base_cluster_time: ClusterTime(0),
            membership,
            entries: Vec::new(),
            applied: Index(0),
            lineage: Lineage::default(),
            uncertain_until: None,
        };
        let raft = Raft::new(Config::default(), boot, Instant(0));
        let mut leader = Self { raft, now: Instant(0), tickets: 0 };
        leader.now = Instant(1_000_000_000);
        leader.handle(Input::Timeout);
        leader
    }

    fn write(&mut self) -> Input<archipel_raft::Message, Request> {
        self.tickets += 1;
        let data = Bytes::from(vec![7; COMMAND_BYTES]);
        let request = Request::Command { data, session: None };
        Input::Request { ticket: Ticket(self.tickets), request, wall_ms: 0 }
    }

    /// Passes an input to the replica, then the inputs that follow from its effects.
    fn handle(&mut self, input: Input<archipel_raft::Message, Request>) {
        let mut inputs = vec![input];
        while let Some(input) = inputs.pop() {
            let mut effects = Vec::new();
            self.raft.handle(self.now, input, &mut effects);
            for effect in effects {
                match effect {
                    Effect::Persist { number, .. } => {
                        inputs.push(Input::Durable { through: number });
                    }
                    Effect::Apply { entries } => {
                        let index = entries.last().expect("at least one entry is applied").index();
                        inputs.push(Input::Applied {
                            index,
                            durable: Index(0),
                            next_deadline: None,
                        });
                    }
                    _ => {}
                }
            }
            if inputs.is_empty() && self.raft.deadline().is_some_and(|at| at <= self.now) {
                inputs.push(Input::Timeout);
            }
        }
    }
}

/// The shortest of 50 runs, which other processes disturbed least.
fn shortest_duration(mut body: impl FnMut()) -> Duration {
    let times = (0..50).map(|_| {
        let start = SystemInstant::now();
        body();
        start.elapsed()
    });
    times.min().expect("there is at least one duration")
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_a_copy_of_a_replica_with_a_full_cache_takes_less_than_a_millisecond() {
    let mut leader = Leader::elected();
    let config = Config::default();
    let entries = config.cache_bytes / (COMMAND_BYTES as u64 + 60);
    for _ in 0..entries {
        // A busy leader's request rate. It matters because the leader keeps the tickets of the last three seconds.
        leader.now = leader.now.after(Duration::from_micros(50));
        let input = leader.write();
        leader.handle(input);
    }
    let status = leader.raft.status();
    assert!(status.last.0 > entries && status.applied == status.last, "{status:?}");
    let raft = &leader.raft;
    let image = raft.image();
    assert!(image.len() as u64 > config.cache_bytes, "the cache is full");
    let copy = shortest_duration(|| drop(black_box(raft.clone())));
    println!("a copy with {} entries, {} bytes: {copy:?}", status.last, image.len());
    println!("the image as bytes: {:?}", shortest_duration(|| drop(black_box(raft.image()))));
    assert!(copy < Duration::from_millis(1), "{copy:?}");
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_encoding_an_input_takes_less_than_ten_microseconds() {
    let mut leader = Leader::elected();
    let input = leader.write();
    let mut writer = Writer::with_capacity(1 << 20);
    let thousand = shortest_duration(|| {
        writer.clear();
        (0..1000).for_each(|_| black_box(&input).encode(&mut writer));
    });
    println!("a small write: {} bytes, {:?}", writer.len() / 1000, thousand / 1000);
    assert!(thousand < Duration::from_millis(10), "{thousand:?}");
}
