//! [`Transaction`]: etcd's `Txn`. If all comparisons are met, it executes one list of operations, otherwise another.
//!
//! ```text
//! transaction: comparisons | operations if they are met | operations if not     lists: count u32, then each
//! comparison:  keys | target u8 | relation u8 | number i64, or bytes if the target is the value
//! operation:   kind u8: 1 range | 2 key, value, lease i64, flags u8 | 3 keys, flags u8 | 4 transaction
//! ```

mod rules;

pub use rules::OPERATIONS_MAX;

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{item::LeaseId, keys::KeyRange, range::Range};

/// The maximum depth of nested transactions.
const DEPTH_MAX: u32 = 64;

const PREVIOUS: u8 = 1;
const KEEP_VALUE: u8 = 2;
const KEEP_LEASE: u8 = 4;

/// Operations that are executed together, at one revision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transaction {
    /// The conditions, which are checked before anything is executed.
    pub comparisons: Vec<Comparison>,
    /// The operations to execute if all conditions are met.
    pub success: Vec<Operation>,
    /// The operations to execute otherwise.
    pub failure: Vec<Operation>,
}

/// An operation of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Reads keys.
    Range(Range),
    /// Puts a key.
    Put(Put),
    /// Deletes keys.
    Delete(Delete),
    /// Executes an inner transaction, with its own comparisons.
    Transaction(Transaction),
}

/// Puts a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Put {
    /// The key.
    pub key: Bytes,
    /// Its new value.
    pub value: Bytes,
    /// The lease to which the key is attached from now on.
    pub lease: LeaseId,
    /// True to return the previous item.
    pub return_previous: bool,
    /// True to keep the current value.
    pub keep_value: bool,
    /// True to keep the current lease.
    pub keep_lease: bool,
}

/// Deletes keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delete {
    /// The keys.
    pub keys: KeyRange,
    /// True to return the deleted items.
    pub return_previous: bool,
}

/// A condition that every key in a range must meet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// The keys to compare. If none exists, the comparison is evaluated against a key with no value and with numeric
    /// fields of 0.
    pub keys: KeyRange,
    /// The required relation between the stored field and the expected one.
    pub relation: Relation,
    /// The field to compare, and the expected content.
    pub target: Target,
}

/// A field to compare, and the expected content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// The version.
    Version(i64),
    /// The revision that created the item.
    Created(i64),
    /// The revision that last changed the item.
    Modified(i64),
    /// The value.
    Value(Bytes),
    /// The lease.
    Lease(i64),
}

/// The relation between a stored field and the expected one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// Equal.
    Equal,
    /// Greater.
    Greater,
    /// Less.
    Less,
    /// Not equal.
    NotEqual,
}

impl Transaction {
    /// The most items that the response can contain, whatever the store holds.
    #[must_use]
    pub fn returned_items_max(&self) -> usize {
        let of_operation = |operation: &Operation| match operation {
            Operation::Range(range) => range.limit(),
            Operation::Put(put) => usize::from(put.return_previous),
            Operation::Delete(Delete { return_previous: false, .. }) => 0,
            Operation::Delete(Delete { keys: KeyRange::One(_), .. }) => 1,
            Operation::Delete(_) => usize::MAX,
            Operation::Transaction(inner) => inner.returned_items_max(),
        };
        let of_branch =
            |branch: &[Operation]| branch.iter().map(of_operation).fold(0, usize::saturating_add);
        of_branch(&self.success).max(of_branch(&self.failure))
    }

    /// True if one of the branches has a put or a deletion.
    #[must_use]
    pub fn writes(&self) -> bool {
        self.success.iter().chain(&self.failure).any(|operation| match operation {
            Operation::Range(_) => false,
            Operation::Put(_) | Operation::Delete(_) => true,
            Operation::Transaction(inner) => inner.writes(),
        })
    }
}

impl Operation {
    /// Wraps this operation in an unconditional transaction.
    #[must_use]
    pub fn into_transaction(self) -> Transaction {
        Transaction { comparisons: Vec::new(), success: alloc::vec![self], failure: Vec::new() }
    }
}

impl Wire for Transaction {
    fn encode(&self, writer: &mut Writer) {
        writer.put_list(&self.comparisons);
        writer.put_list(&self.success);
        writer.put_list(&self.failure);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        decode_at(reader, 0)
    }
}

