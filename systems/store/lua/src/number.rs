//! Conversion between numbers and strings, like C's `%.14g` and `strtod`.

use alloc::{format, string::String, vec::Vec};

/// The number of digits that `tostring` writes.
const DIGITS: usize = 14;
/// The smallest number that `%.14g` writes with a positive exponent.
const PLAIN_MAX: f64 = 1e14;

/// Writes a number as `tostring` does.
pub(crate) fn write(text: &mut Vec<u8>, number: f64) {
    if number.abs() < PLAIN_MAX {
        let whole = number as i64;
        if whole as f64 == number && (whole != 0 || number.is_sign_positive()) {
            return write_whole(text, whole);
        }
    }
    text.extend_from_slice(general(number, DIGITS, false).as_bytes());
}

fn write_whole(text: &mut Vec<u8>, whole: i64) {
    let mut digits = [0; 20];
    let mut start = digits.len();
    let mut rest = whole.unsigned_abs();
    loop {
        start -= 1;
        digits[start] = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            break;
        }
    }
    if whole < 0 {
        text.push(b'-');
    }
    text.extend_from_slice(&digits[start..]);
}

/// The text of infinity and NaN. The sign of NaN differs between processors, so it is always the one that `0/0` has on
/// x86-64.
pub(crate) fn without_digits(number: f64) -> Option<&'static str> {
    match number {
        _ if number.is_nan() => Some("-nan"),
        f64::INFINITY => Some("inf"),
        f64::NEG_INFINITY => Some("-inf"),
        _ => None,
    }
}

/// Formats like `%.{digits}g`; `keeps_zeros` is the flag `#`.
pub(crate) fn general(number: f64, digits: usize, keeps_zeros: bool) -> String {
    if let Some(text) = without_digits(number) {
        return text.into();
    }
    let digits = digits.max(1);
    let scientific = format!("{:.*e}", digits - 1, number);
    let (mantissa, exponent) = scientific.split_once('e').expect("this form has an exponent");
    let exponent: i32 = exponent.parse().expect("an exponent is a small number");
    if exponent < -4 || exponent >= i32::try_from(digits).unwrap_or(i32::MAX) {
        let mantissa = if keeps_zeros { mantissa } else { without_zeros(mantissa) };
        return with_exponent(mantissa, exponent);
    }
    let decimals = usize::try_from(digits as i64 - 1 - i64::from(exponent)).unwrap_or(0);
    let plain = format!("{number:.decimals$}");
    if keeps_zeros { plain } else { without_zeros(&plain).into() }
}

/// Formats like `%.{decimals}e`.
pub(crate) fn scientific(number: f64, decimals: usize) -> String {
    if let Some(text) = without_digits(number) {
        return text.into();
    }
    let text = format!("{number:.decimals$e}");
    let (mantissa, exponent) = text.split_once('e').expect("this form has an exponent");
    with_exponent(mantissa, exponent.parse().expect("an exponent is a small number"))
}

/// Writes the exponent like C, with a sign and at least two digits.
fn with_exponent(mantissa: &str, exponent: i32) -> String {
    let sign = if exponent < 0 { '-' } else { '+' };
    format!("{mantissa}e{sign}{:02}", exponent.unsigned_abs())
}

fn without_zeros(text: &str) -> &str {
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text }
}

/// Parses a whole string as a number, with optional space around it. Like a string of C, it ends at a zero byte.
pub(crate) fn parse(text: &[u8]) -> Option<f64> {
    let start = text.iter().position(|byte| !is_space(*byte))?;
    let (number, length) = parse_front(&text[start..])?;
    let behind = text[start + length..].iter().find(|byte| !is_space(**byte));
    matches!(behind, None | Some(0)).then_some(number)
}

/// True for a character that C's `isspace` accepts.
pub(crate) const fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | 9..=13)
}

/// Parses the number at the start of a string and returns its length too. It may be decimal, hexadecimal, `inf` or
/// `nan`.
pub(crate) fn parse_front(text: &[u8]) -> Option<(f64, usize)> {
    let signed = usize::from(matches!(text.first(), Some(b'+' | b'-')));
    let sign = if text.first() == Some(&b'-') { -1.0 } else { 1.0 };
    let body = &text[signed..];
    let starts =
        |word: &[u8]| body.get(..word.len()).is_some_and(|front| front.eq_ignore_ascii_case(word));
    let (number, length) = match body {
        [b'0', b'x' | b'X', ..] => {
            hexadecimal(&body[2..]).map_or((0.0, 1), |(number, length)| (number, length + 2))
        }
        _ if starts(b"infinity") => (f64::INFINITY, 8),
        _ if starts(b"inf") => (f64::INFINITY, 3),
        _ if starts(b"nan") => (f64::NAN, 3),
        _ => decimal(body)?,
    };
    Some((sign * number, signed + length))
}

