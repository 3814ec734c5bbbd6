//! [`TaskAttributes`]: the attributes that a producer gives a task, which never change.
//!
//! ```text
//! attributes: kind | present u8 (1 key) | key, if it is present
//! ```
//! The attributes are passed from the command to the task's row as one value, with the same encoding in both. So a new
//! attribute is checked and encoded only here. It gets the next bit of `present`, and the encoding of tasks without it
//! does not change. No member may write the bit before all members can read it
//! ([`FormatVersion`](kernel::FormatVersion)).

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{NAME_BYTES_MAX, command::at_most, failure::Invalid};

/// The attributes that a producer gives a task, which never change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TaskAttributes {
    /// The type; empty for none.
    pub kind: Bytes,
    /// The deduplication key: while this task exists, no other one with the same key can be put into its queue.
    pub key: Option<Bytes>,
}

impl TaskAttributes {
    /// Checks the attributes against the limits.
    pub(crate) fn check(&self) -> Result<(), Invalid> {
        at_most(&self.kind, NAME_BYTES_MAX).ok_or(Invalid::Kind)?;
        if let Some(key) = &self.key {
            let is_valid = at_most(key, NAME_BYTES_MAX).filter(|()| !key.is_empty());
            is_valid.ok_or(Invalid::Key)?;
        }
        Ok(())
    }
}

impl Wire for TaskAttributes {
    fn encode(&self, writer: &mut Writer) {
        writer.put_bytes(&self.kind);
        // The optional attributes, in the order of their bits.
        let optional = [&self.key];
        let bits = (0..).zip(optional).map(|(bit, value)| u8::from(value.is_some()) << bit);
        writer.put_u8(bits.sum());
        optional.into_iter().flatten().for_each(|value| writer.put_bytes(value));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = reader.take_bytes()?;
        let present = reader.take_u8()?;
        if present > 1 {
            return Err(DecodeError("0 or 1 for a flag"));
        }
        let mut take = |bit: u8| (present & bit != 0).then(|| reader.take_bytes()).transpose();
        Ok(Self { kind, key: take(1)? })
    }
}
