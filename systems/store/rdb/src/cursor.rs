//! [`Cursor`]: reads the lengths and strings of which all objects consist.
//!
//! ```text
//! length   00 | 6 bits     01 | 14 bits     0x80 | u32     0x81 | u64        big-endian
//! string   length | bytes
//!          0xc0 | i8     0xc1 | i16     0xc2 | i32          a number as text, little-endian
//!          0xc3 | packed length | length | LZF
//! ```

use core::ops::Range;

use crate::Error;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Cursor<'b> {
    bytes: &'b [u8],
    pub(crate) offset: usize,
}

/// How a string is stored.
#[derive(Clone, Debug)]
pub(crate) enum StoredString {
    Plain(Range<usize>),
    Number(i64),
    Compressed { packed: Range<usize>, length: usize },
}

enum Length {
    Plain(u64),
    /// Not a length, but the tag of a special string encoding.
    Special(u8),
}

impl<'b> Cursor<'b> {
    pub(crate) const fn new(bytes: &'b [u8], offset: usize) -> Self {
        Self { bytes, offset }
    }

    pub(crate) const fn remaining(&self) -> usize {
        self.bytes.len() - self.offset
    }

    /// The range of the next bytes.
    pub(crate) fn take(&mut self, length: u64) -> Result<Range<usize>, Error> {
        let length = usize::try_from(length).map_err(|_| Error::Incomplete)?;
        if length > self.remaining() {
            return Err(Error::Incomplete);
        }
        self.offset += length;
        Ok(self.offset - length..self.offset)
    }

    pub(crate) fn array<const LENGTH: usize>(&mut self) -> Result<[u8; LENGTH], Error> {
        let rest = &self.bytes[self.offset..];
        let array = rest.first_chunk().ok_or(Error::Incomplete)?;
        self.offset += LENGTH;
        Ok(*array)
    }

    pub(crate) fn byte(&mut self) -> Result<u8, Error> {
        self.array().map(|[byte]| byte)
    }

    fn any_length(&mut self) -> Result<Length, Error> {
        let first = self.byte()?;
        Ok(match (first >> 6, first & 0x3f) {
            (0, low) => Length::Plain(low.into()),
            (1, high) => Length::Plain(u64::from(high) << 8 | u64::from(self.byte()?)),
            (2, 0) => Length::Plain(u32::from_be_bytes(self.array()?).into()),
            (2, 1) => Length::Plain(u64::from_be_bytes(self.array()?)),
            (3, kind) => Length::Special(kind),
            _ => return Err(Error::Malformed("a length has an unknown encoding")),
        })
    }

    pub(crate) fn length(&mut self) -> Result<u64, Error> {
        match self.any_length()? {
            Length::Plain(length) => Ok(length),
            Length::Special(_) => {
                Err(Error::Malformed("a string encoding was found where a length was expected"))
            }
        }
    }

    pub(crate) fn skip_lengths(&mut self, count: u64) -> Result<(), Error> {
        (0..count).try_for_each(|_| self.length().map(drop))
    }

    pub(crate) fn string(&mut self) -> Result<StoredString, Error> {
        Ok(match self.any_length()? {
            Length::Plain(length) => StoredString::Plain(self.take(length)?),
            Length::Special(0) => StoredString::Number(i8::from_le_bytes(self.array()?).into()),
            Length::Special(1) => StoredString::Number(i16::from_le_bytes(self.array()?).into()),
            Length::Special(2) => StoredString::Number(i32::from_le_bytes(self.array()?).into()),
            Length::Special(3) => {
                let packed = self.length()?;
                let length = self.length()?;
                let length = usize::try_from(length).map_err(|_| Error::TooLarge)?;
                StoredString::Compressed { packed: self.take(packed)?, length }
            }
            Length::Special(_) => return Err(Error::Malformed("a string has an unknown encoding")),
        })
    }
}
