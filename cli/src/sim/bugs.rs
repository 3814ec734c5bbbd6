//! Adds failures to the regression corpus, a folder with a file for each bug.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use clusters::{Bug, FoundBug, Scenario};
use command::exit::{CommandError, CommandResult};

/// Adds a failure to the corpus, unless the corpus already contains a similar open bug. Returns the path of the new
/// file.
pub(super) fn add_bug(
    corpus: &Path,
    scenario: &Scenario,
    found: &FoundBug,
) -> CommandResult<Option<PathBuf>> {
    let corpus_error = |error: std::io::Error| {
        CommandError::usage(format!(
            "The folder for regression tests {} cannot be used: {error}.",
            corpus.display()
        ))
    };
    fs::create_dir_all(corpus).map_err(corpus_error)?;
    let mut last = 0;
    for entry in fs::read_dir(corpus).map_err(corpus_error)? {
        let path = entry.map_err(corpus_error)?.path();
        let Some(number) = bug_number(&path) else {
            continue;
        };
        last = last.max(number);
        let text = fs::read_to_string(&path).map_err(corpus_error)?;
        if Bug::parse(&text).is_ok_and(|bug| !bug.is_fixed && bug.found_bug.is_same_bug(found)) {
            return Ok(None);
        }
    }
    let bug = Bug {
        description: "Not investigated yet.".to_owned(),
        scenario: scenario.clone(),
        found_bug: FoundBug { kind: found.kind, description: found.summary().to_owned() },
        found_in_commit: commit(corpus),
        is_fixed: false,
        required_counters: Vec::new(),
    };
    let path = corpus.join(format!("{:04}_{}.bug", last + 1, bug.slug()));
    fs::write(&path, bug.to_string()).map_err(corpus_error)?;
    Ok(Some(path))
}

/// Parses the number in the name of a bug's file.
fn bug_number(path: &Path) -> Option<u32> {
    let name = path.file_name()?.to_str()?.strip_suffix(".bug")?;
    name.split('_').next()?.parse().ok()
}

/// The current git commit of the corpus, or `unknown`.
fn commit(corpus: &Path) -> String {
    let output =
        Command::new("git").args(["rev-parse", "--short", "HEAD"]).current_dir(corpus).output();
    let output = output.ok().filter(|output| output.status.success());
    output.map_or_else(
        || "unknown".to_owned(),
        |output| String::from_utf8_lossy(&output.stdout).trim().to_owned(),
    )
}

#[cfg(test)]
mod tests {
    use super::add_bug;
    use clusters::{Bug, BugKind, FoundBug, Scenario};
    use std::fs;

    #[test]
    fn the_same_failure_is_added_to_the_corpus_only_once() {
        let parent = harness::Folder::new("bugs");
        let corpus = parent.join("bugs");
        let found = |what: &str| FoundBug { kind: BugKind::Safety, description: what.to_owned() };
        let add = |found: &FoundBug| {
            add_bug(&corpus, &Scenario::from_seed(7), found).expect("the corpus can be written")
        };
        let path = add(&found("two lead in term 7\nmore")).expect("it is new");
        assert!(path.ends_with("0001_two_lead_in_term.bug"), "{}", path.display());
        let bug =
            Bug::parse(&fs::read_to_string(&path).unwrap()).expect("it is a file of the corpus");
        assert_eq!((bug.scenario.seed, bug.is_fixed), (7, false));
        assert_eq!(add(&found("two lead in term 9")), None);
        let other = add(&found("an entry is lost")).expect("it is new");
        assert!(other.ends_with("0002_an_entry_is_lost.bug"), "{}", other.display());
    }
}
