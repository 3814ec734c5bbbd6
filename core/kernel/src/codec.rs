//! The encoding of values: fixed-width little-endian numbers, and length-prefixed bytes.
//!
//! Everything that is stored or sent is encoded by hand with these functions, so that its layout is visible in the
//! source and changes only on purpose.

use alloc::{string::String, vec::Vec};
use core::fmt;

use bytes::{Buf as _, Bytes};

/// A value with a fixed encoding, for files and for the network.
pub trait Wire: Sized {
    /// Appends the encoded value.
    fn encode(&self, writer: &mut Writer);

    /// Decodes a value from the front of the reader.
    ///
    /// # Errors
    /// [`DecodeError`] if the bytes do not encode such a value. The reader cannot be used afterwards.
    fn decode(reader: &mut Reader) -> Result<Self, DecodeError>;

    /// The encoded value.
    fn to_bytes(&self) -> Bytes {
        // Most values are small: one allocation is enough for them.
        let mut writer = Writer::with_capacity(96);
        self.encode(&mut writer);
        writer.into_bytes()
    }

    /// Decodes a value that takes all of `bytes`.
    ///
    /// # Errors
    /// [`DecodeError`] if the bytes do not encode such a value, or some are left over.
    fn from_bytes(bytes: Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let value = Self::decode(&mut reader)?;
        reader.finish()?;
        Ok(value)
    }
}

/// A decoding error: what was expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DecodeError(pub &'static str);

impl fmt::Display for DecodeError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "malformed bytes: expected {}", self.0)
    }
}

impl core::error::Error for DecodeError {}

/// A buffer to which values are encoded.
#[derive(Debug, Default)]
pub struct Writer {
    bytes: Vec<u8>,
}

macro_rules! numbers {
    ($($put:ident, $take:ident, $number:ty, $name:literal;)*) => {
        impl Writer {
            $(
                #[doc = concat!("Appends a little-endian ", $name, ".")]
                pub fn $put(&mut self, number: $number) {
                    self.bytes.extend_from_slice(&number.to_le_bytes());
                }
            )*
        }

        impl Reader {
            $(
                #[doc = concat!("Takes a little-endian ", $name, ".")]
                ///
                /// # Errors
                /// [`DecodeError`] if too few bytes are left.
                pub fn $take(&mut self) -> Result<$number, DecodeError> {
                    let bytes = *self.rest.first_chunk().ok_or(DecodeError($name))?;
                    self.rest.advance(size_of::<$number>());
                    Ok(<$number>::from_le_bytes(bytes))
                }
            )*
        }
    };
}

numbers! {
    put_u8, take_u8, u8, "u8";
    put_u16, take_u16, u16, "u16";
    put_u32, take_u32, u32, "u32";
    put_u64, take_u64, u64, "u64";
    put_u128, take_u128, u128, "u128";
}

impl Writer {
    /// A writer with memory for `capacity` bytes.
    #[must_use]
    pub fn with_capacity(capacity: usize) -> Self {
        Self { bytes: Vec::with_capacity(capacity) }
    }

    /// Appends bytes without their length.
    pub fn put_raw(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Appends a length as u32, then the bytes.
    pub fn put_bytes(&mut self, bytes: &[u8]) {
        self.put_count(bytes.len());
        self.put_raw(bytes);
    }

    /// Appends a count of items as u32.
    pub fn put_count(&mut self, count: usize) {
        self.put_u32(u32::try_from(count).expect("an encoded value is far below 4 GiB"));
    }

    /// Appends 0, or 1 and the value.
    pub fn put_option<T: Wire>(&mut self, value: Option<&T>) {
        self.put_u8(u8::from(value.is_some()));
        if let Some(value) = value {
            value.encode(self);
        }
    }

    /// Appends a count, then each item.
    pub fn put_list<T: Wire>(&mut self, items: &[T]) {
        self.put_count(items.len());
        for item in items {
            item.encode(self);
        }
    }

    /// The number of bytes written.
    #[must_use]
    pub fn len(&self) -> usize {
        self.bytes.len()
    }

    /// True if nothing was written.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Removes the bytes, but keeps the memory.
    pub fn clear(&mut self) {
        self.bytes.clear();
    }

    /// The bytes written so far.
    #[must_use]
    pub fn as_slice(&self) -> &[u8] {
        &self.bytes
    }

    /// The bytes written so far, to fill in a length or a checksum.
    pub fn as_mut_slice(&mut self) -> &mut [u8] {
        &mut self.bytes
    }

    /// All bytes written.
    #[must_use]
    pub fn into_vec(self) -> Vec<u8> {
        self.bytes
    }

    /// All bytes written, in a form that can be shared.
    #[must_use]
    pub fn into_bytes(self) -> Bytes {
        Bytes::from(self.bytes)
    }
}

/// Decodes values from the front of shared bytes, without copying them.
#[derive(Clone, Debug)]
pub struct Reader {
    rest: Bytes,
}

impl Reader {
    /// A reader of `bytes`.
    #[must_use]
    pub const fn new(bytes: Bytes) -> Self {
        Self { rest: bytes }
    }

