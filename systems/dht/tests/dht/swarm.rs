//! Downloads from several peers, some of which send bad data or disconnect, in an order drawn from a seed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use dht::swarm::{
    BadData, Effect, Fetch, FileId, Info, InfoError, Input, Message, SeededFile, SeederAction,
    tree::{BLOCK_BYTES, hash},
};
use kernel::{Endpoint, Instant, Rng};

use crate::network::{SECOND, endpoint};

const PIECE_BYTES: u32 = 2 * BLOCK_BYTES;

/// A peer that has the file, or a corrupted version of it.
struct Seeder {
    file: SeededFile,
    bytes: Vec<u8>,
    /// The id that the downloading side has assigned to `ut_metadata` messages.
    ut_metadata: u8,
    outgoing: VecDeque<Message>,
    /// The peer disconnects after this many more messages.
    messages_left: u32,
    /// True if the other side does not notice the disconnect, as after a power failure.
    dies_silently: bool,
}

struct Swarm {
    now: Instant,
    rng: Rng,
    fetch: Fetch,
    seeders: BTreeMap<Endpoint, Seeder>,
    connected: BTreeSet<Endpoint>,
    existing: BTreeSet<u32>,
    output: Vec<u8>,
    written: usize,
    bad_data: Vec<(Endpoint, BadData)>,
    unsupported: Option<InfoError>,
    is_finished: bool,
}

fn random_bytes(length: usize) -> Vec<u8> {
    let mut rng = Rng::new(length as u64);
    std::iter::repeat_with(|| rng.next().to_le_bytes()).flatten().take(length).collect()
}

fn seeded_file(bytes: &[u8]) -> SeededFile {
    let length = bytes.len() as u64;
    let info = Info { name: "f".to_owned(), length, piece_bytes: PIECE_BYTES, root: [0; 32] };
    let blocks = |piece: &[u8]| piece.chunks(BLOCK_BYTES as usize).map(hash).collect();
    let pieces = bytes.chunks(PIECE_BYTES as usize);
    let hashes = pieces.map(|piece| info.piece_hash(blocks(piece))).collect();
    SeededFile::new(info, hashes)
}

impl Swarm {
    fn new(seed: u64, bytes: &[u8], seeders: usize) -> Self {
        let file = seeded_file(bytes);
        let seeder = |number| {
            let file = file.clone();
            let bytes = bytes.to_vec();
            let messages_left = u32::MAX;
            (
                endpoint(number),
                Seeder {
                    file,
                    bytes,
                    ut_metadata: 0,
                    outgoing: VecDeque::new(),
                    messages_left,
                    dies_silently: false,
                },
            )
        };
        Self {
            now: Instant(0),
            rng: Rng::new(seed),
            fetch: Fetch::new(file.id()),
            seeders: (0..seeders).map(seeder).collect(),
            connected: BTreeSet::new(),
            existing: BTreeSet::new(),
            output: vec![0; bytes.len()],
            written: 0,
            bad_data: Vec::new(),
            unsupported: None,
            is_finished: false,
        }
    }

    fn seeder(&mut self, number: usize) -> &mut Seeder {
        self.seeders.get_mut(&endpoint(number)).expect("it exists")
    }

    /// Runs until nothing can happen any more.
    fn run(&mut self) {
        self.handle_input(Input::PeersFound((0..self.seeders.len() + 1).map(endpoint).collect()));
        loop {
            let with_messages = self.with_messages();
            if let Some(at) = self.rng.pick(&with_messages).copied() {
                self.receive(at);
            } else if let Some(deadline) = self.fetch.deadline() {
                self.now = deadline;
                self.handle_input(Input::Timeout);
            } else {
                return;
            }
        }
    }

    /// The peers whose messages have not arrived yet.
    fn with_messages(&self) -> Vec<Endpoint> {
        let connected = self.connected.iter().copied();
        connected.filter(|at| !self.seeders[at].outgoing.is_empty()).collect()
    }

