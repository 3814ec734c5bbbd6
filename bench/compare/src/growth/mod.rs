//! `archipel-compare growth`: compares our systems with themselves at ten times the size.
//!
//! Each case (`cases.rs`) starts new nodes, adds items of one kind, and measures the time of an operation and the
//! memory of an item. A ratio near 1 means that the cost does not depend on the number of items.

mod cases;

use std::path::PathBuf;

use serde_json::{Value, json};

use crate::plan::{Plan, parse_number};
use cases::{CASES, Case, Cost};

const HELP: &str = "\
archipel-compare growth measures time and memory with some number of keys, members, connections, watchers and rooms, and
with ten times as many. All of it takes about twenty minutes, and ten gigabytes of disk.

  --only A,B           of store-keys, kv-keys, set-members, cluster-members, connections, watchers and rooms
  --divide N           divide the numbers by N, for a quick run (1)
  --archipel FILE      our program (archipel)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

/// What to measure.
struct Options {
    cases: Vec<&'static Case>,
    divisor: u64,
    plan: Plan,
}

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
    let Options { cases, divisor, plan } = parse_args(args)?;
    let mut rows = Vec::new();
    for case in cases {
        let small = (case.size / divisor).max(1);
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
    if plan.json {
        println!("{}", rows.iter().map(json_row).collect::<Value>());
    } else {
        print!("{}", table(&rows));
    }
    Ok(())
}

fn parse_args(args: &[String]) -> Result<Options, String> {
    let plan = Plan { members: 1, ..Plan::default() };
    let mut options = Options { cases: CASES.iter().collect(), divisor: 1, plan };
    let find = |name: &str| {
        let case = CASES.iter().find(|case| case.name == name);
        case.ok_or_else(|| format!("`{name}` is not a case.\n\n{HELP}"))
    };
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value.\n\n{HELP}"));
        match arg.as_str() {
            "--only" => options.cases = value()?.split(',').map(find).collect::<Result<_, _>>()?,
            "--divide" => options.divisor = parse_number::<u64>(value()?)?.max(1),
            "--archipel" => options.plan.archipel = PathBuf::from(value()?),
            "--folder" => options.plan.folder = PathBuf::from(value()?),
            "--json" => options.plan.json = true,
            "--help" => return Err(HELP.to_owned()),
            _ => return Err(format!("`{arg}` is not an option of versus growth.\n\n{HELP}")),
        }
    }
    Ok(options)
}

fn json_row(Row { case, what, sizes, values }: &Row) -> Value {
    json!({ "case": case, "what": what, "sizes": sizes, "values": values })
}

fn table(rows: &[Row]) -> String {
    let mut text =
        format!("{:<44}{:>10}{:>10}{:>11}{:>7}\n", "", "items", "cost", "with 10 x", "ratio");
    for Row { case, what, sizes: [size, _], values: [small, large] } in rows {
        let ratio = large / small;
        text += &format!("{case:<17}{what:<27}{size:>10}{small:>10.2}{large:>11.2}{ratio:>7.2}\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{CASES, HELP, Row, parse_args, table};

    #[test]
    fn each_case_can_be_chosen_by_a_name_in_the_help() {
        for case in &CASES {
            assert!(HELP.contains(case.name), "{}", case.name);
            let options = parse_args(&["--only", case.name].map(String::from)).expect("it exists");
            assert_eq!(options.cases.len(), 1);
        }
        assert!(parse_args(&["--only", "mail"].map(String::from)).is_err());
    }

    #[test]
    fn a_line_has_the_ratio() {
        let row = Row { case: "rooms", what: "us", sizes: [10, 100], values: [2.0, 3.0] };
        let text = table(&[row]);
        let cells: Vec<_> = text.lines().last().unwrap().split_whitespace().collect();
        assert_eq!(cells, ["rooms", "us", "10", "2.00", "3.00", "1.50"]);
    }
}
