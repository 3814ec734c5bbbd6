//! [`Response`]: the result of a command or a query.
//!
//! ```text
//! kind u8 | body
//!   1 Put        revision u64 | version u64 | previous revision (0, or 1 and u64)
//!   2 Deleted    existed u8 | revision u64
//!   3 Mismatch   current revision (0, or 1 and u64)
//!   4 Found      item, with its key
//!   5 Missing
//!   6 Page       more u8 | count u32 | items
//!   7 Invalid    reason u8: 1 key empty, 2 key too long, 3 value too long, 4 malformed
//!   8 Failed     reason u8 (failure.rs)
//!   9 Txn        revision u64 | replies
//!  10 Range      revision u64 | range result
//!  11 Revision   u64
//!  12 Granted    lease i64 | seconds u64 | revision u64
//!  13 TimeLeft   seconds i64 | granted u64 | keys | revision u64
//!  14 Leases     revision u64 | leases
//!  15 Names      revision u64 | names
//!  16 Permissions  revision u64 | permissions
//!  17 AuthStatus  revision u64 | authentication is on u8 | auth revision u64
//!  18 Alarms     revision u64 | alarms
//!  19 KeptAlive  revision u64 | seconds, a list of u64
//! item: key | value | created u64 | modified u64 | version u64 | lease i64
//! ```

use alloc::{string::String, vec::Vec};
use core::fmt;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{
    KEY_BYTES_MAX, VALUE_BYTES_MAX,
    alarm::Alarm,
    auth::{Permission, put_names, take_names},
    failure::Failure,
    item::{Item, LeaseId},
    range::RangeResult,
    txn_result::TxnResult,
};

/// The result of a command or a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Response {
    /// The key was put.
    Put {
        /// The revision of the store after the command.
        revision: u64,
        /// The version of the key: how often it has been put since it was created.
        version: u64,
        /// The revision that changed the key before this one; `None` if the key is new.
        previous_revision: Option<u64>,
    },
    /// The key does not exist any more, or never did.
    Deleted {
        /// True if the key existed; otherwise nothing has changed.
        was_there: bool,
        /// The revision of the store after the command.
        revision: u64,
    },
    /// The key does not meet the expectation; nothing has changed.
    Mismatch {
        /// The revision that last changed the key; `None` if it does not exist.
        current: Option<u64>,
    },
    /// The key exists.
    Found(Item),
    /// The key does not exist.
    Missing,
    /// A page of a list.
    Page {
        /// The items, by key, ascending.
        items: Vec<Item>,
        /// True if more items follow. The next page starts after the last key.
        more: bool,
    },
    /// The request breaks a rule of the HTTP interface, so a retry would fail too. Nothing has changed.
    Invalid(Invalid),
    /// The request of etcd's interface was refused; nothing has changed.
    Failed(Failure),
    /// The transaction was executed.
    Txn {
        /// The revision of the store after the transaction.
        revision: u64,
        /// The results of its operations.
        result: TxnResult,
    },
    /// The result of a [`Range`](crate::Range).
    Range {
        /// The current revision of the store.
        revision: u64,
        /// The items.
        found: RangeResult,
    },
    /// The command was executed, or the check succeeded: the revision of the store.
    Revision(u64),
    /// A lease was granted or renewed.
    Granted {
        /// The lease.
        lease: LeaseId,
        /// Its length in seconds; 0 if the lease to renew does not exist.
        seconds: u64,
        /// The current revision of the store.
        revision: u64,
    },
    /// Several leases were renewed, in the order of the request.
    KeptAlive {
        /// The current revision of the store.
        revision: u64,
        /// The length of each lease in seconds; 0 if it does not exist.
        seconds: Vec<u64>,
    },
    /// The time that a lease has left.
    TimeLeft {
        /// The seconds that are left; -1 if the lease does not exist.
        seconds: i64,
        /// The whole length of the lease, in seconds.
        granted: u64,
        /// The attached keys, if they were requested.
        keys: Vec<Bytes>,
        /// The current revision of the store.
        revision: u64,
    },
    /// All leases.
    Leases {
        /// The current revision of the store.
        revision: u64,
        /// Their ids, ascending.
        leases: Vec<LeaseId>,
    },
    /// Names of users or roles.
    Names {
        /// The current revision of the store.
        revision: u64,
        /// The names, ascending.
        names: Vec<String>,
    },
    /// The permissions of a role.
    Permissions {
        /// The current revision of the store.
        revision: u64,
        /// The permissions, ordered by their first keys.
        permissions: Vec<Permission>,
    },
    /// Whether authentication is on.
    AuthStatus {
        /// The current revision of the store.
        revision: u64,
        /// True if authentication is on.
        is_on: bool,
        /// The auth revision, which grows with each change of users and roles.
        auth_revision: u64,
    },
    /// All alarms, or those that the command raised or disarmed.
    Alarms {
        /// The current revision of the store.
        revision: u64,
        /// The alarms.
        alarms: Vec<Alarm>,
    },
}

