//! Checks the structure of Rust files: the module comment, `no_std` in core crates, and module names.

use crate::tidy::{
    finding::Finding,
    repository::{File, Rust},
    source::is_word,
};

/// Module names that say nothing.
const EMPTY_NAMES: &[&str] =
    &["utils", "util", "common", "types", "manager", "helpers", "helper", "misc"];

/// The violations in one file.
pub(super) fn check(file: &File) -> Vec<Finding> {
    let Some(rust) = &file.rust else {
        return Vec::new();
    };
    let mut findings = Vec::new();
    findings.extend(opening(file));
    findings.extend(no_std(file, rust));
    findings.extend(module_names(file, rust));
    findings
}

fn opening(file: &File) -> Option<Finding> {
    let opens_well = file.text.as_ref().is_some_and(|text| text.starts_with("//! "));
    let message = "a source begins with `//!`: describe in a sentence what this module is for";
    (!opens_well).then(|| Finding::new(&file.path, 1, message))
}

fn no_std(file: &File, rust: &Rust) -> Option<Finding> {
    let is_root = file.path.ends_with("/src/lib.rs") && file.is_core();
    let message =
        "a core crate needs `#![no_std]`: the compiler then rejects files, clocks and threads";
    (is_root && rust.source.offsets_of("#![no_std]").is_empty())
        .then(|| Finding::new(&file.path, 1, message))
}

fn module_names(file: &File, rust: &Rust) -> Vec<Finding> {
    let mut findings = Vec::new();
    for offset in rust.source.offsets_of("mod") {
        let rest = rust.source.code()[offset + 3..].iter();
        let name: String = rest.skip_while(|c| **c == ' ').take_while(|c| is_word(**c)).collect();
        if EMPTY_NAMES.contains(&name.as_str()) {
            let message = format!("`{name}` is too general: name the module after its content");
            findings.push(Finding::new(&file.path, rust.source.line_of(offset), message));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::{File, check};

    fn messages(path: &str, text: &str) -> Vec<String> {
        let findings = check(&File::new(path, text.as_bytes().to_vec()));
        findings
            .into_iter()
            .map(|finding| format!("{}: {}", finding.line, finding.message))
            .collect()
    }

    fn is_clean(path: &str, text: &str) -> bool {
        messages(path, text).is_empty()
    }

    #[test]
    fn a_source_begins_with_a_module_comment() {
        assert!(
            messages("host/io/src/a.rs", "use b;\n//! Late.\n")[0].contains("begins with `//!`")
        );
        assert!(is_clean("host/io/src/a.rs", "//! What it is.\nuse b;\n"));
    }

    #[test]
    fn a_core_crate_is_no_std() {
        assert!(
            messages("core/raft/src/lib.rs", "//! Raft.\n// #![no_std]\n")[0].contains("no_std")
        );
        assert!(is_clean("core/raft/src/lib.rs", "//! Raft.\n#![no_std]\n"));
        assert!(is_clean("core/raft/src/node.rs", "//! A module.\n"));
        assert!(is_clean("host/io/src/lib.rs", "//! The host.\n"));
    }

    #[test]
    fn module_names_are_specific() {
        let found = messages("host/io/src/a.rs", "//! A.\nmod disk;\nmod utils;\nmod helpers {}\n");
        assert_eq!(found.len(), 2);
        assert!(found[0].starts_with("3: `utils` is too general"), "{found:?}");
    }
}
