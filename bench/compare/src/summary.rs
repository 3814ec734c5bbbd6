//! `archipel-compare all`: one table of all systems beside their peers, so that a change that slows one of them is
//! seen.
//!
//! Ours and the peer are measured in turns under the same load, and the table has their ratios. Above 1, ours is
//! faster, needs longer for its slowest requests, or uses more CPU time.

use std::path::PathBuf;

use serde_json::{Value, json};

use crate::{chat, plan, queue, store};

const HELP: &str = "\
archipel-compare all compares each system with its peer: the key/value store with etcd (three nodes each), the
replicated store with Redis and Valkey, the work queue with beanstalkd and the chat with ngircd (one node each).

  --rounds N           rounds of measurements (3)
  --seconds N          how long each load lasts (4)
  --only A,B           of kv, store, pipelines (of the store), queue and chat; all by default
  --archipel FILE      our program (archipel)
  --etcd FILE          the program of etcd (etcd)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

/// A load, with the results of both servers.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) system: &'static str,
    pub(crate) peer: &'static str,
    /// What the clients do, and how many they are.
    pub(crate) load: String,
    pub(crate) ours: Speed,
    pub(crate) theirs: Speed,
}

/// The name of a load in which this many clients do `what`.
pub(crate) fn load_name(what: &str, clients: usize) -> String {
    format!("{what}, {clients} {}", if clients == 1 { "client" } else { "clients" })
}

/// How a server handles a load.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Speed {
    pub(crate) per_second: f64,
    pub(crate) p99_ms: f64,
    /// CPU time of all processes of the server per request, in microseconds.
    pub(crate) cpu_us: f64,
}

/// What to measure.
struct Plan {
    /// Options for each comparison.
    options: Vec<String>,
    etcd: PathBuf,
    seconds: String,
    systems: Vec<String>,
    is_json: bool,
}

const SYSTEMS: [&str; 5] = ["kv", "store", "pipelines", "queue", "chat"];

/// Measures what the arguments ask for.
///
/// # Errors
/// If an argument is wrong or a server cannot be measured.
pub(crate) fn run(args: &[String]) -> Result<(), String> {
    let plan = parse_args(args)?;
    let mut rows = Vec::new();
    for system in &plan.systems {
        rows.extend(measure(&plan, system)?);
    }
    if plan.is_json {
        println!("{}", rows.iter().map(json_row).collect::<Value>());
    } else {
        print!("{}", table(&rows));
    }
    Ok(())
}

fn measure(plan: &Plan, system: &str) -> Result<Vec<Row>, String> {
    let with = |more: &[&str]| -> Vec<String> {
        plan.options.iter().cloned().chain(more.iter().map(|option| (*option).to_owned())).collect()
    };
    let seconds = plan.seconds.as_str();
    match system {
        "kv" => {
            let etcd = plan.etcd.display().to_string();
            let options = ["--contestants", "etcd,archipel", "--keys", "0", "--watchers", "0"];
            plan::rows(&with(&[&options[..], &["--seconds", seconds, "--etcd", &etcd]].concat()))
        }
        "store" => {
            let loads =
                ["--clients", "1,64,256", "--pipelines", "1", "--tests", "set,get,incr,lpush"];
            store::rows(&with(
                &[&loads[..], &["--contestants", "redis,one", "--keys", "0"]].concat(),
            ))
        }
        "pipelines" => store::rows(&with(&["--contestants", "redis,valkey,one", "--pipelined"])),
        "queue" => {
            let options = ["--contestants", "beanstalkd,one", "--backlog", "0"];
            queue::rows(&with(&[&options[..], &["--seconds", seconds]].concat()))
        }
        _ => {
            // So many speak that their rate limits do not decide the result.
            let people = ["--people", "1000", "--room", "200", "--speakers", "200"];
            chat::rows(&with(
                &[&people[..], &["--contestants", "ngircd,one", "--seconds", seconds]].concat(),
            ))
        }
    }
}

