//! Ids and numbers, each with its own type, so that an index, a term and a count cannot be mixed up.

use core::fmt;

use crate::codec::{DecodeError, Reader, Wire, Writer};

/// Larger terms and indexes are rejected as malformed. No real log gets that far, and sums with smaller ones cannot
/// overflow.
const NUMBER_LIMIT: u64 = 1 << 62;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident($inner:ty), $put:ident, $take:ident) => {
        id!($(#[$doc])* $name($inner), $put, $take, |_| true);
    };
    ($(#[$doc:meta])* $name:ident($inner:ty), $put:ident, $take:ident, $is_valid:expr) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, formatter)
            }
        }

        impl Wire for $name {
            fn encode(&self, writer: &mut Writer) {
                writer.$put(self.0);
            }

            fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
                let is_valid: fn($inner) -> bool = $is_valid;
                let value = reader.$take()?;
                if is_valid(value) { Ok(Self(value)) } else { Err(DecodeError("a number below 2^62")) }
            }
        }
    };
}

id!(
    /// A replica. The id is never reused: a replica that has lost its disk comes back under a new id.
    NodeId(u64),
    put_u64,
    take_u64
);
id!(
    /// A consensus group. A host can carry several groups, which share its log.
    GroupId(u64),
    put_u64,
    take_u64
);
id!(
    /// A cluster. The id is made when the cluster is created, and checked in every file and handshake.
    ClusterId(u128),
    put_u128,
    take_u128
);
id!(
    /// A data folder. The id is made together with the folder.
    DiskId(u128),
    put_u128,
    take_u128
);
id!(
    /// The incarnation of a process: a number that grows with each start, and is durable before the process sends
    /// anything. With a [`StartTag`](crate::StartTag), a copy of the data folder does not repeat it.
    Incarnation(u64),
    put_u64,
    take_u64
);
id!(
    /// A Raft term, which serves as a logical clock (§5.1).
    Term(u64),
    put_u64,
    take_u64,
    |term| term < NUMBER_LIMIT
);
id!(
    /// A position in the log. The first entry has index 1, and 0 is the position before it.
    Index(u64),
    put_u64,
    take_u64,
    |index| index < NUMBER_LIMIT
);
id!(
    /// A client request inside a process. A ticket is never used twice within an incarnation.
    Ticket(u64),
    put_u64,
    take_u64
);
id!(
    /// The number of a write to the log, counted from 1 within an incarnation. 0 stands for no write.
    PersistNumber(u64),
    put_u64,
    take_u64
);
id!(
    /// A client that numbers its requests, see [`Session`](crate::Session).
    ClientId(u128),
    put_u128,
    take_u128
);
id!(
    /// A generation of the tables. Each installed snapshot starts a new one.
    Generation(u64),
    put_u64,
    take_u64
);

impl Index {
    /// The index after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// The index before this one. There is none before 0.
    #[must_use]
    pub const fn previous(self) -> Self {
        assert!(self.0 > 0, "index 0 has no previous index");
        Self(self.0 - 1)
    }
}

impl Term {
    /// The term after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl PersistNumber {
    /// No write: a message that waits for this number is sent at once.
    pub const NONE: Self = Self(0);

    /// The number after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// The id of an entry. If two logs contain the same id, the entries are equal, and so are all entries before them (log
/// matching, §5.3). Ids are ordered as §5.4.1 compares logs: by term first, then by index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryId {
    /// The term in which a leader made the entry.
    pub term: Term,
    /// The position in the log.
    pub index: Index,
}

impl EntryId {
    /// The entry at `index` made in `term`.
    #[must_use]
    pub const fn new(term: Term, index: Index) -> Self {
        Self { term, index }
    }
}

impl fmt::Display for EntryId {
    /// Writes `index@term`, as in the golden scripts.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}@{}", self.index, self.term)
    }
}

impl Wire for EntryId {
    fn encode(&self, writer: &mut Writer) {
        self.term.encode(writer);
        self.index.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { term: Term::decode(reader)?, index: Index::decode(reader)? })
    }
}

/// One incarnation of a replica, as the sender of a message or the receiver of a response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PeerId {
    /// The replica.
    pub node: NodeId,
    /// Its incarnation.
    pub incarnation: Incarnation,
}

impl fmt::Display for PeerId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.node, self.incarnation)
    }
}

impl Wire for PeerId {
    fn encode(&self, writer: &mut Writer) {
        self.node.encode(writer);
        self.incarnation.encode(writer);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { node: NodeId::decode(reader)?, incarnation: Incarnation::decode(reader)? })
    }
}

#[cfg(test)]
mod tests {
    use super::{Index, NUMBER_LIMIT, Term};
    use crate::codec::{DecodeError, Wire};

    #[test]
    fn a_term_or_an_index_that_could_overflow_is_rejected() {
        assert_eq!(Term::from_bytes(Term(NUMBER_LIMIT - 1).to_bytes()), Ok(Term(NUMBER_LIMIT - 1)));
        assert_eq!(
            Term::from_bytes(Term(NUMBER_LIMIT).to_bytes()),
            Err(DecodeError("a number below 2^62"))
        );
        assert!(Index::from_bytes(Index(u64::MAX).to_bytes()).is_err());
    }
}
