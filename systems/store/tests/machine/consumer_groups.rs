//! Compares consumer groups with a simple version: thousands of entries are delivered, claimed, acknowledged and
//! deleted.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

use std::collections::{BTreeMap, BTreeSet};

use kernel::{ClusterTime, FormatVersion, Rng};
use store::{Command, RespItem};

use crate::replica::{Replica, parse_command};

const SEEDS: u64 = 6;
const STEPS: u64 = 400;

/// A group: its last delivered entry, its consumers, and the owner and delivery count of each pending entry.
#[derive(Default)]
struct Group {
    last: u64,
    consumers: BTreeSet<String>,
    pending: BTreeMap<u64, (String, u64)>,
}

/// One stream. The ids of its entries have the sequence number 0.
#[derive(Default)]
struct Model {
    entries: BTreeSet<u64>,
    last: u64,
    groups: BTreeMap<String, Group>,
}

/// The millisecond parts of all ids in a reply.
fn ids(reply: &[u8]) -> Vec<u64> {
    let mut rest = reply;
    let mut found = Vec::new();
    while !rest.is_empty() {
        if let RespItem::Bytes(text) = RespItem::next(&mut rest)
            && let Some(ms) = std::str::from_utf8(text).unwrap().strip_suffix("-0")
        {
            found.push(ms.parse().unwrap());
        }
    }
    found
}

struct Run {
    replica: Replica,
    model: Model,
    rng: Rng,
    /// The peak number of pending entries in a group.
    most_pending: usize,
}

impl Run {
    fn execute(&mut self, args: &str) -> Vec<u8> {
        self.replica.run_all(vec![parse_command(args)]).to_vec()
    }

    fn some_ids(&mut self) -> Vec<u64> {
        let count = 1 + self.rng.below(300);
        let from = self.rng.below(self.model.last + 1);
        (from..from + count).collect()
    }

    fn step(&mut self) {
        let group = format!("group{}", self.rng.below(2));
        let consumer = format!("consumer{}", self.rng.below(3));
        let ids = self.some_ids();
        let text: Vec<String> = ids.iter().map(u64::to_string).collect();
        let text = text.join(" ");
        match self.rng.below(12) {
            0..=2 => self.add_entries(),
            3..=5 => self.read_new(&group, &consumer),
            6 => self.read_pending(&group, &consumer, ids[0]),
            7 | 8 => {
                let reply = self.execute(&format!("xack s {group} {text}"));
                let pending = &mut self.model.groups.get_mut(&group).unwrap().pending;
                let count = ids.iter().filter(|id| pending.remove(id).is_some()).count();
                assert_eq!(reply, format!(":{count}\r\n").as_bytes());
            }
            9 => {
                self.execute(&format!("xdel s {text}"));
                ids.iter().for_each(|id| _ = self.model.entries.remove(id));
            }
            10 => self.claim(&group, &consumer, &ids, &text),
            _ => self.change_group(&group, &consumer, ids[0]),
        }
    }

    fn add_entries(&mut self) {
        for _ in 0..1 + self.rng.below(300) {
            self.model.last += 1;
            let id = self.model.last;
            self.execute(&format!("xadd s {id} f v"));
            self.model.entries.insert(id);
        }
    }

    fn read_new(&mut self, group: &str, consumer: &str) {
        let count = 1 + self.rng.below(400);
        let args = format!("xreadgroup group {group} {consumer} count {count} streams s >");
        let reply = self.execute(&args);
        let model = self.model.groups.get_mut(group).unwrap();
        let unread = self.model.entries.range(model.last + 1..).copied();
        let new: Vec<u64> = unread.take(usize::try_from(count).unwrap()).collect();
        assert_eq!(ids(&reply), new, "{args}");
        if let Some(last) = new.last() {
            model.last = *last;
        }
        model.consumers.insert(consumer.to_owned());
        model.pending.extend(new.into_iter().map(|id| (id, (consumer.to_owned(), 1))));
    }

    fn read_pending(&mut self, group: &str, consumer: &str, after: u64) {
        let args = format!("xreadgroup group {group} {consumer} streams s {after}");
        let reply = self.execute(&args);
        let model = self.model.groups.get_mut(group).unwrap();
        model.consumers.insert(consumer.to_owned());
        let mut expected = Vec::new();
        for (id, (owner, deliveries)) in model.pending.range_mut(after + 1..) {
            if owner == consumer {
                expected.push(*id);
                *deliveries += u64::from(self.model.entries.contains(id));
            }
        }
        assert_eq!(ids(&reply), expected, "{args}");
    }

