//! Exhaustive sweeps: all mutants of each solution, and all scenes and kinds of run for each correct program. Most of
//! their time goes to interpreters. So the full level runs a fixed sample, and `cargo xtask soak` sets
//! `ARCHIPEL_SWEEP`.

use std::{env, ops::RangeInclusive};

/// A sample has one item in so many.
const STRIDE: usize = 5;

/// All items in a sweep, and otherwise a fixed sample. Samples with different names begin at different items.
pub(crate) fn sample<T>(name: &str, items: Vec<T>) -> Vec<T> {
    if is_sweep() || items.len() <= STRIDE {
        return items;
    }
    items.into_iter().skip(checksum(name) % STRIDE).step_by(STRIDE).collect()
}

/// All seeds in a sweep or if `ARCHIPEL_SEEDS` asks for them, and otherwise one that depends on the name.
pub(crate) fn sample_seeds(name: &str, seeds: RangeInclusive<u64>) -> RangeInclusive<u64> {
    if is_sweep() || env::var_os("ARCHIPEL_SEEDS").is_some() {
        return seeds;
    }
    seeds.clone().cycle().nth(checksum(name)).map_or(seeds, |seed| seed..=seed)
}

fn is_sweep() -> bool {
    env::var_os("ARCHIPEL_SWEEP").is_some()
}

fn checksum(name: &str) -> usize {
    name.bytes().map(usize::from).sum()
}
