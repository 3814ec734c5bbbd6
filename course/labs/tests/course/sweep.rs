//! Exhaustive sweeps: all mutants of each solution, and all scenes for each correct program. Most of their time goes
//! to starting interpreters. So the full level runs a fixed sample, and `cargo xtask soak` sets `ARCHIPEL_SWEEP`.

use std::env;

/// A sample has one item in so many.
const STRIDE: usize = 5;

/// All items in a sweep, and otherwise a fixed sample. Samples with different names begin at different items.
pub(crate) fn sample<T>(name: &str, items: Vec<T>) -> Vec<T> {
    if env::var_os("ARCHIPEL_SWEEP").is_some() || items.len() <= STRIDE {
        return items;
    }
    let first = name.bytes().map(usize::from).sum::<usize>() % STRIDE;
    items.into_iter().skip(first).step_by(STRIDE).collect()
}