    fn receive(&mut self, at: Endpoint) {
        let seeder = self.seeders.get_mut(&at).expect("it is connected");
        let message = seeder.outgoing.pop_front().expect("it has sent a message");
        seeder.messages_left = seeder.messages_left.saturating_sub(1);
        if seeder.messages_left == 0 {
            self.connected.remove(&at);
            if !seeder.dies_silently {
                self.handle_input(Input::Disconnected(at));
            }
        } else {
            self.handle_input(Input::Received(at, message));
        }
    }

    fn handle_input(&mut self, input: Input) {
        let mut effects = Vec::new();
        self.fetch.handle(self.now, input, &mut effects);
        effects.into_iter().for_each(|effect| self.execute(effect));
    }

    fn execute(&mut self, effect: Effect) {
        match effect {
            Effect::Connect(at) => match self.seeders.get_mut(&at) {
                None => self.handle_input(Input::Disconnected(at)),
                Some(seeder) => {
                    seeder.outgoing = seeder.file.initial_messages().into();
                    self.connected.insert(at);
                    self.handle_input(Input::Connected(at));
                }
            },
            Effect::Send(to, message) => {
                self.seeders.get_mut(&to).expect("named").receive(&message);
            }
            Effect::Disconnect(at) => drop(self.connected.remove(&at)),
            Effect::FindExistingPieces => {
                self.handle_input(Input::ExistingPieces(self.existing.clone()));
            }
            Effect::Write(offset, bytes) => {
                let offset = usize::try_from(offset).expect("the file is short");
                self.written += bytes.len();
                self.output[offset..offset + bytes.len()].copy_from_slice(&bytes);
            }
            Effect::PeerBanned(from, data) => self.bad_data.push((from, data)),
            Effect::Unsupported(reason) => self.unsupported = Some(reason),
            Effect::Finished => self.is_finished = true,
        }
    }
}

impl Seeder {
    fn receive(&mut self, message: &Message) {
        match self.file.reply(&mut self.ut_metadata, message) {
            SeederAction::Ignore => {}
            SeederAction::Send(reply) => self.outgoing.push_back(reply),
            SeederAction::SendBlock(block) => {
                let start = (block.piece * PIECE_BYTES + block.begin) as usize;
                let bytes = self.bytes[start..start + block.length as usize].to_vec().into();
                let piece = block.piece;
                let begin = block.begin;
                self.outgoing.push_back(Message::Block { piece, begin, bytes });
            }
            SeederAction::HashPieces(request, _) => {
                panic!("unexpected request for leaves: {request:?}")
            }
            SeederAction::Disconnect => {
                panic!("the download has sent an invalid request: {message:?}")
            }
        }
    }
}

#[test]
fn a_file_of_any_length_is_downloaded_completely() {
    let block = BLOCK_BYTES as usize;
    let piece = PIECE_BYTES as usize;
    for length in [0, 1, block - 1, block, block + 1, piece, piece + 1, 3 * piece, 700 * piece + 5]
    {
        let bytes = random_bytes(length);
        let mut swarm = Swarm::new(length as u64, &bytes, 3);
        swarm.run();
        assert!(swarm.is_finished && swarm.output == bytes, "{length} bytes");
        assert!(swarm.bad_data.is_empty() && swarm.written == length, "no block is written twice");
    }
}

#[test]
fn a_peer_that_sends_bad_data_is_reported_and_replaced() {
    let bytes = random_bytes(100 * PIECE_BYTES as usize);
    for seed in 0..20 {
        let mut swarm = Swarm::new(seed, &bytes, 3);
        for byte in swarm.seeder(1).bytes.iter_mut().step_by(PIECE_BYTES as usize) {
            *byte ^= 1;
        }
        swarm.run();
        assert!(swarm.is_finished && swarm.output == bytes, "seed {seed}");
        assert!(matches!(swarm.bad_data[..], [(from, BadData::Piece(_))] if from == endpoint(1)));
    }
}

#[test]
fn no_download_finishes_if_the_only_peer_sends_bad_data() {
    let bytes = random_bytes(9 * PIECE_BYTES as usize);
    let mut swarm = Swarm::new(1, &bytes, 1);
    swarm.seeder(0).bytes[7 * PIECE_BYTES as usize] ^= 1;
    swarm.run();
    assert_eq!(swarm.bad_data, [(endpoint(0), BadData::Piece(7))]);
    assert!(!swarm.is_finished && swarm.fetch.peers() == 0);
    assert_eq!(swarm.fetch.pieces_done(), Some(7));
}

