//! `archipel-compare all`: all systems beside their peers, so that a change that slows one of them is seen. It prints
//! the tables of `docs/speed.md`.
//!
//! Ours and the peer are measured in turns under the same load, and the tables have their ratios. Above 1, ours is
//! faster, needs longer for its slowest requests, or uses more CPU time.

use serde_json::{Value, json};

use crate::{
    chat,
    options::{Options, split},
    plan, queue, store,
    table::{Table, median, number, ratio},
    waiters,
};

const HELP: &str = "\
archipel-compare all compares each system with its peer: the key/value store with etcd (three nodes each), the
replicated store with Redis and Valkey, the work queue with beanstalkd and the chat with ngircd (one node each).

  --rounds N           rounds of measurements (3)
  --seconds N          how long each load lasts (4); those of redis-benchmark have a number of requests instead
  --only A,B           of kv, store, queue, chat, pipelines (of the store), mixes (the commands of applications) and
                       waiters (writes beside idle clients); all by default
  --keys N             new keys for an empty server, after the pipelines (2000000); 0 leaves it out
  --archipel FILE      our program (archipel)
  --etcd FILE          the program of etcd (etcd)
  --folder FOLDER      where the data goes (target/versus)
  --json               print the result as JSON";

const PARTS: [&str; 7] = ["kv", "store", "queue", "chat", "pipelines", "mixes", "waiters"];

/// A load, with the results of both servers.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) system: &'static str,
    pub(crate) peer: &'static str,
    /// What the clients do.
    pub(crate) what: String,
    pub(crate) clients: usize,
    /// The requests that each client sends at a time.
    pub(crate) pipeline: usize,
    pub(crate) ours: Speed,
    pub(crate) theirs: Speed,
}

/// How a server handles a load.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Speed {
    pub(crate) per_second: f64,
    pub(crate) p50_ms: f64,
    pub(crate) p99_ms: f64,
    /// CPU time of all processes of the server per request, in microseconds.
    pub(crate) cpu_us: f64,
}

impl Speed {
    /// The result of a closed loop, during which the server has used this CPU time.
    pub(crate) fn of(measured: &::load::Measurement, cpu_time: std::time::Duration) -> Self {
        Self {
            per_second: measured.per_second(),
            p50_ms: measured.latency_ms(0.5),
            p99_ms: measured.latency_ms(0.99),
            cpu_us: cpu_time.as_secs_f64() * 1e6 / measured.all_requests.max(1) as f64,
        }
    }

    /// The median of each figure.
    pub(crate) fn median(rounds: &[Self]) -> Self {
        let of = |figure: fn(&Self) -> f64| median(rounds.iter().map(figure));
        Self {
            per_second: of(|speed| speed.per_second),
            p50_ms: of(|speed| speed.p50_ms),
            p99_ms: of(|speed| speed.p99_ms),
            cpu_us: of(|speed| speed.cpu_us),
        }
    }
}

