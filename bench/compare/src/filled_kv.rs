//! Long-running loads on a key/value store whose data exceeds its caches, so that flushes and disk reads affect the
//! result. This is the `filled-kv` part of `archipel-compare all`.

use std::time::Duration;

use crate::{
    contestant::Contestant,
    load::{self, Load, LoadKind},
    options::parse,
    plan::Plan,
    rounds::terms_after_start,
    speed::{Sample, Speed},
};

const LOADS: [(LoadKind, usize); 2] = [(LoadKind::Puts, 64), (LoadKind::Reads, 64)];

/// Measures archipel or etcd, after writing `--keys` keys. It takes the same arguments as the comparison with etcd.
///
/// # Errors
/// If an argument is wrong or the cluster cannot be measured. A failed request or an election spoils the figures.
pub(crate) fn samples(args: &[String]) -> Result<Vec<Sample>, String> {
    let plan: Plan = parse(args)?;
    let runtime = load::runtime()?;
    let cluster = Contestant::start(&plan, plan.contestants[0])?;
    terms_after_start(&runtime, &cluster)?;
    let addresses = cluster.addresses();
    runtime.block_on(load::fill(&addresses, plan.keys))?;
    let cpu_time = || cluster.cpu_times().into_iter().sum::<Duration>();
    let measure = |(kind, clients): (LoadKind, usize)| {
        let terms = terms_after_start(&runtime, &cluster)?;
        let before = cpu_time();
        let load = Load { kind, clients, keys: plan.keys };
        let measured = runtime.block_on(load::run(&addresses, load, &plan))?;
        let speed = Speed::of(&measured, cpu_time().saturating_sub(before));
        let server = plan.contestants[0].name();
        let failed = measured.failed;
        if failed > 0 {
            return Err(format!("{server}: {failed} errors under {load:?}"));
        }
        if runtime.block_on(load::terms(&addresses))? != terms {
            return Err(format!("{server} held an election under {load:?}"));
        }
        Ok(Sample::new(kind.name(), clients, speed))
    };
    LOADS.into_iter().map(measure).collect()
}
