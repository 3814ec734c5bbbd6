//! Downloads and verifies the pieces.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{Endpoint, Instant};

use super::{BadData, Effect, Fetch, peer::PieceDownload};
use crate::swarm::{
    message::{Block, Message},
    tree::{BLOCK_BYTES, hash},
};

impl Fetch {
    /// Requests blocks ahead of time, so that the peer never waits for the next request.
    pub(super) fn request_blocks(&mut self, now: Instant, at: Endpoint, effects: &mut Vec<Effect>) {
        while let Some(block) = self.next_block(now, at) {
            effects.push(Effect::Send(at, Message::Request(block)));
        }
    }

    /// The next block to request from a peer: from a piece that is already being downloaded from this peer, or else
    /// from the next missing piece that the peer offers.
    fn next_block(&mut self, now: Instant, at: Endpoint) -> Option<Block> {
        let info = self.info.as_ref()?;
        let missing = self.missing.as_mut()?;
        let peer = self.peers.get_mut(&at)?;
        if !peer.has_room(now) {
            return None;
        }
        let started = peer.downloads.last_mut().and_then(|download| download.next(info));
        let block = started.or_else(|| {
            let piece = missing.iter().copied().find(|piece| peer.has_piece(*piece))?;
            missing.remove(&piece);
            let mut download = PieceDownload::new(piece, info);
            let block = download.next(info);
            peer.downloads.push(download);
            block
        })?;
        peer.first_request.get_or_insert(now);
        peer.requested_blocks.insert(block);
        Some(block)
    }

    pub(super) fn handle_block(
        &mut self,
        from: Endpoint,
        piece: u32,
        begin: u32,
        bytes: Bytes,
        effects: &mut Vec<Effect>,
    ) {
        let peer = self.peers.get_mut(&from).expect("the peer is connected");
        let length = u32::try_from(bytes.len()).expect("a message is short");
        let position = peer.downloads.iter().position(|download| download.piece == piece);
        let (Some(position), true) =
            (position, peer.requested_blocks.remove(&Block { piece, begin, length }))
        else {
            // A peer that sends a block which was not requested breaks the protocol (BEP 52).
            return self.disconnect(from, effects);
        };
        let download = &mut peer.downloads[position];
        download.blocks[(begin / BLOCK_BYTES) as usize] = hash(&bytes);
        download.blocks_arrived += 1;
        peer.blocks_received += 1;
        let info = self.info.as_ref().expect("the info dictionary is known");
        effects.push(Effect::Write(info.start_of(piece) + u64::from(begin), bytes));
        if download.is_whole() {
            let download = peer.downloads.remove(position);
            self.verify_piece(from, download, effects);
        }
    }

    /// Verifies a complete piece. All of its blocks came from one peer, so if they are wrong, that peer has sent bad
    /// data.
    fn verify_piece(&mut self, from: Endpoint, download: PieceDownload, effects: &mut Vec<Effect>) {
        if !self.is_piece(download.piece, download.blocks) {
            self.missing.as_mut().expect("the info dictionary is known").insert(download.piece);
            self.ban_peer(from, BadData::Piece(download.piece), effects);
        }
    }

    /// Handles a choke: the peer will not send the requested blocks, so its pieces are requested from others.
    pub(super) fn handle_choke(&mut self, from: Endpoint) {
        let Some(peer) = self.peers.get_mut(&from) else {
            return;
        };
        peer.is_unchoked = false;
        peer.requested_blocks.clear();
        let pieces = peer.downloads.drain(..).map(|download| download.piece);
        if let Some(missing) = &mut self.missing {
            missing.extend(pieces);
        }
    }
}