/// Measures what the arguments ask for. A part that fails does not keep the others from being printed.
///
/// # Errors
/// If an argument is wrong or a server cannot be measured.
pub(crate) fn run(args: &[String]) -> Result<(), String> {
    let options = Options::parse(HELP, args)?;
    let parts = options.choices("--only", &PARTS, |part| part)?;
    let args = parts.iter().map(|part| part_args(&options, part)).collect::<Result<Vec<_>, _>>()?;
    let (mut rows, mut systems, mut tables, mut errors) =
        (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (part, args) in parts.into_iter().zip(args) {
        match measure(part, &args) {
            Ok((more, own_tables)) => {
                if own_tables.is_empty() {
                    systems.extend(more.iter().cloned());
                }
                rows.extend(more);
                tables.extend(own_tables);
            }
            Err(error) => errors.push(format!("{part}: {error}")),
        }
    }
    if options.has("--json") {
        println!("{}", rows.iter().map(json_row).collect::<Value>());
    } else {
        let first = (!systems.is_empty()).then(|| systems_table(&systems));
        first.iter().chain(&tables).for_each(|table| println!("{table}"));
    }
    if errors.is_empty() { Ok(()) } else { Err(errors.join("\n")) }
}

/// The arguments for the comparison that measures a part.
fn part_args(options: &Options<'_>, part: &str) -> Result<Vec<String>, String> {
    let (rounds, seconds) = (options.count("--rounds", 3_u32)?, options.duration(4)?.as_secs());
    let keys = options.number("--keys", 2_000_000_u64)?;
    let own = match part {
        "kv" => "--contestants etcd,archipel --keys 0 --watchers 0",
        "store" => {
            "--contestants redis,one --keys 0 --clients 1,64,256 --pipelines 1 --tests set,incr,lpush,get"
        }
        "queue" => "--contestants beanstalkd,one --backlog 0",
        // So many speak that their rate limits do not decide the result.
        "chat" => "--contestants ngircd,one --people 1000 --room 200 --speakers 200",
        "pipelines" => &format!("--contestants redis,valkey,one --pipelined --keys {keys}"),
        "mixes" => "--contestants redis,one --mixes --keys 0",
        _ => "",
    };
    let mut args = split(&format!("{own} --rounds {rounds} --seconds {seconds}"));
    let has_etcd = matches!(part, "kv" | "waiters");
    for name in ["--archipel", "--folder"].into_iter().chain(has_etcd.then_some("--etcd")) {
        args.extend(
            options.text(name).into_iter().flat_map(|value| [name, value]).map(String::from),
        );
    }
    Ok(args)
}

/// The rows of a part, and its tables unless the rows belong into the table of all systems.
fn measure(part: &str, args: &[String]) -> Result<(Vec<Row>, Vec<Table>), String> {
    Ok(match part {
        "kv" => (plan::rows(args)?, Vec::new()),
        "queue" => (queue::rows(args)?, Vec::new()),
        "chat" => (chat::rows(args)?, Vec::new()),
        "store" => (store::outcome(args)?.rows(), Vec::new()),
        "pipelines" => {
            let outcome = store::outcome(args)?;
            let tables = [Some(pipelines_table(&outcome.rows())), outcome.new_keys_table()];
            (outcome.rows(), tables.into_iter().flatten().collect())
        }
        "mixes" => {
            let rows = store::outcome(args)?.rows();
            let table = mixes_table(&rows);
            (rows, vec![table])
        }
        _ => waiters::rows(args).map(|rows| (rows.clone(), vec![waiters::table(&rows)]))?,
    })
}

impl Row {
    /// Our rate, and the ratios of the rate, of the 99th percentile and of the CPU time.
    fn figures(&self) -> [String; 4] {
        let Self { ours, theirs, .. } = self;
        [
            number(ours.per_second),
            ratio(ours.per_second, theirs.per_second),
            ratio(ours.p99_ms, theirs.p99_ms),
            ratio(ours.cpu_us, theirs.cpu_us),
        ]
    }
}

const FIGURES: [&str; 4] = ["ours per second", "ratio", "p99 ratio", "CPU ratio"];

fn systems_table(rows: &[Row]) -> Table {
    let mut table = Table::new(["system, peer", "load", "clients"].into_iter().chain(FIGURES));
    for rows in rows.chunk_by(|row, next| row.system == next.system) {
        let mut names = format!("{}, {}", rows[0].system, rows[0].peer);
        for row in rows {
            let load = [std::mem::take(&mut names), row.what.clone(), row.clients.to_string()];
            table.add(load.into_iter().chain(row.figures()));
        }
    }
    table
}

fn pipelines_table(rows: &[Row]) -> Table {
    let headings = ["load", "at a time"].into_iter().chain(FIGURES).chain(["ratio to Valkey"]);
    let mut table = Table::new(headings);
    for row in rows.iter().filter(|row| row.peer == "Redis") {
        let valkey = rows.iter().find(|other| other.peer == "Valkey" && other.what == row.what);
        let valkey = ratio(row.ours.per_second, valkey.map_or(f64::NAN, |it| it.theirs.per_second));
        let load = [row.what.clone(), row.pipeline.to_string()];
        table.add(load.into_iter().chain(row.figures()).chain([valkey]));
    }
    table
}

fn mixes_table(rows: &[Row]) -> Table {
    let mut table = Table::new(["mix", "clients", "at a time"].into_iter().chain(FIGURES));
    for row in rows {
        let load = [row.what.clone(), row.clients.to_string(), row.pipeline.to_string()];
        table.add(load.into_iter().chain(row.figures()));
    }
    table
}

pub(crate) fn json_row(row: &Row) -> Value {
    let speed = |it: &Speed| json!({ "per_second": it.per_second, "p99_ms": it.p99_ms, "cpu_us": it.cpu_us });
    let Row { system, peer, what, clients, pipeline, .. } = row;
    let load = match (*system, clients, pipeline) {
        ("chat", ..) => what.clone(),
        ("queue", 1, _) => "1 connection".to_owned(),
        ("queue", ..) => format!("{clients} connections"),
        (_, 1, 1) => format!("{what}, 1 client"),
        (_, _, 1) => format!("{what}, {clients} clients"),
        _ => format!("{what}, {clients} x {pipeline}"),
    };
    json!({ "system": system, "peer": peer, "load": load, "ours": speed(&row.ours), "theirs": speed(&row.theirs) })
}

#[cfg(test)]
mod tests {
    use super::{HELP, Options, Row, Speed, json_row, part_args, split, systems_table};

    #[test]
    fn a_part_gets_the_options_that_it_has() {
        let args = split("--rounds 7 --etcd e --folder f");
        let options = Options::parse(HELP, &args).unwrap();
        let line = |part| part_args(&options, part).unwrap().join(" ");
        assert_eq!(line("waiters"), "--rounds 7 --seconds 4 --folder f --etcd e");
        assert!(line("queue").ends_with("--backlog 0 --rounds 7 --seconds 4 --folder f"));
    }

    #[test]
    fn a_line_has_the_ratios() {
        let speed = |per_second, p99_ms, cpu_us| Speed { per_second, p50_ms: 0.0, p99_ms, cpu_us };
        let (ours, theirs) = (speed(3000.0, 1.0, 30.0), speed(1500.0, 4.0, 20.0));
        let row = Row {
            system: "kv",
            peer: "etcd",
            what: "put".into(),
            clients: 64,
            pipeline: 1,
            ours,
            theirs,
        };
        assert_eq!(json_row(&row)["load"], "put, 64 clients");
        let text = systems_table(&[row]).to_string().replace(' ', "");
        assert_eq!(text.lines().last(), Some("|kv,etcd|put|64|3,000|2.00|0.25|1.50|"));
    }
}
