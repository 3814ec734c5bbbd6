//! Tests of sender and receiver over an unreliable link.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec,
    vec::Vec,
};
use core::time::Duration;

use bytes::Bytes;
use kernel::{
    ClusterTime, EntryId, Generation, Incarnation, Index, Instant, NodeId, PeerId, ReadView, Rng,
    SnapshotMeta, TableId, Tables, TablesMeta, Term, Wire,
};

use super::{
    Chunk, ReceiverEffect, SenderEffect, SnapshotMessage, SnapshotReceiver, SnapshotSender,
};
use crate::map_storage::MapStorage;

const RECEIVER: NodeId = NodeId(9);

fn peer(node: NodeId, incarnation: u64) -> PeerId {
    PeerId { node, incarnation: Incarnation(incarnation) }
}

/// Tables with pairs in several tables, after `applied` entries.
fn tables(rng: &mut Rng, applied: u64) -> ReadView {
    let storage = MapStorage::default();
    let mut tables = Tables::new(storage.read_view(), TablesMeta::default());
    for index in 1..=applied {
        let key = [u8::try_from(rng.below(200)).expect("small"), 0];
        let length = usize::try_from(rng.below(90)).expect("short");
        let table = TableId([1, 2, 16, 254][usize::try_from(rng.below(4)).expect("small")]);
        tables.put(table, &key, &vec![key[0]; length]).expect("memory can be read");
        tables.advance(EntryId::new(Term(1), Index(index)), ClusterTime(index));
    }
    tables.read_view()
}

fn meta(view: &ReadView) -> SnapshotMeta {
    let TablesMeta { applied, cluster_time, membership, digest } = view.meta().clone();
    SnapshotMeta { last: applied, cluster_time, membership: (*membership).clone(), digest }
}

/// The generations on the receiver's disk.
#[derive(Default)]
struct Disk {
    unfinished: BTreeMap<Bytes, Bytes>,
    started: Option<Generation>,
    finished: Vec<(SnapshotMeta, Generation, BTreeMap<Bytes, Bytes>)>,
}

impl Disk {
    /// Executes effects and returns the replies.
    fn execute(&mut self, effects: Vec<ReceiverEffect>) -> Vec<(NodeId, SnapshotMessage)> {
        let mut replies = Vec::new();
        for effect in effects {
            match effect {
                ReceiverEffect::Begin { generation } => {
                    let is_used = self.finished.iter().any(|(_, old, _)| *old == generation);
                    assert!(!is_used, "a finished generation is never begun again");
                    self.started = Some(generation);
                    self.unfinished.clear();
                }
                ReceiverEffect::Store { pairs } => {
                    assert!(self.started.is_some(), "pairs go into a generation that was begun");
                    self.unfinished.extend(pairs);
                }
                ReceiverEffect::Finish { meta, generation, .. } => {
                    assert_eq!(self.started.take(), Some(generation));
                    self.finished.push((meta, generation, core::mem::take(&mut self.unfinished)));
                }
                ReceiverEffect::Reply { to, message } => replies.push((to, message)),
            }
        }
        replies
    }
}

/// A message in flight.
struct Packet {
    from: PeerId,
    to: NodeId,
    message: SnapshotMessage,
    arrives_at: Instant,
}

/// Two replicas that send snapshots to a third one.
struct Simulation {
    rng: Rng,
    now: Instant,
    /// The link is unreliable until this moment.
    heals_at: Instant,
    packets: Vec<Packet>,
    views: BTreeMap<NodeId, ReadView>,
    senders: BTreeMap<NodeId, SnapshotSender>,
    streams: u64,
    receiver: SnapshotReceiver,
    receiver_incarnation: u64,
    disk: Disk,
    delivered: BTreeSet<NodeId>,
}

