//! [`SharedFile`]: an open file with its hashes, for uploads.

use std::{fs::File, io, ops::Range, os::unix::fs::FileExt as _, path::Path};

use command::{
    exit::{CommandError, CommandResult},
    progress::Progress,
};
use dht::swarm::{Block, Info, Message, SeededFile, tree::HashRequest};

use crate::hashing;

/// A file that is shared.
#[derive(Debug)]
pub(crate) struct SharedFile {
    file: File,
    pub(crate) shared: SeededFile,
}

impl SharedFile {
    /// Opens a file and hashes it.
    pub(crate) fn open(path: &Path) -> CommandResult<Self> {
        Self::read(path).map_err(|error| {
            CommandError::usage(format!("{} cannot be shared: {error}.", path.display()))
        })
    }

    fn read(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            let reason =
                "its length is not known in advance. Write its content to a regular file first";
            return Err(io::Error::other(reason));
        }
        let length = metadata.len();
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let piece_bytes = Info::piece_bytes_for(length);
        let info = Info { name, length, piece_bytes, root: [0; 32] };
        let progress = Progress::new(false);
        let mut pieces = Vec::new();
        for piece in 0..info.pieces() {
            progress.show_count(piece as usize, info.pieces() as usize, "pieces hashed");
            pieces.push(info.piece_hash(hashing::block_hashes(&file, &info, piece)?));
        }
        progress.clear();
        // Check that the file really ends here: some special files report a length of 0, and other files may be
        // growing.
        if file.read_at(&mut [0], length)? > 0 {
            return Err(io::Error::other(
                "it is longer than its reported length. Copy it to a regular file, and share the copy",
            ));
        }
        Ok(Self { file, shared: SeededFile::new(info, pieces) })
    }

    /// Returns the hashes of blocks that a peer has requested.
    pub(crate) fn leaves(&self, request: HashRequest, pieces: Range<u32>) -> io::Result<Message> {
        let blocks =
            pieces.map(|piece| hashing::block_hashes(&self.file, self.shared.info(), piece));
        Ok(self.shared.leaf_hashes(request, blocks.collect::<io::Result<_>>()?))
    }

    /// Reads a block for a peer.
    pub(crate) fn block(&self, block: Block) -> io::Result<Message> {
        let Block { piece, begin, length } = block;
        let mut bytes = vec![0; length as usize];
        let offset = self.shared.info().start_of(piece) + u64::from(begin);
        let length_in_file = self.shared.bytes_in_file(&block) as usize;
        self.file.read_exact_at(&mut bytes[..length_in_file], offset)?;
        Ok(Message::Block { piece, begin, bytes: bytes.into() })
    }
}
