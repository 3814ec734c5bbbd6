//! [`Failure`]: why a command or query of etcd's interface was refused.

use core::fmt;

use kernel::DecodeError;

use crate::{
    auth::failure::{ALL as ALL_OF_AUTH, AuthFailure},
    transaction::OPERATIONS_MAX,
};

/// Why a command or query of etcd's interface was refused. Each server translates it to the errors of its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// A put wants to keep the value or the lease of a key that does not exist.
    KeyNotFound,
    /// There is no such lease.
    LeaseNotFound,
    /// There is already such a lease.
    LeaseExists,
    /// The lease would last too long.
    LeaseTooLong,
    /// The revision has been compacted away.
    Compacted,
    /// The revision has not been reached.
    FutureRevision,
    /// A transaction changes a key twice.
    DuplicateKey,
    /// A transaction has too many operations, or too many that read the same keys.
    TooManyOperations,
    /// A key is empty.
    KeyEmpty,
    /// A member has raised the alarm that it has no space.
    NoSpace,
    /// A member has raised the alarm that its data is corrupt.
    Corrupt,
    /// The caller lacks a permission, or a change of users and roles was refused.
    Auth(AuthFailure),
}

const ALL: [Failure; 11] = [
    Failure::KeyNotFound,
    Failure::LeaseNotFound,
    Failure::LeaseExists,
    Failure::LeaseTooLong,
    Failure::Compacted,
    Failure::FutureRevision,
    Failure::DuplicateKey,
    Failure::TooManyOperations,
    Failure::KeyEmpty,
    Failure::NoSpace,
    Failure::Corrupt,
];

impl Failure {
    /// The failure's code in responses, starting at 1.
    pub(crate) const fn number(self) -> u8 {
        match self {
            Self::KeyNotFound => 1,
            Self::LeaseNotFound => 2,
            Self::LeaseExists => 3,
            Self::LeaseTooLong => 4,
            Self::Compacted => 5,
            Self::FutureRevision => 6,
            Self::DuplicateKey => 7,
            Self::TooManyOperations => 8,
            Self::KeyEmpty => 9,
            Self::NoSpace => 10,
            Self::Corrupt => 11,
            Self::Auth(failure) => failure.number(),
        }
    }

    pub(crate) fn from_number(number: u8) -> Result<Self, DecodeError> {
        let mut all = ALL.into_iter().chain(ALL_OF_AUTH.map(Self::Auth));
        let found = all.find(|failure| failure.number() == number);
        found.ok_or(DecodeError("a failure from 1 to 24"))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = match self {
            Self::KeyNotFound => "the key does not exist",
            Self::LeaseNotFound => "there is no such lease",
            Self::LeaseExists => "the lease exists already",
            Self::LeaseTooLong => "the lease's time to live is too long",
            Self::Compacted => "the revision has been compacted",
            Self::FutureRevision => "the revision is in the future",
            Self::DuplicateKey => "the transaction changes a key twice",
            Self::TooManyOperations => {
                return write!(
                    formatter,
                    "the transaction has more than {OPERATIONS_MAX} operations, or reads the same keys too often"
                );
            }
            Self::KeyEmpty => "the key is empty; a key must be at least one byte long",
            Self::NoSpace => "a member has no space left for its tables",
            Self::Corrupt => "a member is corrupt",
            Self::Auth(failure) => return failure.fmt(formatter),
        };
        formatter.write_str(words)
    }
}
