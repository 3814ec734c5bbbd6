//! The time format of IRCv3's `server-time`: `2026-07-01T12:30:00.250Z`.

/// Days from 1 March of the year 0 to 1 January 1970.
const DAYS_BEFORE_1970: u64 = 719_468;
const DAYS_OF_400_YEARS: u64 = 146_097;
const DAY_MS: u64 = 86_400_000;

/// The end of the year 9999. Clients, and the names of backups, need a year of four digits.
pub const MS_MAX: u64 = 253_402_300_799_999;

/// Formats a time in milliseconds since 1970. A time after the year 9999 becomes the end of that year.
///
/// The calculation begins years in March, so that the leap day is the last day of the year.
#[must_use]
pub fn format(ms: u64) -> String {
    let ms = ms.min(MS_MAX);
    let days = ms / DAY_MS + DAYS_BEFORE_1970;
    let (era, day) = (days / DAYS_OF_400_YEARS, days % DAYS_OF_400_YEARS);
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day_of_year = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month + 2) / 5 + 1;
    let (month, is_next_year) = if month < 10 { (month + 3, 0) } else { (month - 9, 1) };
    let year = year + era * 400 + is_next_year;
    let (seconds, ms) = (ms % DAY_MS / 1000, ms % 1000);
    let (hour, minute, second) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{ms:03}Z")
}

/// Parses what [`format()`] returns.
pub(crate) fn parse(text: &str) -> Option<u64> {
    let (date, time) = text.strip_suffix('Z')?.split_once('T')?;
    let [year, month, day] = parse_numbers(date, '-')?;
    let (time, ms) = time.split_once('.').unwrap_or((time, "0"));
    let [hour, minute, second] = parse_numbers(time, ':')?;
    let ms: u64 = format!("{ms:0<3}").get(..3)?.parse().ok()?;
    let is_date =
        (1970..=9999).contains(&year) && (1..=12).contains(&month) && (1..=31).contains(&day);
    if !is_date || hour > 23 || minute > 59 || second > 60 {
        return None;
    }
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let (era, year) = (year / 400, year % 400);
    let day_of_year = (153 * month + 2) / 5 + day - 1;
    let days = era * DAYS_OF_400_YEARS + 365 * year + year / 4 - year / 100 + day_of_year;
    Some((days - DAYS_BEFORE_1970) * DAY_MS + (hour * 3600 + minute * 60 + second) * 1000 + ms)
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
