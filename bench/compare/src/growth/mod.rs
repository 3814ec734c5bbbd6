//! `archipel-compare growth`: compares our systems with themselves at ten times the size.
//!
//! Each case (`cases.rs`) starts new nodes, adds items of one kind, and measures the time of an operation and the
//! memory of an item. A ratio near 1 means that the cost does not depend on the number of items.

mod cases;

use serde_json::{Value, json};

use crate::{
    options::Options,
    plan::{self, Plan},
    table::{Table, number, ratio},
};
use cases::{CASES, Cost};

const HELP: &str = "\
archipel-compare growth measures time and memory with some number of keys, members, connections, watchers and rooms, and
with ten times as many. All of it takes about twenty minutes, and ten gigabytes of disk.

  --only A,B           of store-keys, kv-keys, set-members, cluster-members, connections, watchers and rooms
  --divide N           divide the numbers by N, for a quick run (1)
  --archipel FILE      our program (archipel)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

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
/// If an argument is wrong or a case cannot be measured.
pub(crate) fn run(args: &[String]) -> Result<(), String> {
    let options = Options::parse(HELP, args)?;
    let cases = options.choices("--only", &CASES.each_ref(), |case| case.name)?;
    let divisor = options.number("--divide", 1_u64)?.max(1);
    let (archipel, folder) = (options.archipel(), options.folder());
    let plan = Plan { members: 1, archipel, folder, ..plan::read(&[])? };
    let mut rows = Vec::new();
    for case in cases {
        let small = (case.size / divisor).max(SIZE_MIN);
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
    if options.has("--json") {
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
    use super::{CASES, HELP, Row, table};

    #[test]
    fn the_help_names_each_case() {
        CASES.iter().for_each(|case| assert!(HELP.contains(case.name), "{}", case.name));
    }

    #[test]
    fn a_line_has_the_ratio() {
        let row = Row { case: "rooms", what: "us", sizes: [10, 100], values: [2.0, 3.0] };
        let text = table(&[row]).to_string().replace(' ', "");
        assert_eq!(text.lines().last(), Some("|rooms|us|10|2.00|3.00|1.50|"));
    }
}
