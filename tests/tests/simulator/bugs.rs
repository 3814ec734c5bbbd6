//! The regression corpus: bugs that were found once must not return. `simulator/regressions/README.md` explains it.

use std::{
    fs,
    path::{Path, PathBuf},
};

use clusters::{Bug, BugKind, Scenario, SearchTotals};

/// The number of additional runs for each bug, with other random choices.
const OTHER_SEEDS: u64 = 5;

fn base() -> Vec<(PathBuf, Bug)> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../simulator/regressions");
    let entries = folder_listing::read_dir(folder).expect("the corpus is part of the repository");
    let paths = entries.map(|entry| entry.expect("the folder can be read").path());
    let mut paths: Vec<PathBuf> =
        paths.filter(|path| path.extension().is_some_and(|end| end == "bug")).collect();
    paths.sort();
    let read = |path: PathBuf| {
        let text = fs::read_to_string(&path).expect("a file of the base can be read");
        let bug = Bug::parse(&text).unwrap_or_else(|why| panic!("{}: {why}", path.display()));
        (path, bug)
    };
    paths.into_iter().map(read).collect()
}

/// The recorded scenario, followed by variants with other random choices.
fn scenarios(bug: &Bug) -> impl Iterator<Item = Scenario> {
    let others =
        (1..=OTHER_SEEDS).map(|seed| Scenario { event_seed: Some(seed), ..bug.scenario.clone() });
    [bug.scenario.clone()].into_iter().chain(others)
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn fixed_bugs_stay_fixed_and_their_runs_still_exercise_them() {
    base()
        .iter()
        .filter(|(_, bug)| bug.is_fixed)
        .for_each(|(path, bug)| check_fixed_bug(path, bug));
}

fn check_fixed_bug(path: &Path, bug: &Bug) {
    let mut totals = SearchTotals::default();
    for scenario in scenarios(bug) {
        let outcome = scenario.run(None);
        if let Some(found) = outcome.bug {
            let path = path.display();
            panic!("{path}: archipel sim {scenario} finds {}: {}", found.kind, found.description);
        }
        totals.add(&outcome);
    }
    let unmet = bug
        .missing_counters(&totals.all_counters())
        .unwrap_or_else(|why| panic!("{}: {why}", path.display()));
    assert!(unmet.is_empty(), "{}: no run has any {}", path.display(), unmet.join(", "));
}

#[test]
fn open_bugs_are_still_found() {
    // Bugs whose run never ends are skipped, because they would hang this test.
    let is_run = |bug: &Bug| !bug.is_fixed && bug.found_bug.kind != BugKind::Endless;
    for (path, bug) in base().iter().filter(|(_, bug)| is_run(bug)) {
        let found = bug.scenario.run(None).bug;
        let is_same = found.as_ref().is_some_and(|found| found.is_same_bug(&bug.found_bug));
        assert!(is_same, "{}: found {found:?}; if it is fixed, say so there", path.display());
    }
}

#[test]
fn every_file_has_a_number_of_its_own() {
    let names = base().into_iter().map(|(path, _)| path);
    let numbers: Vec<String> = names
        .filter_map(|path| Some(path.file_name()?.to_str()?.split('_').next()?.to_owned()))
        .collect();
    let expected: Vec<String> = (1..=numbers.len()).map(|number| format!("{number:04}")).collect();
    assert_eq!(numbers, expected);
}
