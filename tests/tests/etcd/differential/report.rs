//! Runs a history, shrinks it if it shows a difference, and reports it.

use std::{
    collections::BTreeSet,
    ops::Range,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use super::{
    draw,
    endpoint::Endpoint,
    flaws::Flaw,
    known_differences,
    operation::Operation,
    run::{Difference, Pair},
};
use crate::{
    etcd::servers::{Cluster, Program, block_on_long},
    support::shrink::shrink,
};

/// The number of server pairs that run in parallel.
const PAIRS_AT_ONCE: usize = 3;

/// What to compare.
#[derive(Clone, Copy)]
pub(crate) struct Plan<'a> {
    /// The second server; the first is always etcd.
    pub(crate) second: Program,
    /// The number of members in the second server's cluster.
    pub(crate) members: usize,
    pub(crate) flaw: Option<&'a Flaw>,
}

/// Compares two etcd servers, which must not differ.
pub(crate) const TWICE_ETCD: Plan<'static> = Plan { second: Program::Etcd, members: 1, flaw: None };

/// Runs these seeds, several at a time, because servers mostly wait for their disks. Returns all errors that occurred.
///
/// # Panics
/// If the servers differ. The message contains the shortest history that shows the difference.
pub(crate) fn find_nothing(plan: Plan<'_>, seeds: Range<u64>, count: usize) -> BTreeSet<String> {
    let next = AtomicU64::new(seeds.start);
    let take = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|seed| seeds.contains(seed));
    let refusals = Mutex::new(BTreeSet::new());
    let find_all = || {
        while let Some(seed) = take() {
            match find(plan, seed, count) {
                Ok(met) => refusals.lock().unwrap().extend(met),
                Err(difference) => {
                    let known_differences = known_differences::table();
                    panic!(
                        "seed {seed}: the servers differ\n{difference}\nKnown:\n{known_differences}"
                    );
                }
            }
            eprintln!("seed {seed}: {count} operations, no difference");
        }
    };
    thread::scope(|scope| {
        (0..PAIRS_AT_ONCE).for_each(|_| drop(scope.spawn(find_all)));
    });
    refusals.into_inner().unwrap()
}

/// Runs the operations of a seed, and returns the errors that occurred.
///
/// # Errors
/// The shortest history in which the servers differ.
pub(crate) fn find(
    plan: Plan<'_>,
    seed: u64,
    count: usize,
) -> Result<BTreeSet<String>, Box<Difference>> {
    let operations = draw::operations(seed, count);
    run(plan, &operations).map_err(|found| {
        let what = found.what.clone();
        let run = |fewer: &[_]| run(plan, fewer).err().filter(|other| other.what == what);
        shrink(&operations, found, |found| found.index + 1, run)
    })
}

/// Runs operations on new servers.
pub(crate) fn run(
    plan: Plan<'_>,
    operations: &[Operation],
) -> Result<BTreeSet<String>, Box<Difference>> {
    // Shrinking a flaw starts many new servers, each of which waits for its first election.
    let fast = ["--heartbeat-interval=20", "--election-timeout=100"];
    let options = if plan.flaw.is_some() { &fast[..] } else { &[] };
    let (first, second) = thread::scope(|scope| {
        let first = scope.spawn(|| Cluster::new(Program::Etcd, 1).start_with(options));
        let second = Cluster::new(plan.second, plan.members).start_with(options);
        (first.join().expect("etcd starts"), second)
    });
    block_on_long(async {
        let first = &first.url(0);
        let second = &second.url(0);
        let (first, second) = tokio::join!(Endpoint::connect(first), Endpoint::connect(second));
        let mut pair = Pair { first, second, flaw: plan.flaw };
        pair.run(operations).await
    })
}
