//! Parses times and durations as people write them.

use jiff::civil::{Date, date};
use notation::duration::{self, ceil_ms};

/// One day in milliseconds.
const DAY_MS: u64 = 86_400_000;

/// Times further away than this are probably mistakes.
const DISTANCE_MAX_MS: u64 = 10 * 366 * DAY_MS;

/// The maximum distance for plain numeric timestamps, which programs write: a hundred years.
const NUMBER_DISTANCE_MAX_MS: u64 = 10 * DISTANCE_MAX_MS;

/// Smaller numbers are seconds since 1970, as `date +%s` prints them; larger ones are milliseconds.
const SECONDS_MAX: u64 = 100_000_000_000;

/// Converts a number of seconds or milliseconds since 1970 to milliseconds.
///
/// # Errors
/// If the time is implausible. The text says why.
pub fn parse_number(number: u64, now_ms: u64) -> Result<u64, String> {
    let time_ms = since_1970(number);
    if time_ms.saturating_sub(now_ms) > NUMBER_DISTANCE_MAX_MS {
        return Err(format!(
            "{number} is more than a hundred years away; write seconds or milliseconds since 1970"
        ));
    }
    Ok(time_ms)
}

const fn since_1970(number: u64) -> u64 {
    if number < SECONDS_MAX { number * 1000 } else { number }
}

/// Parses an absolute time, or one relative to `now_ms`. Returns milliseconds since 1970.
///
/// # Errors
/// A text that says what is wrong.
pub fn parse_time(text: &str, now_ms: u64) -> Result<u64, String> {
    let text = text.trim();
    let time_ms = if let Some(duration) = text.strip_prefix('+') {
        now_ms.saturating_add(parse_duration(duration)?)
    } else if let Ok(number) = text.parse::<u64>() {
        since_1970(number)
    } else {
        parse_rfc3339(text)?
    };
    if time_ms.abs_diff(now_ms) > DISTANCE_MAX_MS {
        return Err(format!("{text:?} is more than ten years away"));
    }
    Ok(time_ms)
}

const FORMATS: &str = "write a time as 2026-12-24T18:00:00Z, as +1 day or +1h30m, or in seconds or milliseconds since \
                     1970";

/// Parses a duration such as `1 day` or `1h30m`. Returns milliseconds.
///
/// # Errors
/// A text that says what is wrong.
pub fn parse_duration(text: &str) -> Result<u64, String> {
    duration::parse(text, None)
        .map(ceil_ms)
        .ok_or_else(|| format!("{text:?} is not a duration: write it as 90s, 1 day or 1h30m"))
}

/// Parses RFC 3339, with or without seconds. Returns milliseconds since 1970.
///
/// The parser of jiff would refuse a space before the zone, and numbers without a leading zero.
fn parse_rfc3339(text: &str) -> Result<u64, String> {
    let error = || format!("{text:?} is not a time: {FORMATS}");
    let (day, time) = text.split_once(['T', 't', ' ']).ok_or_else(error)?;
    let [year, month, day] = split_numbers::<3>(day, '-').ok_or_else(error)?;
    let zone = time.find(['Z', 'z', '+', '-']);
    let Some((time, zone)) = zone.map(|position| time.split_at(position)) else {
        return Err(format!("{text:?} has no time zone: add Z, or an offset such as +01:00"));
    };
    let (whole, fraction) = time.split_once('.').unwrap_or((time, ""));
    let whole = whole.trim_end();
    let [hour, minute, second] = split_numbers::<3>(whole, ':')
        .or_else(|| split_numbers::<2>(whole, ':').map(|[hour, minute]| [hour, minute, 0]))
        .ok_or_else(error)?;
    if year < 1970 || hour > 23 || minute > 59 || second > 60 {
        return Err(error());
    }
    let local =
        midnight_s(year, month, day).ok_or_else(error)? + (hour * 60 + minute) * 60 + second;
    let offset = match zone.split_at(1) {
        ("Z" | "z", "") => 0,
        (sign @ ("+" | "-"), offset) => {
            let Some([hours @ 0..24, minutes @ 0..60]) = split_numbers::<2>(offset, ':') else {
                return Err(error());
            };
            (hours * 60 + minutes) * if sign == "-" { -60 } else { 60 }
        }
        _ => return Err(error()),
    };
    u64::try_from((local - offset) * 1000 + fraction_ms(fraction)).map_err(|_| error())
}

