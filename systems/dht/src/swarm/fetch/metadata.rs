//! Downloads what is needed before the first piece: the info dictionary, then the hashes of the pieces.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::Endpoint;

use super::{BadData, Effect, Fetch};
use crate::swarm::{
    extension::{self, Extension, METADATA_PIECE_BYTES},
    info::{FileId, Info},
    message::Message,
    tree::{Hash, HashRequest},
};

/// The longest info dictionary that is accepted. For a single file it is short, unless the torrent also supports
/// BitTorrent version 1.
const METADATA_BYTES_MAX: u32 = 4 * 1024 * 1024;

impl Fetch {
    /// Requests the info dictionary from each peer. The first valid one is used.
    pub(super) fn request_metadata(&mut self, at: Endpoint, effects: &mut Vec<Effect>) {
        let peer = self.peers.get_mut(&at).expect("the peer exists");
        let number = peer.extensions.ut_metadata.filter(|number| *number != 0);
        let has_metadata =
            (1..=METADATA_BYTES_MAX).contains(&peer.extensions.metadata_size.unwrap_or(0));
        if let Some(number) = number
            && has_metadata
            && !peer.has_metadata_request
        {
            let piece =
                u32::try_from(peer.metadata.len()).expect("it is short") / METADATA_PIECE_BYTES;
            peer.has_metadata_request = true;
            effects.push(Effect::Send(at, extension::metadata_request(number, piece)));
        }
    }

    pub(super) fn handle_extension(
        &mut self,
        from: Endpoint,
        id: u8,
        payload: &Bytes,
        effects: &mut Vec<Effect>,
    ) {
        let peer = self.peers.get_mut(&from).expect("the peer is connected");
        match Extension::parse(id, payload) {
            Some(Extension::Handshake(handshake)) => peer.extensions.update(handshake),
            Some(Extension::Reject(_)) => {
                peer.extensions.metadata_size = Some(0);
                peer.has_metadata_request = false;
            }
            Some(Extension::Data(_, bytes)) if peer.has_metadata_request => {
                peer.has_metadata_request = false;
                peer.metadata.extend_from_slice(&bytes);
                let length = peer.extensions.metadata_size.unwrap_or(0) as usize;
                if peer.metadata.len() >= length || bytes.is_empty() {
                    let metadata = core::mem::take(&mut peer.metadata);
                    self.handle_metadata(from, &metadata, effects);
                }
            }
            _ => {}
        }
    }

    fn handle_metadata(&mut self, from: Endpoint, bytes: &[u8], effects: &mut Vec<Effect>) {
        if self.info.is_some() {
            return;
        }
        if FileId::of(bytes) != self.id {
            return self.ban_peer(from, BadData::Info, effects);
        }
        match Info::parse(bytes) {
            Ok(info) => {
                // If the file is a single piece, that piece's hash is the root.
                let count = if info.pieces() == 1 { 1 } else { 0 };
                self.hashes = alloc::vec![info.root; count];
                self.info = Some(info);
                self.check_if_all_hashes_are_known(effects);
            }
            Err(reason) => {
                self.is_finished = true;
                effects.push(Effect::Unsupported(reason));
            }
        }
    }

    /// Requests the next hashes, from one peer at a time: they are few, and come with a proof.
    pub(super) fn request_hashes(&mut self, at: Endpoint, effects: &mut Vec<Effect>) {
        let info = self.info.as_ref().expect("the info dictionary is known");
        let known_hashes =
            u32::try_from(self.hashes.len()).expect("pieces have numbers of 32 bits");
        let has_pending_request = self.peers.values().any(|peer| peer.hash_request.is_some());
        let peer = self.peers.get_mut(&at).expect("the peer exists");
        if known_hashes < info.pieces()
            && peer.is_connected
            && !peer.refuses_hashes
            && !has_pending_request
        {
            let request =
                HashRequest::for_pieces(info.root, info.piece_layer(), known_hashes, info.pieces());
            peer.hash_request = Some(request);
            effects.push(Effect::Send(at, Message::HashRequest(request)));
        }
    }

    pub(super) fn handle_hashes(
        &mut self,
        from: Endpoint,
        request: &HashRequest,
        hashes: &[Hash],
        effects: &mut Vec<Effect>,
    ) {
        let peer = self.peers.get_mut(&from).expect("the peer is connected");
        if peer.hash_request.take_if(|pending| pending == request).is_none() {
            return;
        }
        if !request.is_proven_by(hashes) {
            return self.ban_peer(from, BadData::Hashes, effects);
        }
        let pieces = self.info.as_ref().map_or(0, Info::pieces) as usize;
        let left = pieces - self.hashes.len();
        self.hashes.extend(hashes.iter().take(left.min(request.count as usize)));
        self.check_if_all_hashes_are_known(effects);
    }

    fn check_if_all_hashes_are_known(&self, effects: &mut Vec<Effect>) {
        let pieces = self.info.as_ref().map(Info::pieces);
        if pieces.is_some_and(|pieces| pieces as usize == self.hashes.len()) {
            effects.push(Effect::FindExistingPieces);
        }
    }
}
