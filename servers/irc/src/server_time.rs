//! The time format of IRCv3's `server-time`: `2026-07-01T12:30:00.250Z`.

use std::time::Duration;

use jiff::civil::{Date, DateTime, datetime};

/// Times are counted from here, because jiff's `Timestamp` ends a day before [`MS_MAX`].
const EPOCH: DateTime = datetime(1970, 1, 1, 0, 0, 0, 0);
const DAY_MS: u64 = 86_400_000;

/// The end of the year 9999. Clients, and the names of backups, need a year of four digits.
pub const MS_MAX: u64 = 253_402_300_799_999;

/// Formats a time in milliseconds since 1970. A time after the year 9999 becomes the end of that year.
#[must_use]
pub fn format(ms: u64) -> String {
    format!("{:.3}Z", EPOCH + Duration::from_millis(ms.min(MS_MAX)))
}

/// Parses what [`format()`] returns. A day beyond the end of its month rolls over into the next month.
pub(crate) fn parse(text: &str) -> Option<u64> {
    let (date, time) = text.strip_suffix('Z')?.split_once('T')?;
    let [year, month, day] = parse_numbers(date, '-')?;
    let (time, ms) = time.split_once('.').unwrap_or((time, "0"));
    let [hour, minute, second] = parse_numbers(time, ':')?;
    let ms: u64 = format!("{ms:0<3}").get(..3)?.parse().ok()?;
    if !(1..=31).contains(&day) || hour > 23 || minute > 59 || second > 60 {
        return None;
    }
    let month = Date::new(year.try_into().ok()?, month.try_into().ok()?, 1).ok()?;
    let month_ms = u64::try_from(month.duration_since(EPOCH.date()).as_millis()).ok()?;
    Some(month_ms + (day - 1) * DAY_MS + (hour * 3600 + minute * 60 + second) * 1000 + ms)
}

fn parse_numbers(text: &str, separator: char) -> Option<[u64; 3]> {
    let numbers: Vec<u64> =
        text.split(separator).map(|number| number.parse().ok()).collect::<Option<_>>()?;
    numbers.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::{DAY_MS, format, parse};

    #[test]
    fn times_are_formatted_as_iso_8601() {
        assert_eq!(format(u64::MAX), "9999-12-31T23:59:59.999Z");
        assert_eq!(format(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(format(951_782_399_999), "2000-02-28T23:59:59.999Z");
        assert_eq!(format(951_782_400_000), "2000-02-29T00:00:00.000Z");
        assert_eq!(format(1_546_612_466_123), "2019-01-04T14:34:26.123Z");
    }

    #[test]
    fn unusual_forms_are_accepted() {
        for text in ["2000-3-1T0:0:0Z", "2000-02-30T00:00:00.Z", "2000-02-29T23:59:60.0009Z"] {
            assert_eq!(parse(text), Some(951_868_800_000), "{text}");
        }
    }

    #[test]
    fn formatted_times_can_be_parsed() {
        for day in 0..60_000 {
            let ms = day * DAY_MS + day * 997 % DAY_MS;
            assert_eq!(parse(&format(ms)), Some(ms), "{}", format(ms));
        }
        for bad in [
            "",
            "Z",
            "2019-01-04",
            "2019-13-04T14:34:26.123Z",
            "2019-01-04T14:34Z",
            "1969-01-01T00:00:00Z",
        ] {
            assert_eq!(parse(bad), None, "{bad}");
        }
    }
}
