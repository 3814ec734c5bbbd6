//! What the labs of the chat share.

pub(crate) mod cluster;

use tester::verdict::Violation;

/// A violation whose evidence is these operations.
pub(crate) fn violation(
    rule: &'static str,
    guarantee: &str,
    summary: String,
    operations: impl IntoIterator<Item = usize>,
) -> Violation {
    let evidence = operations.into_iter().map(|index| (index, String::new())).collect();
    Violation { rule, guarantee: guarantee.to_owned(), summary, evidence, ..Violation::default() }
}
