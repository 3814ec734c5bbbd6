//! [`Info`]: the info dictionary of a file (BEP 52), whose SHA-256 hash is the file's id.

use alloc::{
    string::{String, ToString},
    vec::Vec,
};
use core::fmt;

use super::tree::{self, BLOCK_BYTES, Hash};
use crate::{
    bencode::{self, Dict, Raw},
    id::Id,
};

/// The target number of pieces for a large file. It keeps the list of hashes short, and each piece quick to download.
const PIECES_TARGET: u64 = 2048;
/// The shortest piece that is created.
const PIECE_BYTES_MIN: u64 = 64 * 1024;
/// The longest piece that is created.
const PIECE_BYTES_MAX: u64 = 16 * 1024 * 1024;

/// The id of a file: the hash of its info dictionary. Equal files with the same name have the same id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileId(pub Hash);

impl FileId {
    /// The id of the file with this info dictionary.
    #[must_use]
    pub fn of(info: &[u8]) -> Self {
        Self(tree::hash(info))
    }

    /// The id under which its peers are announced: the first 20 bytes.
    #[must_use]
    pub fn target(self) -> Id {
        Id(*self.0.first_chunk().expect("a hash is longer"))
    }
}

impl fmt::Display for FileId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(formatter, "{byte:02x}"))
    }
}

impl fmt::Debug for FileId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

/// The content of an info dictionary for a single file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Info {
    /// The file name that the sharer has chosen. It is not trustworthy.
    pub name: String,
    /// The length of the file in bytes.
    pub length: u64,
    /// The length of a piece in bytes, a power of two. The last piece may be shorter.
    pub piece_bytes: u32,
    /// The root of the hash tree; zeros if the file is empty.
    pub root: Hash,
}

/// The reason why an info dictionary is not supported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InfoError {
    /// It is not a valid info dictionary.
    Malformed,
    /// It describes several files.
    SeveralFiles,
    /// It is BitTorrent version 1, which has no hash tree.
    Version1,
}

impl Info {
    /// The length of a piece for a file of this length, in bytes.
    #[must_use]
    pub fn piece_bytes_for(length: u64) -> u32 {
        let target = (length / PIECES_TARGET).next_power_of_two();
        u32::try_from(target.clamp(PIECE_BYTES_MIN, PIECE_BYTES_MAX)).expect("it is at most 16 MiB")
    }

    /// The number of pieces.
    #[must_use]
    pub fn pieces(&self) -> u32 {
        let pieces = self.length.div_ceil(u64::from(self.piece_bytes));
        u32::try_from(pieces).expect("the number of pieces was checked")
    }

    /// The length of a piece in bytes.
    #[must_use]
    pub fn bytes_of(&self, piece: u32) -> u32 {
        let rest = self.length.saturating_sub(self.start_of(piece));
        u32::try_from(rest).unwrap_or(u32::MAX).min(self.piece_bytes)
    }

    /// The number of blocks in a piece.
    #[must_use]
    pub fn blocks_of(&self, piece: u32) -> u32 {
        self.bytes_of(piece).div_ceil(BLOCK_BYTES)
    }

    /// The offset of a piece in the file, in bytes.
    #[must_use]
    pub fn start_of(&self, piece: u32) -> u64 {
        u64::from(piece) * u64::from(self.piece_bytes)
    }

    /// The layer of the pieces in the hash tree, counted from the leaves.
    #[must_use]
    pub const fn piece_layer(&self) -> u32 {
        (self.piece_bytes / BLOCK_BYTES).trailing_zeros()
    }

    /// Computes the hash of a piece from the hashes of its blocks.
    #[must_use]
    pub fn piece_hash(&self, blocks: Vec<Hash>) -> Hash {
        // If the file is a single piece, its tree is only as high as its blocks need.
        let is_whole_file = self.length <= u64::from(self.piece_bytes);
        let count = u32::try_from(blocks.len()).expect("a piece has few blocks");
        let height = if is_whole_file { tree::height(count) } else { self.piece_layer() };
        tree::root(blocks, 0, height)
    }

