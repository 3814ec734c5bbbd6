//! `string.format`, which works like C's `sprintf`.

use alloc::{format, string::String, vec::Vec};

use crate::{
    Error,
    library::buffer::Buffer,
    machine::{Call, ReturnValues},
    number,
};

/// A string of at least this many bytes is copied without padding if the format has no precision, whatever the width.
const PADDED_BYTES_MAX: usize = 100;

/// A format specification such as `%-5.2f`.
#[derive(Debug, Default)]
struct FormatSpec {
    is_left: bool,
    shows_plus: bool,
    shows_space: bool,
    /// The flag `#`: writes a prefix, or a decimal point even without decimals.
    is_alternate: bool,
    pads_with_zeros: bool,
    width: usize,
    precision: Option<usize>,
}

pub(super) fn format(call: &mut Call<'_>) -> Result<ReturnValues, Error> {
    let format = call.string(0)?;
    let mut text = Buffer::new(call.lua.heap.bytes_left());
    let mut offset = 0;
    let mut argument = 0;
    while let Some(byte) = call.bytes(format).get(offset).copied() {
        offset += 1;
        if byte != b'%' {
            text.append(&[byte]);
            continue;
        }
        if call.bytes(format).get(offset) == Some(&b'%') {
            offset += 1;
            text.append(b"%");
            continue;
        }
        argument += 1;
        if argument >= call.count() {
            return Err(call.bad_argument(argument, "no value"));
        }
        let spec = FormatSpec::read(call.bytes(format), &mut offset)
            .map_err(|message| call.error(message))?;
        let kind = call.bytes(format).get(offset).copied().unwrap_or(0);
        offset += 1;
        format_argument(call, &spec, kind, argument, &mut text)?;
        text.check(&call.lua.heap)?;
    }
    call.lua.heap.charge(offset as u64 / 4)?;
    text.into_string(&mut call.lua.heap).map(ReturnValues::One)
}

fn format_argument(
    call: &mut Call<'_>,
    spec: &FormatSpec,
    kind: u8,
    argument: usize,
    buffer: &mut Buffer,
) -> Result<(), Error> {
    // Long precisions take more time.
    call.lua.heap.charge(4 + spec.precision.unwrap_or(0) as u64 / 2)?;
    let text = &mut buffer.bytes;
    match kind {
        b'c' => {
            // As in C, a zero byte ends the output of this conversion.
            let byte = call.int(argument)? as u8;
            let start = text.len();
            spec.pad(&[byte], text);
            if byte == 0 {
                let end = text[start..].iter().position(|byte| *byte == 0).unwrap_or(0);
                text.truncate(start + end);
            }
        }
        b'd' | b'i' => {
            let number = call.integer(argument)?;
            spec.integer(number.unsigned_abs(), number < 0, 10, "", text);
        }
        b'u' => spec.unsigned(call.number(argument)?, 10, "", text),
        b'o' => spec.unsigned(call.number(argument)?, 8, "0", text),
        b'x' => spec.unsigned(call.number(argument)?, 16, "0x", text),
        b'X' => {
            let start = text.len();
            spec.unsigned(call.number(argument)?, 16, "0X", text);
            text[start..].make_ascii_uppercase();
        }
        b'e' | b'f' | b'g' => spec.float(call.number(argument)?, kind, text),
        b'E' | b'G' => {
            let start = text.len();
            spec.float(call.number(argument)?, kind.to_ascii_lowercase(), text);
            text[start..].make_ascii_uppercase();
        }
        b'q' => {
            let string = call.string(argument)?;
            quote(call.bytes(string), buffer);
        }
        b's' => {
            let string = call.string(argument)?;
            let bytes = call.bytes(string);
            if spec.precision.is_none() && bytes.len() >= PADDED_BYTES_MAX {
                buffer.append(bytes);
            } else {
                let end = bytes.iter().position(|byte| *byte == 0).unwrap_or(bytes.len());
                spec.pad(&bytes[..end.min(spec.precision.unwrap_or(usize::MAX))], text);
            }
        }
        _ => {
            let kind = String::from_utf8_lossy(&[kind]).replace('\0', "");
            let message = format!("invalid option '%{kind}' to 'format'");
            return Err(call.error(&message));
        }
    }
    Ok(())
}

/// Formats `%q`: a Lua string literal.
fn quote(bytes: &[u8], text: &mut Buffer) {
    text.append(b"\"");
    for byte in bytes {
        match byte {
            b'"' | b'\\' | b'\n' => text.append(&[b'\\', *byte]),
            b'\r' => text.append(b"\\r"),
            0 => text.append(b"\\000"),
            _ => text.append(&[*byte]),
        }
    }
    text.append(b"\"");
}

