//! Durations in options and configuration files: `500ms`, `2.5s`, `2sec`, `1h30m`, `1 day`.

use std::{any::TypeId, ops::RangeInclusive, time::Duration};

use clap::Arg;

/// A millisecond. This and the other units are numbers of milliseconds.
pub const MILLISECOND: u64 = 1;
/// A second.
pub const SECOND: u64 = 1000;
/// A minute.
pub const MINUTE: u64 = 60 * SECOND;
/// An hour.
pub const HOUR: u64 = 60 * MINUTE;
/// A day.
pub const DAY: u64 = 24 * HOUR;

const NS_PER_MS: u128 = 1_000_000;

/// Returns a parser of durations in a range, which rounds up to whole milliseconds. A number without a unit counts in
/// `bare_unit`.
pub fn parser(
    bare_unit: u64,
    range_ms: RangeInclusive<u64>,
) -> impl Fn(&str) -> Result<Duration, String> + Clone + Send + Sync + 'static {
    move |text| {
        let ms = parse(text, Some(bare_unit))?.as_nanos().div_ceil(NS_PER_MS);
        let ms = u64::try_from(ms).unwrap_or(u64::MAX);
        let limit = |ms: &u64| format(Duration::from_millis(*ms));
        if ms < *range_ms.start() {
            Err(format!("the minimum is {}", limit(range_ms.start())))
        } else if ms > *range_ms.end() {
            Err(format!("the maximum is {}", limit(range_ms.end())))
        } else {
            Ok(Duration::from_millis(ms))
        }
    }
}

/// Parses numbers with units. A number alone counts in `bare_unit`, if there is one.
///
/// # Errors
/// What to write instead.
pub fn parse(text: &str, bare_unit: Option<u64>) -> Result<Duration, String> {
    let text = text.trim();
    let ns = match text.parse::<f64>() {
        _ if text == "0" => Some(0),
        Ok(_) => bare_unit.and_then(|unit| scale(text, u128::from(unit) * NS_PER_MS)),
        Err(_) => sum_parts(text),
    };
    let ns = ns.ok_or_else(|| {
        let bare = if bare_unit.is_some() { "a number, such as 10 or 0.5, or " } else { "" };
        format!("write {bare}a duration, such as 500ms, 2.5s or 1h30m")
    })?;
    Ok(Duration::from_nanos_u128(ns.min(Duration::MAX.as_nanos())))
}

/// As [`parse`], in the nanoseconds that simulations count.
///
/// # Errors
/// What to write instead.
pub fn parse_ns(text: &str, bare_unit: Option<u64>) -> Result<u64, String> {
    u64::try_from(parse(text, bare_unit)?.as_nanos()).map_err(|_| "that is too long".to_owned())
}

fn sum_parts(mut rest: &str) -> Option<u128> {
    let is_letter = |character: char| character.is_ascii_alphabetic();
    let mut sum_ns: u128 = 0;
    loop {
        let (number, tail) = rest.split_at(rest.find(is_letter)?);
        let (unit, tail) = tail.split_at(tail.find(|it| !is_letter(it)).unwrap_or(tail.len()));
        sum_ns = sum_ns.saturating_add(scale(number.trim(), unit_ns(unit)?)?);
        if tail.is_empty() {
            return Some(sum_ns);
        }
        rest = tail;
    }
}

fn unit_ns(name: &str) -> Option<u128> {
    let ms = match name {
        "us" => return Some(NS_PER_MS / 1000),
        "ms" => MILLISECOND,
        "s" | "sec" | "second" | "seconds" => SECOND,
        "m" | "min" | "minute" | "minutes" => MINUTE,
        "h" | "hour" | "hours" => HOUR,
        "d" | "day" | "days" => DAY,
        "w" | "week" | "weeks" => 7 * DAY,
        _ => return None,
    };
    Some(u128::from(ms) * NS_PER_MS)
}