    fn claim(&mut self, group: &str, consumer: &str, ids_wanted: &[u64], text: &str) {
        let reply = self.execute(&format!("xclaim s {group} {consumer} 0 {text}"));
        let model = self.model.groups.get_mut(group).unwrap();
        let mut claimed = Vec::new();
        for id in ids_wanted {
            if !self.model.entries.contains(id) {
                model.pending.remove(id);
            } else if let Some((owner, deliveries)) = model.pending.get_mut(id) {
                *owner = consumer.to_owned();
                *deliveries += 1;
                claimed.push(*id);
            }
        }
        model.consumers.insert(consumer.to_owned());
        assert_eq!(ids(&reply), claimed);
    }

    fn change_group(&mut self, group: &str, consumer: &str, id: u64) {
        match self.rng.below(3) {
            0 => {
                self.execute(&format!("xgroup setid s {group} {id}"));
                self.model.groups.get_mut(group).unwrap().last = id;
            }
            1 => {
                self.execute(&format!("xgroup delconsumer s {group} {consumer}"));
                let model = self.model.groups.get_mut(group).unwrap();
                model.consumers.remove(consumer);
                model.pending.retain(|_, (owner, _)| owner != consumer);
            }
            _ => {
                assert_eq!(self.execute(&format!("xgroup destroy s {group}")), b":1\r\n");
                self.execute(&format!("xgroup create s {group} 0"));
                self.model.groups.insert(group.to_owned(), Group::default());
            }
        }
    }

    /// Compares all pending entries and consumers.
    fn compare(&mut self) {
        for (name, group) in &self.model.groups {
            self.most_pending = self.most_pending.max(group.pending.len());
            let reply = self.replica.run(&format!("xpending s {name} - + 1000000"));
            let mut expected = format!("*{}\r\n", group.pending.len());
            for (id, (owner, deliveries)) in &group.pending {
                let id = format!("{id}-0");
                expected += &format!("*4\r\n${}\r\n{id}\r\n", id.len());
                expected += &format!("${}\r\n{owner}\r\n:0\r\n:{deliveries}\r\n", owner.len());
            }
            assert!(reply == expected, "the pending entries of {name}");
            let consumers = self.replica.run(&format!("xinfo consumers s {name}"));
            assert!(consumers.starts_with(&format!("*{}\r\n", group.consumers.len())));
        }
        self.replica.check();
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn pending_entries_match_the_model() {
    let mut most = 0;
    for seed in 0..SEEDS {
        let mut replica = Replica::new(FormatVersion::LATEST);
        let mut model = Model::default();
        for group in ["group0", "group1"] {
            assert_eq!(replica.run(&format!("xgroup create s {group} 0 mkstream")), "+OK\r\n");
            model.groups.insert(group.to_owned(), Group::default());
        }
        let mut run = Run { replica, model, rng: Rng::new(seed), most_pending: 0 };
        for step in 1..=STEPS {
            run.step();
            if step % 100 == 0 {
                run.compare();
                assert_eq!(run.replica.run("copy s copy replace"), ":1\r\n");
                assert_eq!(run.replica.run("rename copy s"), "+OK\r\n");
            }
        }
        most = most.max(run.most_pending);
    }
    assert!(most > 2_000, "thousands of entries are pending, not {most}");
}

#[test]
fn a_consumer_can_claim_the_idle_pending_entries_of_another_consumer() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.apply(&Command::Clock { wall_ms: 1_000_000 });
    replica.run("xgroup create s g 0 mkstream");
    replica.run("xadd s 1-1 a b");
    assert!(replica.run("xreadgroup group g dead streams s >").contains("1-1"));
    assert_eq!(replica.run("xreadgroup group g alive streams s >"), "*-1\r\n");
    assert_eq!(replica.run("xautoclaim s g alive 5000 0"), "*3\r\n$3\r\n0-0\r\n*0\r\n*0\r\n");
    replica.now = ClusterTime(replica.now.0 + 5_000_000_000);
    assert!(replica.run("xautoclaim s g alive 5000 0").contains("1-1"));
    assert_eq!(replica.run("xack s g 1-1"), ":1\r\n");
    assert_eq!(replica.run("xpending s g"), "*4\r\n:0\r\n$-1\r\n$-1\r\n*-1\r\n");
}

#[test]
fn consumer_groups_are_unavailable_while_some_members_run_an_older_version() {
    let mut replica = Replica::new(FormatVersion(6));
    replica.run("xadd s 1-1 a b");
    for args in ["xgroup create s g 0", "xreadgroup group g c streams s >", "xack s g 1-1"] {
        assert!(replica.run(args).starts_with("-ERR unknown command"), "{args}");
    }
    assert!(replica.run("xinfo groups s").starts_with("-ERR unknown subcommand"));
}
