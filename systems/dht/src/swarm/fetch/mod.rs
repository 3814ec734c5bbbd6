//! [`Fetch`]: downloads one file from all peers that have it, without I/O. Its inputs are peers and their messages, and
//! its effects are messages to send and blocks to write.
//!
//! ```text
//!   metadata.rs   the info dictionary, then the hashes of the pieces
//!   blocks.rs     the pieces: each from one peer, so that the sender of a bad one is known
//!   peer.rs       the state of a peer and its pending requests
//! ```
//! Blocks are written at once, and only their hashes are kept until the piece is complete. So memory grows by one hash
//! for each piece, and not with their content.

mod blocks;
mod metadata;
mod peer;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use bytes::Bytes;
use kernel::{Endpoint, Instant};

use self::peer::Peer;
use super::{
    extension,
    info::{FileId, Info, InfoError},
    message::Message,
    tree::Hash,
};

/// The most peers at a time.
const PEERS_MAX: usize = 16;

/// An input of the download.
#[derive(Clone, Debug)]
pub enum Input {
    /// A lookup has found peers that have the file.
    PeersFound(Vec<Endpoint>),
    /// A peer is connected, and both sides have sent their handshake.
    Connected(Endpoint),
    /// A peer has sent a message.
    Received(Endpoint, Message),
    /// A peer has disconnected, or could not be reached.
    Disconnected(Endpoint),
    /// The pieces that are already in the output. This is the response to [`Effect::FindExistingPieces`].
    ExistingPieces(BTreeSet<u32>),
    /// The deadline has passed.
    Timeout,
}

/// An effect, which the caller must carry out in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Connect to a peer and exchange handshakes.
    Connect(Endpoint),
    /// Send a message to a peer.
    Send(Endpoint, Message),
    /// Disconnect from a peer.
    Disconnect(Endpoint),
    /// All hashes are known: find out which pieces are already in the output.
    FindExistingPieces,
    /// Write bytes to the output at this offset.
    Write(u64, Bytes),
    /// A peer has sent bad data, and is banned.
    PeerBanned(Endpoint, BadData),
    /// The id does not belong to a single file, so it cannot be downloaded.
    Unsupported(InfoError),
    /// The download is complete.
    Finished,
}

/// Data of a peer that does not match its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BadData {
    /// The info dictionary.
    Info,
    /// Hashes of pieces.
    Hashes,
    /// The piece with this number.
    Piece(u32),
}

/// The download of one file.
#[derive(Debug)]
pub struct Fetch {
    id: FileId,
    info: Option<Info>,
    /// The piece hashes received so far, starting with the first piece.
    hashes: Vec<Hash>,
    /// The pieces that have not been requested yet; `None` until the pieces already in the output are known.
    missing: Option<BTreeSet<u32>>,
    peers: BTreeMap<Endpoint, Peer>,
    /// Peers that were found, but not contacted yet.
    candidates: BTreeSet<Endpoint>,
    banned: BTreeSet<Endpoint>,
    is_finished: bool,
}

impl Fetch {
    /// Creates the download of the file with this id.
    #[must_use]
    pub const fn new(id: FileId) -> Self {
        Self {
            id,
            info: None,
            hashes: Vec::new(),
            missing: None,
            peers: BTreeMap::new(),
            candidates: BTreeSet::new(),
            banned: BTreeSet::new(),
            is_finished: false,
        }
    }

    /// Handles an input, and appends the effects to `effects`.
    pub fn handle(&mut self, now: Instant, input: Input, effects: &mut Vec<Effect>) {
        if self.is_finished {
            return;
        }
        match input {
            Input::PeersFound(peers) => {
                let is_new =
                    |peer: &Endpoint| !self.peers.contains_key(peer) && !self.banned.contains(peer);
                self.candidates = peers.into_iter().filter(is_new).collect();
            }
            Input::Connected(from) => self.handle_connected(now, from, effects),
            Input::Received(from, message) => self.handle_message(now, from, message, effects),
            Input::Disconnected(from) => self.remove_peer(from),
            Input::ExistingPieces(existing) => {
                let all = 0..self.info.as_ref().map_or(0, Info::pieces);
                self.missing = Some(all.filter(|piece| !existing.contains(piece)).collect());
            }
            Input::Timeout => self.disconnect_silent_peers(now, effects),
        }
        self.advance(now, effects);
    }

    /// The time at which [`Input::Timeout`] is due.
    #[must_use]
    pub fn deadline(&self) -> Option<Instant> {
        if self.is_finished {
            return None;
        }
        self.peers.values().filter_map(Peer::deadline).min()
    }

