//! Compares numbers by their exact value: 1 and 1.0 are the same, but 100000000000000000001 and 100000000000000000002
//! are not, although a float cannot tell them apart.

use std::collections::BTreeMap;

use serde_json::{Number, Value, value::RawValue};

/// A number as its sign, its significant digits and its exponent.
type Decimal = (bool, String, i64);

/// Maps all spellings of a number to the same bytes. A string counts as a number only if that number also occurs in the
/// history: on their own, `"1"` and `"1.0"` are different.
#[derive(Debug, Default)]
pub(crate) struct Numbers(BTreeMap<Decimal, Spellings>);

#[derive(Debug)]
struct Spellings {
    first: Box<str>,
    /// The first two distinct JSON strings that spell this number.
    strings: [Option<Box<str>>; 2],
    has_number: bool,
}

impl Numbers {
    /// The bytes that the checker compares for a JSON number with this text, or for a string.
    ///
    /// # Errors
    /// If a number would be equal to two strings that are not equal to each other.
    pub(crate) fn bytes(&mut self, text: &str, is_number: bool) -> Result<Vec<u8>, String> {
        let is_numeral = is_number
            || (text.starts_with(|first: char| first == '-' || first.is_ascii_digit())
                && text.ends_with(|last: char| last.is_ascii_digit())
                && text.parse::<Number>().is_ok());
        let Some(value) = is_numeral.then(|| decimal(text)).flatten() else {
            return Ok(text.into());
        };
        let new = || Spellings { first: text.into(), strings: [None, None], has_number: false };
        let known = self.0.entry(value).or_insert_with(new);
        let is_free_or_same =
            |string: &&mut Option<Box<str>>| string.as_deref().is_none_or(|known| known == text);
        if is_number {
            known.has_number = true;
        } else if let Some(string) = known.strings.iter_mut().find(is_free_or_same) {
            *string = Some(text.into());
        }
        match &known.strings {
            [Some(one), Some(other)] if known.has_number => Err(format!(
                "the history contains the strings {one:?} and {other:?}, and a number that could stand for either \
                 string; write all of them as strings, or all as numbers"
            )),
            _ => {
                Ok(if known.has_number { known.first.as_bytes() } else { text.as_bytes() }.to_vec())
            }
        }
    }
}

/// Replaces each number in `value` that lost precision in parsing with a string of its original digits. `text` is the
/// JSON that `value` was parsed from. The checker treats a number and the string of its digits as equal.
pub(crate) fn restore(value: &mut Value, text: &str) {
    match value {
        Value::Number(number) if number.is_f64() => {
            let written = decimal(text);
            let parsed = decimal(&number.to_string());
            if written != parsed {
                *value = Value::String(text.trim().to_owned());
            }
        }
        Value::Array(items) if items.iter().any(may_be_inexact) => {
            let texts: Vec<&RawValue> = serde_json::from_str(text).unwrap_or_default();
            items.iter_mut().zip(texts).for_each(|(item, text)| restore(item, text.get()));
        }
        Value::Object(fields) if fields.values().any(may_be_inexact) => {
            let texts: BTreeMap<String, &RawValue> = serde_json::from_str(text).unwrap_or_default();
            for (name, field) in fields {
                if let Some(text) = texts.get(name) {
                    restore(field, text.get());
                }
            }
        }
        _ => {}
    }
}

fn may_be_inexact(value: &Value) -> bool {
    value.is_f64() || value.is_array() || value.is_object()
}

/// Splits a number into its sign, its significant digits and its exponent, so that different spellings compare as
/// equal.
fn decimal(number: &str) -> Option<Decimal> {
    let number = number.trim();
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (is_negative, mantissa) = match mantissa.strip_prefix('-') {
        Some(mantissa) => (true, mantissa),
        None => (false, mantissa),
    };
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = [whole, fraction].concat();
    let significant = digits.trim_end_matches('0');
    let shift = i64::try_from(digits.len() - significant.len()).ok()?
        - i64::try_from(fraction.len()).ok()?;
    let exponent: i64 = exponent.trim_start_matches('+').parse().ok()?;
    let significant = significant.trim_start_matches('0');
    if significant.is_empty() {
        return Some((false, String::new(), 0));
    }
    Some((is_negative, significant.to_owned(), exponent.checked_add(shift)?))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::restore;

    fn read(text: &str) -> Value {
        let mut value = serde_json::from_str(text).unwrap();
        restore(&mut value, text);
        value
    }

    #[test]
    fn only_numbers_that_a_float_cannot_represent_are_kept_as_strings() {
        assert_eq!(read("[1.50, 1e3, -0.0, 7]"), json!([1.5, 1000.0, -0.0, 7]));
        assert_eq!(read("100000000000000000001"), json!("100000000000000000001"));
        assert_eq!(
            read("{\"a\": [null, 0.10000000000000000000000001], \"b\": 100000000000000000000}"),
            json!({ "a": [null, "0.10000000000000000000000001"], "b": 1e20 })
        );
    }
}
