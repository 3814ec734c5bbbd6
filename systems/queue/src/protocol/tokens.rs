//! [`Tokens`]: parses the numbers of a line as beanstalkd does, with the rules of its C functions.

use super::ParseError;

/// The part of a line that has not been parsed yet.
pub(super) struct Tokens<'a>(pub(super) &'a [u8]);

impl<'a> Tokens<'a> {
    /// Skips leading spaces and parses a number up to `max`. Only digits are allowed.
    pub(super) fn number(&mut self, max: u64) -> Result<u64, ParseError> {
        self.skip_while(|byte| byte == b' ');
        let digits = self.take_while(|byte| byte.is_ascii_digit());
        if digits.is_empty() {
            return Err(ParseError::BadFormat);
        }
        parse_digits(digits).filter(|number| *number <= max).ok_or(ParseError::BadFormat)
    }

    /// Parses a number of 32 bits.
    pub(super) fn number_u32(&mut self) -> Result<u32, ParseError> {
        let number = self.number(u64::from(u32::MAX))?;
        Ok(u32::try_from(number).expect("the number is at most u32::MAX"))
    }

    /// Checks that nothing is left.
    pub(super) fn end(&self) -> Result<(), ParseError> {
        if self.0.is_empty() { Ok(()) } else { Err(ParseError::BadFormat) }
    }

    pub(super) fn skip_while(&mut self, is_skipped: impl Fn(u8) -> bool) {
        self.take_while(is_skipped);
    }

    /// Takes the leading bytes that meet the condition.
    pub(super) fn take_while(&mut self, is_taken: impl Fn(u8) -> bool) -> &'a [u8] {
        let end = self.0.iter().position(|byte| !is_taken(*byte)).unwrap_or(self.0.len());
        let (taken, rest) = self.0.split_at(end);
        self.0 = rest;
        taken
    }

    /// Parses a signed number like C's `strtol`, allowing any trailing text. Returns `None` if there are no digits.
    pub(super) fn signed(&mut self) -> Result<Option<i128>, ParseError> {
        self.skip_while(|byte| byte == b' ' || (b'\t'..=b'\r').contains(&byte));
        let is_negative = self.0.first() == Some(&b'-');
        if is_negative || self.0.first() == Some(&b'+') {
            self.0 = &self.0[1..];
        }
        let digits = self.take_while(|byte| byte.is_ascii_digit());
        if digits.is_empty() {
            return Ok(None);
        }
        let number = i128::from(parse_digits(digits).ok_or(ParseError::BadFormat)?);
        Ok(Some(if is_negative { -number } else { number }))
    }
}

fn parse_digits(digits: &[u8]) -> Option<u64> {
    digits.iter().try_fold(0u64, |number, digit| {
        number.checked_mul(10)?.checked_add(u64::from(digit - b'0'))
    })
}

/// Truncates to the lowest 32 bits, like a cast in C.
pub(super) fn truncate_to_u32(number: i128) -> u32 {
    let low = number.rem_euclid(1 << 32);
    u32::try_from(low).expect("a remainder is below its divisor")
}
