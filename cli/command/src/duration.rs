//! Durations in options and configuration files: `500ms`, `10m`, `2h`, `1h30m`.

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

/// Returns a parser of durations in a range of milliseconds. A number without a unit counts in `bare_unit`.
pub fn parser(
    bare_unit: u64,
    range_ms: RangeInclusive<u64>,
) -> impl Fn(&str) -> Result<Duration, String> + Clone + Send + Sync + 'static {
    move |text| {
        let ms = match text.parse::<u64>() {
            Ok(count) => count.saturating_mul(bare_unit),
            Err(_) => framework::parse_time::parse_duration(text).map_err(|_| {
                "write a whole number with a unit, such as 500ms, 30s, 10m, 2h or 1h30m".to_owned()
            })?,
        };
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
    if was_renamed && is_duration && matches!(value.parse::<u64>(), Ok(1..)) {
        return Err(format!(
            "{value} has no unit; write {value}ms, {value}s, {value}m or {value}h"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{DAY, HOUR, SECOND, format, parser};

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
        for wrong in ["", "-1", "1.5h", "soon"] {
            assert!(error(wrong).contains("500ms"), "{wrong}");
        }
    }
}
