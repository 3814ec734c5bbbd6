//! [`Notes`]: numbers about the members that only rise. They are stored and sent with the
//! [`ClusterState`](crate::ClusterState).
//!
//! Each note is encoded as the settings of a bucket whose name begins with a slash, which no key can belong to. So a
//! node of format 9 or earlier stores notes, keeps the highest version of each, and passes them on.
//!
//! ```text
//!   name of the bucket      version
//!   "/" 1                   the format that all members read
//!   "/" 2 | node u64        the node's incarnation << 16 | the format that it reads
//!   "/" 3 | node u64        the node's checkpoint
//! ```

use alloc::collections::BTreeMap;

use bytes::Bytes;
use kernel::{FormatVersion, Incarnation, NodeId, PeerId, Writer};

/// The last format in which nodes do not announce the format that they support.
pub(crate) const UNNOTED_FORMAT: FormatVersion = FormatVersion(9);

/// The kind of a note, which determines the meaning of its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Note {
    /// The format that all members read.
    CommonFormat,
    /// The format that a node reads, and in which incarnation.
    Format(NodeId),
    /// The checkpoint of a node's disk.
    Checkpoint(NodeId),
}

/// The highest number of each note.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes(BTreeMap<Note, u64>);

impl Note {
    /// The name of the bucket that encodes this note.
    pub(crate) fn bucket(self) -> Bytes {
        let mut writer = Writer::default();
        writer.put_u8(b'/');
        match self {
            Self::CommonFormat => writer.put_u8(1),
            Self::Format(node) => {
                writer.put_u8(2);
                writer.put_u64(node.0);
            }
            Self::Checkpoint(node) => {
                writer.put_u8(3);
                writer.put_u64(node.0);
            }
        }
        writer.into_vec().into()
    }

    /// The note that a bucket of this name encodes, if any.
    pub(crate) fn of_bucket(name: &[u8]) -> Option<Self> {
        let node = |bytes: &[u8]| Some(NodeId(u64::from_le_bytes(bytes.try_into().ok()?)));
        match name {
            [b'/', 1] => Some(Self::CommonFormat),
            [b'/', 2, rest @ ..] => node(rest).map(Self::Format),
            [b'/', 3, rest @ ..] => node(rest).map(Self::Checkpoint),
            _ => None,
        }
    }
}

impl Notes {
    /// The number of a note, or 0.
    pub(crate) fn get(&self, note: Note) -> u64 {
        self.0.get(&note).copied().unwrap_or_default()
    }

    /// Raises a note to `number`. True if it was lower.
    pub(crate) fn raise(&mut self, note: Note, number: u64) -> bool {
        let is_higher = number > self.get(note);
        if is_higher {
            self.0.insert(note, number);
        }
        is_higher
    }

    /// Raises all notes to those of `other`. True if any was lower.
    pub(crate) fn join(&mut self, other: &Self) -> bool {
        other.iter().fold(false, |has_changed, (note, value)| self.raise(note, value) | has_changed)
    }

    /// Notes the format that an incarnation of a node reads.
    pub(crate) fn set_format(&mut self, peer: PeerId, format: FormatVersion) {
        self.raise(Note::Format(peer.node), (peer.incarnation.0 << 16) | u64::from(format.0));
    }

    /// The last incarnation of a node that has noted its format, and this format.
    pub(crate) fn format_of(&self, node: NodeId) -> (Incarnation, FormatVersion) {
        let number = self.get(Note::Format(node));
        (Incarnation(number >> 16), format_in(number))
    }

    /// The format that all members read.
    pub(crate) fn common_format(&self) -> FormatVersion {
        format_in(self.get(Note::CommonFormat))
    }

    /// All notes with their numbers.
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = (Note, u64)> {
        self.0.iter().map(|(note, number)| (*note, *number))
    }
}

fn format_in(number: u64) -> FormatVersion {
    let format = u16::try_from(number & 0xffff).expect("it has 16 bits");
    FormatVersion(format).max(UNNOTED_FORMAT)
}