fn digits(text: &[u8]) -> usize {
    text.iter().take_while(|byte| byte.is_ascii_digit()).count()
}

fn decimal(text: &[u8]) -> Option<(f64, usize)> {
    let whole = digits(text);
    if whole > 0 && whole < 16 && !matches!(text.get(whole), Some(b'.' | b'e' | b'E')) {
        let number =
            text[..whole].iter().fold(0_u64, |sum, byte| sum * 10 + u64::from(byte - b'0'));
        return Some((number as f64, whole));
    }
    let mut length = whole;
    if text.get(length) == Some(&b'.') {
        let decimals = digits(&text[length + 1..]);
        if whole + decimals == 0 {
            return None;
        }
        length += 1 + decimals;
    }
    if length == 0 {
        return None;
    }
    if matches!(text.get(length), Some(b'e' | b'E')) {
        let signed = usize::from(matches!(text.get(length + 1), Some(b'+' | b'-')));
        let exponent = digits(&text[length + 1 + signed..]);
        if exponent > 0 {
            length += 1 + signed + exponent;
        }
    }
    let text = core::str::from_utf8(&text[..length]).ok()?;
    text.parse().ok().map(|number| (number, length))
}

/// Parses the digits after `0x`, with an optional point and binary exponent.
fn hexadecimal(text: &[u8]) -> Option<(f64, usize)> {
    let mut mantissa = 0_u64;
    let mut exponent = 0_i32;
    let mut length = 0;
    let mut has_digits = false;
    let mut has_point = false;
    while let Some(byte) = text.get(length) {
        match char::from(*byte).to_digit(16) {
            Some(digit) => {
                has_digits = true;
                if mantissa >> 59 == 0 {
                    mantissa = mantissa << 4 | u64::from(digit);
                    exponent -= if has_point { 4 } else { 0 };
                } else {
                    // A digit that does not fit still decides the direction of rounding.
                    mantissa |= u64::from(digit != 0);
                    exponent = exponent.saturating_add(if has_point { 0 } else { 4 });
                }
            }
            None if *byte == b'.' && !has_point => has_point = true,
            None => break,
        }
        length += 1;
    }
    if !has_digits {
        return None;
    }
    if matches!(text.get(length), Some(b'p' | b'P')) {
        let sign = text.get(length + 1);
        let signed = usize::from(matches!(sign, Some(b'+' | b'-')));
        let count = digits(&text[length + 1 + signed..]);
        if count > 0 {
            let power = text[length + 1 + signed..][..count].iter();
            let power =
                power.fold(0_i32, |sum, byte| (sum * 10 + i32::from(byte - b'0')).min(100_000));
            exponent = exponent.saturating_add(if sign == Some(&b'-') { -power } else { power });
            length += 1 + signed + count;
        }
    }
    Some((libm::ldexp(mantissa as f64, exponent), length))
}

/// Adding this to a number below 2^51 leaves no bits for a fraction, and the lower bits of the sum are the integer.
const ROUNDING: f64 = 6_755_399_441_055_744.0;
/// The trick with `ROUNDING` works below 2^51. From 2^52 on, every float is an integer; in between, the only possible
/// fraction is one half.
const FRACTIONS_MAX: f64 = 2_251_799_813_685_248.0;

/// Rounds down.
#[inline]
pub(crate) fn floor(number: f64) -> f64 {
    if number.abs() < FRACTIONS_MAX {
        let nearest = (number + ROUNDING) - ROUNDING;
        return match nearest {
            _ if nearest == number => number,
            _ if nearest > number => nearest - 1.0,
            _ => nearest,
        };
    }
    floor_far(number)
}

#[cold]
#[inline(never)]
fn floor_far(number: f64) -> f64 {
    libm::floor(number)
}

/// The lower 32 bits of the nearest integer.
#[inline]
pub(crate) const fn low_bits(number: f64) -> u32 {
    (number + ROUNDING).to_bits() as u32
}

/// Converts a number to C's `long` by truncating it. An out-of-range number becomes the minimum `long`, as on x86-64.
pub(crate) fn to_integer(number: f64) -> i64 {
    let fits = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&number);
    if fits { number as i64 } else { i64::MIN }
}

/// Converts a number to C's `unsigned long`. Negative numbers wrap around.
pub(crate) fn to_unsigned(number: f64) -> u64 {
    const HALF: f64 = 9_223_372_036_854_775_808.0;
    if number < HALF {
        to_integer(number) as u64
    } else {
        (to_integer(number - HALF) as u64) ^ 1 << 63
    }
}

/// The bits of a number for serialization. NaN has the same bits on every machine.
pub(crate) fn to_bits(number: f64) -> u64 {
    if number.is_nan() { 0xfff8_0000_0000_0000 } else { number.to_bits() }
}