impl Simulation {
    fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let mut views = BTreeMap::new();
        for node in [NodeId(1), NodeId(2)] {
            let applied = rng.between(1, 400);
            views.insert(node, tables(&mut rng, applied));
        }
        Self {
            now: Instant(0),
            heals_at: Instant(0).after(Duration::from_secs(rng.below(90))),
            packets: Vec::new(),
            views,
            senders: BTreeMap::new(),
            streams: 0,
            receiver: SnapshotReceiver::new(Generation(0)),
            receiver_incarnation: 1,
            disk: Disk::default(),
            delivered: BTreeSet::new(),
            rng,
        }
    }

    fn step(&mut self) {
        self.now = self.now.after(Duration::from_millis(self.rng.between(1, 100)));
        for node in [NodeId(1), NodeId(2)] {
            // Once the link is reliable, a sender that has succeeded does not start again, so that the other sender can
            // finish.
            let tries = self.now < self.heals_at || !self.delivered.contains(&node);
            if tries && !self.senders.contains_key(&node) && self.rng.ratio(1, 30) {
                self.begin(node);
            }
            let mut effects = Vec::new();
            if let Some(sender) = self.senders.get_mut(&node) {
                sender.poll(self.now, &mut effects).expect("memory can be read");
            }
            self.execute(node, effects);
        }
        if self.now < self.heals_at && self.rng.ratio(1, 200) {
            self.restart_receiver();
        }
        self.deliver();
    }

    fn begin(&mut self, node: NodeId) {
        self.streams += 1;
        let mut sender = SnapshotSender::new(RECEIVER, self.streams, self.views[&node].clone());
        sender.set_chunk_bytes_max(usize::try_from(self.rng.between(1, 3000)).expect("small"));
        self.senders.insert(node, sender);
    }

    fn execute(&mut self, node: NodeId, effects: Vec<SenderEffect>) {
        for effect in effects {
            match effect {
                SenderEffect::Send { to, message } => self.send(peer(node, 1), to, message),
                SenderEffect::Done { to, delivered } => {
                    assert_eq!(to, RECEIVER);
                    let sender = self.senders.remove(&node).expect("a sender ends once");
                    assert_eq!(sender.deadline(), None);
                    if let Some(index) = delivered {
                        let sent = meta(&self.views[&node]);
                        assert_eq!(index, sent.last.index);
                        assert!(self.disk.finished.iter().any(|(meta, ..)| *meta == sent));
                        self.delivered.insert(node);
                    }
                }
            }
        }
    }

    /// Restarts the receiver's process. Unfinished generations are lost.
    fn restart_receiver(&mut self) {
        let newest = self.disk.finished.last().map_or(Generation(0), |(_, newest, _)| *newest);
        self.receiver = SnapshotReceiver::new(newest);
        self.receiver_incarnation += 1;
        self.disk.started = None;
    }

    fn send(&mut self, from: PeerId, to: NodeId, message: SnapshotMessage) {
        let is_bad = self.now < self.heals_at;
        let copies = if !is_bad { 1 } else { [0, 1, 1, 1, 1, 1, 1, 2][self.pick(8)] };
        for _ in 0..copies {
            let message = if is_bad && self.rng.ratio(1, 60) {
                self.damage(&message)
            } else {
                message.clone()
            };
            let delay = Duration::from_millis(self.rng.below(if is_bad { 1500 } else { 20 }));
            self.packets.push(Packet { from, to, message, arrives_at: self.now.after(delay) });
        }
    }

    /// Flips a bit in a chunk.
    fn damage(&mut self, message: &SnapshotMessage) -> SnapshotMessage {
        if let SnapshotMessage::Chunk { stream, sequence, checksum, body } = message {
            let mut body = body.to_vec();
            let index = self.pick(body.len());
            body[index] ^= 1 << self.rng.below(8);
            let stream = *stream;
            let sequence = *sequence;
            let checksum = *checksum;
            return SnapshotMessage::Chunk { stream, sequence, checksum, body: body.into() };
        }
        message.clone()
    }

    fn pick(&mut self, count: usize) -> usize {
        usize::try_from(self.rng.below(count as u64)).expect("below a small number")
    }

    fn deliver(&mut self) {
        let now = self.now;
        let (arrived, rest) = core::mem::take(&mut self.packets)
            .into_iter()
            .partition(|packet| packet.arrives_at <= now);
        self.packets = rest;
        let mut arrived: Vec<Packet> = arrived;
        while !arrived.is_empty() {
            let packet = arrived.swap_remove(self.pick(arrived.len()));
            self.arrive(packet);
        }
    }

    fn arrive(&mut self, Packet { from, to, message, .. }: Packet) {
        let message = SnapshotMessage::from_bytes(message.to_bytes()).expect("a message is read");
        if to == RECEIVER {
            let mut effects = Vec::new();
            self.receiver.handle(from, &message, &mut effects);
            for (to, message) in self.disk.execute(effects) {
                self.send(peer(RECEIVER, self.receiver_incarnation), to, message);
            }
        } else {
            let mut effects = Vec::new();
            if let Some(sender) = self.senders.get_mut(&to) {
                sender.handle(self.now, from, &message, &mut effects).expect("memory can be read");
            }
            self.execute(to, effects);
        }
    }

    /// Checks that each finished snapshot is identical to one that was sent.
    fn check(&self) {
        for (finished, _, pairs) in &self.disk.finished {
            let sent = self.views.values().find(|view| meta(view) == *finished);
            let sent = sent.expect("what was finished was sent");
            assert_eq!(*pairs, MapStorage::of(sent).pairs);
        }
    }
}