    /// The number of bytes left.
    #[must_use]
    pub const fn remaining(&self) -> usize {
        self.rest.len()
    }

    /// Takes `count` bytes. `expected` describes them in an error.
    ///
    /// # Errors
    /// [`DecodeError`] if too few bytes are left.
    pub fn take(&mut self, count: usize, expected: &'static str) -> Result<Bytes, DecodeError> {
        if count > self.rest.len() {
            return Err(DecodeError(expected));
        }
        Ok(self.rest.split_to(count))
    }

    /// Takes bytes that [`Writer::put_bytes`] has written.
    ///
    /// # Errors
    /// [`DecodeError`] if fewer bytes are left than the length says.
    pub fn take_bytes(&mut self) -> Result<Bytes, DecodeError> {
        let length = self.take_u32()? as usize;
        self.take(length, "as many bytes as the length prefix says")
    }

    /// Takes a string that [`Writer::put_bytes`] has written.
    ///
    /// # Errors
    /// [`DecodeError`] if the string is not valid UTF-8.
    pub fn take_string(&mut self) -> Result<String, DecodeError> {
        String::from_utf8(self.take_bytes()?.to_vec()).map_err(|_| DecodeError("UTF-8 text"))
    }

    /// Takes a value that [`Writer::put_option`] has written.
    ///
    /// # Errors
    /// [`DecodeError`] if it is malformed.
    pub fn take_option<T: Wire>(&mut self) -> Result<Option<T>, DecodeError> {
        match self.take_u8()? {
            0 => Ok(None),
            1 => Ok(Some(T::decode(self)?)),
            _ => Err(DecodeError("0 or 1 before an optional value")),
        }
    }

    /// Takes items that [`Writer::put_list`] has written. The count is not trusted: no memory is reserved for it.
    ///
    /// # Errors
    /// [`DecodeError`] if the list ends early or an item is malformed.
    pub fn take_list<T: Wire>(&mut self) -> Result<Vec<T>, DecodeError> {
        let count = self.take_u32()?;
        let mut items = Vec::new();
        for _ in 0..count {
            items.push(T::decode(self)?);
        }
        Ok(items)
    }

    /// Takes all bytes that are left.
    pub fn take_rest(&mut self) -> Bytes {
        core::mem::take(&mut self.rest)
    }

    /// Checks that no bytes are left.
    ///
    /// # Errors
    /// [`DecodeError`] if there are any.
    pub fn finish(self) -> Result<(), DecodeError> {
        if self.rest.is_empty() { Ok(()) } else { Err(DecodeError("the end of the data")) }
    }
}

#[cfg(test)]
mod tests {
    use super::{DecodeError, Reader, Writer};

    #[test]
    fn written_values_can_be_read_back() {
        let mut writer = Writer::default();
        writer.put_u8(1);
        writer.put_u64(2);
        writer.put_bytes(b"three");
        let mut reader = Reader::new(writer.into_bytes());
        assert_eq!(reader.take_u8(), Ok(1));
        assert_eq!(reader.take_u64(), Ok(2));
        assert_eq!(reader.take_string().as_deref(), Ok("three"));
        assert_eq!(reader.finish(), Ok(()));
    }

    #[test]
    fn a_length_beyond_the_end_is_refused() {
        let mut writer = Writer::default();
        writer.put_u32(1 << 30);
        let mut reader = Reader::new(writer.into_bytes());
        assert_eq!(
            reader.take_bytes(),
            Err(DecodeError("as many bytes as the length prefix says"))
        );
    }
}
