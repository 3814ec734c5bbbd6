//! `archipel-compare store`: compares the Redis-compatible store with Redis, on the same disk and under
//! `redis-benchmark`. Each write is flushed before it is acknowledged.
//!
//! ```text
//!   plan ──▶ rounds ──▶ server       Redis, Valkey, Redis with a replica, ours with one node and with three
//!               │  ├──▶ benchmark    redis-benchmark, writes with a WAIT after each, and the mixes of applications
//!               │  └──▶ crash        a kill during writes, and the restart
//!               ▼
//!            outcome ──▶ table, JSON
//! ```

mod benchmark;
mod blocked;
mod crash;
mod mixes;
mod outcome;
mod plan;
mod server;
mod template;

use benchmark::Load;
pub(crate) use blocked::write_beside_pops;
use outcome::Outcome;
pub(crate) use plan::Plan;
use server::{Server, ServerKind};

use crate::{options::parse, speed::Sample};

/// Measures what the plan asks for.
///
/// # Errors
/// If an argument is wrong or a server cannot be measured.
pub(crate) fn run(plan: &Plan) -> Result<(), String> {
    let outcome = measure(plan)?;
    if plan.shared.json {
        println!("{}", outcome.json());
    } else {
        let title = format!("{} new keys", plan.keys);
        [outcome.table()]
            .iter()
            .chain(&outcome.usage_table(if plan.filled.is_some() { Load::FILL } else { &title }))
            .chain(&outcome.crash_table())
            .for_each(|table| println!("{table}"));
    }
    Ok(())
}

/// Measures the server that the arguments name, for the table of all systems.
///
/// # Errors
/// As for [`run`].
pub(crate) fn samples(args: &[String]) -> Result<Vec<Sample>, String> {
    let plan: Plan = parse(args)?;
    Ok(measure(&plan)?.samples(plan.contestants[0]))
}

/// The names of the mixes.
pub(crate) fn mix_names() -> Vec<&'static str> {
    mixes::MIXES.iter().map(|mix| mix.name).collect()
}

fn measure(plan: &Plan) -> Result<Outcome, String> {
    let loads = plan.loads()?;
    let mut outcome = Outcome::default();
    for round in 1..=plan.rounds {
        for kind in &plan.contestants {
            crate::report_round(round, plan.rounds, kind.name());
            let start = || Server::start(&plan.shared, *kind, plan.memory_mib);
            let measure_load = |outcome: &mut Outcome, server: &Server, load: &Load| {
                outcome.add(*kind, load, benchmark::run(server, load, plan.duration)?);
                if load.measures_usage() {
                    outcome.set_usage(*kind, server.usage());
                }
                Ok::<_, String>(())
            };
            let loads: Vec<_> = loads.iter().filter(|load| load.applies_to(*kind)).collect();
            // Each application has a server of its own. The loads of `redis-benchmark` read each other's keys.
            for loads in loads.chunk_by(|load, _| load.mix.is_none()) {
                let mut server = start()?;
                for load in loads {
                    measure_load(&mut outcome, &server, load)?;
                }
                if plan.crash
                    && let Some(keys) = plan.filled
                {
                    outcome.add_crash(*kind, crash::measure(&mut server, keys)?);
                }
            }
            if plan.keys > 0 && plan.filled.is_none() && *kind != ServerKind::Replica {
                measure_load(&mut outcome, &start()?, &Load::new_keys(plan.keys))?;
            }
        }
    }
    Ok(outcome)
}

impl Load {
    /// True if the load is measured on this server. Redis with a replica is measured only with `WAIT`.
    fn applies_to(&self, kind: ServerKind) -> bool {
        match kind {
            ServerKind::Replica => self.waits_for_replica,
            ServerKind::Redis | ServerKind::Valkey | ServerKind::One => !self.waits_for_replica,
            ServerKind::Three => true,
        }
    }
}
