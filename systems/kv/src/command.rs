//! [`Command`]: a change of the store, as it stands in the log.
//!
//! ```text
//! kind u8 | body
//!   1 Put      key | value | expectation           bytes are preceded by their length, as u32
//!   2 Delete   key | expectation
//!   3 Txn      transaction
//!   4 Compact  revision u64
//!   5 Grant    lease i64 | seconds u64
//!   6 Revoke   lease i64
//!   7 KeepAlive lease i64
//!   8 TimeLeft lease i64 | with its keys u8
//!   9 AsUser   auth revision u64 | user | command, of another kind
//!  10 to 20    users and roles: auth/change.rs      21 and 22    alarms: alarm.rs
//!  23 KeepAliveMany  leases                         from format 3 on
//!  24 Withdraw key | create revision u64            from format 14 on
//!  25 CompactPast revision u64                      from format 15 on
//!  26 Ceiling  node u64 | bytes u64                 from format 22 on
//! expectation: 0 any · 1 absent · 2 value, bytes · 3 revision u64
//! ```
//! A kind number is never reused and a layout never changes: each addition gets a new number. A new kind of expectation
//! needs new command kinds too, so that a build that does not support the expectation stops.

use alloc::{boxed::Box, vec::Vec};
use core::ops::RangeInclusive;

use bytes::Bytes;
use kernel::{DecodeError, MemoryCeiling, Reader, Wire, Writer};

use crate::{
    KEEP_ALIVE_MANY_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX,
    alarm::Alarm,
    auth::{
        Caller,
        change::{self, AuthChange},
    },
    item::LeaseId,
    response::{Invalid, take_flag},
    transaction::Transaction,
};

/// The kinds that this build knows.
const KINDS: RangeInclusive<u8> = 1..=26;

const AS: u8 = 9;

/// A change of the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Sets a key to a value.
    Put {
        /// The key.
        key: Bytes,
        /// Its new value.
        value: Bytes,
        /// What must be true of the key for the command to take effect.
        expect: Expect,
    },
    /// Removes a key.
    Delete {
        /// The key.
        key: Bytes,
        /// What must be true of the key for the command to take effect.
        expect: Expect,
    },
    /// Executes a transaction.
    Txn(Transaction),
    /// Deletes the history before a revision.
    Compact {
        /// The first revision that can still be read.
        revision: u64,
    },
    /// Like [`Command::Compact`], but if the revision is the current revision, this adds an empty revision and compacts
    /// up to that. This also removes the tombstones of the last deletion, for which a full disk may have no space.
    CompactPast {
        /// The revision whose keys and values can still be read.
        revision: u64,
    },
    /// Grants a lease.
    Grant {
        /// The lease id, chosen by the client or by the server.
        lease: LeaseId,
        /// The lease's time to live, in seconds.
        seconds: u64,
    },
    /// Ends a lease and deletes the keys that are attached to it.
    Revoke {
        /// The lease.
        lease: LeaseId,
    },
    /// Renews a lease, which restarts its full time to live.
    KeepAlive {
        /// The lease.
        lease: LeaseId,
    },
    /// Renews several leases and skips those that do not exist: [`Response::KeptAlive`](crate::Response::KeptAlive).
    KeepAliveMany {
        /// The leases, [`KEEP_ALIVE_MANY_MAX`] at most.
        leases: Vec<LeaseId>,
    },
    /// Returns the time that a lease has left. This is a command because only log entries have a cluster time.
    TimeLeft {
        /// The lease.
        lease: LeaseId,
        /// True if the response shall list the keys that are attached to the lease.
        with_keys: bool,
    },
    /// Withdraws one lock or election call. Each call has put the key once, with a lease, and the key is deleted when
    /// all calls are withdrawn. This command must not be retried if its outcome is unknown.
    Withdraw {
        /// The key.
        key: Bytes,
        /// The revision that created the key. A later key with the same name is left alone.
        created: u64,
    },
    /// Executes a command on behalf of a user.
    AsUser {
        /// The user.
        caller: Caller,
        /// The command, which must not be another `AsUser`.
        command: Box<Self>,
    },
    /// Changes users, roles or permissions.
    Auth(AuthChange),
    /// Raises an alarm.
    RaiseAlarm(Alarm),
    /// Disarms an alarm.
    DisarmAlarm(Alarm),
    /// Announces the memory that a member can spare for an entry, see [`CEILINGS`](crate::CEILINGS).
    Ceiling(MemoryCeiling),
}