/// Which rule of the HTTP interface a request breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Invalid {
    /// The key is empty.
    KeyEmpty,
    /// The key is longer than [`KEY_BYTES_MAX`].
    KeyTooLong,
    /// The value is longer than [`VALUE_BYTES_MAX`].
    ValueTooLong,
    /// The bytes cannot be decoded.
    Malformed,
}

impl fmt::Display for Invalid {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::KeyEmpty => {
                formatter.write_str("the key is empty; a key must be at least one byte long")
            }
            Self::KeyTooLong => {
                write!(formatter, "the key is longer than the limit of {KEY_BYTES_MAX} bytes")
            }
            Self::ValueTooLong => {
                write!(formatter, "the value is longer than the limit of {VALUE_BYTES_MAX} bytes")
            }
            Self::Malformed => formatter.write_str("the request is malformed"),
        }
    }
}

impl core::error::Error for Invalid {}

impl Wire for Response {
    fn to_bytes(&self) -> Bytes {
        // A growing buffer would take up to twice the memory that a transaction has counted for its items.
        let items_bytes =
            if let Self::Txn { result, .. } = self { result.items_bytes() } else { 0 };
        let mut writer = Writer::with_capacity(96 + items_bytes);
        self.encode(&mut writer);
        writer.into_bytes()
    }

    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Put { revision, version, previous_revision } => {
                writer.put_u8(1);
                writer.put_u64(*revision);
                writer.put_u64(*version);
                put_revision(*previous_revision, writer);
            }
            Self::Deleted { was_there, revision } => {
                writer.put_u8(2);
                writer.put_u8(u8::from(*was_there));
                writer.put_u64(*revision);
            }
            Self::Mismatch { current } => {
                writer.put_u8(3);
                put_revision(*current, writer);
            }
            Self::Found(item) => {
                writer.put_u8(4);
                item.encode(writer);
            }
            Self::Missing => writer.put_u8(5),
            Self::Page { items, more } => {
                writer.put_u8(6);
                writer.put_u8(u8::from(*more));
                writer.put_list(items);
            }
            Self::Invalid(invalid) => {
                writer.put_u8(7);
                writer.put_u8(invalid.number());
            }
            other => other.encode_etcd(writer),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            1 => Ok(Self::Put {
                revision: reader.take_u64()?,
                version: reader.take_u64()?,
                previous_revision: take_revision(reader)?,
            }),
            2 => Ok(Self::Deleted { was_there: take_flag(reader)?, revision: reader.take_u64()? }),
            3 => Ok(Self::Mismatch { current: take_revision(reader)? }),
            4 => Ok(Self::Found(Item::decode(reader)?)),
            5 => Ok(Self::Missing),
            6 => {
                let more = take_flag(reader)?;
                Ok(Self::Page { items: reader.take_list()?, more })
            }
            7 => Ok(Self::Invalid(Invalid::from_number(reader.take_u8()?)?)),
            8 => Ok(Self::Failed(Failure::from_number(reader.take_u8()?)?)),
            9 => Ok(Self::Txn { revision: reader.take_u64()?, result: TxnResult::decode(reader)? }),
            10 => Ok(Self::Range {
                revision: reader.take_u64()?,
                found: RangeResult::decode(reader)?,
            }),
            11 => Ok(Self::Revision(reader.take_u64()?)),
            12 => Ok(Self::Granted {
                lease: LeaseId::decode(reader)?,
                seconds: reader.take_u64()?,
                revision: reader.take_u64()?,
            }),
            13 => Ok(Self::TimeLeft {
                seconds: reader.take_u64()?.cast_signed(),
                granted: reader.take_u64()?,
                keys: take_keys(reader)?,
                revision: reader.take_u64()?,
            }),
            14 => Ok(Self::Leases { revision: reader.take_u64()?, leases: reader.take_list()? }),
            15 => Ok(Self::Names { revision: reader.take_u64()?, names: take_names(reader)? }),
            16 => Ok(Self::Permissions {
                revision: reader.take_u64()?,
                permissions: reader.take_list()?,
            }),
            17 => Ok(Self::AuthStatus {
                revision: reader.take_u64()?,
                is_on: take_flag(reader)?,
                auth_revision: reader.take_u64()?,
            }),
            18 => Ok(Self::Alarms { revision: reader.take_u64()?, alarms: reader.take_list()? }),
            19 => {
                let revision = reader.take_u64()?;
                let seconds = (0..reader.take_u32()?).map(|_| reader.take_u64());
                Ok(Self::KeptAlive { revision, seconds: seconds.collect::<Result<_, _>>()? })
            }
            _ => Err(DecodeError("a response of kind 1 to 19")),
        }
    }
}

