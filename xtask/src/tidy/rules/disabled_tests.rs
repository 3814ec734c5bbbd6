//! A library without unit tests or doctests disables them in its manifest, which saves a build. This rule finds tests
//! that are added later, which would silently not run.

use crate::tidy::{finding::Finding, repository::Repository};

/// The tests that Cargo would not run.
pub(super) fn check(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in repository.files.iter().filter(|file| file.rust.is_some()) {
        let Some((folder, _)) = file.path.split_once("/src/") else {
            continue;
        };
        let manifest = repository.text(&format!("{folder}/Cargo.toml")).unwrap_or_default();
        let text = file.text.as_deref().unwrap_or_default();
        let lines = [("test = false", unit_test(text)), ("doctest = false", doc_test(text))];
        for (setting, line) in lines {
            if let Some(line) = line
                && manifest.lines().any(|line| line == setting)
            {
                let message =
                    format!("this test does not run: remove `{setting}` from {folder}/Cargo.toml");
                findings.push(Finding::new(&file.path, line + 1, message));
            }
        }
    }
    findings
}

fn unit_test(text: &str) -> Option<usize> {
    text.lines().position(|line| line.trim() == "#[test]" || line.contains("#[tokio::test"))
}

/// The first block of code in a comment that is not marked as text.
fn doc_test(text: &str) -> Option<usize> {
    let fences = text.lines().map(str::trim).enumerate().filter_map(|(number, line)| {
        let comment = line.strip_prefix("//!").or_else(|| line.strip_prefix("///"))?;
        Some((number, comment.trim().strip_prefix("```")?))
    });
    fences.step_by(2).find(|(_, language)| *language != "text").map(|(number, _)| number)
}

#[cfg(test)]
mod tests {
    use super::{Repository, check};
    use crate::tidy::repository::File;

    fn lines(manifest: &str, source: &str) -> Vec<usize> {
        let files = [("a/Cargo.toml", manifest), ("a/src/lib.rs", source)];
        let files = files.map(|(path, text)| File::new(path, text.into())).into();
        check(&Repository::of_files("", files)).iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn a_test_that_its_manifest_turns_off_is_found() {
        let source = "//! ```text\n//! ```\n/// ```\n/// ```\n#[test]\n";
        assert_eq!(lines("[lib]\n", source), [0; 0]);
        assert_eq!(lines("[lib]\ndoctest = false\n", source), [3]);
        assert_eq!(lines("[lib]\ntest = false\n", source), [5]);
    }
}