/// The whole units are multiplied exactly, and their fraction to the nearest nanosecond.
fn scale(number: &str, unit_ns: u128) -> Option<u128> {
    let count = number.parse().ok().filter(|count: &f64| count.is_finite() && *count >= 0.0)?;
    let fraction_ns = (count.fract() * unit_ns as f64).round() as u128;
    Some((count as u128).saturating_mul(unit_ns).saturating_add(fraction_ns))
}

/// The whole milliseconds of a duration.
pub fn to_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Writes a duration in the largest unit that loses nothing, so that [`parser`] reads it back.
pub fn format(duration: Duration) -> String {
    let ms = to_ms(duration);
    let units = [(DAY, "d"), (HOUR, "h"), (MINUTE, "m"), (SECOND, "s")];
    match units.into_iter().find(|(unit, _)| ms >= *unit && ms.is_multiple_of(*unit)) {
        Some((unit, name)) => format!("{}{name}", ms / unit),
        None => format!("{ms}ms"),
    }
}

/// Refuses a bare number under the current name of an option whose old name gave the unit. Otherwise `--ttl 10` would
/// be ten seconds in `kv put`, and ten milliseconds in `queue put`, where it used to be `--ttl-ms`.
pub fn check_unit(option: &Arg, value: &str) -> Result<(), String> {
    let was_renamed = option.get_aliases().is_some_and(|aliases| !aliases.is_empty());
    let is_duration = option.get_value_parser().type_id() == TypeId::of::<Duration>();
    if was_renamed && is_duration && value.trim().parse().is_ok_and(|count: f64| count > 0.0) {
        return Err(format!(
            "{value} has no unit; write {value}ms, {value}s, {value}m or {value}h"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{DAY, HOUR, MILLISECOND, SECOND, format, parse, parser};

    #[test]
    fn a_duration_is_read_as_it_is_written() {
        let parse = parser(SECOND, 0..=DAY);
        for (text, ms) in
            [("0ms", 0), ("1500ms", 1500), ("90s", 90_000), ("10m", 600_000), ("1d", DAY)]
        {
            assert_eq!(parse(text), Ok(Duration::from_millis(ms)));
            assert_eq!(format(Duration::from_millis(ms)), text);
        }
        assert_eq!(parse("7"), Ok(Duration::from_secs(7)));
    }

    #[test]
    fn an_error_names_the_limit_or_the_syntax() {
        let error = |text| parser(HOUR, SECOND..=2 * HOUR)(text).unwrap_err();
        assert_eq!(error("999ms"), "the minimum is 1s");
        assert_eq!(error("3"), "the maximum is 2h");
        assert_eq!(error("18446744073709551615"), "the maximum is 2h");
        assert_eq!(error("99999999999999999999999999999999w"), "the maximum is 2h");
        for wrong in
            ["", "s", "-1", "-1s", "1s-1s", "inf", "NaN", "1h30", "2 moons", "1.2.3s", "1é"]
        {
            assert!(error(wrong).contains("500ms"), "{wrong}");
        }
        assert!(parse("10", None).is_err());
        assert_eq!(super::parse_ns("99999999w", None).unwrap_err(), "that is too long");
    }

    #[test]
    fn a_duration_may_have_fractions_long_units_and_spaces() {
        for (text, ms) in [
            ("2.5s", 2_500),
            ("2sec", 2_000),
            (" 2.5 seconds ", 2_500),
            (".001s", 1),
            ("3000us", 3),
            ("1h30m", 5_400_000),
            ("1 day 1\u{a0}min", 86_460_000),
            ("0", 0),
        ] {
            assert_eq!(parse(text, None), Ok(Duration::from_millis(ms)), "{text}");
            assert_eq!(parser(SECOND, 0..=2 * DAY)(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        assert_eq!(parse("0.5", Some(SECOND)), Ok(Duration::from_millis(500)));
        assert_eq!(parse("1e2", Some(MILLISECOND)), Ok(Duration::from_millis(100)));
        assert_eq!(parser(SECOND, 1..=DAY)("250us"), Ok(Duration::from_millis(1)));
    }
}
