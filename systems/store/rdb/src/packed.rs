//! Small collections that Redis stores in one string: listpacks, and the ziplists, intsets and zipmaps of earlier
//! versions. Each function passes the items to `visit`, numbers as text.
//!
//! ```text
//! listpack   bytes u32 | items u16 | { encoding | data | length of both } ... | 0xff
//! ziplist    bytes u32 | tail u32 | items u16 | { length of the one before | encoding | data } ... | 0xff
//! intset     width u32 | items u32 | { number } ...
//! zipmap     items u8 | { length | name | length | free u8 | value | free bytes } ... | 0xff
//! ```

use alloc::format;

use bytes::Bytes;

use crate::{Error, cursor::Cursor};

/// Receives the items of a packed collection.
pub(crate) type Visit<'v> = &'v mut dyn FnMut(Bytes) -> Result<(), Error>;

const END: u8 = 0xff;

const WRONG_COUNT: Error =
    Error::Malformed("the number of items in a packed collection does not match its header");
const WRONG_SIZE: Error = Error::Malformed("a packed collection does not have its declared size");
const UNKNOWN: Error = Error::Malformed("a packed item has an unknown encoding");

/// An item: a range of the bytes, or a number.
enum Item {
    Text(u64),
    Number(i64),
}

/// Sign-extends the low `bits` of a number.
const fn signed(number: u64, bits: u32) -> i64 {
    (number << (64 - bits)).cast_signed() >> (64 - bits)
}

fn int24(cursor: &mut Cursor<'_>) -> Result<i64, Error> {
    let [first, second, third] = cursor.array()?;
    Ok(signed(u32::from_le_bytes([first, second, third, 0]).into(), 24))
}

fn visit_item(
    bytes: &Bytes,
    cursor: &mut Cursor<'_>,
    item: &Item,
    visit: Visit<'_>,
) -> Result<(), Error> {
    match item {
        Item::Text(length) => {
            let range = cursor.take(*length)?;
            visit(bytes.slice(range))
        }
        Item::Number(number) => visit(Bytes::from(format!("{number}"))),
    }
}

/// Compares the header of a packed list with its content. A count of 65535 means that it was too large to store.
fn check_header(bytes: &Bytes, size: u32, count: u16, items: u64) -> Result<(), Error> {
    if size as usize != bytes.len() {
        return Err(WRONG_SIZE);
    }
    if count != u16::MAX && u64::from(count) != items { Err(WRONG_COUNT) } else { Ok(()) }
}

/// The size in bytes of the length field that follows a listpack item.
pub(crate) const fn length_bytes(length: usize) -> u64 {
    match length {
        0..=127 => 1,
        128..16_383 => 2,
        16_383..2_097_151 => 3,
        2_097_151..268_435_455 => 4,
        _ => 5,
    }
}

pub(crate) fn listpack(bytes: &Bytes, visit: Visit<'_>) -> Result<(), Error> {
    let mut cursor = Cursor::new(bytes, 0);
    let mut items = 0;
    let size = u32::from_le_bytes(cursor.array()?);
    let count = u16::from_le_bytes(cursor.array()?);
    loop {
        let start = cursor.offset;
        let first = cursor.byte()?;
        let item = match first {
            END if cursor.remaining() == 0 => return check_header(bytes, size, count, items),
            0..=0x7f => Item::Number(first.into()),
            0x80..=0xbf => Item::Text(u64::from(first & 0x3f)),
            0xc0..=0xdf => {
                let number = u64::from(first & 0x1f) << 8 | u64::from(cursor.byte()?);
                Item::Number(signed(number, 13))
            }
            0xe0..=0xef => Item::Text(u64::from(first & 0x0f) << 8 | u64::from(cursor.byte()?)),
            0xf0 => Item::Text(u32::from_le_bytes(cursor.array()?).into()),
            0xf1 => Item::Number(i16::from_le_bytes(cursor.array()?).into()),
            0xf2 => Item::Number(int24(&mut cursor)?),
            0xf3 => Item::Number(i32::from_le_bytes(cursor.array()?).into()),
            0xf4 => Item::Number(i64::from_le_bytes(cursor.array()?)),
            _ => return Err(UNKNOWN),
        };
        visit_item(bytes, &mut cursor, &item, visit)?;
        cursor.take(length_bytes(cursor.offset - start))?;
        items += 1;
    }
}

