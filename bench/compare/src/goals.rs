//! The comparison with etcd as a table, with one row per metric and one column per contestant. It also compares
//! archipel's results with their goals.

use crate::{
    contestant::ContestantKind,
    load::LoadKind,
    outcome::{ContestantResult, LoadResult, Outcome},
    table::{Table, number, ratio},
};

/// The goal for a metric, as the ratio of archipel's value to etcd's.
#[derive(Clone, Copy, Debug)]
enum Goal {
    /// At least this multiple of etcd's value.
    AtLeast(f64),
    /// At most this fraction of etcd's value.
    AtMost(f64),
    /// No goal: the metric only helps to explain the other metrics.
    None,
}

/// A metric, with the values of all contestants.
struct Line {
    name: String,
    goal: Goal,
    values: Vec<Option<f64>>,
}

pub(crate) fn table(outcome: &Outcome) -> Table {
    let names = outcome.kinds.iter().map(|kind| kind.name());
    let mut table = Table::new(["measure"].into_iter().chain(names).chain(["ratio", "goal"]));
    for line in lines(outcome) {
        let values = line.values.iter().map(|value| number(*value));
        table.add([line.name.clone()].into_iter().chain(values).chain(verdict(outcome, &line)));
    }
    table
}

fn lines(outcome: &Outcome) -> Vec<Line> {
    let loads = outcome.results.first().map_or(0, |result| result.loads.len());
    let mut lines: Vec<Line> =
        (0..loads).flat_map(|load_index| load_lines(outcome, load_index)).collect();
    let line = |name: &str, goal, value: fn(&ContestantResult) -> Option<f64>| Line {
        name: name.to_owned(),
        goal,
        values: outcome.results.iter().map(value).collect(),
    };
    lines.push(line("watch events /s", Goal::AtLeast(1.0), ContestantResult::events_rate));
    lines.push(line("fill, s", Goal::None, |result| Some(result.fill?.as_secs_f64())));
    lines.push(line("memory with keys, MB", Goal::AtMost(1.0), |result| {
        Some(result.resident_bytes_max()? as f64 / 1e6)
    }));
    lines.push(line("restart with keys, s", Goal::AtMost(1.0), |result| {
        Some(result.restart?.as_secs_f64())
    }));
    lines.retain(|line| line.values.iter().any(Option::is_some));
    lines
}

fn load_lines(outcome: &Outcome, load_index: usize) -> Vec<Line> {
    let load = outcome.results[0].loads[load_index].load;
    let (rate, p99) = match load.kind {
        LoadKind::Puts => (Goal::AtLeast(2.0), Goal::AtMost(1.0)),
        LoadKind::Reads => (Goal::AtLeast(4.0), Goal::AtMost(1.0)),
        LoadKind::Renewals => (Goal::None, Goal::None),
    };
    let clients = if load.clients == 1 { "client" } else { "clients" };
    let title = format!("{}, {} {clients}", load.kind.name(), load.clients);
    let line = |name: String, goal, value: fn(&LoadResult) -> f64| Line {
        name,
        goal,
        values: outcome.results.iter().map(|one| one.loads.get(load_index).map(value)).collect(),
    };
    vec![
        line(format!("{title} /s"), rate, LoadResult::rate),
        line("    p50, ms".to_owned(), Goal::None, |load| load.latency_ms(0.5)),
        line("    p99, ms".to_owned(), p99, |load| load.latency_ms(0.99)),
        line("    servers, us/request".to_owned(), Goal::None, LoadResult::cpu_us_per_request),
        line(
            "    clients, us/request".to_owned(),
            Goal::None,
            LoadResult::client_cpu_us_per_request,
        ),
    ]
}

/// The ratio of archipel's value to etcd's, the goal, and whether the goal is met.
fn verdict(outcome: &Outcome, line: &Line) -> [String; 2] {
    let value = |kind: ContestantKind| line.values[outcome.index_of(kind)?];
    let (Some(etcd), Some(ours)) = (value(ContestantKind::Etcd), value(ContestantKind::Archipel))
    else {
        return Default::default();
    };
    let (goal, is_met) = match line.goal {
        Goal::None => return [ratio(ours, etcd), String::new()],
        Goal::AtLeast(least) => (format!("at least {least:.2}"), ours / etcd >= least),
        Goal::AtMost(most) => (format!("at most {most:.2}"), ours / etcd <= most),
    };
    [ratio(ours, etcd), format!("{goal}: {}", if is_met { "met" } else { "MISSED" })]
}

#[cfg(test)]
mod tests {
    use super::{ContestantKind, Outcome, table};
    use crate::load::WatchResult;

    /// An outcome with these rates of watch events, for etcd, ours and the null server.
    fn with_events(rates: [u64; 3]) -> Outcome {
        let mut outcome =
            Outcome::new(&[ContestantKind::Etcd, ContestantKind::Archipel, ContestantKind::Null]);
        for (result, events) in outcome.results.iter_mut().zip(rates) {
            let duration = std::time::Duration::from_secs(1);
            result.watch_results.push(WatchResult { events, duration });
        }
        outcome
    }

    #[test]
    fn a_goal_is_met_at_its_ratio() {
        let text = table(&with_events([100, 120, 500])).to_string();
        assert!(text.contains("1.20 | at least 1.00: met"), "{text}");
        let text = table(&with_events([100, 80, 500])).to_string();
        assert!(text.contains("0.80 | at least 1.00: MISSED"), "{text}");
    }

    #[test]
    fn the_table_fits_a_terminal() {
        let text = table(&with_events([1_000_000, 2_000_000, 3_000_000])).to_string();
        assert!(text.lines().all(|line| line.len() <= 100), "{text}");
    }
}
