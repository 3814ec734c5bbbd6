//! The hash tree of a file (BEP 52): a binary tree of SHA-256 hashes with one leaf for each block.
//!
//! ```text
//!               root
//!            ┌────┴────┐
//!          piece     piece      peers send this layer with a proof
//!         ┌──┴──┐   ┌──┴──┐
//!       block block block  0    after the end of the file, the leaves are zeros
//! ```
//! With the root, each piece can be verified by itself, from whichever peer it comes.

use alloc::vec::Vec;
use core::ops::Range;

use sha2::{Digest, Sha256};

/// A SHA-256 hash.
pub type Hash = [u8; 32];

/// The length of a block in bytes; the last one may be shorter.
pub const BLOCK_BYTES: u32 = 16 * 1024;

/// The most hashes in one request, as BEP 52 recommends.
pub const HASHES_MAX: u32 = 512;

/// The SHA-256 hash of a block.
#[must_use]
pub fn hash(bytes: &[u8]) -> Hash {
    Sha256::digest(bytes).into()
}

/// Computes the root of a tree with `height` layers above `hashes`, which are `layer` layers above the leaves. Missing
/// hashes are padded.
#[must_use]
pub fn root(mut hashes: Vec<Hash>, layer: u32, height: u32) -> Hash {
    let mut padding = padding_hash(layer);
    for _ in 0..height {
        hashes = parents(&hashes, &padding);
        padding = parent(&padding, &padding);
    }
    hashes.first().copied().unwrap_or(padding)
}

/// The number of layers above `count` hashes, up to their root.
#[must_use]
pub const fn height(count: u32) -> u32 {
    count.next_power_of_two().trailing_zeros()
}

/// The hash of a padding subtree beyond the end of the file, `layer` layers above the leaves.
fn padding_hash(layer: u32) -> Hash {
    (0..layer).fold([0; 32], |below, _| parent(&below, &below))
}

fn parent(left: &Hash, right: &Hash) -> Hash {
    Sha256::new().chain_update(left).chain_update(right).finalize().into()
}

fn parents(hashes: &[Hash], padding: &Hash) -> Vec<Hash> {
    hashes.chunks(2).map(|pair| parent(&pair[0], pair.get(1).unwrap_or(padding))).collect()
}

/// A request for hashes of one layer, with a proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HashRequest {
    /// The root of the file's tree.
    pub root: Hash,
    /// The layer of the hashes, counted from the leaves.
    pub layer: u32,
    /// The position of the first hash in its layer, a multiple of `count`.
    pub first: u32,
    /// The number of hashes, a power of two.
    pub count: u32,
    /// The number of layers above this one that the proof covers, including those that follow from the hashes
    /// themselves.
    pub proof_layers: u32,
}

impl HashRequest {
    /// Requests the hashes of `pieces` pieces from `first` on, with the complete proof.
    #[must_use]
    pub fn for_pieces(root: Hash, layer: u32, first: u32, pieces: u32) -> Self {
        let count = (pieces - first).next_power_of_two().clamp(2, HASHES_MAX);
        Self { root, layer, first, count, proof_layers: height(pieces) - 1 }
    }

    /// The number of uncle hashes: hashes of the proof that do not follow from the requested ones.
    #[must_use]
    pub const fn uncles(&self) -> u32 {
        // The requested hashes cover some layers themselves. A single hash counts as covering one layer.
        let own = if self.count > 1 { height(self.count) } else { 1 };
        (self.proof_layers + 1).saturating_sub(own)
    }

    /// The positions of the uncle hashes: the layer, counted from the leaves, and the position in it.
    fn uncle_positions(&self) -> impl Iterator<Item = (u32, u32)> {
        let first_layer = self.layer + height(self.count);
        let position = self.first / self.count;
        (0..self.uncles()).map(move |up| (first_layer + up, position >> up ^ 1))
    }

    /// True if `hashes` lead to the root. They are the requested hashes, followed by their uncles.
    #[must_use]
    pub fn is_proven_by(&self, hashes: &[Hash]) -> bool {
        let count = self.count as usize;
        if hashes.len() != count + self.uncles() as usize {
            return false;
        }
        let (requested, uncles) = hashes.split_at(count);
        let mut node = root(requested.to_vec(), self.layer, height(self.count));
        let mut position = self.first / self.count;
        for uncle in uncles {
            node = if position.is_multiple_of(2) {
                parent(&node, uncle)
            } else {
                parent(uncle, &node)
            };
            position /= 2;
        }
        node == self.root
    }
}

/// The hash tree from the layer of the pieces up, with which a seeder proves its pieces.
#[derive(Clone, Debug)]
pub struct Tree {
    /// The layer of the pieces, counted from the leaves.
    piece_layer: u32,
    /// The hashes of each layer, without padding. The last layer is the root.
    layers: Vec<Vec<Hash>>,
}

impl Tree {
    /// Creates the tree from the hashes of the pieces.
    ///
    /// # Panics
    /// If there is no piece.
    #[must_use]
    pub fn new(pieces: Vec<Hash>, layer: u32) -> Self {
        assert!(!pieces.is_empty(), "a tree has a leaf");
        let mut layers = alloc::vec![pieces];
        let mut padding = padding_hash(layer);
        while let Some(below) = layers.last().filter(|layer| layer.len() > 1) {
            layers.push(parents(below, &padding));
            padding = parent(&padding, &padding);
        }
        Self { piece_layer: layer, layers }
    }

