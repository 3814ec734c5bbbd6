//! Exhaustive sweeps, which repeat one test for all labs, mutants, pages or seeds. The full level runs a fixed sample
//! of each, and `cargo xtask soak` runs them whole. docs/contribute/checks.md lists them.

use std::env;

/// If this variable is set, sweeps leave nothing out.
pub const VARIABLE: &str = "ARCHIPEL_SWEEP";

/// By default, one in this many items is sampled.
pub const STRIDE: usize = 5;

/// True if sweeps leave nothing out.
#[must_use]
pub fn is_exhaustive() -> bool {
    env::var_os(VARIABLE).is_some()
}

/// Every fifth item, or all of them in an exhaustive sweep. The name decides at which item the sample begins.
pub fn sample<T>(name: &str, items: impl IntoIterator<Item = T>) -> Vec<T> {
    one_in(STRIDE, name, items)
}

/// Like [`sample`], with another stride. The sample of a short list has one item.
pub fn one_in<T>(stride: usize, name: &str, items: impl IntoIterator<Item = T>) -> Vec<T> {
    select(if is_exhaustive() { 1 } else { stride }, name, items.into_iter().collect())
}

fn select<T>(stride: usize, name: &str, items: Vec<T>) -> Vec<T> {
    let stride = stride.min(items.len()).max(1);
    let first = name.bytes().map(usize::from).sum::<usize>() % stride;
    items.into_iter().skip(first).step_by(stride).collect()
}

#[cfg(test)]
mod tests {
    use super::select;

    #[test]
    fn samples_are_never_empty_and_together_cover_all_items() {
        for count in 1..12 {
            let items: Vec<u32> = (0..count).collect();
            let samples = ["a", "b", "c", "d", "e"].map(|name| select(5, name, items.clone()));
            assert!(
                samples.iter().all(|sample| (1..=items.len().div_ceil(5)).contains(&sample.len()))
            );
            assert!(items.iter().all(|item| samples.concat().contains(item)));
            assert_eq!(select(1, "a", items.clone()), items);
        }
    }
}
