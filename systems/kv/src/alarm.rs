//! [`Alarm`]: a problem that a member has reported. Some commands are refused until somebody disarms it.
//!
//! ```text
//! kind u8 | body
//!  21 Raise    alarm        alarm: kind u8 (1 no space, 2 corrupt) | member u64
//!  22 Disarm   alarm
//! ```
//! While a member is out of space, commands that need space are refused; deletions and compactions still work. While a
//! member is corrupt, nothing can be changed at all. Leases expire in both cases, since their owners rely on the
//! expiry.

use alloc::vec::Vec;

use kernel::{DecodeError, FatalError, ReadView, Reader, Wire, Writer};

use crate::{
    command::Command,
    store::alarms,
    transaction::{Operation, Transaction},
};

/// A problem that a member has reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alarm {
    /// The kind of problem.
    pub kind: AlarmKind,
    /// The member that raised the alarm.
    pub member: u64,
}

/// The kinds of problems.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlarmKind {
    /// The tables are larger than their quota.
    NoSpace,
    /// The members do not hold the same data.
    Corrupt,
}

impl AlarmKind {
    pub(crate) const fn number(self) -> u8 {
        match self {
            Self::NoSpace => 1,
            Self::Corrupt => 2,
        }
    }
}

/// True if the command changes keys or leases. Such commands are refused while a member is corrupt.
pub(crate) const fn concerns_data(command: &Command) -> bool {
    matches!(
        command,
        Command::Put { .. }
            | Command::Delete { .. }
            | Command::Txn(_)
            | Command::Compact { .. }
            | Command::CompactPast { .. }
            | Command::Grant { .. }
            | Command::Revoke { .. }
            | Command::Withdraw { .. }
    )
}

/// True if this alarm is raised.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn is_raised(view: &ReadView, alarm: Alarm) -> Result<bool, FatalError> {
    alarms::is_raised(view, alarm)
}

/// All raised alarms, grouped by kind.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn all(view: &ReadView) -> Result<Vec<Alarm>, FatalError> {
    alarms::all(view)
}

impl AlarmKind {
    /// The name that etcd gives this kind.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NoSpace => "NOSPACE",
            Self::Corrupt => "CORRUPT",
        }
    }
}

impl Command {
    /// True if the store may be larger after the command.
    #[must_use]
    pub fn needs_space(&self) -> bool {
        match self {
            Self::Put { .. } | Self::Grant { .. } => true,
            Self::Txn(transaction) => transaction.puts(),
            Self::AsUser { command, .. } => command.needs_space(),
            _ => false,
        }
    }
}

impl Transaction {
    /// True if one of the branches has a put.
    fn puts(&self) -> bool {
        self.success.iter().chain(&self.failure).any(|operation| match operation {
            Operation::Range(_) | Operation::Delete(_) => false,
            Operation::Put(_) => true,
            Operation::Transaction(inner) => inner.puts(),
        })
    }
}

impl Wire for Alarm {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.kind.number());
        writer.put_u64(self.member);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = match reader.take_u8()? {
            1 => AlarmKind::NoSpace,
            2 => AlarmKind::Corrupt,
            _ => return Err(DecodeError("an alarm of kind 1 or 2")),
        };
        Ok(Self { kind, member: reader.take_u64()? })
    }
}
