//! Checks that the excerpts in documents still match the code that they quote.
//!
//! An excerpt is a block of Rust whose opening fence names a source file after the language. It consists of consecutive
//! lines of that file, without the comments. Indentation and empty lines do not count.

use crate::tidy::{finding::Finding, repository::Repository};

/// The violations in the repository.
pub(super) fn check(repository: &Repository) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in repository.files.iter().filter(|file| file.path.ends_with(".md")) {
        let lines: Vec<&str> = file.text.iter().flat_map(|text| text.lines()).collect();
        for (index, line) in lines.iter().enumerate() {
            let Some(path) = line.strip_prefix("```rust ") else {
                continue;
            };
            let block = lines[index + 1..].iter().take_while(|line| **line != "```");
            let excerpt: Vec<&str> =
                block.map(|line| line.trim()).filter(|line| !line.is_empty()).collect();
            if !repository.text(path).is_some_and(|source| contains(source, &excerpt)) {
                let message = format!(
                    "`{path}` does not contain this excerpt: copy the code again, without its comments"
                );
                findings.push(Finding::new(&file.path, index + 1, message));
            }
        }
    }
    findings
}

fn contains(source: &str, excerpt: &[&str]) -> bool {
    let is_code = |line: &&str| !line.is_empty() && !line.starts_with("//");
    let code: Vec<&str> = source.lines().map(str::trim).filter(is_code).collect();
    !excerpt.is_empty() && code.windows(excerpt.len()).any(|lines| lines == excerpt)
}

#[cfg(test)]
mod tests {
    use super::{Repository, check};
    use crate::tidy::repository::File;

    fn is_accepted(path: &str, excerpt: &str) -> bool {
        let source = "fn save() {\n    write();\n\n    // Why.\n    flush();\n    reply();\n}\n";
        let page = format!("```rust {path}\n{excerpt}```\n");
        let files = vec![File::new("a.rs", source.into()), File::new("a.md", page.into())];
        check(&Repository::of_files("", files)).is_empty()
    }

    #[test]
    fn an_excerpt_omits_comments_and_indentation() {
        assert!(is_accepted("a.rs", "write();\nflush();\n"));
    }

    #[test]
    fn an_excerpt_that_differs_from_its_source_is_reported() {
        assert!(!is_accepted("a.rs", "write();\nreply();\n"));
        assert!(!is_accepted("a.rs", ""));
        assert!(!is_accepted("missing.rs", "write();\n"));
    }
}
