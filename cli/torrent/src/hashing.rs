//! Hashes the blocks of a file.

use std::{fs::File, io, os::unix::fs::FileExt as _};

use dht::swarm::{
    Info,
    tree::{BLOCK_BYTES, Hash, hash},
};

/// Returns the hashes of the blocks of a piece.
pub(crate) fn block_hashes(file: &File, info: &Info, piece: u32) -> io::Result<Vec<Hash>> {
    let start = info.start_of(piece);
    let length = info.bytes_of(piece);
    let mut block = vec![0; BLOCK_BYTES as usize];
    let hash_at = |begin: u32| {
        let bytes = &mut block[..(length - begin).min(BLOCK_BYTES) as usize];
        file.read_exact_at(bytes, start + u64::from(begin))?;
        Ok(hash(bytes))
    };
    (0..length).step_by(BLOCK_BYTES as usize).map(hash_at).collect()
}