/// Compare-and-set: the condition that a key must meet for a command to take effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Expect {
    /// No condition.
    #[default]
    Any,
    /// The key does not exist.
    Absent,
    /// The key has this value.
    Value(Bytes),
    /// The key was last changed at this revision. As in etcd, 0 means that it does not exist.
    Revision(u64),
}

impl Command {
    /// Checks the command against the limits of the HTTP interface. A server does this before it proposes the command,
    /// and the state machine does it again.
    ///
    /// # Errors
    /// The limit that is exceeded.
    pub fn check(&self) -> Result<(), Invalid> {
        match self {
            Self::Put { key, value, .. } => {
                check_key(key)?;
                if value.len() > VALUE_BYTES_MAX { Err(Invalid::ValueTooLong) } else { Ok(()) }
            }
            Self::Delete { key, .. } => check_key(key),
            Self::AsUser { command, .. } if matches!(**command, Self::AsUser { .. }) => {
                Err(Invalid::Malformed)
            }
            Self::AsUser { command, .. } => command.check(),
            Self::KeepAliveMany { leases } if leases.len() > KEEP_ALIVE_MANY_MAX => {
                Err(Invalid::Malformed)
            }
            _ => Ok(()),
        }
    }

    /// Wraps the command so that it runs on behalf of `caller`, if there is one.
    #[must_use]
    pub fn by(self, caller: Option<Caller>) -> Self {
        match caller {
            Some(caller) => Self::AsUser { caller, command: Box::new(self) },
            None => self,
        }
    }

    /// The caller, if there is one, and the command itself.
    pub(crate) fn parts(&self) -> (Option<&Caller>, &Self) {
        match self {
            Self::AsUser { caller, command } => (Some(caller), command),
            command => (None, command),
        }
    }

    /// The kind of an encoded command if this build does not know it.
    pub(crate) fn unknown_kind(data: &Bytes) -> Option<u8> {
        let mut reader = Reader::new(data.clone());
        let mut kind = reader.take_u8().ok()?;
        if kind == AS {
            Caller::decode(&mut reader).ok()?;
            kind = reader.take_u8().ok()?;
        }
        (!KINDS.contains(&kind)).then_some(kind)
    }

    fn decode_kind(kind: u8, reader: &mut Reader) -> Result<Self, DecodeError> {
        match kind {
            1 => Ok(Self::Put {
                key: reader.take_bytes()?,
                value: reader.take_bytes()?,
                expect: Expect::decode(reader)?,
            }),
            2 => Ok(Self::Delete { key: reader.take_bytes()?, expect: Expect::decode(reader)? }),
            3 => Ok(Self::Txn(Transaction::decode(reader)?)),
            4 => Ok(Self::Compact { revision: reader.take_u64()? }),
            5 => Ok(Self::Grant { lease: LeaseId::decode(reader)?, seconds: reader.take_u64()? }),
            6 => Ok(Self::Revoke { lease: LeaseId::decode(reader)? }),
            7 => Ok(Self::KeepAlive { lease: LeaseId::decode(reader)? }),
            8 => Ok(Self::TimeLeft {
                lease: LeaseId::decode(reader)?,
                with_keys: take_flag(reader)?,
            }),
            21 => Ok(Self::RaiseAlarm(Alarm::decode(reader)?)),
            22 => Ok(Self::DisarmAlarm(Alarm::decode(reader)?)),
            23 => Ok(Self::KeepAliveMany { leases: reader.take_list()? }),
            24 => Ok(Self::Withdraw { key: reader.take_bytes()?, created: reader.take_u64()? }),
            25 => Ok(Self::CompactPast { revision: reader.take_u64()? }),
            26 => Ok(Self::Ceiling(MemoryCeiling::decode(reader)?)),
            kind if change::KINDS.contains(&kind) => {
                Ok(Self::Auth(AuthChange::decode(kind, reader)?))
            }
            _ => Err(DecodeError("a command of kind 1 to 26, in which 9 can only come first")),
        }
    }
}

