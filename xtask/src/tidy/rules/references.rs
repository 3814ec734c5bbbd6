//! Checks that the numbers of mistakes and ordering rules in comments are explained in the repository.

use std::collections::BTreeSet;

use crate::tidy::{
    finding::Finding,
    repository::{File, Repository},
    source::is_word,
};

/// The documents with tables whose first column contains these numbers.
const PAGES: &[&str] = &["docs/mistakes.md", "docs/contract.md"];

/// The violations in the repository.
pub(super) fn check(repository: &Repository) -> Vec<Finding> {
    let texts = PAGES.iter().filter_map(|page| repository.text(page));
    let rows = texts.flat_map(str::lines).filter_map(|line| line.strip_prefix("| "));
    let explained: BTreeSet<&str> =
        rows.filter_map(|row| row.split(' ').next()).filter(|word| is_reference(word)).collect();
    let mut findings = Vec::new();
    for file in &repository.files {
        for (number, line) in comments(file).lines().enumerate() {
            let words = line.split(|character: char| !is_word(character) && character != '-');
            for word in words.filter(|word| is_reference(word) && !explained.contains(word)) {
                let message =
                    format!("`{word}` is not explained: add a row for it to {}", PAGES[0]);
                findings.push(Finding::new(&file.path, number + 1, message));
            }
        }
    }
    findings
}

/// The file's comments, with everything else blanked.
fn comments(file: &File) -> String {
    match (&file.rust, &file.text) {
        (Some(rust), _) => {
            let pairs = rust.source.text().iter().zip(rust.source.code());
            let keep = |(text, code): (&char, &char)| match (*text, *code) {
                ('\n', _) => '\n',
                (text, ' ') => text,
                _ => ' ',
            };
            pairs.map(keep).collect()
        }
        (None, Some(text)) if file.is_golden() => {
            let is_comment = |line: &&str| line.starts_with('#');
            text.lines()
                .map(|line| Some(line).filter(is_comment).unwrap_or(""))
                .collect::<Vec<_>>()
                .join("\n")
        }
        _ => String::new(),
    }
}

/// Whether a word is a number such as `B7` or `O10`.
fn is_reference(word: &str) -> bool {
    let starts = ["B", "O"].into_iter();
    let mut numbers = starts.filter_map(|start| word.strip_prefix(start));
    numbers.any(|number| {
        matches!(number.len(), 1 | 2) && number.chars().all(|digit| digit.is_ascii_digit())
    })
}

#[cfg(test)]
mod tests {
    use super::{File, Repository, check};

    fn lines(path: &str, text: &str) -> Vec<usize> {
        let page = b"| B8 | a mistake |\n| B11 | another |\n".to_vec();
        let files =
            vec![File::new("docs/mistakes.md", page), File::new(path, text.as_bytes().to_vec())];
        let findings = check(&Repository::of_files("", files));
        findings.into_iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn a_mistake_number_in_a_comment_is_documented() {
        assert_eq!(
            lines("core/raft/src/a.rs", "// As in (B8, B11).\n// As in (B9),\n/// O1 and B1.\n"),
            [2, 3, 3]
        );
        assert_eq!(lines("core/raft/scripts/a", "# As in B9.\nB9\n"), [1]);
    }

    #[test]
    fn text_that_only_resembles_a_mistake_number_is_ignored() {
        assert!(
            lines("core/raft/src/a.rs", "let B9 = \"B9\"; // B123, SUB-9, AB9, 0xB9, E-x\n")
                .is_empty()
        );
    }
}
