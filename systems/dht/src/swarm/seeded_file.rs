//! [`SeededFile`]: responds to the messages of peers that download a file from this node.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;

use super::{
    extension::{self, Extension},
    info::{FileId, Info},
    message::{Block, Message},
    tree::{BLOCK_BYTES, Hash, HashRequest, Tree, height},
};

/// A file that this node seeds. It contains the hashes, and not the file's content.
#[derive(Clone, Debug)]
pub struct SeededFile {
    info: Info,
    metadata: Vec<u8>,
    /// The hash tree; nothing if the file is empty.
    tree: Option<Tree>,
}

/// What the caller must do about a message of a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeederAction {
    /// Nothing.
    Ignore,
    /// Send this message.
    Send(Message),
    /// Read this block from the file and send it.
    SendBlock(Block),
    /// Hash the blocks of these pieces, and send the message that [`SeededFile::leaf_hashes`] returns for them.
    HashPieces(HashRequest, Range<u32>),
    /// Disconnect: the peer has requested a block that does not exist.
    Disconnect,
}

impl SeededFile {
    /// Creates a seeded file from the hashes of its pieces. The root in `info` is computed here.
    #[must_use]
    pub fn new(mut info: Info, pieces: Vec<Hash>) -> Self {
        assert_eq!(pieces.len(), info.pieces() as usize, "each piece has a hash");
        // If the file is a single piece, its tree is only as high as its blocks need.
        let layer = if pieces.len() == 1 { height(info.blocks_of(0)) } else { info.piece_layer() };
        let tree = (!pieces.is_empty()).then(|| Tree::new(pieces, layer));
        info.root = tree.as_ref().map_or([0; 32], Tree::root);
        Self { metadata: info.to_bytes(), info, tree }
    }

    /// The id of the file.
    #[must_use]
    pub fn id(&self) -> FileId {
        FileId::of(&self.metadata)
    }

    /// The info dictionary.
    #[must_use]
    pub const fn info(&self) -> &Info {
        &self.info
    }

    /// The first messages to a peer: this node has all pieces, and the peer may request blocks.
    #[must_use]
    pub fn initial_messages(&self) -> Vec<Message> {
        let metadata_size = u32::try_from(self.metadata.len()).expect("a name is short");
        let pieces = Message::Bitfield(full_bitfield(self.info.pieces()));
        [pieces, extension::extension_handshake(metadata_size), Message::Unchoke].into()
    }

    /// Handles a message of a peer. `ut_metadata` is the id that the peer has assigned to this extension, and is
    /// updated by its extension handshake.
    #[must_use]
    pub fn reply(&self, ut_metadata: &mut u8, message: &Message) -> SeederAction {
        match message {
            Message::Request(block) if self.has(block) => SeederAction::SendBlock(*block),
            Message::Request(_) => SeederAction::Disconnect,
            Message::HashRequest(request) => self.answer_hash_request(request),
            Message::Extended { id, payload } => match Extension::parse(*id, payload) {
                Some(Extension::Handshake(peer)) => {
                    *ut_metadata = peer.ut_metadata.unwrap_or(*ut_metadata);
                    SeederAction::Ignore
                }
                Some(Extension::Request(part)) if *ut_metadata != 0 => SeederAction::Send(
                    extension::metadata_piece(*ut_metadata, part, &self.metadata),
                ),
                _ => SeederAction::Ignore,
            },
            _ => SeederAction::Ignore,
        }
    }

    fn answer_hash_request(&self, request: &HashRequest) -> SeederAction {
        let tree = self.tree.as_ref();
        if let Some(pieces) = tree.and_then(|tree| tree.pieces_for(request)) {
            return SeederAction::HashPieces(
                *request,
                pieces.start..pieces.end.min(self.info.pieces()),
            );
        }
        let hashes = tree.and_then(|tree| tree.respond(request));
        SeederAction::Send(
            hashes
                .map_or(Message::HashReject(*request), |hashes| Message::Hashes(*request, hashes)),
        )
    }

    /// The response to a request for leaf hashes. `pieces` are the hashes of the blocks in each piece that
    /// [`SeederAction::HashPieces`] names.
    ///
    /// # Panics
    /// If `request` is not for leaf hashes.
    #[must_use]
    pub fn leaf_hashes(&self, request: HashRequest, pieces: Vec<Vec<Hash>>) -> Message {
        let tree = self.tree.as_ref().expect("an empty file has no leaves");
        let wanted_pieces = tree.pieces_for(&request).expect("the request is for leaves");
        let blocks = tree.leaves_per_piece();
        let piece_count = wanted_pieces.len();
        let mut leaves = Vec::with_capacity(blocks * piece_count);
        for mut piece in pieces {
            piece.resize(blocks, [0; 32]);
            leaves.extend(piece);
        }
        leaves.resize(blocks * piece_count, [0; 32]);
        Message::Hashes(request, tree.respond_with_leaves(&request, &leaves))
    }

    /// The number of bytes of a block that are in the file. The rest is sent as zeros: libtorrent assumes that the last
    /// piece has full length, and requests blocks that extend beyond the end.
    #[must_use]
    pub fn bytes_in_file(&self, block: &Block) -> u32 {
        let left = self.info.bytes_of(block.piece).saturating_sub(block.begin);
        left.min(block.length)
    }

    fn has(&self, block: &Block) -> bool {
        let end = block.begin.checked_add(block.length);
        block.piece < self.info.pieces()
            && block.length <= BLOCK_BYTES
            && end.is_some_and(|end| end <= self.info.piece_bytes)
            && self.bytes_in_file(block) > 0
    }
}

