//! Shrinks a list of requests on which two servers differ.

/// The maximum number of shorter lists to try. Both servers start empty for each one.
const RUNS_MAX: usize = 150;

/// Removes ever smaller groups of items, from half of the list down to single items, as long as `run` still finds a
/// difference. Returns the last difference. `length` returns how many items of the list it took to reach a difference.
pub(crate) fn shrink<T: Clone, D>(
    items: &[T],
    mut found: D,
    length: impl Fn(&D) -> usize,
    mut run: impl FnMut(&[T]) -> Option<D>,
) -> D {
    let mut remaining = items[..length(&found)].to_vec();
    let mut runs = 0;
    let mut size = remaining.len().div_ceil(2);
    while size > 0 {
        let mut end = remaining.len();
        while end > 0 && runs < RUNS_MAX {
            let start = end.saturating_sub(size);
            let mut fewer = [&remaining[..start], &remaining[end..]].concat();
            runs += 1;
            if let Some(other) = run(&fewer) {
                fewer.truncate(length(&other));
                remaining = fewer;
                found = other;
            }
            end = start.min(remaining.len());
        }
        size /= 2;
    }
    found
}

#[test]
fn only_necessary_items_remain() {
    let all: Vec<u32> = (0..100).collect();
    let run = |tried: &[u32]| {
        let index = tried.iter().position(|item| *item == 70)?;
        tried[..index].contains(&13).then(|| tried[..=index].to_vec())
    };
    assert_eq!(shrink(&all, run(&all).unwrap(), Vec::len, run), [13, 70]);
}
