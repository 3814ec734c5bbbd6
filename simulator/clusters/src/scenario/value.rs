//! [`ValueKind`]: how the value of an option is written: a number, a duration, a rate or a switch.

use notation::duration;

use super::ScenarioError;

/// The units in which durations are written, with their nanoseconds, the largest first.
const UNITS: [(&str, u64); 6] = [
    ("d", 86_400_000_000_000),
    ("h", 3_600_000_000_000),
    ("m", 60_000_000_000),
    ("s", 1_000_000_000),
    ("ms", 1_000_000),
    ("us", 1_000),
];

/// A rate of 1, in thousandths.
const ALWAYS: u64 = 1_000;

/// What the number of an option means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueKind {
    /// A whole number.
    Count,
    /// A duration such as `2s`, stored in milliseconds.
    Milliseconds,
    /// A duration such as `250us`, stored in microseconds.
    Microseconds,
    /// A share such as `0.02` or `2%`, stored in thousandths.
    Rate,
    /// `--name` is 1, and `--no-name` is 0.
    Switch,
}

impl ValueKind {
    /// The factor that converts the option's number to its settings field, which stores durations in nanoseconds.
    pub(super) const fn factor(self) -> u64 {
        match self {
            Self::Milliseconds => 1_000_000,
            Self::Microseconds => 1_000,
            Self::Count | Self::Rate | Self::Switch => 1,
        }
    }

    /// The placeholder for the value in a help text. A switch has none.
    pub(super) const fn placeholder(self) -> Option<&'static str> {
        match self {
            Self::Count => Some("N"),
            Self::Milliseconds | Self::Microseconds => Some("DURATION"),
            Self::Rate => Some("RATE"),
            Self::Switch => None,
        }
    }

    /// Parses a value.
    pub(super) fn parse(self, text: &str) -> Result<u64, ScenarioError> {
        match self {
            Self::Count => parse_number(text),
            Self::Switch => parse_switch(text).map(u64::from),
            Self::Rate => parse_rate(text),
            Self::Milliseconds | Self::Microseconds => {
                let ns = parse_ns(text)?;
                ns.is_multiple_of(self.factor()).then(|| ns / self.factor()).ok_or_else(|| {
                    ScenarioError::new(format!("`{text}` is not a multiple of {}", self.format(1)))
                })
            }
        }
    }

    /// Parses the value of an option given under its former name. Such a value is the raw stored number.
    pub(super) fn parse_former(self, text: &str) -> Result<u64, ScenarioError> {
        match self {
            Self::Rate => parse_number(text).map(|thousandths| thousandths.min(ALWAYS)),
            Self::Milliseconds | Self::Microseconds => text.parse().or_else(|_| self.parse(text)),
            Self::Count | Self::Switch => self.parse(text),
        }
    }

    /// Writes a value, so that it can be part of a link without escaping.
    pub(super) fn format(self, number: u64) -> String {
        match self {
            Self::Milliseconds | Self::Microseconds if number > 0 => {
                let ns = number.saturating_mul(self.factor()) / self.factor() * self.factor();
                let unit = UNITS.iter().find(|(_, unit_ns)| ns.is_multiple_of(*unit_ns));
                let (name, unit_ns) = unit.expect("each factor is a unit");
                format!("{}{name}", ns / unit_ns)
            }
            Self::Rate => {
                let text = format!("{}.{:03}", number / ALWAYS, number % ALWAYS);
                text.trim_end_matches('0').trim_end_matches('.').to_owned()
            }
            _ => number.to_string(),
        }
    }
}

fn parse_ns(text: &str) -> Result<u64, ScenarioError> {
    let ns =
        duration::parse(text, None).and_then(|duration| u64::try_from(duration.as_nanos()).ok());
    ns.ok_or_else(|| {
        ScenarioError::new(format!("`{text}` is not a duration: try 250us, 500ms, 1.5s, 10m or 2h"))
    })
}

fn parse_rate(text: &str) -> Result<u64, ScenarioError> {
    let (number, scale) = text.strip_suffix('%').map_or((text, ALWAYS), |percent| (percent, 10));
    parse_decimal(number, scale).filter(|thousandths| *thousandths <= ALWAYS).ok_or_else(|| {
        ScenarioError::new(format!(
            "`{text}` is not a rate from 0 to 1 in steps of 0.001: try 0.02 or 2%"
        ))
    })
}

/// A decimal number times `scale`, if the product is a whole number.
fn parse_decimal(text: &str, scale: u64) -> Option<u64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
    let divisor = 10_u64.checked_pow(u32::try_from(fraction.len()).ok()?)?;
    let product = u128::from(digits) * u128::from(scale);
    let divisor = u128::from(divisor);
    let quotient = u64::try_from(product / divisor).ok()?;
    product.is_multiple_of(divisor).then_some(quotient)
}

/// A switch has no value. In a link it may also have a number, which is 0 for off.
pub(super) fn parse_switch(text: &str) -> Result<bool, ScenarioError> {
    Ok(text.is_empty() || parse_number(text)? > 0)
}

pub(super) fn parse_number(text: &str) -> Result<u64, ScenarioError> {
    text.parse().map_err(|_| ScenarioError::new(format!("`{text}` is not a whole number")))
}

#[cfg(test)]
mod tests {
    use super::ValueKind::{Microseconds, Milliseconds, Rate};

    #[test]
    fn a_value_is_written_in_the_largest_unit_that_divides_it() {
        for (kind, text, number, written) in [
            (Milliseconds, "500ms", 500, "500ms"),
            (Milliseconds, "1.5s", 1_500, "1500ms"),
            (Milliseconds, "600s", 600_000, "10m"),
            (Milliseconds, "2h", 7_200_000, "2h"),
            (Milliseconds, "1h30m", 5_400_000, "90m"),
            (Milliseconds, "1 min", 60_000, "1m"),
            (Milliseconds, "0", 0, "0"),
            (Microseconds, "0.25ms", 250, "250us"),
            (Rate, "2%", 20, "0.02"),
            (Rate, "0.005", 5, "0.005"),
            (Rate, "100%", 1_000, "1"),
            (Rate, "0", 0, "0"),
        ] {
            assert_eq!(kind.parse(text), Ok(number), "{text}");
            assert_eq!(kind.format(number), written);
        }
    }

    #[test]
    fn a_value_that_would_be_guessed_or_rounded_is_refused() {
        for text in ["", "500", "ms", "-1s", "1.5ms", "1.2.3s", "9999999999h"] {
            assert!(Milliseconds.parse(text).is_err(), "{text}");
        }
        for text in ["5", "101%", "0.0001", "%"] {
            assert!(Rate.parse(text).is_err(), "{text}");
        }
    }
}
