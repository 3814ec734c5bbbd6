//! `archipel-compare store`: compares the replicated store with Redis, on the same disk and under `redis-benchmark`.
//! Each write is flushed before it is acknowledged.
//!
//! ```text
//!   plan ──▶ rounds ──▶ server       Redis, Valkey, Redis with a replica, ours with one node and with three
//!               │  └──▶ benchmark    redis-benchmark, and writes with a WAIT after each
//!               ▼
//!            outcome ──▶ table, JSON
//! ```

mod benchmark;
mod outcome;
mod plan;
mod server;

use benchmark::Load;
use outcome::Outcome;
use plan::Plan;
use server::{Server, ServerKind};

use crate::summary::Row;

/// Measures what the arguments ask for.
///
/// # Errors
/// If an argument is wrong or a server cannot be measured.
pub(crate) fn run(args: &[String]) -> Result<(), String> {
    let plan = plan::read(args)?;
    let outcome = measure(&plan)?;
    if plan.json {
        println!("{}", outcome.json());
    } else {
        print!("{}", outcome.table(plan.keys));
    }
    Ok(())
}

/// Measures ours and its peers, as the arguments ask for, for the table of all systems.
///
/// # Errors
/// As for [`run`].
pub(crate) fn rows(args: &[String]) -> Result<Vec<Row>, String> {
    Ok(measure(&plan::read(args)?)?.rows())
}

fn measure(plan: &Plan) -> Result<Outcome, String> {
    let mut outcome = Outcome::default();
    for round in 1..=plan.rounds {
        for kind in &plan.contestants {
            eprintln!("round {round} of {}: {}", plan.rounds, kind.name());
            let server = Server::start(plan, *kind)?;
            let loads = plan.loads.iter().filter(|load| load.applies_to(*kind));
            for load in loads {
                outcome.add(*kind, load, benchmark::run(&server, load)?);
            }
            drop(server);
            if plan.keys > 0 && *kind != ServerKind::Replica {
                let (server, load) = (Server::start(plan, *kind)?, Load::new_keys(plan.keys));
                outcome.add(*kind, &load, benchmark::run(&server, &load)?);
                outcome.set_usage(*kind, server.usage());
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
