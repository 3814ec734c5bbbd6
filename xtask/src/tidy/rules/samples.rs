//! The quick level of CI selects long tests by name, so a renamed test would silently drop out of that level.

use crate::tidy::{finding::Finding, has_word, repository::Repository};

const SAMPLES: &str = "xtask/src/ci/samples.rs";

/// Reports each name that does not occur in any Rust file with ignored tests.
pub(super) fn check<'a>(
    repository: &Repository,
    names: impl Iterator<Item = &'a str>,
) -> Vec<Finding> {
    let sources = repository.files.iter().filter(|file| file.rust.is_some());
    let texts = sources.filter_map(|file| file.text.as_deref());
    let texts: Vec<&str> = texts.filter(|text| text.contains("#[ignore")).collect();
    let list = repository.text(SAMPLES).unwrap_or_default();
    let finding = |name: &str| {
        let line = list.lines().position(|line| has_word(line, name)).unwrap_or_default();
        let message =
            format!("no ignored test is called `{name}`: write its new name, or choose another");
        Finding::new(SAMPLES, line + 1, message)
    };
    names.filter(|name| !texts.iter().any(|text| has_word(text, name))).map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::{Repository, SAMPLES, check};
    use crate::tidy::repository::File;

    #[test]
    fn a_sample_that_names_a_test_which_no_longer_exists_is_reported() {
        let files = [
            ("tests/a.rs", "#[ignore]\nfn it_works() {}\nfn it_holds_now() {}\n"),
            (SAMPLES, "\"it_works\",\n\"it_holds\",\n"),
        ];
        let files = files.map(|(path, text)| File::new(path, text.into())).into();
        let findings =
            check(&Repository::of_files("", files), ["it_works", "it_holds"].into_iter());
        assert_eq!(findings.iter().map(|finding| finding.line).collect::<Vec<usize>>(), [2]);
    }
}