#[test]
fn over_any_link_a_snapshot_arrives_whole_or_not_at_all() {
    for seed in 0..100 {
        let mut simulation = Simulation::new(seed);
        for _ in 0..20_000 {
            simulation.step();
            if simulation.now >= simulation.heals_at && simulation.delivered.len() == 2 {
                break;
            }
        }
        simulation.check();
        assert_eq!(
            simulation.delivered.len(),
            2,
            "seed {seed}: on a good link both arrive in the end"
        );
    }
}

/// Sends a snapshot over a reliable link and returns all messages of the sender.
fn stream(view: &ReadView, chunk_bytes_max: usize) -> Vec<SnapshotMessage> {
    let mut sender = SnapshotSender::new(RECEIVER, 1, view.clone());
    sender.set_chunk_bytes_max(chunk_bytes_max);
    let mut receiver = SnapshotReceiver::new(Generation(3));
    let mut disk = Disk::default();
    let mut sent = Vec::new();
    let mut sender_effects = Vec::new();
    sender.poll(Instant(0), &mut sender_effects).expect("memory can be read");
    while let SenderEffect::Send { message, .. } = sender_effects.remove(0) {
        let mut effects = Vec::new();
        receiver.handle(peer(NodeId(1), 1), &message, &mut effects);
        sent.push(message);
        for (_, reply) in disk.execute(effects) {
            sender
                .handle(Instant(0), peer(RECEIVER, 1), &reply, &mut sender_effects)
                .expect("memory can be read");
        }
    }
    assert_eq!(disk.finished.len(), 1);
    assert_eq!(disk.finished[0].1, Generation(4));
    assert_eq!(disk.finished[0].2, MapStorage::of(view).pairs);
    sent
}

#[test]
fn empty_tables_are_sent_as_one_chunk() {
    let empty = Tables::new(MapStorage::default().read_view(), TablesMeta::default()).read_view();
    assert_eq!(stream(&empty, 1000).len(), 1);
}

#[test]
fn a_chunk_stays_within_its_limit_unless_a_single_pair_is_larger() {
    let view = tables(&mut Rng::new(5), 300);
    let pairs = MapStorage::of(&view).pairs.len();
    assert_eq!(stream(&view, 1).len(), pairs);
    for message in stream(&view, 500) {
        let SnapshotMessage::Chunk { body, .. } = message else { panic!("a sender sends chunks") };
        let chunk = Chunk::from_bytes(body).expect("a chunk is read");
        let bytes: usize = chunk.pairs.iter().map(|(key, value)| key.len() + value.len() + 8).sum();
        assert!(bytes <= 500);
    }
}

/// Passes chunks to a new receiver. True if it has received a complete snapshot.
fn finishes(messages: &[SnapshotMessage]) -> bool {
    let mut receiver = SnapshotReceiver::new(Generation(0));
    let mut disk = Disk::default();
    for message in messages {
        let mut effects = Vec::new();
        receiver.handle(peer(NodeId(1), 1), message, &mut effects);
        disk.execute(effects);
    }
    assert!(disk.finished.len() <= 1);
    !disk.finished.is_empty()
}