fn decode_at(reader: &mut Reader, depth: u32) -> Result<Transaction, DecodeError> {
    if depth > DEPTH_MAX {
        return Err(DecodeError("transactions that are nested less deeply"));
    }
    Ok(Transaction {
        comparisons: reader.take_list()?,
        success: operations_at(reader, depth)?,
        failure: operations_at(reader, depth)?,
    })
}

fn operations_at(reader: &mut Reader, depth: u32) -> Result<Vec<Operation>, DecodeError> {
    (0..reader.take_u32()?).map(|_| operation_at(reader, depth)).collect()
}

fn operation_at(reader: &mut Reader, depth: u32) -> Result<Operation, DecodeError> {
    match reader.take_u8()? {
        1 => Ok(Operation::Range(Range::decode(reader)?)),
        2 => Ok(Operation::Put(Put::decode(reader)?)),
        3 => Ok(Operation::Delete(Delete::decode(reader)?)),
        4 => Ok(Operation::Transaction(decode_at(reader, depth + 1)?)),
        _ => Err(DecodeError("an operation of kind 1 to 4")),
    }
}

impl Wire for Operation {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::Range(range) => {
                writer.put_u8(1);
                range.encode(writer);
            }
            Self::Put(put) => {
                writer.put_u8(2);
                put.encode(writer);
            }
            Self::Delete(delete) => {
                writer.put_u8(3);
                delete.encode(writer);
            }
            Self::Transaction(transaction) => {
                writer.put_u8(4);
                transaction.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        operation_at(reader, 0)
    }
}

impl Wire for Put {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.key);
        writer.put_bytes(&self.value);
        self.lease.encode(writer);
        let flags = [
            (self.return_previous, PREVIOUS),
            (self.keep_value, KEEP_VALUE),
            (self.keep_lease, KEEP_LEASE),
        ];
        writer.put_u8(flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag).sum());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let key = reader.take_bytes()?;
        let value = reader.take_bytes()?;
        let lease = LeaseId::decode(reader)?;
        let flags = reader.take_u8()?;
        if flags > PREVIOUS | KEEP_VALUE | KEEP_LEASE {
            return Err(DecodeError("flags of a put that this build knows"));
        }
        let has = |flag| flags & flag != 0;
        let return_previous = has(PREVIOUS);
        let keep_value = has(KEEP_VALUE);
        let keep_lease = has(KEEP_LEASE);
        Ok(Self { key, value, lease, return_previous, keep_value, keep_lease })
    }
}

impl Wire for Delete {
    fn encode(&self, writer: &mut Writer) {
        self.keys.encode(writer);
        writer.put_u8(u8::from(self.return_previous));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            keys: KeyRange::decode(reader)?,
            return_previous: crate::response::take_flag(reader)?,
        })
    }
}

impl Wire for Comparison {
    fn encode(&self, writer: &mut Writer) {
        self.keys.encode(writer);
        writer.put_u8(match self.target {
            Target::Version(_) => 1,
            Target::Created(_) => 2,
            Target::Modified(_) => 3,
            Target::Value(_) => 4,
            Target::Lease(_) => 5,
        });
        writer.put_u8(match self.relation {
            Relation::Equal => 1,
            Relation::Greater => 2,
            Relation::Less => 3,
            Relation::NotEqual => 4,
        });
        match &self.target {
            Target::Version(number)
            | Target::Created(number)
            | Target::Modified(number)
            | Target::Lease(number) => writer.put_u64(number.cast_unsigned()),
            Target::Value(value) => writer.put_bytes(value),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let keys = KeyRange::decode(reader)?;
        let target = reader.take_u8()?;
        let relation = match reader.take_u8()? {
            1 => Relation::Equal,
            2 => Relation::Greater,
            3 => Relation::Less,
            4 => Relation::NotEqual,
            _ => return Err(DecodeError("a relation from 1 to 4")),
        };
        let target = if target == 4 {
            Target::Value(reader.take_bytes()?)
        } else {
            let number = reader.take_u64()?.cast_signed();
            match target {
                1 => Target::Version(number),
                2 => Target::Created(number),
                3 => Target::Modified(number),
                5 => Target::Lease(number),
                _ => return Err(DecodeError("a target from 1 to 5")),
            }
        };
        Ok(Self { keys, relation, target })
    }
}
