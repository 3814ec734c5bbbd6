//! Durations as people write them: `500ms`, `2.5s`, `2sec`, `1h30m`, `1 day`.
//!
//! The arithmetic uses integers. Integers are exact, and keep the float parser out of the modules that are built for
//! browsers.

use std::time::Duration;

const SECOND_NS: u64 = 1_000_000_000;

/// The significand stops accumulating digits at this value, so that multiplying it by a week in nanoseconds fits into
/// 128 bits.
const SIGNIFICAND_MAX: u128 = 10_u128.pow(22);

/// Adds up numbers with units, each rounded to the nearest nanosecond. A number without a unit is in `bare_unit`; if
/// that is `None`, the number must be `0`. A sum that is too large becomes [`Duration::MAX`], so that the caller can
/// report its own limit.
#[must_use]
pub fn parse(text: &str, bare_unit: Option<Duration>) -> Option<Duration> {
    let ns = match text.trim() {
        "0" => 0,
        text if text.bytes().any(begins_unit) => sum_parts(text)?,
        number => scale(number, bare_unit?.as_nanos())?,
    };
    Some(Duration::from_nanos_u128(ns.min(Duration::MAX.as_nanos())))
}

/// The milliseconds of a duration. They are rounded up, so that nothing happens early.
#[must_use]
pub fn ceil_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

/// True if a character begins the unit. An `e` does not: it belongs to the number, as in `1e3ms`.
const fn begins_unit(byte: u8) -> bool {
    byte.is_ascii_alphabetic() && !matches!(byte, b'e' | b'E')
}

fn sum_parts(mut rest: &str) -> Option<u128> {
    let mut sum_ns: u128 = 0;
    while !rest.is_empty() {
        let (number, tail) = rest.split_at(rest.bytes().position(begins_unit)?);
        let (unit, tail) = tail.split_at(tail.bytes().take_while(u8::is_ascii_alphabetic).count());
        sum_ns = sum_ns.saturating_add(scale(number.trim(), unit_ns(unit)?.into())?);
        rest = tail;
    }
    Some(sum_ns)
}

fn unit_ns(name: &str) -> Option<u64> {
    Some(match name {
        "us" => 1_000,
        "ms" => 1_000_000,
        "s" | "sec" | "second" | "seconds" => SECOND_NS,
        "m" | "min" | "minute" | "minutes" => 60 * SECOND_NS,
        "h" | "hour" | "hours" => 3_600 * SECOND_NS,
        "d" | "day" | "days" => 86_400 * SECOND_NS,
        "w" | "week" | "weeks" => 7 * 86_400 * SECOND_NS,
        _ => return None,
    })
}

fn scale(number: &str, unit_ns: u128) -> Option<u128> {
    let (significand, exponent) = parse_decimal(number)?;
    let product = significand.saturating_mul(unit_ns);
    let power = 10_u128.saturating_pow(u32::try_from(exponent.unsigned_abs()).unwrap_or(u32::MAX));
    let ns = match exponent {
        0.. => product.saturating_mul(power),
        _ => product.saturating_add(power / 2) / power,
    };
    // Programs that print floats may write `-0.0`.
    (ns == 0 || !number.starts_with('-')).then_some(ns)
}

/// Parses a number such as `2`, `+.5` or `1e-3` into its digits and a power of ten, without its sign.
fn parse_decimal(number: &str) -> Option<(u128, i64)> {
    let number = number.strip_prefix(['+', '-']).unwrap_or(number);
    let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let mut exponent = exponent.parse::<i64>().ok()?.saturating_sub(fraction.len() as i64);
    let mut significand = 0;
    for digit in whole.bytes().chain(fraction.bytes()) {
        let digit = char::from(digit).to_digit(10)?;
        if significand < SIGNIFICAND_MAX {
            significand = significand * 10 + u128::from(digit);
        } else {
            exponent = exponent.saturating_add(1);
        }
    }
    (!whole.is_empty() || !fraction.is_empty()).then_some((significand, exponent))
}

#[cfg(test)]
mod tests {
    use super::{Duration, parse};

    #[test]
    fn a_duration_may_have_fractions_exponents_long_units_and_spaces() {
        for (text, ms) in [
            ("2.5s", 2_500),
            ("2sec", 2_000),
            (" 2.5 seconds ", 2_500),
            (".001s", 1),
            ("2.s", 2_000),
            ("3000us", 3),
            ("1h30m", 5_400_000),
            ("+1h+30m", 5_400_000),
            ("1s1w1s", 604_802_000),
            ("1 day 1\u{a0}min", 86_460_000),
            ("1e3ms", 1_000),
            ("2.5E-1 s", 250),
            ("0.33333333333333333333333333333333333333333333w", 201_600_000),
            ("18446744073709551615ms", u64::MAX),
            ("-0.0s", 0),
            ("1e-400s", 0),
            ("0", 0),
        ] {
            assert_eq!(parse(text, None), Some(Duration::from_millis(ms)), "{text}");
        }
        assert_eq!(parse("1e300w1s", None), Some(Duration::MAX));
    }

    #[test]
    fn a_number_without_a_unit_needs_a_default_unit() {
        for (text, ms) in [("7", 7_000), ("0.5", 500), ("1e2", 100_000)] {
            assert_eq!(parse(text, Some(Duration::from_secs(1))), Some(Duration::from_millis(ms)));
            assert_eq!(parse(text, None), None);
        }
    }

    #[test]
    fn anything_else_is_refused() {
        for text in [
            "", "s", ".s", "-1", "-1s", "1s-1s", "+-1s", "inf", "NaN", "1h30", "2 moons", "1.2.3s",
            "1é", "1e", "e1s", "1 1s", "1S",
        ] {
            assert_eq!(parse(text, Some(Duration::from_secs(1))), None, "{text}");
        }
    }
}