impl Response {
    /// Encodes the responses that only etcd's interface has.
    fn encode_etcd(&self, writer: &mut Writer) {
        match self {
            Self::Failed(failure) => {
                writer.put_u8(8);
                writer.put_u8(failure.number());
            }
            Self::Txn { revision, result } => {
                writer.put_u8(9);
                writer.put_u64(*revision);
                result.encode(writer);
            }
            Self::Range { revision, found } => {
                writer.put_u8(10);
                writer.put_u64(*revision);
                found.encode(writer);
            }
            Self::Revision(revision) => {
                writer.put_u8(11);
                writer.put_u64(*revision);
            }
            Self::Granted { lease, seconds, revision } => {
                writer.put_u8(12);
                lease.encode(writer);
                writer.put_u64(*seconds);
                writer.put_u64(*revision);
            }
            Self::TimeLeft { seconds, granted, keys, revision } => {
                writer.put_u8(13);
                writer.put_u64(seconds.cast_unsigned());
                writer.put_u64(*granted);
                writer.put_count(keys.len());
                keys.iter().for_each(|key| writer.put_bytes(key));
                writer.put_u64(*revision);
            }
            Self::Leases { revision, leases } => {
                writer.put_u8(14);
                writer.put_u64(*revision);
                writer.put_list(leases);
            }
            Self::Names { revision, names } => {
                writer.put_u8(15);
                writer.put_u64(*revision);
                put_names(names, writer);
            }
            Self::Permissions { revision, permissions } => {
                writer.put_u8(16);
                writer.put_u64(*revision);
                writer.put_list(permissions);
            }
            Self::AuthStatus { revision, is_on, auth_revision } => {
                writer.put_u8(17);
                writer.put_u64(*revision);
                writer.put_u8(u8::from(*is_on));
                writer.put_u64(*auth_revision);
            }
            Self::Alarms { revision, alarms } => {
                writer.put_u8(18);
                writer.put_u64(*revision);
                writer.put_list(alarms);
            }
            Self::KeptAlive { revision, seconds } => {
                writer.put_u8(19);
                writer.put_u64(*revision);
                writer.put_count(seconds.len());
                seconds.iter().for_each(|seconds| writer.put_u64(*seconds));
            }
            other => panic!("a response of the HTTP interface: {other:?}"),
        }
    }
}

impl Invalid {
    const fn number(self) -> u8 {
        match self {
            Self::KeyEmpty => 1,
            Self::KeyTooLong => 2,
            Self::ValueTooLong => 3,
            Self::Malformed => 4,
        }
    }

    const fn from_number(number: u8) -> Result<Self, DecodeError> {
        match number {
            1 => Ok(Self::KeyEmpty),
            2 => Ok(Self::KeyTooLong),
            3 => Ok(Self::ValueTooLong),
            4 => Ok(Self::Malformed),
            _ => Err(DecodeError("a reason from 1 to 4")),
        }
    }
}

fn put_revision(revision: Option<u64>, writer: &mut Writer) {
    writer.put_u8(u8::from(revision.is_some()));
    if let Some(revision) = revision {
        writer.put_u64(revision);
    }
}

fn take_revision(reader: &mut Reader) -> Result<Option<u64>, DecodeError> {
    if take_flag(reader)? { Ok(Some(reader.take_u64()?)) } else { Ok(None) }
}

fn take_keys(reader: &mut Reader) -> Result<Vec<Bytes>, DecodeError> {
    (0..reader.take_u32()?).map(|_| reader.take_bytes()).collect()
}

pub(crate) fn take_flag(reader: &mut Reader) -> Result<bool, DecodeError> {
    match reader.take_u8()? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(DecodeError("0 or 1 for a flag")),
    }
}
