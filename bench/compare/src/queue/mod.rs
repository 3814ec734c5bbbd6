//! `archipel-compare queue`: compares work queues on the same disk, with the same tasks. Each task is flushed before it
//! is acknowledged.
//!
//! ```text
//!   plan ──▶ rounds ──▶ engine    the queues: beanstalkd, Redis, NATS, ours with one node and with three
//!               │  └──▶ worker    connections of this process: put a task, take one, complete it
//!               ▼
//!            outcome ──▶ table, JSON
//! ```

mod beanstalk;
mod engine;
mod nats;
mod outcome;
mod plan;
mod redis;
mod rounds;
mod worker;

pub(crate) use plan::Plan;

use crate::{options::parse, speed::Sample};

/// Measures the queue that the arguments name, for the table of all systems.
///
/// # Errors
/// As for [`run`].
pub(crate) fn samples(args: &[String]) -> Result<Vec<Sample>, String> {
    Ok(rounds::run(&parse(args)?)?.samples())
}

/// Measures what the plan asks for.
///
/// # Errors
/// If a queue cannot be measured.
pub(crate) fn run(plan: &Plan) -> Result<(), String> {
    let outcome = rounds::run(plan)?;
    if plan.shared.json {
        println!("{}", outcome.json());
    } else {
        println!("{}", outcome.table());
        plan.contestants.iter().for_each(|kind| println!("{}: {}", kind.name(), kind.settings()));
    }
    Ok(())
}