impl FormatSpec {
    /// Parses the flags, the width and the precision between `%` and the conversion character.
    fn read(format: &[u8], offset: &mut usize) -> Result<Self, &'static str> {
        let mut spec = Self::default();
        let start = *offset;
        loop {
            match format.get(*offset) {
                Some(b'-') => spec.is_left = true,
                Some(b'+') => spec.shows_plus = true,
                Some(b' ') => spec.shows_space = true,
                Some(b'#') => spec.is_alternate = true,
                Some(b'0') => spec.pads_with_zeros = true,
                _ => break,
            }
            *offset += 1;
        }
        if *offset - start > 5 {
            return Err("invalid format (repeated flags)");
        }
        spec.width = Self::digits(format, offset).unwrap_or(0);
        if format.get(*offset) == Some(&b'.') {
            *offset += 1;
            spec.precision = Some(Self::digits(format, offset).unwrap_or(0));
        }
        if format.get(*offset).is_some_and(u8::is_ascii_digit) {
            return Err("invalid format (width or precision too long)");
        }
        Ok(spec)
    }

    /// Parses a number with at most two digits.
    fn digits(format: &[u8], offset: &mut usize) -> Option<usize> {
        let mut number = None;
        for _ in 0..2 {
            let Some(digit @ b'0'..=b'9') = format.get(*offset) else {
                break;
            };
            number = Some(number.unwrap_or(0) * 10 + usize::from(digit - b'0'));
            *offset += 1;
        }
        number
    }

    /// Pads a string with spaces to its width.
    fn pad(&self, bytes: &[u8], text: &mut Vec<u8>) {
        let missing = self.width.saturating_sub(bytes.len());
        if !self.is_left {
            text.resize(text.len() + missing, b' ');
        }
        text.extend_from_slice(bytes);
        if self.is_left {
            text.resize(text.len() + missing, b' ');
        }
    }

    /// Writes a sign, zeros for padding and the digits.
    fn signed(
        &self,
        is_negative: bool,
        prefix: &str,
        digits: &str,
        pads_with_zeros: bool,
        text: &mut Vec<u8>,
    ) {
        let sign = match () {
            () if is_negative => "-",
            () if self.shows_plus => "+",
            () if self.shows_space => " ",
            () => "",
        };
        let length = sign.len() + prefix.len() + digits.len();
        let zeros =
            if pads_with_zeros && !self.is_left { self.width.saturating_sub(length) } else { 0 };
        self.pad(format!("{sign}{prefix}{}{digits}", "0".repeat(zeros)).as_bytes(), text);
    }

    fn integer(&self, number: u64, is_negative: bool, base: u32, prefix: &str, text: &mut Vec<u8>) {
        let mut digits = match base {
            8 => format!("{number:o}"),
            16 => format!("{number:x}"),
            _ => format!("{number}"),
        };
        if number == 0 && self.precision == Some(0) {
            digits.clear();
        }
        let missing = self.precision.unwrap_or(0).saturating_sub(digits.len());
        digits.insert_str(0, &"0".repeat(missing));
        // The prefix `0` of an octal number counts as a digit.
        let has_prefix =
            self.is_alternate && if base == 8 { !digits.starts_with('0') } else { number != 0 };
        let prefix = if has_prefix { prefix } else { "" };
        self.signed(
            is_negative,
            prefix,
            &digits,
            self.pads_with_zeros && self.precision.is_none(),
            text,
        );
    }

    /// Formats an unsigned integer. Negative numbers wrap around.
    fn unsigned(&self, number: f64, base: u32, prefix: &str, text: &mut Vec<u8>) {
        let plain = Self { shows_plus: false, shows_space: false, ..*self };
        plain.integer(number::to_unsigned(number), false, base, prefix, text);
    }

    fn float(&self, number: f64, kind: u8, text: &mut Vec<u8>) {
        let is_negative = number.is_sign_negative() || number.is_nan();
        let number = number.abs();
        if let Some(word) = number::without_digits(number) {
            return self.signed(is_negative, "", word.trim_start_matches('-'), false, text);
        }
        let precision = self.precision.unwrap_or(6);
        let mut digits: String = match kind {
            b'e' => number::scientific(number, precision),
            b'f' => format!("{number:.precision$}"),
            _ => number::general(number, precision, self.is_alternate),
        };
        if self.is_alternate && !digits.contains('.') {
            let index = digits.find('e').unwrap_or(digits.len());
            digits.insert(index, '.');
        }
        self.signed(is_negative, "", &digits, self.pads_with_zeros, text);
    }
}