/// Checks the length of a key.
pub(crate) const fn check_key(key: &Bytes) -> Result<(), Invalid> {
    if key.is_empty() {
        return Err(Invalid::KeyEmpty);
    }
    if key.len() > KEY_BYTES_MAX {
        return Err(Invalid::KeyTooLong);
    }
    Ok(())
}

impl Wire for Command {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Put { key, value, expect } => {
                writer.put_u8(1);
                writer.put_bytes(key);
                writer.put_bytes(value);
                expect.encode(writer);
            }
            Self::Delete { key, expect } => {
                writer.put_u8(2);
                writer.put_bytes(key);
                expect.encode(writer);
            }
            Self::Txn(transaction) => {
                writer.put_u8(3);
                transaction.encode(writer);
            }
            Self::Compact { revision } | Self::CompactPast { revision } => {
                writer.put_u8(if matches!(self, Self::Compact { .. }) { 4 } else { 25 });
                writer.put_u64(*revision);
            }
            Self::Grant { lease, seconds } => {
                writer.put_u8(5);
                lease.encode(writer);
                writer.put_u64(*seconds);
            }
            Self::Revoke { lease } => {
                writer.put_u8(6);
                lease.encode(writer);
            }
            Self::KeepAlive { lease } => {
                writer.put_u8(7);
                lease.encode(writer);
            }
            Self::KeepAliveMany { leases } => {
                writer.put_u8(23);
                writer.put_list(leases);
            }
            Self::TimeLeft { lease, with_keys } => {
                writer.put_u8(8);
                lease.encode(writer);
                writer.put_u8(u8::from(*with_keys));
            }
            Self::Withdraw { key, created } => {
                writer.put_u8(24);
                writer.put_bytes(key);
                writer.put_u64(*created);
            }
            Self::AsUser { caller, command } => {
                writer.put_u8(AS);
                caller.encode(writer);
                command.encode(writer);
            }
            Self::Auth(change) => change.encode(writer),
            Self::RaiseAlarm(alarm) => {
                writer.put_u8(21);
                alarm.encode(writer);
            }
            Self::DisarmAlarm(alarm) => {
                writer.put_u8(22);
                alarm.encode(writer);
            }
            Self::Ceiling(ceiling) => {
                writer.put_u8(26);
                ceiling.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            AS => {
                let caller = Caller::decode(reader)?;
                let kind = reader.take_u8()?;
                Ok(Self::AsUser { caller, command: Box::new(Self::decode_kind(kind, reader)?) })
            }
            kind => Self::decode_kind(kind, reader),
        }
    }
}

impl Wire for Expect {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Any => writer.put_u8(0),
            Self::Absent => writer.put_u8(1),
            Self::Value(value) => {
                writer.put_u8(2);
                writer.put_bytes(value);
            }
            Self::Revision(revision) => {
                writer.put_u8(3);
                writer.put_u64(*revision);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        match reader.take_u8()? {
            0 => Ok(Self::Any),
            1 => Ok(Self::Absent),
            2 => Ok(Self::Value(reader.take_bytes()?)),
            3 => Ok(Self::Revision(reader.take_u64()?)),
            _ => Err(DecodeError("an expectation of kind 0 to 3")),
        }
    }
}
