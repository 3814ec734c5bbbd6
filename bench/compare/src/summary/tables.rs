//! The tables of the comparison. A ratio above 1 means, depending on the column, that archipel is faster, has a higher
//! tail latency, or uses more CPU time.

use super::row::{Row, Side};
use crate::table::{Table, median, number, ratio};

/// A heading, and the cell for a row. The second argument is the first row of the same system.
type Column = (&'static str, fn(&Row, &Row) -> String);

const SYSTEM: Column = ("system, peer", |row, first| {
    if std::ptr::eq(row, first) { format!("{}, {}", row.system, row.peer) } else { String::new() }
});
const LOAD: Column = ("load", |row, _| row.load().what.to_owned());
const PEER: Column = ("peer", |row, _| row.peer.to_owned());
const CLIENTS: Column = ("clients", |row, _| row.load().clients.to_string());
const PIPELINE: Column = ("at a time", |row, _| row.load().pipeline.to_string());
const RATE: Column = ("ours per second", |row, _| row.rate_with_range(Side::Ours));
const RATIO: Column = ("ratio", |row, _| row.ratio_with_range());
const P99_MS: Column = ("p99, ms", |row, _| number(row.median(Side::Ours).p99_ms));
const P99: Column =
    ("p99 ratio", |row, _| ratio(row.median(Side::Ours).p99_ms, row.median(Side::Peer).p99_ms));
const CPU: Column =
    ("CPU ratio", |row, _| ratio(row.median(Side::Ours).cpu_us, row.median(Side::Peer).cpu_us));
const VALKEY: Column = ("to Valkey", |row, _| row.ratio_to(Side::Valkey));
const EARLIER: Column = ("to earlier", |row, _| {
    row.ratio_to(Side::Earlier) + if row.has_fallen() { ", fallen" } else { "" }
});

/// The CPU time of a write, also as a multiple of that without waiters.
const WAITERS: [Column; 7] = [
    LOAD,
    PEER,
    RATE,
    RATIO,
    ("CPU, µs", |row, _| number(row.median(Side::Ours).cpu_us)),
    ("to no waiters", |row, alone| times_alone(Side::Ours, row, alone)),
    ("the same for the peer", |row, alone| times_alone(Side::Peer, row, alone)),
];

fn times_alone(side: Side, row: &Row, alone: &Row) -> String {
    ratio(row.median(side).cpu_us, alone.median(side).cpu_us)
}

/// The tables for the rows of a part. `keys` is the number of new keys.
pub(super) fn of_part(part: &str, rows: &[Row], keys: u64) -> Vec<Table> {
    let mut columns = match part {
        "filled-store" | "filled-kv" => {
            vec![SYSTEM, LOAD, CLIENTS, PIPELINE, RATE, RATIO, P99_MS, P99, CPU]
        }
        "pipelines" => vec![LOAD, PIPELINE, RATE, RATIO, P99, CPU, VALKEY],
        "mixes" => vec![("mix", LOAD.1), CLIENTS, PIPELINE, RATE, RATIO, P99, CPU],
        "waiters" => WAITERS.to_vec(),
        _ => vec![SYSTEM, LOAD, CLIENTS, RATE, RATIO, P99, CPU],
    };
    columns.extend(rows.iter().any(|row| row.has(Side::Earlier)).then_some(EARLIER));
    let mut table = Table::new(columns.iter().map(|(heading, _)| *heading));
    for rows in rows.chunk_by(|row, next| row.system == next.system) {
        for row in rows {
            table.add(columns.iter().map(|(_, cell)| cell(row, &rows[0])));
        }
    }
    let usage = rows.iter().find(|row| row.load().usage_mib.is_some()).map(|row| match part {
        "pipelines" => usage_table(row, &format!("{keys} new keys")),
        _ => usage_table(row, row.load().what),
    });
    [table].into_iter().chain(usage).collect()
}

/// The resources that each server needed for its first keys.
fn usage_table(row: &Row, title: &str) -> Table {
    let mut table =
        Table::new([title, "per second", "p99, ms", "memory, MiB", "disk, MiB", "written, MiB"]);
    let servers = [
        (Side::Peer, "redis"),
        (Side::Valkey, "valkey"),
        (Side::Ours, "one"),
        (Side::Earlier, "earlier"),
    ];
    for (side, name) in servers.into_iter().filter(|(side, _)| row.has(*side)) {
        let usage = |index: usize| {
            median(row.rounds(side).filter_map(|sample| Some(sample.usage_mib?[index])))
        };
        let figures = [row.median(side).p99_ms, usage(0), usage(1), usage(2)].map(number);
        table.add([name.to_owned(), row.rate_with_range(side)].into_iter().chain(figures));
    }
    table
}