pub(crate) fn ziplist(bytes: &Bytes, visit: Visit<'_>) -> Result<(), Error> {
    let mut cursor = Cursor::new(bytes, 0);
    let mut items = 0;
    let size = u32::from_le_bytes(cursor.array()?);
    let _tail: [u8; 4] = cursor.array()?;
    let count = u16::from_le_bytes(cursor.array()?);
    loop {
        match cursor.byte()? {
            END if cursor.remaining() == 0 => return check_header(bytes, size, count, items),
            END => return Err(WRONG_SIZE),
            254 => {
                cursor.take(4)?;
            }
            _ => {}
        }
        let first = cursor.byte()?;
        let item = match first {
            0..=0x3f => Item::Text(first.into()),
            0x40..=0x7f => Item::Text(u64::from(first & 0x3f) << 8 | u64::from(cursor.byte()?)),
            0x80 => Item::Text(u32::from_be_bytes(cursor.array()?).into()),
            0xc0 => Item::Number(i16::from_le_bytes(cursor.array()?).into()),
            0xd0 => Item::Number(i32::from_le_bytes(cursor.array()?).into()),
            0xe0 => Item::Number(i64::from_le_bytes(cursor.array()?)),
            0xf0 => Item::Number(int24(&mut cursor)?),
            0xfe => Item::Number(i8::from_le_bytes(cursor.array()?).into()),
            0xf1..=0xfd => Item::Number(i64::from(first & 0x0f) - 1),
            _ => return Err(UNKNOWN),
        };
        visit_item(bytes, &mut cursor, &item, visit)?;
        items += 1;
    }
}

pub(crate) fn intset(bytes: &Bytes, visit: Visit<'_>) -> Result<(), Error> {
    let mut cursor = Cursor::new(bytes, 0);
    let width = u32::from_le_bytes(cursor.array()?);
    let count = u32::from_le_bytes(cursor.array()?);
    if u64::from(count) * u64::from(width) != cursor.remaining() as u64 {
        return Err(WRONG_SIZE);
    }
    for _ in 0..count {
        let number = match width {
            2 => i16::from_le_bytes(cursor.array()?).into(),
            4 => i32::from_le_bytes(cursor.array()?).into(),
            8 => i64::from_le_bytes(cursor.array()?),
            _ => return Err(UNKNOWN),
        };
        visit(Bytes::from(format!("{number}")))?;
    }
    Ok(())
}

pub(crate) fn zipmap(bytes: &Bytes, visit: Visit<'_>) -> Result<(), Error> {
    let mut cursor = Cursor::new(bytes, 0);
    let mut items = 0_u64;
    let count = cursor.byte()?;
    let text = |cursor: &mut Cursor<'_>, first: u8, is_value: bool| {
        let length = match first {
            254 => u32::from_le_bytes(cursor.array()?).into(),
            length => u64::from(length),
        };
        let free = if is_value { cursor.byte()? } else { 0 };
        let range = cursor.take(length)?;
        cursor.take(free.into())?;
        Ok(bytes.slice(range))
    };
    loop {
        match cursor.byte()? {
            END if cursor.remaining() > 0 => return Err(WRONG_SIZE),
            END if count < 254 && u64::from(count) != items => return Err(WRONG_COUNT),
            END => return Ok(()),
            first => visit(text(&mut cursor, first, false)?)?,
        }
        let first = cursor.byte()?;
        visit(text(&mut cursor, first, true)?)?;
        items += 1;
    }
}