    /// Encodes the info dictionary.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut file = Vec::new();
        bencode::dict(&mut file, |file| {
            file.integer(
                "length",
                i64::try_from(self.length).expect("the length of a file fits into 63 bits"),
            );
            let root = if self.length > 0 { Some(&self.root[..]) } else { None };
            file.optional_string("pieces root", root);
        });
        // A path is a nested dictionary, and the empty name marks the file itself.
        let path = [&b"d"[..], &string(self.name.as_bytes()), b"d0:", &file, b"ee"].concat();
        let mut info = Vec::new();
        bencode::dict(&mut info, |info| {
            info.raw("file tree", &path);
            info.integer("meta version", 2);
            info.string("name", self.name.as_bytes());
            info.integer("piece length", i64::from(self.piece_bytes));
        });
        info
    }

    /// Parses an info dictionary.
    ///
    /// # Errors
    /// If it is invalid, or does not describe a single file with a hash tree.
    pub fn parse(bytes: &[u8]) -> Result<Self, InfoError> {
        let info = Raw::parse(bytes).ok().and_then(Raw::as_dict).ok_or(InfoError::Malformed)?;
        if info.integer("meta version") != Some(2) {
            return Err(InfoError::Version1);
        }
        let mut files = info.dict("file tree").ok_or(InfoError::Malformed)?;
        let (name, entry) = files.next().ok_or(InfoError::Malformed)?;
        let file =
            entry.as_dict().and_then(|entry| entry.dict("")).ok_or(InfoError::SeveralFiles)?;
        if files.next().is_some() {
            return Err(InfoError::SeveralFiles);
        }
        let name = String::from_utf8_lossy(name).to_string();
        Self::of_file(name, info, file).ok_or(InfoError::Malformed)
    }

    fn of_file(name: String, info: Dict<'_>, file: Dict<'_>) -> Option<Self> {
        let length = u64::try_from(file.integer("length")?).ok()?;
        let piece_bytes = u32::try_from(info.integer("piece length")?).ok()?;
        let root = if length == 0 { [0; 32] } else { file.array("pieces root")? };
        let is_well_formed = piece_bytes.is_power_of_two()
            && piece_bytes >= BLOCK_BYTES
            && length.div_ceil(u64::from(piece_bytes)) <= u64::from(u32::MAX / 2);
        is_well_formed.then_some(Self { name, length, piece_bytes, root })
    }
}

fn string(bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    bencode::string(&mut out, bytes);
    out
}

#[cfg(test)]
mod tests {
    use alloc::{string::ToString, vec, vec::Vec};

    use super::{FileId, Info, InfoError};
    use crate::swarm::tree::{hash, root};

    fn info(length: u64) -> Info {
        Info { name: "notes".to_string(), length, piece_bytes: 65_536, root: [b'r'; 32] }
    }

    #[test]
    fn an_info_dictionary_has_one_encoding() {
        let bytes = info(70_000).to_bytes();
        let expected = "d9:file treed5:notesd0:d6:lengthi70000e11:pieces root32:\
                      rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrreee12:meta versioni2e4:name5:notes\
                      12:piece lengthi65536ee";
        assert_eq!(core::str::from_utf8(&bytes).unwrap(), expected);
        assert_eq!(Info::parse(&bytes), Ok(info(70_000)));
        assert_eq!(FileId::of(&bytes).0, hash(&bytes));
        let empty = Info { root: [0; 32], ..info(0) };
        assert_eq!(Info::parse(&empty.to_bytes()), Ok(empty));
    }

    #[test]
    fn only_single_file_torrents_of_version_two_are_accepted() {
        let refused = |bytes: &[u8]| Info::parse(bytes).unwrap_err();
        assert_eq!(refused(b"d6:lengthi5e4:name1:ae"), InfoError::Version1);
        let two = b"d9:file treed1:ad0:d6:lengthi0eee1:bd0:d6:lengthi0eeee12:meta versioni2ee";
        assert_eq!(refused(two), InfoError::SeveralFiles);
        let folder = b"d9:file treed1:ad1:bd0:d6:lengthi0eeeee12:meta versioni2ee";
        assert_eq!(refused(folder), InfoError::SeveralFiles);
        assert_eq!(refused(b"le"), InfoError::Malformed);
        let odd = Info { piece_bytes: 65_537, ..info(9) };
        assert_eq!(refused(&odd.to_bytes()), InfoError::Malformed);
        let fine = Info { piece_bytes: 8192, ..info(9) };
        assert_eq!(refused(&fine.to_bytes()), InfoError::Malformed);
    }

    #[test]
    fn pieces_cover_the_file() {
        let info = info(200_000);
        assert_eq!(info.pieces(), 4);
        let lengths: Vec<u32> = (0..5).map(|piece| info.bytes_of(piece)).collect();
        assert_eq!(lengths, [65_536, 65_536, 65_536, 3392, 0]);
        assert_eq!((info.start_of(3), info.piece_layer()), (196_608, 2));
    }

    #[test]
    fn a_file_of_one_piece_has_a_tree_as_high_as_its_blocks_need() {
        let blocks = vec![[1; 32]];
        assert_eq!(info(16_000).piece_hash(blocks.clone()), [1; 32]);
        assert_eq!(info(70_000).piece_hash(blocks.clone()), root(blocks, 0, 2));
    }

    #[test]
    fn pieces_are_few_and_never_very_long() {
        let mib = |count: u64| count << 20;
        let lengths = [0, mib(1), mib(1024), mib(1 << 20), mib(1 << 30)];
        let expected = [64 << 10, 64 << 10, 512 << 10, 16 << 20, 16 << 20];
        assert_eq!(lengths.map(Info::piece_bytes_for), expected);
    }
}