/// The digits after a second's decimal point, as milliseconds. They are rounded up, so that nothing happens early.
fn fraction_ms(text: &str) -> i64 {
    let mut digits = text.chars().map_while(|digit| digit.to_digit(10)).fuse();
    let ms = (0..3).fold(0, |ms, _| ms * 10 + digits.next().unwrap_or(0));
    i64::from(ms) + i64::from(digits.any(|digit| digit > 0))
}

fn split_numbers<const COUNT: usize>(text: &str, separator: char) -> Option<[i64; COUNT]> {
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    let parts: Vec<i64> = text
        .split(separator)
        .map(|part| if is_number(part) { part.parse().ok() } else { None })
        .collect::<Option<_>>()?;
    parts.try_into().ok()
}

/// The start of a day in seconds since 1970, if that date exists.
fn midnight_s(year: i64, month: i64, day: i64) -> Option<i64> {
    let day = Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?);
    Some(day.ok()?.duration_since(date(1970, 1, 1)).as_secs())
}

#[cfg(test)]
mod tests {
    use super::{parse_duration, parse_number, parse_time};

    /// 2026-12-20T12:00:00Z.
    const NOW: u64 = 1_797_768_000_000;

    #[test]
    fn a_time_can_be_written_in_all_common_formats() {
        for text in [
            "1797854400",
            "1797854400000",
            "+1 day",
            "+24h",
            "+22.5h90m",
            "+ 23 hours 60min",
            "2026-12-21T12:00:00Z",
            "2026-12-21T12:00:00.000+00:00",
            "2026-12-21 13:00+01:00",
            "2026-12-21t06:30:00-05:30",
            "2026-12-21 13:00:00 +01:00",
            "2026-12-21T11:59:60z",
            "02026-012-21 13:0+1:0",
        ] {
            assert_eq!(parse_time(text, NOW), Ok(NOW + 86_400_000), "{text}");
        }
        assert_eq!(parse_time("+1.5h", NOW), Ok(NOW + 5_400_000));
        assert_eq!(parse_time("2027-1-5 8:00Z", NOW), Ok(1_799_136_000_000));
        assert_eq!(parse_time("2028-02-29T00:00:00Z", NOW), Ok(1_835_395_200_000));
    }

    #[test]
    fn fractions_of_a_second_are_not_ignored() {
        for (fraction, ms) in
            [("990", 990), ("5", 500), ("007000 ", 7), ("0001", 1), ("999999999", 1000), ("", 0)]
        {
            let text = format!("2026-12-20T12:00:00.{fraction}Z");
            assert_eq!(parse_time(&text, NOW), Ok(NOW + ms), "{text}");
        }
    }

    #[test]
    fn the_formats_named_in_an_error_are_accepted() {
        let message = parse_duration("soon").unwrap_err();
        for (text, ms) in [("90s", 90_000), ("1 day", 86_400_000), ("1h30m", 5_400_000)] {
            assert!(message.contains(text) && parse_duration(text) == Ok(ms), "{text}: {message}");
        }
    }

    #[test]
    fn an_offset_has_a_sign_and_is_less_than_a_day() {
        assert!(parse_time("2026-12-21T12:00-23:59", NOW).is_ok());
        for zone in
            ["+9000000000000000000:00", "-00:9000000000000000", "+24:00", "+00:60", "Z01:00"]
        {
            let message = parse_time(&format!("2026-12-21T12:00{zone}"), NOW).unwrap_err();
            assert!(message.contains("is not a time"), "{zone}: {message}");
        }
    }

    #[test]
    fn implausible_times_are_refused() {
        assert_eq!(parse_number(1_797_854_400, NOW), Ok(NOW + 86_400_000));
        assert_eq!(parse_number(1_797_854_400_000, NOW), Ok(NOW + 86_400_000));
        assert_eq!(parse_number(0, NOW), Ok(0), "immediately");
        assert!(parse_number(1_797_854_400_000_000, NOW).is_err(), "microseconds");
        for (text, expected) in [
            ("5", "ten years"),
            ("17978544000000", "ten years"),
            ("2026-12-21T12:00:00", "zone"),
            ("tomorrow", "write a time as"),
            ("+1e30w", "ten years"),
            ("+", "not a duration"),
            ("+1 fortnight", "not a duration"),
            ("2027-02-29T00:00:00Z", "is not a time"),
        ] {
            let message = parse_time(text, NOW).unwrap_err();
            assert!(message.contains(expected), "{text}: {message}");
        }
    }
}
