//! The state of a peer and its pending requests.

use alloc::{collections::BTreeSet, vec::Vec};
use core::time::Duration;

use kernel::Instant;

use crate::swarm::{
    extension::ExtensionHandshake,
    info::Info,
    message::Block,
    tree::{BLOCK_BYTES, Hash, HashRequest},
};

/// A peer with pending requests is disconnected after this time without a message.
const PEER_TIMEOUT: Duration = Duration::from_secs(20);

/// The fewest and the most blocks that are requested ahead of time.
const REQUESTS_AHEAD_MIN: u64 = 4;
const REQUESTS_AHEAD_MAX: u64 = 128;
/// A peer gets as many requests as it can serve in this time, so that a slow peer does not hold blocks that a fast one
/// could send.
const REQUEST_WINDOW: Duration = Duration::from_secs(2);

/// A peer, tracked from the first connection attempt.
#[derive(Debug)]
pub(super) struct Peer {
    pub(super) is_connected: bool,
    /// True if the peer accepts requests.
    pub(super) is_unchoked: bool,
    /// The time of the last message or request.
    pub(super) last_activity: Instant,
    /// The pieces that the peer has, one bit for each.
    pub(super) bitfield: Vec<u8>,
    pub(super) extensions: ExtensionHandshake,
    /// The part of the info dictionary that was received so far.
    pub(super) metadata: Vec<u8>,
    pub(super) has_metadata_request: bool,
    pub(super) hash_request: Option<HashRequest>,
    pub(super) refuses_hashes: bool,
    /// The time of the first request for a block.
    pub(super) first_request: Option<Instant>,
    /// The number of blocks that the peer has sent.
    pub(super) blocks_received: u64,
    /// The blocks that were requested and not received yet.
    pub(super) requested_blocks: BTreeSet<Block>,
    /// The pieces that are requested from this peer only.
    pub(super) downloads: Vec<PieceDownload>,
}

/// A piece that is being downloaded.
#[derive(Debug)]
pub(super) struct PieceDownload {
    pub(super) piece: u32,
    /// The hashes of its blocks; zeros for those that are missing.
    pub(super) blocks: Vec<Hash>,
    pub(super) blocks_arrived: u32,
    /// The next block to request.
    next: u32,
}

impl Peer {
    pub(super) const fn new(now: Instant) -> Self {
        Self {
            is_connected: false,
            is_unchoked: false,
            last_activity: now,
            bitfield: Vec::new(),
            extensions: ExtensionHandshake { ut_metadata: None, metadata_size: None },
            metadata: Vec::new(),
            has_metadata_request: false,
            hash_request: None,
            refuses_hashes: false,
            first_request: None,
            blocks_received: 0,
            requested_blocks: BTreeSet::new(),
            downloads: Vec::new(),
        }
    }

    /// The time at which the peer is disconnected; never if it has no pending request.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let has_open_request = !self.is_unchoked
            || !self.requested_blocks.is_empty()
            || self.has_metadata_request
            || self.hash_request.is_some();
        has_open_request.then(|| self.last_activity.after(PEER_TIMEOUT))
    }

    /// True if another block may be requested from the peer now.
    pub(super) fn has_room(&self, now: Instant) -> bool {
        let elapsed = self.first_request.map_or(Duration::ZERO, |first| now.since(first));
        let expected_blocks = u128::from(self.blocks_received) * REQUEST_WINDOW.as_millis()
            / elapsed.as_millis().max(1);
        let expected_blocks =
            u64::try_from(expected_blocks).unwrap_or(u64::MAX).min(self.blocks_received);
        let window = expected_blocks.clamp(REQUESTS_AHEAD_MIN, REQUESTS_AHEAD_MAX);
        self.is_unchoked && (self.requested_blocks.len() as u64) < window
    }

    pub(super) fn has_piece(&self, piece: u32) -> bool {
        let byte = self.bitfield.get(piece as usize / 8);
        byte.is_some_and(|byte| byte & 0x80 >> (piece % 8) != 0)
    }

    /// Records that the peer has a piece. A very large piece number is ignored, so that the bitfield stays small.
    pub(super) fn add_piece(&mut self, piece: u32) {
        const BYTES_MAX: usize = 64 * 1024;
        let byte_index = piece as usize / 8;
        if byte_index < BYTES_MAX {
            self.bitfield.resize(self.bitfield.len().max(byte_index + 1), 0);
            self.bitfield[byte_index] |= 0x80 >> (piece % 8);
        }
    }

    pub(super) fn reject_hashes(&mut self) {
        self.hash_request = None;
        self.refuses_hashes = true;
    }
}

impl PieceDownload {
    pub(super) fn new(piece: u32, info: &Info) -> Self {
        let count = info.bytes_of(piece).div_ceil(BLOCK_BYTES) as usize;
        Self { piece, blocks: alloc::vec![[0; 32]; count], blocks_arrived: 0, next: 0 }
    }

    /// The next block to request, if there is one.
    pub(super) fn next(&mut self, info: &Info) -> Option<Block> {
        let begin = self.next.checked_mul(BLOCK_BYTES)?;
        let length = info.bytes_of(self.piece).checked_sub(begin).filter(|left| *left > 0)?;
        self.next += 1;
        Some(Block { piece: self.piece, begin, length: length.min(BLOCK_BYTES) })
    }

    pub(super) fn is_whole(&self) -> bool {
        self.blocks_arrived as usize == self.blocks.len()
    }
}