fn parse_args(args: &[String]) -> Result<Plan, String> {
    let mut plan = Plan {
        options: Vec::new(),
        etcd: PathBuf::from("etcd"),
        seconds: "4".to_owned(),
        systems: SYSTEMS.map(str::to_owned).to_vec(),
        is_json: false,
    };
    let mut rounds = "3".to_owned();
    let mut args = args.iter();
    while let Some(arg) = args.next() {
        let mut value = || args.next().ok_or_else(|| format!("{arg} needs a value.\n\n{HELP}"));
        match arg.as_str() {
            "--rounds" => rounds.clone_from(value()?),
            "--seconds" => plan.seconds.clone_from(value()?),
            "--only" => plan.systems = value()?.split(',').map(str::to_owned).collect(),
            "--archipel" | "--folder" => plan.options.extend([arg.clone(), value()?.clone()]),
            "--etcd" => plan.etcd = PathBuf::from(value()?),
            "--json" => plan.is_json = true,
            "--help" => return Err(HELP.to_owned()),
            _ => return Err(format!("`{arg}` is not an option of versus all.\n\n{HELP}")),
        }
    }
    if let Some(system) = plan.systems.iter().find(|name| !SYSTEMS.contains(&name.as_str())) {
        return Err(format!("`{system}` is not a system of this table.\n\n{HELP}"));
    }
    plan.options.extend(["--rounds".to_owned(), rounds]);
    Ok(plan)
}

/// One line for each load.
fn table(rows: &[Row]) -> String {
    let mut text = format!(
        "{:<6}{:<20}{:>11}{:>11}{:>7}{:>9}{:>9}{:>7}{:>9}{:>9}{:>7}\n",
        "",
        "",
        "ours /s",
        "theirs /s",
        "ratio",
        "p99 ms",
        "theirs",
        "ratio",
        "CPU us",
        "theirs",
        "ratio"
    );
    let mut previous = "";
    for row in rows {
        if row.peer != previous {
            text.push_str(&format!("{} beside {}\n", row.system, row.peer));
            previous = row.peer;
        }
        text.push_str(&format!("{:<6}{:<20}", "", row.load));
        let pairs = [
            (row.ours.per_second, row.theirs.per_second, 11, 0),
            (row.ours.p99_ms, row.theirs.p99_ms, 9, 2),
            (row.ours.cpu_us, row.theirs.cpu_us, 9, 1),
        ];
        for (ours, theirs, width, digits) in pairs {
            for value in [ours, theirs] {
                text.push_str(&format!("{value:>width$.digits$}"));
            }
            text.push_str(&format!("{:>7.2}", ours / theirs));
        }
        text.push('\n');
    }
    text
}

fn json_row(row: &Row) -> Value {
    let speed = |it: &Speed| -> Value {
        let Speed { per_second, p99_ms, cpu_us } = it;
        json!({ "per_second": per_second, "p99_ms": p99_ms, "cpu_us": cpu_us })
    };
    json!({
        "system": row.system, "peer": row.peer, "load": row.load,
        "ours": speed(&row.ours), "theirs": speed(&row.theirs),
    })
}

#[cfg(test)]
mod tests {
    use super::{Row, Speed, parse_args, table};

    #[test]
    fn a_plan_is_parsed_from_arguments() {
        let parse = |args: &str| parse_args(&args.split(' ').map(String::from).collect::<Vec<_>>());
        let plan = parse("--only kv,chat --rounds 7 --json").expect("it is a plan");
        assert_eq!((plan.systems.join(" "), plan.is_json), ("kv chat".to_owned(), true));
        assert_eq!(plan.options, ["--rounds", "7"]);
        assert!(parse("--only mail").is_err_and(|text| text.contains("`mail`")));
    }

    #[test]
    fn a_line_has_the_ratios() {
        let speed = |per_second, p99_ms, cpu_us| Speed { per_second, p99_ms, cpu_us };
        let (ours, theirs) = (speed(3000.0, 1.0, 30.0), speed(1500.0, 4.0, 20.0));
        let row = Row { system: "kv", peer: "etcd", load: "put, 64".to_owned(), ours, theirs };
        let text = table(&[row]);
        let last = text.lines().last().unwrap();
        assert_eq!(
            last.split_whitespace().collect::<Vec<_>>(),
            ["put,", "64", "3000", "1500", "2.00", "1.00", "4.00", "0.25", "30.0", "20.0", "1.50"]
        );
    }
}
