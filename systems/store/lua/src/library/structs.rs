//! The library `struct`: packs values like the fields of a C struct, according to a format string.
//!
//! ```text
//!   b B   h H   l L   T   iN IN     integers of 1, 2, 8, 8 and N bytes (default 4); lowercase letters are signed
//!   f d   s   cN   x                floats of 4 and 8 bytes, a zero-terminated string, N characters, a padding byte
//!   > <   !N                        big-endian, little-endian; alignment of up to N bytes
//! ```

use alloc::{format, vec::Vec};

use crate::{
    Error,
    library::Function,
    machine::{Call, ReturnValues},
    number,
    value::{StringId, Value},
};

pub(super) const FUNCTIONS: &[(&str, Function)] =
    &[("pack", pack), ("size", size), ("unpack", unpack)];

/// The maximum size of an integer in bytes.
const INTEGER_BYTES_MAX: u64 = 32;
/// The maximum number of values that one call returns.
const VALUES_MAX: usize = 7990;

/// The parser of a format string.
struct Layout {
    text: StringId,
    position: usize,
    is_big_endian: bool,
    alignment: u64,
}

/// A field: its format character and its size in bytes.
#[derive(Clone, Copy)]
struct Field {
    kind: u8,
    size: u64,
}

impl Layout {
    fn new(call: &mut Call<'_>) -> Result<Self, Error> {
        Ok(Self { text: call.string(0)?, position: 0, is_big_endian: false, alignment: 1 })
    }

    fn peek(&self, call: &Call<'_>) -> Option<u8> {
        // As in C, a zero byte ends the format string.
        call.bytes(self.text).get(self.position).copied().filter(|byte| *byte != 0)
    }

    /// Parses a number, if there is one; otherwise returns `default`.
    fn number(&mut self, call: &mut Call<'_>, default: u64) -> Result<u64, Error> {
        let mut number = None;
        while let Some(digit @ b'0'..=b'9') = self.peek(call) {
            let next = number.unwrap_or(0) * 10 + u64::from(digit - b'0');
            if next > i32::MAX as u64 {
                return Err(call.error("integral size overflow"));
            }
            number = Some(next);
            self.position += 1;
        }
        Ok(number.unwrap_or(default))
    }

    /// Parses the next field. Its size is 0 if the character is an option, or if the size depends on the value.
    fn next(&mut self, call: &mut Call<'_>) -> Result<Option<Field>, Error> {
        let Some(kind) = self.peek(call) else {
            return Ok(None);
        };
        self.position += 1;
        let size = match kind {
            b'b' | b'B' | b'x' => 1,
            b'h' | b'H' => 2,
            b'f' => 4,
            b'l' | b'L' | b'T' | b'd' => 8,
            b'c' => self.number(call, 1)?,
            b'i' | b'I' => {
                let size = self.number(call, 4)?;
                if size > INTEGER_BYTES_MAX {
                    let message =
                        format!("integral size {size} is larger than limit of {INTEGER_BYTES_MAX}");
                    return Err(call.error(&message));
                }
                size
            }
            _ => 0,
        };
        Ok(Some(Field { kind, size }))
    }

    /// The number of padding bytes in front of a field.
    fn padding(&self, position: u64, field: Field) -> u64 {
        if field.size == 0 || field.kind == b'c' {
            return 0;
        }
        let size = field.size.min(self.alignment);
        size.wrapping_sub(position & size.wrapping_sub(1)) & size.wrapping_sub(1)
    }

    /// Applies an option, which changes the layout of the following fields.
    fn control(&mut self, call: &mut Call<'_>, kind: u8) -> Result<(), Error> {
        match kind {
            b' ' => {}
            b'>' => self.is_big_endian = true,
            b'<' => self.is_big_endian = false,
            b'!' => {
                let alignment = self.number(call, 8)?;
                if !alignment.is_power_of_two() {
                    return Err(call.error(&format!("alignment {alignment} is not a power of 2")));
                }
                self.alignment = alignment;
            }
            _ => {
                return Err(
                    call.bad_argument(0, &format!("invalid format option '{}'", char::from(kind)))
                );
            }
        }
        Ok(())
    }

    /// Converts little-endian bytes to the selected byte order, or back.
    fn to_byte_order(&self, bytes: &mut [u8]) {
        if self.is_big_endian {
            bytes.reverse();
        }
    }
}

