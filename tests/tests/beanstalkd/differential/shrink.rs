//! Shrinks a script that shows a difference.

use super::{
    Step,
    run::{Difference, run},
};

/// The maximum number of runs.
const RUNS_MAX: usize = 120;

/// Returns a smaller script that still shows a difference, as small as this many runs allow.
pub(super) fn shrink(mut found: Difference, node: usize) -> Difference {
    let (mut runs, mut chunk) = (0, found.script.len() / 2);
    while chunk > 0 && runs < RUNS_MAX {
        let mut start = 0;
        while start < found.script.len() && runs < RUNS_MAX {
            let smaller = without(&found.script, start, chunk);
            runs += 1;
            match run(&smaller, node) {
                Err(smaller) => found = smaller,
                Ok(_) => start += chunk,
            }
        }
        chunk /= 2;
    }
    found
}

/// Removes steps. Puts may be removed too, although later steps then refer to other jobs or to none: the result is
/// still a valid script.
fn without(script: &[Step], start: usize, count: usize) -> Vec<Step> {
    let end = (start + count).min(script.len());
    [&script[..start], &script[end..]].concat()
}
