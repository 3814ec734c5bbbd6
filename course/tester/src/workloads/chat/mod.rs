//! The workloads of the course's chat.

mod causal_order;
mod room;

pub(super) use causal_order::CausalOrder;
pub(super) use room::Room;

use crate::verdict::Violation;

/// A violation whose evidence is these operations.
fn violation(
    rule: &'static str,
    guarantee: &str,
    summary: String,
    operations: impl IntoIterator<Item = usize>,
) -> Violation {
    let evidence = operations.into_iter().map(|index| (index, String::new())).collect();
    Violation { rule, guarantee: guarantee.to_owned(), summary, evidence, ..Violation::default() }
}
