//! [`Table`]: the results of any comparison, as Markdown with aligned columns. It can be read in a terminal and pasted
//! into a page.

use std::fmt;

/// Rows of cells. The first row has the headings.
#[derive(Debug)]
pub(crate) struct Table(Vec<Vec<String>>);

impl Table {
    pub(crate) fn new(headings: impl IntoIterator<Item = impl Into<String>>) -> Self {
        let mut table = Self(Vec::new());
        table.add(headings);
        table
    }

    /// Adds a row with a cell for each heading.
    pub(crate) fn add(&mut self, cells: impl IntoIterator<Item = impl Into<String>>) {
        let row: Vec<String> = cells.into_iter().map(Into::into).collect();
        assert!(
            self.0.first().is_none_or(|first| first.len() == row.len()),
            "all rows have the same columns"
        );
        self.0.push(row);
    }
}

impl fmt::Display for Table {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = |column: usize| self.0.iter().map(|row| row[column].chars().count()).max();
        let widths: Vec<usize> = (0..self.0[0].len()).filter_map(width).collect();
        for (index, row) in self.0.iter().enumerate() {
            for (cell, width) in row.iter().zip(&widths) {
                if cell.starts_with(|first: char| first.is_ascii_digit()) {
                    write!(formatter, "| {cell:>width$} ")?;
                } else {
                    write!(formatter, "| {cell:width$} ")?;
                }
            }
            writeln!(formatter, "|")?;
            if index == 0 {
                widths
                    .iter()
                    .try_for_each(|width| write!(formatter, "|{}", "-".repeat(width + 2)))?;
                writeln!(formatter, "|")?;
            }
        }
        Ok(())
    }
}

/// A number with three significant digits, and commas between thousands. A dash if it was not measured.
pub(crate) fn number(value: impl Into<Option<f64>>) -> String {
    match value.into().filter(|value| value.is_finite()) {
        None => "-".to_owned(),
        Some(value) if value < 9.995 => format!("{value:.2}"),
        Some(value) if value < 99.95 => format!("{value:.1}"),
        Some(value) => {
            let unit = 10_f64.powf(value.log10().floor() - 2.0).max(1.0);
            let mut digits = format!("{:.0}", (value / unit).round() * unit);
            for position in (1..digits.len()).rev().skip(2).step_by(3) {
                digits.insert(position, ',');
            }
            digits
        }
    }
}

/// Formats `ours / theirs`. A ratio below 0.1 gets three decimals.
pub(crate) fn ratio(ours: f64, theirs: f64) -> String {
    match ours / theirs {
        ratio if ratio < 0.1 => format!("{ratio:.3}"),
        ratio => number(ratio),
    }
}

/// The median of the rounds: the mean of the middle two values if their count is even, and NaN if there are no values.
pub(crate) fn median(values: impl IntoIterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.into_iter().collect();
    values.sort_by(f64::total_cmp);
    let upper = values.get(values.len() / 2);
    upper.map_or(f64::NAN, |upper| upper.midpoint(values[(values.len() - 1) / 2]))
}

#[cfg(test)]
mod tests {
    use super::{Table, median, number, ratio};

    #[test]
    fn a_table_is_markdown_with_right_aligned_numbers() {
        let mut table = Table::new(["load", "time, µs"]);
        table.add(["`GET`", "7"]);
        assert_eq!(
            table.to_string(),
            "| load  | time, µs |\n|-------|----------|\n| `GET` |        7 |\n"
        );
    }

    #[test]
    fn numbers_have_three_significant_digits() {
        let numbers =
            [0.456, 12.34, 99.97, 123.4, 999.9, 29_349.0, 1_234_567.0, f64::NAN].map(number);
        assert_eq!(numbers, ["0.46", "12.3", "100", "123", "1,000", "29,300", "1,230,000", "-"]);
        assert_eq!([ratio(3.0, 2.0), ratio(6.0, 1000.0), ratio(1.0, 0.0)], ["1.50", "0.006", "-"]);
        assert_eq!([median([9.0, 1.0, 2.0]), median([4.0, 1.0])], [2.0, 2.5]);
    }
}
