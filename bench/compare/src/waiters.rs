//! What idle clients cost: one client writes unrelated keys, alone and beside clients that wait for something else.
//! Each server has one node. This is the part `waiters` of `archipel-compare all`.

use crate::{
    contestant::{Contestant, ContestantKind},
    load::{self, Load, LoadKind},
    plan::{self, Plan},
    rounds::terms_after_start,
    store,
    summary::{Row, Speed},
    table::{Table, number, ratio},
};

/// Who waits. The first of each system is nobody.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Waiters {
    NoCalls,
    Locks(usize),
    Observers(usize),
    Pops(usize),
}

const CASES: [(&str, Waiters); 5] = [
    ("put alone", Waiters::NoCalls),
    ("put beside 500 Locks", Waiters::Locks(500)),
    ("put beside 500 Observes", Waiters::Observers(500)),
    ("set alone", Waiters::Pops(0)),
    ("set beside 2,000 BLPOPs", Waiters::Pops(2000)),
];

/// Measures all cases, with the arguments of the comparison with etcd.
///
/// # Errors
/// If an argument is wrong or a server cannot be measured.
pub(crate) fn rows(args: &[String]) -> Result<Vec<Row>, String> {
    let plan = Plan { members: 1, ..plan::read(args)? };
    let mut speeds = CASES.map(|_| [Vec::new(), Vec::new()]);
    for round in 1..=plan.rounds {
        for ((what, waiters), speeds) in CASES.iter().zip(&mut speeds) {
            eprintln!("round {round} of {}: {what}", plan.rounds);
            for (is_ours, speeds) in [false, true].into_iter().zip(speeds) {
                speeds.push(match *waiters {
                    Waiters::Pops(count) => store::write_beside_pops(&plan, is_ours, count)?,
                    _ => put_beside(&plan, is_ours, *waiters)?,
                });
            }
        }
    }
    let row = |((what, waiters), [theirs, ours]): ((&str, Waiters), [Vec<Speed>; 2])| {
        let is_store = matches!(waiters, Waiters::Pops(_));
        let (system, peer) = if is_store { ("store", "Redis") } else { ("kv", "etcd") };
        let (ours, theirs) = (Speed::median(&ours), Speed::median(&theirs));
        Row { system, peer, what: what.to_owned(), clients: 1, pipeline: 1, ours, theirs }
    };
    Ok(CASES.into_iter().zip(speeds).map(row).collect())
}

fn put_beside(plan: &Plan, is_ours: bool, waiters: Waiters) -> Result<Speed, String> {
    let kind = if is_ours { ContestantKind::Archipel } else { ContestantKind::Etcd };
    let (runtime, node) = (load::runtime()?, Contestant::start(plan, kind)?);
    terms_after_start(&runtime, &node)?;
    let addresses = node.addresses();
    let mut calls = match waiters {
        Waiters::Locks(count) => runtime.block_on(load::wait_for_lock(&addresses, count))?,
        Waiters::Observers(count) => runtime.block_on(load::observe(&addresses, count))?,
        Waiters::NoCalls | Waiters::Pops(_) => tokio::task::JoinSet::new(),
    };
    let (before, puts) = (node.cpu_times()[0], Load { kind: LoadKind::Puts, clients: 1 });
    let measured = runtime.block_on(load::run(&addresses, puts, plan))?;
    if calls.try_join_next().is_some() {
        return Err(format!("{} has ended a call of {waiters:?}", kind.name()));
    }
    Ok(Speed::of(&measured, node.cpu_times()[0].saturating_sub(before)))
}

/// The CPU time of a write, also as a multiple of that without waiters.
pub(crate) fn table(rows: &[Row]) -> Table {
    let mut table = Table::new([
        "load",
        "peer",
        "ours per second",
        "ratio",
        "CPU, µs",
        "times alone",
        "the peer's times alone",
    ]);
    for rows in rows.chunk_by(|row, next| row.system == next.system) {
        let alone = &rows[0];
        for Row { what, peer, ours, theirs, .. } in rows {
            table.add([
                what.clone(),
                (*peer).to_owned(),
                number(ours.per_second),
                ratio(ours.per_second, theirs.per_second),
                number(ours.cpu_us),
                ratio(ours.cpu_us, alone.ours.cpu_us),
                ratio(theirs.cpu_us, alone.theirs.cpu_us),
            ]);
        }
    }
    table
}