    /// The root hash.
    #[must_use]
    pub fn root(&self) -> Hash {
        self.layers[self.layers.len() - 1][0]
    }

    /// The requested hashes, followed by the uncles that prove them; nothing if this tree does not have them.
    #[must_use]
    pub fn respond(&self, request: &HashRequest) -> Option<Vec<Hash>> {
        let up = request.layer.checked_sub(self.piece_layer)?;
        if !self.covers(request) {
            return None;
        }
        let requested = (request.first..request.first + request.count)
            .map(|position| self.hash_at(up, position));
        let uncles = request
            .uncle_positions()
            .map(|(up, position)| self.hash_at(up - self.piece_layer, position));
        Some(requested.chain(uncles).collect())
    }

    /// The pieces whose blocks must be hashed to respond; nothing if the request is not for leaves.
    #[must_use]
    pub fn pieces_for(&self, request: &HashRequest) -> Option<Range<u32>> {
        let is_below = request.layer == 0 && self.piece_layer > 0 && self.covers(request);
        let last = request.first.checked_add(request.count)?.checked_sub(1)?;
        is_below.then(|| request.first >> self.piece_layer..(last >> self.piece_layer) + 1)
    }

    /// The requested leaves, followed by the uncles that prove them. `leaves` are all leaves of the pieces that
    /// [`Tree::pieces_for`] returns, with zeros after the end of the file.
    #[must_use]
    pub fn respond_with_leaves(&self, request: &HashRequest, leaves: &[Hash]) -> Vec<Hash> {
        let start = request.first >> self.piece_layer << self.piece_layer;
        let below = |layer: u32, position: u32| {
            let first = ((position << layer) - start) as usize;
            &leaves[first..first + (1 << layer)]
        };
        let uncles = request.uncle_positions().map(|(layer, position)| {
            match layer.checked_sub(self.piece_layer) {
                Some(up) => self.hash_at(up, position),
                None => root(below(layer, position).to_vec(), 0, layer),
            }
        });
        let requested =
            (request.first..request.first + request.count).map(|position| below(0, position)[0]);
        requested.chain(uncles).collect()
    }

    /// The number of leaves in a piece.
    #[must_use]
    pub const fn leaves_per_piece(&self) -> usize {
        1 << self.piece_layer
    }

    /// True if the request is valid for this tree. Leaves are valid too, although they are not stored here.
    fn covers(&self, request: &HashRequest) -> bool {
        let height =
            self.piece_layer + u32::try_from(self.layers.len()).expect("a tree has few layers") - 1;
        let Some(above) = height.checked_sub(request.layer) else {
            return false;
        };
        request.root == self.root()
            && request.count.is_power_of_two()
            && (above.min(1) + 1..=HASHES_MAX).contains(&request.count)
            && request.first.is_multiple_of(request.count)
            && u64::from(request.first) + u64::from(request.count) <= 1 << above
            && request.proof_layers < above.max(1)
    }

    /// The hash at a position, `up` layers above the pieces.
    fn hash_at(&self, up: u32, position: u32) -> Hash {
        let stored = self.layers[up as usize].get(position as usize).copied();
        stored.unwrap_or_else(|| padding_hash(self.piece_layer + up))
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{Hash, HashRequest, Tree, hash, height, root};

    fn pieces(count: u32) -> Vec<Hash> {
        (0..count).map(|number| hash(&number.to_be_bytes())).collect()
    }

    #[test]
    fn every_piece_of_every_tree_can_be_proven() {
        for count in [2, 3, 4, 5, 511, 512, 513, 1024, 1500, 2049] {
            let tree = Tree::new(pieces(count), 3);
            assert_eq!(tree.root(), root(pieces(count), 3, height(count)));
            let mut received = Vec::new();
            while received.len() < count as usize {
                let first = u32::try_from(received.len()).unwrap();
                let request = HashRequest::for_pieces(tree.root(), 3, first, count);
                let mut response = tree.respond(&request).unwrap();
                assert!(request.is_proven_by(&response), "{count} pieces from {first}");
                received.extend_from_slice(&response[..request.count as usize]);
                for position in [0, response.len() - 1] {
                    response[position][7] ^= 1;
                    assert!(!request.is_proven_by(&response));
                    response[position][7] ^= 1;
                }
                assert!(!request.is_proven_by(&response[1..]));
            }
            assert_eq!(received[..count as usize], pieces(count));
        }
    }

    #[test]
    fn invalid_hash_requests_get_no_response() {
        let tree = Tree::new(pieces(5), 3);
        let good = HashRequest { root: tree.root(), layer: 3, first: 4, count: 2, proof_layers: 2 };
        assert!(tree.respond(&good).is_some());
        for bad in [
            HashRequest { root: [0; 32], ..good },
            HashRequest { layer: 2, ..good },
            HashRequest { layer: 7, ..good },
            HashRequest { layer: u32::MAX, ..good },
            HashRequest { first: 3, ..good },
            HashRequest { first: 8, ..good },
            HashRequest { first: u32::MAX - 1, ..good },
            HashRequest { count: 3, first: 0, ..good },
            HashRequest { count: 0, ..good },
            HashRequest { count: 16, first: 0, ..good },
            HashRequest { proof_layers: 3, ..good },
            HashRequest { proof_layers: u32::MAX, ..good },
        ] {
            assert_eq!(tree.respond(&bad), None, "{bad:?}");
        }
    }
}
