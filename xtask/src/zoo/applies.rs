//! The house rule for the zoo: every patch has a description, is listed in the table, and applies to the current code.

use std::path::Path;

use super::{mutant::Mutant, workspace};
use crate::tidy::Finding;

/// The table of all mistakes.
const TABLE: &str = "simulator/mutants/patches/README.md";

/// The violations in the folder `simulator/mutants/patches/` of the repository at `root`.
pub(crate) fn check(root: &Path, table: Option<&str>) -> Vec<Finding> {
    let Some(table) = table else {
        return Vec::new();
    };
    match Mutant::all(root) {
        Ok(mutants) => mutants.iter().filter_map(|one| breach(root, one, table)).collect(),
        Err(reason) => vec![Finding::new(TABLE, 1, reason)],
    }
}

fn breach(root: &Path, mutant: &Mutant, table: &str) -> Option<Finding> {
    let path = format!("simulator/mutants/patches/{}.patch", mutant.name);
    let finding = |message: String| Some(Finding::new(&path, 1, message));
    let Some(number) = mutant.number() else {
        return finding("a mutant is named after its mistake: `b08_vote_before_durable`".into());
    };
    let row = format!("| {number} |");
    let names_it = |line: &&str| line.starts_with(&row) && line.contains(&mutant.name);
    if !table.lines().any(|line| names_it(&line)) {
        return finding(format!(
            "the row for {number} in {TABLE} does not contain it: add it there"
        ));
    }
    if !mutant.description().contains("\nCaught by: ") {
        return finding(
            "the text before the patch must describe the mistake, name who made it, and have a line `Caught by: \
             ...`"
                .into(),
        );
    }
    match workspace::apply(root, &root.join(&path), &["--check"]) {
        Err(reason) => finding(reason),
        Ok(done) if done.status.success() => None,
        Ok(_) => {
            finding("the patch no longer applies: if your change of these lines is right, make the patch add the \
                 same bug to them".into())
        }
    }
}
