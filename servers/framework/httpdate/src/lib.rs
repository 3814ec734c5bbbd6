//! [`HttpDate`]: the value of the `Date` header (RFC 9110 §5.6.7), for hyper.
//!
//! This crate replaces the package of the same name, which panics before 1970 and after 9999. Hyper formats the time
//! for each HTTP/1 connection even if the header is turned off, so no option avoids that.

use std::{
    fmt,
    time::{SystemTime, UNIX_EPOCH},
};

/// The last second of the year 9999. Hyper has room for a year of four digits.
const SECONDS_MAX: u64 = 253_402_300_799;

/// The days of the week, from 1 January 1970 on.
const WEEKDAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// A time in whole seconds within the years 1970 to 9999. Other times are clamped to this range.
#[derive(Clone, Copy, Debug)]
pub struct HttpDate(u64);

impl From<SystemTime> for HttpDate {
    fn from(time: SystemTime) -> Self {
        Self(time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs().min(SECONDS_MAX))
    }
}

impl fmt::Display for HttpDate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut year = 1970;
        let mut month = 0;
        let mut days = self.0 / 86_400;
        let weekday = WEEKDAYS[(days % 7) as usize];
        // Counting months is fast enough: hyper formats a date once a second.
        while let Some(rest) = days.checked_sub(days_in_month(year, month)) {
            year += u64::from(month == 11);
            month = (month + 1) % 12;
            days = rest;
        }
        let day = days + 1;
        let month = MONTHS[month];
        let hour = self.0 / 3600 % 24;
        let minute = self.0 / 60 % 60;
        let second = self.0 % 60;
        write!(
            formatter,
            "{weekday}, {day:02} {month} {year} {hour:02}:{minute:02}:{second:02} GMT"
        )
    }
}

/// January is month 0.
const fn days_in_month(year: u64, month: usize) -> u64 {
    let is_leap_year = year.is_multiple_of(if year.is_multiple_of(100) { 400 } else { 4 });
    [31, if is_leap_year { 29 } else { 28 }, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][month]
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::HttpDate;

    #[test]
    fn every_time_is_formatted_as_a_date_of_the_same_length() {
        let at = |seconds| UNIX_EPOCH + Duration::from_secs(seconds);
        for (time, expected) in [
            (UNIX_EPOCH - Duration::from_secs(1), "Thu, 01 Jan 1970 00:00:00 GMT"),
            (at(784_111_777), "Sun, 06 Nov 1994 08:49:37 GMT"),
            (at(951_782_400), "Tue, 29 Feb 2000 00:00:00 GMT"),
            (at(4_107_542_400), "Mon, 01 Mar 2100 00:00:00 GMT"),
            (at(254_250_000_000), "Fri, 31 Dec 9999 23:59:59 GMT"),
        ] {
            assert_eq!(HttpDate::from(time).to_string(), expected);
        }
    }
}
