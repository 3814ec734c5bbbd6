//! Values of fields: numbers and texts with limits, stored JSON, and bytes.

use base64::{Engine, prelude::BASE64_STANDARD};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de::Error};
use serde_json::{Value, value::RawValue};

/// The pattern of an integer as a string, because JSON numbers cannot represent all 64-bit integers exactly.
pub(crate) const DIGITS: &str = "^[0-9]{1,20}$";

/// An integer whose limits are checked when it is read.
#[derive(Clone, Copy, Debug, Default, Serialize, JsonSchema)]
#[schemars(inline, description = "", extend("minimum" = MIN, "maximum" = MAX))]
pub struct Integer<const MIN: u64, const MAX: u64>(pub u64);

impl<'de, const MIN: u64, const MAX: u64> Deserialize<'de> for Integer<MIN, MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let number = u64::deserialize(deserializer)?;
        if (MIN..=MAX).contains(&number) {
            Ok(Self(number))
        } else {
            Err(Error::custom("out of range"))
        }
    }
}

impl<const MIN: u64, const MAX: u64> From<Integer<MIN, MAX>> for u64 {
    fn from(number: Integer<MIN, MAX>) -> Self {
        number.0
    }
}

/// A text whose length, from 1 to `MAX` bytes, is checked when it is read.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
#[schemars(inline, description = "", extend("minLength" = 1, "maxLength" = MAX))]
pub struct Text<const MAX: usize>(pub String);

impl<'de, const MAX: usize> Deserialize<'de> for Text<MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        if (1..=MAX).contains(&text.len()) {
            Ok(Self(text))
        } else {
            Err(Error::custom("wrong length"))
        }
    }
}

/// JSON that is copied byte for byte, so that a number keeps all its digits.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(inline, description = "")]
pub struct RawJson(#[schemars(with = "Value")] pub Box<RawValue>);

impl RawJson {
    /// Stored bytes as they are if they are JSON, and otherwise as a string.
    #[must_use]
    pub fn of_stored(bytes: &[u8]) -> Self {
        serde_json::from_slice(bytes).unwrap_or_else(|_| Self::string(bytes))
    }

    /// Bytes as a string.
    #[must_use]
    pub fn string(bytes: &[u8]) -> Self {
        Self(serde_json::value::to_raw_value(&String::from_utf8_lossy(bytes)).unwrap_or_default())
    }
}

/// Bytes as a text, which is an approximation if they are not UTF-8.
#[must_use]
pub fn text(bytes: &[u8]) -> String {
    str::from_utf8(bytes)
        .map_or_else(|_| String::from_utf8_lossy(bytes).into_owned(), str::to_owned)
}

/// The second field of bytes that are not UTF-8, such as `valueBase64` beside `value`.
#[must_use]
pub fn base64_if_binary(bytes: &[u8]) -> Option<String> {
    str::from_utf8(bytes).is_err().then(|| BASE64_STANDARD.encode(bytes))
}

/// The bytes that such a pair of fields stands for.
#[must_use]
pub fn exact_bytes(text: &str, base64: Option<&str>) -> Vec<u8> {
    base64.and_then(|base64| BASE64_STANDARD.decode(base64).ok()).unwrap_or_else(|| text.into())
}

/// Reads a field in which null, `Some(None)`, has another meaning than its absence.
pub(crate) fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}
