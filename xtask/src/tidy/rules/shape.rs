//! Checks the structure of Rust files: the module comment, the lengths of files and functions, and module names.

use crate::tidy::{
    finding::Finding,
    regions::functions,
    repository::{File, Rust},
    source::is_word,
};

/// The maximum number of code lines in a file.
const FILE_LINES_MAX: usize = 600;
/// The maximum number of code lines in a function.
const FUNCTION_LINES_MAX: usize = 70;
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
    findings.extend(file_length(file, rust));
    findings.extend(function_lengths(file, rust));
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

fn file_length(file: &File, rust: &Rust) -> Option<Finding> {
    let lines = rust.counted_lines().into_iter().filter(|counted| *counted).count();
    let message = format!(
        "{lines} lines of code, the limit is {FILE_LINES_MAX}: move a part to its own module"
    );
    (lines > FILE_LINES_MAX).then(|| Finding::new(&file.path, 1, message))
}

fn function_lengths(file: &File, rust: &Rust) -> Vec<Finding> {
    let mut findings = Vec::new();
    for function in functions(&rust.source) {
        if function.code_lines > FUNCTION_LINES_MAX {
            let message = format!(
                "`{}` has {} lines of code, the limit is {FUNCTION_LINES_MAX}: keep the branching here and move \
                 the branches to functions",
                function.name, function.code_lines
            );
            findings.push(Finding::new(&file.path, rust.source.line_of(function.start), message));
        }
    }
    findings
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
    fn a_file_has_a_limit_that_counts_neither_comments_nor_tests() {
        let code = "a();\n".repeat(600);
        let rest = "\n// why\n#[cfg(test)]\nmod tests {\n    a();\n}\n";
        assert!(is_clean("host/io/src/a.rs", &format!("//! A.\n{code}{rest}")));
        let found = messages("host/io/src/a.rs", &format!("//! A.\n{code}b();\n"));
        assert!(found[0].starts_with("1: 601 lines of code"), "{found:?}");
    }

    #[test]
    fn a_function_has_a_limit_that_does_not_count_comments() {
        let body =
            |count: usize| format!("//! A.\nfn f() {{\n// why\n\n{}}}\n", "a();\n".repeat(count));
        assert!(is_clean("host/io/src/a.rs", &body(68)));
        let found = messages("host/io/src/a.rs", &body(69));
        assert!(found[0].starts_with("2: `f` has 71 lines"), "{found:?}");
    }

    #[test]
    fn module_names_are_specific() {
        let found = messages("host/io/src/a.rs", "//! A.\nmod disk;\nmod utils;\nmod helpers {}\n");
        assert_eq!(found.len(), 2);
        assert!(found[0].starts_with("3: `utils` is too general"), "{found:?}");
    }
}
