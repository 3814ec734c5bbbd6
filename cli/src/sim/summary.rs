//! Prints the counters of a run, as a summary or as a table: injected faults, their effects, and what the clients saw.

use clusters::SearchTotals;
use command::table::Table;
use engine::{Counters, Tally};

use super::print_line;

/// The counters of faults.
const FAULTS: &[&str] = &[
    "random faults",
    "crashes",
    "power cuts",
    "pauses",
    "partitions",
    "disk failures",
    "full disks",
    "disk stalls",
    "torn writes",
    "uncertain log tails",
    "replicas lost",
    "logs with bit rot",
    "disks wiped",
    "bits flipped in memory",
    "clock jumps",
    "reorderings",
    "transfer storms",
    "lost votes",
    "stale acks",
    "isolated candidates",
    "stale heartbeats",
    "triggered faults",
    "membership bursts",
    "forced flushes",
    "messages lost",
    "messages duplicated",
    "messages delayed",
    "messages of crashed nodes",
    "state machines rebuilt",
];

/// The faults that are injected directly. The other fault counters are details of these, and are left out so that each
/// fault is counted once.
const INJECTED: &[&str] = &[
    "random faults",
    "messages lost",
    "messages duplicated",
    "messages delayed",
    "bits flipped in memory",
];

/// The counters of what clients saw.
const CLIENTS: &[&str] = &[
    "reads",
    "writes",
    "compare-and-set failures",
    "operations refused",
    "unknown outcomes",
    "retries in a session",
];

/// Prints the table of all counters if they are given, and otherwise a summary of three lines.
pub(super) fn print(counters: &Counters, all: Option<Tally>) {
    if let Some(all) = all {
        print_table(&all);
    } else {
        summary(counters).into_iter().for_each(print_line);
    }
    print_line("");
}

/// The most important counters. Those that are 0 are left out, since no system has all of them.
fn summary(counters: &Counters) -> [String; 3] {
    let line = |title: &str, counts: &[(&str, u64)]| {
        let counts = counts.iter().filter(|(_, count)| *count > 0);
        let counts: Vec<_> =
            counts.map(|(name, count)| format!("{name} {}", grouped(*count))).collect();
        let list = if counts.is_empty() { "none".to_owned() } else { counts.join(", ") };
        format!("{title:<15}{list}")
    };
    let Counters { crashes, cuts, lost, events, elections, committed, .. } = *counters;
    let Counters { reads, writes, refused, unknown, .. } = *counters;
    let injected = [
        ("total", faults(counters)),
        ("crashes", crashes),
        ("partitions", cuts),
        ("messages lost", lost),
    ];
    let effects = [("events", events), ("elections", elections), ("entries committed", committed)];
    let operations =
        [("reads", reads), ("writes", writes), ("refused", refused), ("unknown outcome", unknown)];
    [line("random faults", &injected), line("cluster", &effects), line("operations", &operations)]
}

/// Prints the table. A counter shared by all systems is shown under effects, unless it is listed as a fault or client
/// counter. System-specific counters are shown under clients.
fn print_table(exercised: &[(&'static str, u64)]) {
    let common = Counters::default().each().map(|(name, _)| name);
    let is_client_counter = |name: &str| CLIENTS.contains(&name) || !common.contains(&name);
    let group = |is_in: &dyn Fn(&str) -> bool| -> Vec<(&str, u64)> {
        exercised.iter().copied().filter(|(name, _)| is_in(name)).collect()
    };
    let faults = group(&|name| FAULTS.contains(&name));
    let clients = group(&is_client_counter);
    let exercised = group(&|name| !FAULTS.contains(&name) && !is_client_counter(name));
    let groups = [faults, exercised, clients];
    let mut table = Table::new(&["faults injected", "", "effects", "", "clients", ""]);
    for line in 0..groups.iter().map(Vec::len).max().unwrap_or_default() {
        let cells = groups.iter().flat_map(|group| {
            let width = group.iter().map(|(_, count)| digits(*count)).max().unwrap_or_default();
            let cell = group.get(line);
            cell.map_or_else(Default::default, |(name, count)| {
                [(*name).to_owned(), format!("{:>width$}", grouped(*count))]
            })
        });
        table.add_row(cells.collect());
    }
    table.print();
}

/// The number of injected faults.
pub(super) fn faults(counters: &Counters) -> u64 {
    let counted = counters.each().into_iter().filter(|(name, _)| INJECTED.contains(name));
    counted.map(|(_, count)| count).sum()
}

/// Describes the speed of a search.
pub(super) fn speed(totals: &SearchTotals) -> String {
    let elapsed_ms = totals.elapsed.as_millis().max(1);
    let per_second = |thousandths: u64| {
        let tenths = u128::from(thousandths) * 10 / elapsed_ms;
        let whole = u64::try_from(tenths / 10).unwrap_or(u64::MAX);
        let tenth = tenths % 10;
        if whole < 10 { format!("{whole}.{tenth}") } else { grouped(whole) }
    };
    format!(
        "{} seeds, {} virtual seconds and {} events per second",
        per_second(totals.seeds * 1_000),
        per_second(totals.counters.virtual_ms),
        per_second(totals.counters.events.saturating_mul(1_000))
    )
}

/// Formats a number with a comma after every three digits.
pub(super) fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

fn digits(number: u64) -> usize {
    grouped(number).len()
}

#[cfg(test)]
mod tests {
    use super::{CLIENTS, FAULTS, INJECTED, faults, grouped};
    use engine::Counters;

    #[test]
    fn every_name_in_the_summary_refers_to_an_existing_counter() {
        let counted = Counters::default().each().map(|(name, _)| name);
        for name in FAULTS.iter().chain(CLIENTS) {
            assert!(counted.contains(name), "{name}");
        }
        assert!(INJECTED.iter().all(|name| FAULTS.contains(name)));
        assert_eq!(faults(&Counters { faults: 3, lost: 4, crashes: 9, ..Counters::default() }), 7);
    }

    #[test]
    fn digits_are_grouped_by_three() {
        assert_eq!([0, 999, 1_000, 1_234_567].map(grouped), ["0", "999", "1,000", "1,234,567"]);
    }
}