#[test]
fn a_chunk_with_any_bit_wrong_is_refused_before_it_is_stored() {
    let sent = stream(&tables(&mut Rng::new(6), 10), 150);
    assert!(finishes(&sent) && sent.len() > 2);
    let SnapshotMessage::Chunk { stream, sequence, checksum, body } = &sent[1] else {
        panic!("a sender sends chunks")
    };
    for bit in 0..body.len() * 8 {
        let mut body = body.to_vec();
        body[bit / 8] ^= 1 << (bit % 8);
        let mut receiver = SnapshotReceiver::new(Generation(0));
        receiver.handle(peer(NodeId(1), 1), &sent[0], &mut Vec::new());
        let stream = *stream;
        let sequence = *sequence;
        let checksum = *checksum;
        let damaged = SnapshotMessage::Chunk { stream, sequence, checksum, body: body.into() };
        let mut effects = Vec::new();
        receiver.handle(peer(NodeId(1), 1), &damaged, &mut effects);
        let message = SnapshotMessage::Refused { stream };
        assert_eq!(effects, [ReceiverEffect::Reply { to: NodeId(1), message }], "bit {bit}");
        assert!(!receiver.is_receiving());
    }
}

#[test]
fn a_restarted_receiver_refuses_the_old_stream_at_once() {
    let sent = stream(&tables(&mut Rng::new(6), 10), 150);
    let mut receiver = SnapshotReceiver::new(Generation(0));
    let mut effects = Vec::new();
    receiver.handle(peer(NodeId(1), 1), &sent[2], &mut effects);
    let message = SnapshotMessage::Refused { stream: 1 };
    assert_eq!(effects, [ReceiverEffect::Reply { to: NodeId(1), message }]);
}

#[test]
fn chunks_that_arrive_too_early_wait_for_the_missing_ones() {
    let mut sent = stream(&tables(&mut Rng::new(6), 10), 150);
    assert!((4..16).contains(&sent.len()));
    sent[1..].reverse();
    assert!(finishes(&sent));
    let missing = sent.len() / 2;
    sent.remove(missing);
    assert!(!finishes(&sent));
}

/// If each lost chunk took a second or a round trip, a large snapshot would take hours.
#[test]
fn chunks_that_were_lost_together_are_resent_together() {
    let view = tables(&mut Rng::new(5), 300);
    let mut sender = SnapshotSender::new(RECEIVER, 1, view);
    sender.set_chunk_bytes_max(1);
    let mut effects = Vec::new();
    let mut acknowledge = |sender: &mut SnapshotSender, now, next| {
        let message = SnapshotMessage::Accepted { stream: 1, next };
        sender.handle(now, peer(RECEIVER, 1), &message, &mut effects).expect("memory can be read");
        core::mem::take(&mut effects).len()
    };
    sender.poll(Instant(0), &mut Vec::new()).expect("memory can be read");
    assert_eq!(
        acknowledge(&mut sender, Instant(0), 1),
        16,
        "the window opens with the first acknowledgement"
    );
    assert_eq!(
        acknowledge(&mut sender, Instant(0), 1),
        0,
        "a repeated acknowledgement sends nothing"
    );
    let late = sender.deadline().expect("it goes on");
    let mut again = Vec::new();
    sender.poll(late, &mut again).expect("memory can be read");
    assert_eq!(again.len(), 1, "only what is known to be lacking is sent again");
    // Chunk 1 has arrived now, and 2 and 3 before it. Chunk 4 was lost as well.
    assert_eq!(acknowledge(&mut sender, late, 4), 1 + 3);
}

/// Each chunk may be intact and in order, and the snapshot can still be wrong.
#[test]
fn a_snapshot_must_have_the_announced_digest() {
    let sent = stream(&tables(&mut Rng::new(7), 30), 400);
    let chunks: Vec<Chunk> = sent
        .iter()
        .map(|message| match message {
            SnapshotMessage::Chunk { body, .. } => Chunk::from_bytes(body.clone()).expect("chunk"),
            _ => panic!("a sender sends chunks"),
        })
        .collect();
    let finishes = |chunks: &[Chunk]| {
        let numbered = chunks.iter().zip(0..);
        let messages = numbered.map(|(chunk, sequence)| SnapshotMessage::chunk(1, sequence, chunk));
        finishes(&messages.collect::<Vec<_>>())
    };
    assert!(finishes(&chunks));
    let changed = |change: &dyn Fn(&mut Vec<Chunk>)| {
        let mut chunks = chunks.clone();
        change(&mut chunks);
        finishes(&chunks)
    };
    assert!(!changed(&|chunks| drop(chunks[1].pairs.pop())), "a pair is missing");
    assert!(!changed(&|chunks| drop(chunks.remove(1))), "a chunk is missing");
    assert!(!changed(&|chunks| chunks[1].pairs.swap(0, 1)), "two pairs are swapped");
    assert!(!changed(&|chunks| chunks[1].pairs[0].1 = Bytes::new()), "a value is another");
    assert!(!changed(&|chunks| chunks[0].meta = None), "the first chunk has no meta");
    assert!(!changed(&|chunks| chunks[1].meta = chunks[0].meta.clone()), "another has one");
    assert!(!changed(&|chunks| chunks[1].last = true), "the last chunk comes early");
}

