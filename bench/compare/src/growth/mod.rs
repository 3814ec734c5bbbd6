//! `archipel-compare growth`: compares each of our systems at two sizes, one ten times the other.
//!
//! Each case (`cases.rs`) starts new nodes, adds items of one kind, and measures the time of an operation and the
//! memory of an item. A ratio near 1 means that the cost does not depend on the number of items.

mod cases;

use serde_json::{Value, json};

use crate::{
    options::{ListOption, SharedOptions, one_of, parse},
    plan::Plan,
    table::{Table, number, ratio},
};
use cases::{CASES, Case, Cost};

/// What to measure.
#[derive(clap::Args)]
#[command(after_help = "Examples:
  archipel-compare growth --only kv-keys,watchers --divide 100")]
pub(crate) struct Settings {
    /// The kinds of items
    #[arg(long = "only", list(), default_values = CASES.map(|case| case.name))]
    #[arg(value_parser = one_of(&CASES.each_ref(), |case| case.name))]
    cases: Vec<&'static Case>,
    /// Divide the numbers by N, for a quick run
    #[arg(long = "divide", value_name = "N", default_value_t = 1)]
    divisor: u64,
    #[command(flatten)]
    shared: SharedOptions,
}

/// A smaller cluster has no replication to measure.
const SIZE_MIN: u64 = 3;

/// One cost at both sizes.
struct Row {
    case: &'static str,
    what: &'static str,
    sizes: [u64; 2],
    values: [f64; 2],
}

/// Measures what the arguments ask for.
///
/// # Errors
/// If a case cannot be measured.
pub(crate) fn run(Settings { cases, divisor, shared }: Settings) -> Result<(), String> {
    let plan = Plan { members: 1, shared, ..parse(&[])? };
    let mut rows = Vec::new();
    for case in cases {
        let small = (case.size / divisor.max(1)).max(SIZE_MIN);
        let measure = |size| {
            eprintln!("{}: {size}", case.name);
            (case.measure)(&plan, size).map_err(|error| format!("{}, {size}: {error}", case.name))
        };
        let row = |(at_small, at_large): (Cost, Cost)| Row {
            case: case.name,
            what: at_small.what,
            sizes: [small, 10 * small],
            values: [at_small.value, at_large.value],
        };
        rows.extend(measure(small)?.into_iter().zip(measure(10 * small)?).map(row));
    }
    if plan.shared.json {
        println!("{}", rows.iter().map(json_row).collect::<Value>());
    } else {
        print!("{}", table(&rows));
    }
    Ok(())
}

fn json_row(Row { case, what, sizes, values }: &Row) -> Value {
    json!({ "case": case, "what": what, "sizes": sizes, "values": values })
}

fn table(rows: &[Row]) -> Table {
    let mut table = Table::new(["case", "measure", "items", "cost", "with 10 x", "ratio"]);
    for &Row { case, what, sizes: [size, _], values: [small, large] } in rows {
        table.add([
            case,
            what,
            &size.to_string(),
            &number(small),
            &number(large),
            &ratio(large, small),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::{Row, table};

    #[test]
    fn a_table_row_shows_the_ratio() {
        let row = Row { case: "rooms", what: "us", sizes: [10, 100], values: [2.0, 3.0] };
        let text = table(&[row]).to_string().replace(' ', "");
        assert_eq!(text.lines().last(), Some("|rooms|us|10|2.00|3.00|1.50|"));
    }
}