#[test]
fn a_lost_peer_is_replaced() {
    let bytes = random_bytes(40 * PIECE_BYTES as usize);
    for seed in 0..20 {
        let mut swarm = Swarm::new(seed, &bytes, 3);
        swarm.seeder(0).messages_left = 5 + u32::try_from(seed).unwrap();
        swarm.seeder(2).messages_left = 30;
        swarm.run();
        assert!(swarm.is_finished && swarm.output == bytes, "seed {seed}");
        assert!(swarm.bad_data.is_empty());
    }
}

#[test]
fn a_silent_peer_is_disconnected() {
    let bytes = random_bytes(40 * PIECE_BYTES as usize);
    let mut swarm = Swarm::new(3, &bytes, 2);
    swarm.seeder(0).messages_left = 10;
    swarm.seeder(0).dies_silently = true;
    swarm.run();
    assert!(swarm.is_finished && swarm.output == bytes);
    assert!((20 * SECOND..60 * SECOND).contains(&swarm.now.0), "{:?}", swarm.now);
}

#[test]
fn existing_pieces_are_not_downloaded_again() {
    let bytes = random_bytes(10 * PIECE_BYTES as usize);
    let mut swarm = Swarm::new(4, &bytes, 2);
    let half = bytes.len() / 2;
    swarm.output[..half].copy_from_slice(&bytes[..half]);
    swarm.existing = (0..5).collect();
    swarm.run();
    assert!(swarm.is_finished && swarm.output == bytes);
    assert_eq!(swarm.written, half);
}

#[test]
fn an_info_dictionary_with_another_hash_is_bad_data() {
    let bytes = random_bytes(100);
    let mut swarm = Swarm::new(5, &bytes, 2);
    swarm.seeder(0).file = seeded_file(&random_bytes(101));
    swarm.seeder(1).messages_left = 1;
    swarm.run();
    assert_eq!(swarm.bad_data, [(endpoint(0), BadData::Info)]);
    assert!(!swarm.is_finished);
    let mut other = Swarm::new(5, &bytes, 1);
    other.fetch = Fetch::new(FileId([0; 32]));
    other.run();
    assert_eq!(other.bad_data, [(endpoint(0), BadData::Info)]);
}

/// Changes a byte or two of a message; nothing if the result is not a valid message.
fn corrupted(rng: &mut Rng, message: &Message) -> Option<Message> {
    let mut bytes = message.to_bytes().split_off(4);
    for _ in 0..rng.between(1, 2) {
        let offset = usize::try_from(rng.below(bytes.len().clamp(1, 64) as u64))
            .expect("an index into the bytes");
        *bytes.get_mut(offset)? = *rng.pick(&[0, 1, 0x7f, 0xff, b'e', b'9']).expect("some");
    }
    Message::parse(bytes.into()).ok()
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn a_peer_that_sends_corrupted_messages_does_no_harm() {
    let bytes = random_bytes(40 * PIECE_BYTES as usize);
    let mut rng = Rng::new(77);
    let mut finished = 0;
    for seed in 0..400 {
        let mut swarm = Swarm::new(seed, &bytes, 4);
        swarm.handle_input(Input::PeersFound((0..4).map(endpoint).collect()));
        while let Some(at) = rng.pick(&swarm.with_messages()).copied() {
            let seeder = swarm.seeder(usize::from(at.ip[3]));
            if at != endpoint(0) && rng.ratio(1, 10) {
                let first = seeder.outgoing.front_mut().expect("it has sent a message");
                if let Some(other) = corrupted(&mut rng, first) {
                    // The downloading side may send a corrupted message as well, which must not crash the seeder.
                    let _ = seeder.file.reply(&mut seeder.ut_metadata, &other);
                    *first = other;
                }
            }
            swarm.receive(at);
        }
        swarm.run();
        finished += u32::from(swarm.is_finished);
        assert!(!swarm.is_finished || swarm.output == bytes, "seed {seed}");
    }
    assert_eq!(finished, 400, "one honest peer is enough");
}