    /// The info dictionary, once it is known.
    #[must_use]
    pub const fn info(&self) -> Option<&Info> {
        self.info.as_ref()
    }

    /// True if blocks with these hashes are the right content of the piece.
    #[must_use]
    pub fn is_piece(&self, piece: u32, blocks: Vec<Hash>) -> bool {
        let expected = self.hashes.get(piece as usize).copied();
        self.info.as_ref().is_some_and(|info| Some(info.piece_hash(blocks)) == expected)
    }

    /// The number of complete pieces; `None` until the pieces already in the output are known.
    #[must_use]
    pub fn pieces_done(&self) -> Option<u32> {
        let missing = self.missing.as_ref()?.len();
        let in_progress: usize = self.peers.values().map(|peer| peer.downloads.len()).sum();
        let left = u32::try_from(missing + in_progress).expect("pieces have numbers of 32 bits");
        Some(self.info.as_ref()?.pieces() - left)
    }

    /// The number of connected peers.
    #[must_use]
    pub fn peers(&self) -> usize {
        self.peers.values().filter(|peer| peer.is_connected).count()
    }

    fn handle_connected(&mut self, now: Instant, from: Endpoint, effects: &mut Vec<Effect>) {
        if let Some(peer) = self.peers.get_mut(&from) {
            peer.is_connected = true;
            peer.last_activity = now;
            effects.push(Effect::Send(from, extension::extension_handshake(0)));
            effects.push(Effect::Send(from, Message::Interested));
        }
    }

    fn handle_message(
        &mut self,
        now: Instant,
        from: Endpoint,
        message: Message,
        effects: &mut Vec<Effect>,
    ) {
        let Some(peer) = self.peers.get_mut(&from) else {
            return;
        };
        peer.last_activity = now;
        match message {
            Message::Choke => self.handle_choke(from),
            Message::Unchoke => peer.is_unchoked = true,
            Message::Bitfield(bits) => peer.bitfield = bits.to_vec(),
            Message::Have(piece) => peer.add_piece(piece),
            Message::Extended { id, payload } => self.handle_extension(from, id, &payload, effects),
            Message::Hashes(request, hashes) => {
                self.handle_hashes(from, &request, &hashes, effects);
            }
            Message::HashReject(_) => peer.reject_hashes(),
            Message::Block { piece, begin, bytes } => {
                self.handle_block(from, piece, begin, bytes, effects);
            }
            // This side has nothing to send, so requests of the peer are ignored.
            _ => {}
        }
    }

    /// Connects to more peers, sends the next requests, and checks whether the download is complete.
    fn advance(&mut self, now: Instant, effects: &mut Vec<Effect>) {
        while self.peers.len() < PEERS_MAX
            && let Some(next) = self.candidates.pop_first()
        {
            self.peers.insert(next, Peer::new(now));
            effects.push(Effect::Connect(next));
        }
        for at in self.peers.keys().copied().collect::<Vec<_>>() {
            let before = effects.len();
            self.request_next(now, at, effects);
            if let Some(peer) = self.peers.get_mut(&at)
                && effects.len() > before
            {
                peer.last_activity = now;
            }
        }
        if self.info.is_some() && self.pieces_done() == self.info.as_ref().map(Info::pieces) {
            self.is_finished = true;
            effects.push(Effect::Finished);
        }
    }

    fn request_next(&mut self, now: Instant, at: Endpoint, effects: &mut Vec<Effect>) {
        if self.info.is_none() {
            self.request_metadata(at, effects);
        } else if self.missing.is_none() {
            self.request_hashes(at, effects);
        } else {
            self.request_blocks(now, at, effects);
        }
    }

    fn disconnect_silent_peers(&mut self, now: Instant, effects: &mut Vec<Effect>) {
        let is_late = |peer: &Peer| peer.deadline().is_some_and(|deadline| deadline <= now);
        let late = self.peers.iter().filter(|(_, peer)| is_late(peer)).map(|(at, _)| *at);
        for at in late.collect::<Vec<_>>() {
            self.disconnect(at, effects);
        }
    }

    fn ban_peer(&mut self, from: Endpoint, bad_data: BadData, effects: &mut Vec<Effect>) {
        self.banned.insert(from);
        effects.push(Effect::PeerBanned(from, bad_data));
        self.disconnect(from, effects);
    }

    fn disconnect(&mut self, at: Endpoint, effects: &mut Vec<Effect>) {
        self.remove_peer(at);
        effects.push(Effect::Disconnect(at));
    }

    /// Removes a peer. Its pieces are requested from others.
    fn remove_peer(&mut self, at: Endpoint) {
        self.handle_choke(at);
        self.peers.remove(&at);
    }
}
