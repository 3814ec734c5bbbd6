//! Durations in options and configuration files: `500ms`, `2.5s`, `2sec`, `1h30m`, `1 day`.

use std::{any::TypeId, ops::RangeInclusive, time::Duration};

use clap::Arg;
use notation::duration::ceil_ms;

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

/// Returns a parser for durations within a range. It rounds up to whole milliseconds. A number without a unit is
/// interpreted in `bare_unit`.
pub fn parser(
    bare_unit: u64,
    range_ms: RangeInclusive<u64>,
) -> impl Fn(&str) -> Result<Duration, String> + Clone + Send + Sync + 'static {
    move |text| {
        let ms = ceil_ms(parse(text, Some(bare_unit))?);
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

/// Parses numbers with units. A number without a unit is interpreted in `bare_unit`, if that is given.
///
/// # Errors
/// What to write instead.
pub fn parse(text: &str, bare_unit: Option<u64>) -> Result<Duration, String> {
    notation::duration::parse(text, bare_unit.map(Duration::from_millis)).ok_or_else(|| {
        let bare = if bare_unit.is_some() { "a number, such as 10 or 0.5, or " } else { "" };
        format!("write {bare}a duration, such as 500ms, 2.5s or 1h30m")
    })
}

/// Like [`parse`], but returns nanoseconds, the unit of simulations.
///
/// # Errors
/// What to write instead.
pub fn parse_ns(text: &str, bare_unit: Option<u64>) -> Result<u64, String> {
    u64::try_from(parse(text, bare_unit)?.as_nanos())
        .map_err(|_| "the duration is too long".to_owned())
}

/// The whole milliseconds of a duration.
pub fn to_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Formats a duration in the largest unit that represents it exactly, so that [`parser`] can read it back.
pub fn format(duration: Duration) -> String {
    let ms = to_ms(duration);
    let units = [(DAY, "d"), (HOUR, "h"), (MINUTE, "m"), (SECOND, "s")];
    match units.into_iter().find(|(unit, _)| ms >= *unit && ms.is_multiple_of(*unit)) {
        Some((unit, name)) => format!("{}{name}", ms / unit),
        None => format!("{ms}ms"),
    }
}

/// Rejects a number without a unit for an option whose old name included the unit, if the option is given under its
/// current name. Otherwise `--ttl 10` would be ten seconds in `kv put`, but ten milliseconds in `queue put`, whose old
/// name for the option is `--ttl-ms`.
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

    use super::{DAY, HOUR, SECOND, format, parse, parser};

    #[test]
    fn a_duration_survives_parsing_and_formatting() {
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
        assert!(error("2 moons").contains("500ms"));
        assert!(parse("10", None).is_err());
        assert_eq!(super::parse_ns("99999999w", None).unwrap_err(), "the duration is too long");
    }

    #[test]
    fn a_duration_is_rounded_up_to_milliseconds() {
        assert_eq!(parser(SECOND, 1..=DAY)("250us"), Ok(Duration::from_millis(1)));
    }
}
