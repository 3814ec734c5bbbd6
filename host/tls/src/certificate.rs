//! [`Certificate`]: the fields of an X.509 certificate that this program needs.
//!
//! ```text
//! Certificate     ::= { tbsCertificate, algorithm, signature }                           RFC 5280, section 4.1
//! tbsCertificate  ::= { [0] version?, serial, algorithm, issuer, { from, until }, subject, key, ..., [3] extensions? }
//! subject         ::= { { { id, text } }... }        extensions ::= { { id, critical?, bytes }... }
//! ```
//! Reading a certificate does not make it trusted: rustls has verified it before.

use jiff::civil::{Date, date};

/// Tag of a list of values.
const SEQUENCE: u8 = 0x30;
const VERSION: u8 = 0xa0;
const EXTENSIONS: u8 = 0xa3;
/// Tag of a time with a two-digit year; other times have four digits.
const SHORT_TIME: u8 = 0x17;
const COMMON_NAME: &[u8] = &[0x55, 0x04, 0x03];
const EXTENDED_KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x25];
const FOR_SERVERS: &[u8] = &[0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01];

/// What a certificate says about its owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// The common name. In a client's certificate it is the name of the user.
    pub name: Option<String>,
    /// When it expires, in seconds since 1970.
    pub expires_s: u64,
    /// True if it may be used by servers (extended key usage), as the certificates of nodes may.
    pub is_for_servers: bool,
}

impl Certificate {
    /// Parses a certificate in DER encoding; `None` if it is not one.
    #[must_use]
    pub fn read(encoded: &[u8]) -> Option<Self> {
        let mut body = Values(Values(encoded).list()?).list().map(Values)?;
        if body.0.first() == Some(&VERSION) {
            body.next()?;
        }
        for _serial_algorithm_issuer in 0..3 {
            body.next()?;
        }
        let mut validity = Values(body.list()?);
        validity.next()?;
        let expires_s = unix_seconds(validity.next()?)?;
        let name = common_name(Values(body.list()?));
        let extensions = body.find(|(tag, _)| *tag == EXTENSIONS).map(|(_, content)| content);
        let is_for_servers =
            extensions.is_some_and(|content| is_for_servers(content) == Some(true));
        Some(Self { name, expires_s, is_for_servers })
    }
}

/// A series of DER values: each has a tag, a length and content.
struct Values<'a>(&'a [u8]);

impl<'a> Values<'a> {
    /// The content of the next value, if that is a list.
    fn list(&mut self) -> Option<&'a [u8]> {
        self.next().filter(|(tag, _)| *tag == SEQUENCE).map(|(_, content)| content)
    }
}

impl<'a> Iterator for Values<'a> {
    type Item = (u8, &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let (&[tag, length], rest) = self.0.split_first_chunk()?;
        // Above 127, this is the number of bytes that hold the length.
        let digits = if length < 0x80 { 0 } else { usize::from(length - 0x80) };
        if digits > 3 {
            return None;
        }
        let (length_bytes, rest) = rest.split_at_checked(digits)?;
        let length_bytes = length_bytes.iter().fold(0, |sum, digit| sum << 8 | usize::from(*digit));
        let length = if digits == 0 { usize::from(length) } else { length_bytes };
        let (content, rest) = rest.split_at_checked(length)?;
        self.0 = rest;
        Some((tag, content))
    }
}

fn common_name(subject: Values<'_>) -> Option<String> {
    let mut parts = subject.flat_map(|(_, set)| Values(set));
    parts.find_map(|(_, part)| {
        let mut part = Values(part);
        let is_match = part.next()?.1 == COMMON_NAME;
        let text = str::from_utf8(part.next()?.1).ok().filter(|text| !text.is_empty())?;
        is_match.then(|| text.to_owned())
    })
}

fn is_for_servers(extensions: &[u8]) -> Option<bool> {
    let usage = Values(Values(extensions).list()?).find_map(|(_, extension)| {
        let mut extension = Values(extension);
        if extension.next()?.1 != EXTENDED_KEY_USAGE {
            return None;
        }
        extension.last().map(|(_, bytes)| bytes)
    })?;
    Some(Values(Values(usage).list()?).any(|(_, purpose)| purpose == FOR_SERVERS))
}

/// Converts `YYMMDDhhmmssZ` or `YYYYMMDDhhmmssZ` to seconds since 1970.
fn unix_seconds((tag, text): (u8, &[u8])) -> Option<u64> {
    let text = str::from_utf8(text).ok()?;
    let (year, rest) = text.split_at_checked(if tag == SHORT_TIME { 2 } else { 4 })?;
    let year: u16 = year.parse().ok()?;
    // Two-digit years run from 1950 to 2049.
    let year = if tag == SHORT_TIME { year + if year < 50 { 2000 } else { 1900 } } else { year };
    let part = |offset: usize| rest.get(offset..offset + 2)?.parse::<u64>().ok();
    let month = Date::new(year.try_into().ok()?, part(0)?.try_into().ok()?, 1).ok()?;
    let days_before = month.duration_since(date(1970, 1, 1)).as_hours() / 24;
    let days = part(2)?.checked_add_signed(days_before - 1)?;
    Some(((days * 24 + part(4)?) * 60 + part(6)?) * 60 + part(8)?)
}

#[cfg(test)]
mod tests {
    use super::{SHORT_TIME, unix_seconds};

    #[test]
    fn a_time_is_read_as_seconds_since_1970() {
        let long = |text: &str| unix_seconds((0x18, text.as_bytes()));
        assert_eq!(long("19700101000000Z"), Some(0));
        assert_eq!(long("20000301000000Z"), Some(951_868_800));
        assert_eq!(long("20240229120000Z"), Some(1_709_208_000));
        assert_eq!(unix_seconds((SHORT_TIME, b"261218145900Z")), Some(1_797_605_940));
        assert_eq!(long("99991231235959Z"), Some(253_402_300_799), "no expiry");
        for wrong in ["", "2024", "20241301000000Z", "20240x01000000Z", "19690101000000Z"] {
            assert_eq!(long(wrong), None, "{wrong}");
        }
    }
}
