//! [`TxnResult`]: the results of a transaction's operations.
//!
//! ```text
//! replies: succeeded u8 | count u32 | each: revision u64 | kind u8
//!   1 range result | 2 previous item, if any | 3 count u64, previous items | 4 replies
//! ```

use alloc::vec::Vec;

use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{held_memory::item_bytes, item::Item, range::RangeResult, response::take_flag};

/// The results of a transaction's operations, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TxnResult {
    /// True if all comparisons were met.
    pub succeeded: bool,
    /// One for each operation.
    pub results: Vec<OpResult>,
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpResult {
    /// The revision after the operation; it counts the changes that the transaction has made so far.
    pub revision: u64,
    /// The result itself.
    pub kind: OpResultKind,
}

/// The result of an operation, by its kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpResultKind {
    /// The items that were read.
    Range(RangeResult),
    /// The key was put. Holds the previous item if it was requested.
    Put(Option<Item>),
    /// The keys were deleted.
    Deleted {
        /// How many keys were deleted.
        count: u64,
        /// The deleted items, if they were requested.
        previous: Vec<Item>,
    },
    /// The results of the inner transaction.
    Transaction(TxnResult),
}

impl TxnResult {
    /// The memory of all returned items in bytes, which is a little more than their encoding takes.
    pub(crate) fn items_bytes(&self) -> usize {
        let of_items = |items: &[Item]| {
            items.iter().map(|item| item_bytes(&item.key) + item.value.len()).sum()
        };
        let of_result = |result: &OpResult| match &result.kind {
            OpResultKind::Range(found) => of_items(&found.items),
            OpResultKind::Put(previous) => of_items(previous.as_slice()),
            OpResultKind::Deleted { previous, .. } => of_items(previous),
            OpResultKind::Transaction(inner) => inner.items_bytes(),
        };
        self.results.iter().map(of_result).sum()
    }
}

impl Wire for TxnResult {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(u8::from(self.succeeded));
        writer.put_list(&self.results);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { succeeded: take_flag(reader)?, results: reader.take_list()? })
    }
}

impl Wire for OpResult {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.revision);
        match &self.kind {
            OpResultKind::Range(found) => {
                writer.put_u8(1);
                found.encode(writer);
            }
            OpResultKind::Put(previous) => {
                writer.put_u8(2);
                writer.put_option(previous.as_ref());
            }
            OpResultKind::Deleted { count, previous } => {
                writer.put_u8(3);
                writer.put_u64(*count);
                writer.put_list(previous);
            }
            OpResultKind::Transaction(replies) => {
                writer.put_u8(4);
                replies.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let revision = reader.take_u64()?;
        let kind = match reader.take_u8()? {
            1 => OpResultKind::Range(RangeResult::decode(reader)?),
            2 => OpResultKind::Put(reader.take_option()?),
            3 => OpResultKind::Deleted { count: reader.take_u64()?, previous: reader.take_list()? },
            4 => OpResultKind::Transaction(TxnResult::decode(reader)?),
            _ => return Err(DecodeError("the result of an operation of kind 1 to 4")),
        };
        Ok(Self { revision, kind })
    }
}