#[test]
fn an_old_stream_cannot_start_again() {
    let view = tables(&mut Rng::new(8), 30);
    let first = |stream| {
        let chunk = Chunk { meta: Some(meta(&view)), last: false, pairs: Vec::new() };
        SnapshotMessage::chunk(stream, 0, &chunk)
    };
    let mut receiver = SnapshotReceiver::new(Generation(0));
    let mut replies = |from, message: &SnapshotMessage| {
        let mut effects = Vec::new();
        receiver.handle(from, message, &mut effects);
        effects
    };
    let accepted = |stream| SnapshotMessage::Accepted { stream, next: 1 };
    let refused = |stream| SnapshotMessage::Refused { stream };
    let begin = |generation| ReceiverEffect::Begin { generation: Generation(generation) };
    let reply = |message| ReceiverEffect::Reply { to: NodeId(1), message };
    let old = peer(NodeId(1), 4);
    let new = peer(NodeId(1), 5);
    assert_eq!(replies(old, &first(7)), [begin(1), reply(accepted(7))]);
    assert_eq!(replies(old, &first(8)), [begin(2), reply(accepted(8))]);
    assert_eq!(replies(old, &first(7)), [reply(refused(7))]);
    assert_eq!(replies(old, &first(8)), [reply(accepted(8))]);
    assert_eq!(replies(new, &first(1)), [begin(3), reply(accepted(1))]);
    assert_eq!(replies(old, &first(9)), [reply(refused(9))]);
    assert_eq!(replies(new, &first(1)), [reply(accepted(1))]);
}

#[test]
fn a_sender_gives_up_after_half_a_minute_of_silence() {
    let view = tables(&mut Rng::new(9), 3);
    let mut sender = SnapshotSender::new(RECEIVER, 1, view);
    let mut effects = Vec::new();
    let mut now = Instant(0);
    while let Some(deadline) = sender.deadline() {
        now = deadline;
        sender.poll(now, &mut effects).expect("memory can be read");
    }
    assert_eq!(now, Instant(0).after(Duration::from_secs(30)));
    assert_eq!(effects.len(), 31);
    assert_eq!(effects[30], SenderEffect::Done { to: RECEIVER, delivered: None });
}

/// The encoding of every kind of message. Lines may be added here, but never changed.
#[test]
fn the_encoding_of_messages_is_stable() {
    let pairs = vec![(Bytes::from_static(b"\x10k"), Bytes::from_static(b"v"))];
    let meta =
        Some(SnapshotMeta { cluster_time: ClusterTime(7), digest: 8, ..SnapshotMeta::default() });
    let first = SnapshotMessage::chunk(2, 0, &Chunk { meta, last: false, pairs: Vec::new() });
    let last = SnapshotMessage::chunk(2, 1, &Chunk { meta: None, last: true, pairs });
    for (message, golden) in [
        (first, FIRST),
        (last, LAST),
        (SnapshotMessage::Accepted { stream: 2, next: 3 }, "0202000000000000000300000000000000"),
        (SnapshotMessage::Refused { stream: 2 }, "030200000000000000"),
    ] {
        let bytes = message.to_bytes();
        let hex: Vec<_> = bytes.iter().map(|byte| alloc::format!("{byte:02x}")).collect();
        assert_eq!(hex.concat(), golden);
        assert_eq!(SnapshotMessage::from_bytes(bytes), Ok(message));
    }
}

const FIRST: &str = "01020000000000000000000000000000004c3284823e000000\
    0100000000000000000000000000000000070000000000000000000000000000\
    000000000000000000080000000000000000000000000000000000000000";
const LAST: &str =
    "0102000000000000000100000000000000fa13ac931100000000010100000002000000106b0100000076";
