//! Restores numbers that a float cannot represent: 100000000000000000001 and 100000000000000000002 are different
//! values.

use std::collections::BTreeMap;

use serde_json::{Value, value::RawValue};

/// Replaces each number in `value` that is not exact with the text of its digits. `text` is the JSON from which the
/// value was parsed. The checker treats a number and the text of its digits as equal.
pub(crate) fn restore(value: &mut Value, text: &str) {
    match value {
        Value::Number(number) if number.is_f64() => {
            let (written, parsed) = (decimal(text), decimal(&number.to_string()));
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
fn decimal(number: &str) -> Option<(bool, String, i64)> {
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
    Some((
        is_negative,
        significant.to_owned(),
        if significant.is_empty() { 0 } else { exponent + shift },
    ))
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
    fn only_numbers_that_a_float_cannot_represent_are_restored() {
        assert_eq!(read("[1.50, 1e3, -0.0, 7]"), json!([1.5, 1000.0, -0.0, 7]));
        assert_eq!(read("100000000000000000001"), json!("100000000000000000001"));
        assert_eq!(
            read("{\"a\": [null, 0.10000000000000000000000001], \"b\": 100000000000000000000}"),
            json!({ "a": [null, "0.10000000000000000000000001"], "b": 1e20 })
        );
    }
}
