//! [`Path`]: where a value is within nested maps.

use alloc::vec::Vec;

use kernel::{DecodeError, Reader, Wire, Writer};

use super::{Field, Value};

/// The fields that lead to a value, from the outermost map. The value of the key itself has the empty path.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Path(pub(super) Vec<Field>);

impl Path {
    /// True if this is `outer`, or a field within it.
    pub(super) fn starts_with(&self, outer: &Self) -> bool {
        self.0.starts_with(&outer.0)
    }
}

impl Value {
    /// The value at a path, if there is one.
    pub(super) fn field(&self, path: &Path) -> Option<&Self> {
        path.0.iter().try_fold(self, |value, field| match value {
            Self::Map(fields) => fields.get(field),
            _ => None,
        })
    }

    /// The value at a path, which is created if it is missing. `None` if the path does not lead through maps.
    pub(super) fn field_or_empty(&mut self, path: &Path) -> Option<&mut Self> {
        path.0.iter().try_fold(self, |value, field| match value {
            Self::Map(fields) => {
                Some(fields.entry(field.clone()).or_insert_with(|| Self::empty(field.kind)))
            }
            _ => None,
        })
    }
}

impl Wire for Path {
    fn encode(&self, writer: &mut Writer) {
        writer.put_list(&self.0);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let fields: Vec<Field> = reader.take_list()?;
        if fields.len() > super::DEPTH_MAX as usize {
            return Err(DecodeError("maps that are not nested too deeply"));
        }
        Ok(Self(fields))
    }
}