/// A bitfield with all bits set, one for each piece.
fn full_bitfield(pieces: u32) -> Bytes {
    let mut bits = alloc::vec![0xff; pieces.div_ceil(8) as usize];
    if let Some(last) = bits.last_mut() {
        *last <<= (8 - pieces % 8) % 8;
    }
    bits.into()
}

#[cfg(test)]
mod tests {
    use alloc::{string::ToString, vec, vec::Vec};

    use super::{Block, Info, Message, SeededFile, SeederAction, full_bitfield};
    use crate::swarm::{
        extension,
        tree::{Hash, HashRequest, hash, height},
    };

    fn seeded_file() -> SeededFile {
        let info =
            Info { name: "a".to_string(), length: 200_000, piece_bytes: 65_536, root: [0; 32] };
        SeededFile::new(info, vec![[1; 32], [2; 32], [3; 32], [4; 32]])
    }

    #[test]
    fn only_existing_blocks_are_sent() {
        let block = |piece, begin, length| Message::Request(Block { piece, begin, length });
        let reply = |message| seeded_file().reply(&mut 0, &message);
        let last = Block { piece: 3, begin: 0, length: 3392 };
        assert_eq!(reply(Message::Request(last)), SeederAction::SendBlock(last));
        let beyond = Block { length: 16_384, ..last };
        assert_eq!(reply(Message::Request(beyond)), SeederAction::SendBlock(beyond));
        assert_eq!(seeded_file().bytes_in_file(&beyond), 3392);
        for none in [
            block(4, 0, 1),
            block(3, 3392, 1),
            block(0, 0, 16_385),
            block(0, 65_536, 1),
            block(0, 0, 0),
            block(0, u32::MAX, 2),
        ] {
            assert_eq!(reply(none), SeederAction::Disconnect);
        }
    }

    #[test]
    fn known_hashes_are_sent_with_a_proof_and_others_refused() {
        let file = seeded_file();
        let request = HashRequest::for_pieces(file.info().root, 2, 0, 4);
        let SeederAction::Send(Message::Hashes(_, hashes)) =
            file.reply(&mut 0, &Message::HashRequest(request))
        else {
            panic!("expected the hashes");
        };
        assert!(request.is_proven_by(&hashes));
        let other = HashRequest { root: [9; 32], ..request };
        let refused = SeederAction::Send(Message::HashReject(other));
        assert_eq!(file.reply(&mut 0, &Message::HashRequest(other)), refused);
    }

    /// A made-up hash of a block.
    fn block(piece: u32, number: u32) -> Hash {
        hash(&[piece.to_be_bytes(), number.to_be_bytes()].concat())
    }

    /// The hashes that a seeder with these blocks sends.
    fn hashes_from(file: &SeededFile, request: HashRequest) -> Vec<Hash> {
        let blocks = |piece| {
            let blocks = (0..file.info.blocks_of(piece)).map(|number| block(piece, number));
            blocks.collect::<Vec<Hash>>()
        };
        let response = match file.reply(&mut 0, &Message::HashRequest(request)) {
            SeederAction::HashPieces(request, pieces) => {
                file.leaf_hashes(request, pieces.map(blocks).collect())
            }
            SeederAction::Send(message) => message,
            other => panic!("{other:?}"),
        };
        match response {
            Message::Hashes(_, hashes) => hashes,
            other => panic!("{request:?}: {other:?}"),
        }
    }

    #[test]
    fn leaf_hashes_are_proven_for_files_of_any_length() {
        for length in [1, 16_384, 16_385, 50_000, 65_536, 65_537, 200_000, 700_000] {
            let info = Info { name: "a".to_string(), length, piece_bytes: 65_536, root: [0; 32] };
            let piece = |piece| {
                let blocks = (0..info.blocks_of(piece)).map(|number| block(piece, number));
                info.piece_hash(blocks.collect())
            };
            let file = SeededFile::new(info.clone(), (0..info.pieces()).map(piece).collect());
            let layers = height((0..info.pieces()).map(|piece| info.blocks_of(piece)).sum());
            let proof_layers = layers.saturating_sub(1);
            for count in (layers.min(1)..=layers).map(|layer| 1 << layer) {
                for first in (0..1 << layers).step_by(count as usize) {
                    let root = file.info().root;
                    let request = HashRequest { root, layer: 0, first, count, proof_layers };
                    let hashes = hashes_from(&file, request);
                    assert!(request.is_proven_by(&hashes), "{length} bytes, {request:?}");
                    let bare = HashRequest { proof_layers: 0, ..request };
                    assert_eq!(
                        hashes_from(&file, bare)[..count as usize],
                        hashes[..count as usize]
                    );
                }
            }
        }
    }

    #[test]
    fn the_info_dictionary_is_sent_under_the_message_id_of_the_peer() {
        let file = seeded_file();
        let mut ut_metadata = 0;
        assert_eq!(
            file.reply(&mut ut_metadata, &extension::metadata_request(1, 0)),
            SeederAction::Ignore
        );
        assert_eq!(
            file.reply(&mut ut_metadata, &extension::extension_handshake(0)),
            SeederAction::Ignore
        );
        // A later extension handshake contains only what has changed.
        let again = Message::Extended { id: 0, payload: (&b"d1:md6:ut_pexi1eee"[..]).into() };
        assert_eq!(file.reply(&mut ut_metadata, &again), SeederAction::Ignore);
        let piece = extension::metadata_piece(1, 0, &file.metadata);
        assert_eq!(
            file.reply(&mut ut_metadata, &extension::metadata_request(1, 0)),
            SeederAction::Send(piece)
        );
    }

    #[test]
    fn a_full_bitfield_has_one_bit_for_each_piece() {
        assert_eq!(full_bitfield(9)[..], [0xff, 0x80]);
        assert_eq!(full_bitfield(8)[..], [0xff]);
        assert!(full_bitfield(0).is_empty());
    }
}
