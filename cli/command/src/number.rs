//! Numbers in options and configuration files: sizes such as `512`, `512MB` or `2GiB`, and errors in plain words.

use std::{
    error::Error,
    num::{IntErrorKind, ParseFloatError, ParseIntError},
    ops::RangeInclusive,
};

/// Returns a parser for sizes within a range of MiB. A number without a unit means MiB. As in Docker's options, `MB`
/// and `M` mean MiB, and so on.
pub fn mib_parser(
    range: RangeInclusive<u64>,
) -> impl Fn(&str) -> Result<u64, String> + Clone + Send + Sync + 'static {
    move |text| {
        let mib = parse_mib(text)
            .ok_or("write a whole number of MiB, or a size such as 512MiB or 1.5GiB")?;
        if mib < *range.start() {
            Err(format!("the minimum is {} MiB", range.start()))
        } else if mib > *range.end() {
            Err(format!("the maximum is {} MiB", range.end()))
        } else {
            Ok(mib)
        }
    }
}

fn parse_mib(text: &str) -> Option<u64> {
    let text = text.trim().to_lowercase();
    let number = text.trim_end_matches(char::is_alphabetic);
    let unit_mib: u64 = match &text[number.len()..] {
        "" | "m" | "mb" | "mi" | "mib" => 1,
        "g" | "gb" | "gi" | "gib" => 1 << 10,
        "t" | "tb" | "ti" | "tib" => 1 << 20,
        _ => return None,
    };
    let number = number.trim_end();
    let Some((whole, fraction)) = number.split_once('.') else {
        return number.parse::<u64>().ok()?.checked_mul(unit_mib);
    };
    if unit_mib <= 1 {
        return None;
    }
    // At most two decimals are accepted, because in many countries 1.024 means one thousand and twenty-four.
    let scale = [10, 100].into_iter().nth(fraction.len().checked_sub(1)?)?;
    Some(format!("{whole}{fraction}").parse::<u64>().ok()?.checked_mul(unit_mib)? / scale)
}

/// Advice on what to write instead, if `error` is a failure to parse a number. The standard library's messages, such as
/// "invalid digit found in string", give no such advice.
pub fn advice(error: &(dyn Error + 'static)) -> Option<&'static str> {
    if error.is::<ParseFloatError>() {
        return Some("write a number such as 10 or 0.5");
    }
    Some(match error.downcast_ref::<ParseIntError>()?.kind() {
        IntErrorKind::PosOverflow => "the number is too large",
        IntErrorKind::NegOverflow | IntErrorKind::Zero => "the number is too small",
        _ => "write a whole number in digits, without a unit or separators",
    })
}

#[cfg(test)]
mod tests {
    use super::mib_parser;

    #[test]
    fn a_size_may_have_a_unit() {
        let parse = mib_parser(8..=1 << 20);
        for text in ["512", "+512", "512MB", "512 MiB", "512m", "512Mi", " 512\u{a0}mb", "0.5GB"] {
            assert_eq!(parse(text), Ok(512), "{text}");
        }
        assert_eq!(
            (parse("2G"), parse("1.25 GiB"), parse("1TB")),
            (Ok(2048), Ok(1280), Ok(1 << 20))
        );
        for text in [
            "", "MB", "512KB", "512B", "-1", "1,5GB", "1.024", "1.024GB", "8.5", "1.GB", "1e3",
            "lots",
        ] {
            assert!(parse(text).unwrap_err().starts_with("write a whole number of MiB"), "{text}");
        }
        assert_eq!(parse("7MB").unwrap_err(), "the minimum is 8 MiB");
        assert_eq!(parse("2TB").unwrap_err(), "the maximum is 1048576 MiB");
    }
}
