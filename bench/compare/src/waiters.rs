//! What idle clients cost: one client writes unrelated keys, alone and beside clients that wait for something else.
//! Each server has one node. This is the part `waiters` of `archipel-compare all`.

use crate::{
    contestant::{Contestant, ContestantKind},
    load::{self, Load, LoadKind},
    options::parse,
    plan::Plan,
    rounds::terms_after_start,
    speed::{Sample, Speed},
    store,
};

/// The kinds of waiting clients. The first case of each system is the baseline without any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Waiters {
    NoCalls,
    Locks(usize),
    Observers(usize),
    Pops(usize),
}

pub(crate) const CASES: [(&str, Waiters); 5] = [
    ("put alone", Waiters::NoCalls),
    ("put beside 500 Locks", Waiters::Locks(500)),
    ("put beside 500 Observes", Waiters::Observers(500)),
    ("set alone", Waiters::Pops(0)),
    ("set beside 2,000 BLPOPs", Waiters::Pops(2000)),
];

/// Measures a case on ours or on its peer, with the arguments of the comparison with etcd.
///
/// # Errors
/// If an argument is wrong or the server cannot be measured.
pub(crate) fn sample(
    args: &[String],
    (what, waiters): (&'static str, Waiters),
    is_ours: bool,
) -> Result<Sample, String> {
    let plan = Plan { members: 1, ..parse(args)? };
    let speed = match waiters {
        Waiters::Pops(count) => store::write_beside_pops(&plan, is_ours, count)?,
        _ => put_beside(&plan, is_ours, waiters)?,
    };
    Ok(Sample::new(what, 1, speed))
}

fn put_beside(plan: &Plan, is_ours: bool, waiters: Waiters) -> Result<Speed, String> {
    let kind = if is_ours { ContestantKind::Archipel } else { ContestantKind::Etcd };
    let runtime = load::runtime()?;
    let node = Contestant::start(plan, kind)?;
    terms_after_start(&runtime, &node)?;
    let addresses = node.addresses();
    let mut calls = match waiters {
        Waiters::Locks(count) => runtime.block_on(load::wait_for_lock(&addresses, count))?,
        Waiters::Observers(count) => runtime.block_on(load::observe(&addresses, count))?,
        Waiters::NoCalls | Waiters::Pops(_) => tokio::task::JoinSet::new(),
    };
    let before = node.cpu_times()[0];
    let puts = Load::new(LoadKind::Puts, 1);
    let measured = runtime.block_on(load::run(&addresses, puts, plan))?;
    if calls.try_join_next().is_some() {
        return Err(format!("{} has ended a call of {waiters:?}", kind.name()));
    }
    Ok(Speed::of(&measured, node.cpu_times()[0].saturating_sub(before)))
}
