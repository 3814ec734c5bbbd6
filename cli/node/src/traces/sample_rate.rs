//! [`SampleRate`]: the share of requests that are traced.

use std::{fmt, num::NonZeroU64, str::FromStr};

/// One request out of this many is traced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SampleRate(pub(super) NonZeroU64);

impl FromStr for SampleRate {
    type Err = String;

    /// Parses `0.01` or `1%`, or the `100` of the old option `--traces-one-in`.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "it is positive, and may saturate"
    )]
    fn from_str(text: &str) -> Result<Self, String> {
        if let Ok(one_in) = text.parse() {
            return Ok(Self(one_in));
        }
        let (number, whole) = text.strip_suffix('%').map_or((text, 1.0), |number| (number, 100.0));
        let rate = number.trim().parse::<f64>().ok().filter(|rate| *rate > 0.0 && *rate <= whole);
        let one_in = rate.and_then(|rate| NonZeroU64::new((whole / rate).round() as u64));
        one_in.map(Self).ok_or_else(|| {
            "write a fraction above 0 and up to 1, such as 0.01, or a percentage".to_owned()
        })
    }
}

impl fmt::Display for SampleRate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", 1.0 / self.0.get() as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::SampleRate;

    #[test]
    fn a_rate_is_a_fraction_or_a_percentage() {
        for (text, one_in) in
            [("0.01", 100), ("1%", 100), ("1", 1), ("100%", 1), ("0.3", 3), ("7", 7)]
        {
            let rate: SampleRate = text.parse().unwrap();
            assert_eq!(rate.0.get(), one_in, "{text}");
            assert_eq!(rate.to_string().parse(), Ok(rate));
        }
        for wrong in ["0", "0%", "1.5", "101%", "-0.1", "NaN", ""] {
            assert!(wrong.parse::<SampleRate>().is_err(), "{wrong}");
        }
    }
}