fn pack(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let mut layout = Layout::new(call)?;
    let mut bytes = Vec::new();
    let mut argument = 1;
    while let Some(field) = layout.next(call)? {
        call.lua.heap.charge(1)?;
        let padding = layout.padding(bytes.len() as u64, field) as usize;
        bytes.resize(bytes.len() + padding, 0);
        let start = bytes.len();
        match field.kind {
            b'b' | b'B' | b'h' | b'H' | b'l' | b'L' | b'T' | b'i' | b'I' => {
                let number = call.number(argument)?;
                bytes.extend_from_slice(&number::to_unsigned(number).to_le_bytes());
                bytes.resize(start + field.size as usize, 0);
            }
            b'f' => {
                let number = call.number(argument)?;
                let bits = if number.is_nan() { 0xffc0_0000 } else { (number as f32).to_bits() };
                bytes.extend_from_slice(&bits.to_le_bytes());
            }
            b'd' => bytes.extend_from_slice(&number::to_bits(call.number(argument)?).to_le_bytes()),
            b'c' | b's' => {
                pack_string(call, field, argument, &mut bytes)?;
                argument += 1;
                continue;
            }
            b'x' => {
                bytes.push(0);
                continue;
            }
            other => {
                layout.control(call, other)?;
                continue;
            }
        }
        layout.to_byte_order(&mut bytes[start..]);
        argument += 1;
    }
    call.lua.heap.string_from(bytes).map(ReturnValues::One)
}

fn pack_string(
    call: &mut Call<'_>,
    field: Field,
    argument: usize,
    bytes: &mut Vec<u8>,
) -> Result<(), Error> {
    let string = call.string(argument)?;
    let length = call.bytes(string).len() as u64;
    if length + bytes.len() as u64 > call.lua.heap.bytes_left() {
        return Err(Error::TooMuchMemory);
    }
    let size = if field.size == 0 { length } else { field.size };
    if length < size {
        return Err(call.bad_argument(argument + 1, "string too short"));
    }
    bytes.extend_from_slice(&call.bytes(string)[..size as usize]);
    if field.kind == b's' {
        bytes.push(0);
    }
    Ok(())
}

fn unpack(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let mut layout = Layout::new(call)?;
    let data = call.string(1)?;
    let data = call.bytes(data).to_vec();
    // A negative offset wraps around to far past the end of the data, as in C.
    let Some(mut position) = (call.integer_or(2, 1)? as u64).checked_sub(1) else {
        return Err(call.bad_argument(2, "offset must be 1 or greater"));
    };
    let mut values: Vec<Value> = Vec::new();
    while let Some(mut field) = layout.next(call)? {
        call.lua.heap.charge(1)?;
        position = position.saturating_add(layout.padding(position, field));
        if values.len() >= VALUES_MAX {
            return Err(call.error("stack overflow (too many results)"));
        }
        if field.kind == b'c' && field.size == 0 {
            // For `c0`, the previously unpacked value gives the length of the string.
            let Some(size) = values.pop().and_then(|value| call.lua.number(value)) else {
                return Err(call.error("format 'c0' needs a previous size"));
            };
            field.size = number::to_unsigned(size);
        }
        let rest = usize::try_from(position).ok().and_then(|position| data.get(position..));
        let Some(bytes) = rest.and_then(|rest| rest.get(..usize::try_from(field.size).ok()?))
        else {
            return Err(call.bad_argument(1, "data string too short"));
        };
        match field.kind {
            b'c' => values.push(call.lua.string(bytes)?),
            b's' => {
                let rest = rest.unwrap_or_default();
                let Some(length) = rest.iter().position(|byte| *byte == 0) else {
                    return Err(call.error("unfinished string in data"));
                };
                values.push(call.lua.string(&rest[..length])?);
                field.size = length as u64 + 1;
            }
            b'x' => {}
            b'b' | b'B' | b'h' | b'H' | b'l' | b'L' | b'T' | b'i' | b'I' | b'f' | b'd' => {
                let mut bytes = bytes.to_vec();
                layout.to_byte_order(&mut bytes);
                values.push(Value::Number(read_number(field, &bytes)));
            }
            other => layout.control(call, other)?,
        }
        position += field.size;
    }
    values.push(Value::Number(position as f64 + 1.0));
    call.lua.return_values = values;
    Ok(ReturnValues::Many)
}

/// Reads a little-endian number.
fn read_number(field: Field, bytes: &[u8]) -> f64 {
    let mut word = [0; 8];
    let length = bytes.len().min(8);
    word[..length].copy_from_slice(&bytes[..length]);
    let bits = u64::from_le_bytes(word);
    match field.kind {
        b'f' => f64::from(f32::from_bits(bits as u32)),
        b'd' => f64::from_bits(bits),
        kind if kind.is_ascii_uppercase() => bits as f64,
        _ => {
            let unused = 64 - 8 * length as u32;
            // A zero-length integer has no sign bit.
            if unused == 64 { 0.0 } else { ((bits << unused) as i64 >> unused) as f64 }
        }
    }
}

fn size(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let mut layout = Layout::new(call)?;
    let mut position = 0_u64;
    while let Some(field) = layout.next(call)? {
        call.lua.heap.charge(1)?;
        position += layout.padding(position, field) + field.size;
        match field.kind {
            b's' => return Err(call.bad_argument(0, "option 's' has no fixed size")),
            b'c' if field.size == 0 => {
                return Err(call.bad_argument(0, "option 'c0' has no fixed size"));
            }
            kind if !kind.is_ascii_alphanumeric() => layout.control(call, kind)?,
            _ => {}
        }
    }
    Ok((position as f64).into())
}
