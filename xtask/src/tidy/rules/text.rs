//! Checks every file: size, line width, leftover notes, and machine-specific paths.

use crate::tidy::{
    finding::Finding,
    repository::File,
    source::{has_word, is_word},
};

/// The maximum size of a file in bytes.
const BYTES_MAX: usize = 256 * 1024;
/// The maximum number of characters in a line.
const COLUMNS_MAX: usize = 120;
/// The markers of leftover notes. Their literals are split, because this file is checked too.
const LEFTOVERS: &[&str] = &[concat!("FIX", "ME"), concat!("XX", "X")];
/// Folders that exist only on some machines.
const HOMES: &[&str] = &[concat!("/ho", "me/"), concat!("/Us", "ers/"), concat!("/ro", "ot/")];

/// The violations in one file of a repository whose folder on this machine is `root`.
pub(super) fn check(file: &File, root: &str) -> Vec<Finding> {
    let mut findings = Vec::new();
    if file.size > BYTES_MAX {
        let message = format!(
            "{} KiB, the limit is {}: generate it when it is needed",
            file.size / 1024,
            BYTES_MAX / 1024
        );
        findings.push(Finding::new(&file.path, 1, message));
    }
    for (number, line) in file.text.iter().flat_map(|text| text.lines()).enumerate() {
        let report = |message: String| Finding::new(&file.path, number + 1, message);
        // A patch puts one character before each line of the file that it quotes.
        let marker_columns = usize::from(file.path.rsplit('.').next() == Some("patch"));
        let columns = line.chars().count().saturating_sub(marker_columns);
        if columns > COLUMNS_MAX && !may_be_wide(file, line) {
            findings
                .push(report(format!("{columns} columns, the limit is {COLUMNS_MAX}: wrap it")));
        }
        for leftover in LEFTOVERS.iter().filter(|leftover| has_word(line, leftover)) {
            findings.push(report(format!("`{leftover}` is left over: do it, or open an issue")));
        }
        if names_this_machine(line, root) {
            findings.push(report(
                "a path that exists only on one machine: write it from the repository's root"
                    .into(),
            ));
        }
    }
    findings
}

/// Whether a line cannot be wrapped: in generated files, in tables, and around URLs.
fn may_be_wide(file: &File, line: &str) -> bool {
    let extension = file.path.rsplit('.').next();
    let is_generated = file.is_golden()
        || matches!(extension, Some("lock" | "svg"))
        || file.path.starts_with("tests/fuzz/corpus/")
        || file.path.starts_with("tests/promises/recorded/");
    let is_row = extension == Some("md") && line.trim_start().starts_with('|');
    // An insert on a page of the course must be one line.
    let is_insert = line.starts_with("{{#");
    // The key of a lab's mutant quotes code, and must also be one line.
    let is_key = file.path.ends_with("/survivors.toml") && line.trim_start().starts_with('\'');
    is_generated || is_row || is_insert || is_key || line.contains("https://")
}

fn names_this_machine(line: &str, root: &str) -> bool {
    // A root with a single component, such as `/app`, is not searched for, because it might also be the path of a URL.
    let is_telling = root.matches('/').count() > 1;
    let roots = if is_telling { Some(root) } else { None };
    HOMES.iter().copied().chain(roots).any(|folder| {
        let mut offsets = line.match_indices(folder);
        offsets.any(|(offset, _)| {
            let is_whole =
                folder.ends_with('/') || !line[offset + folder.len()..].starts_with(is_word);
            is_whole && !line[..offset].ends_with(|c| is_word(c) || matches!(c, '.' | '~' | '}'))
        })
    })
}

#[cfg(test)]
mod tests {
    use super::{BYTES_MAX, File, HOMES, LEFTOVERS, check};

    const NOWHERE: [usize; 0] = [];

    fn lines(path: &str, text: &str) -> Vec<usize> {
        let file = File::new(path, text.as_bytes().to_vec());
        check(&file, "/somewhere/archipel").into_iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn files_have_a_size_limit() {
        let blob = |size| check(&File::new("blob.bin", vec![0xff; size]), "/somewhere/archipel");
        assert_eq!(blob(BYTES_MAX).len(), 0);
        assert_eq!(blob(BYTES_MAX + 1).len(), 1);
    }

    #[test]
    fn lines_that_can_be_wrapped_have_a_width_limit() {
        let wide = "é".repeat(121);
        let narrow = "é".repeat(120);
        assert_eq!(lines("a.rs", &format!("{narrow}\n{wide}\n")), [2]);
        assert_eq!(lines("core/raft/tests/scripts/vote", &wide), NOWHERE);
        assert_eq!(lines("a.md", &format!("| {wide} |")), NOWHERE);
        assert_eq!(lines("a.rs", &format!("| {wide} |")), [1]);
        assert_eq!(lines("Cargo.lock", &wide), NOWHERE);
    }

    #[test]
    fn leftover_notes_are_reported() {
        assert_eq!(lines("a.rs", &format!("// {} later\n// fix me\n", LEFTOVERS[0])), [1]);
        assert_eq!(lines("a.sh", &format!("{0}\nmktemp a.{0}{0}\n", LEFTOVERS[1])), [1]);
    }

    #[test]
    fn machine_specific_paths_are_reported() {
        assert_eq!(lines("a.md", &format!("see {}me/a\n", HOMES[0])), [1]);
        assert_eq!(lines("a.md", "see /somewhere/archipel/raft and core/raft/src\n"), [1]);
        assert_eq!(lines("a.md", "see /somewhere/archipelago\n"), NOWHERE);
        assert_eq!(lines("a.md", "see ./docs/up.svg and GET /kv/home/key\n"), NOWHERE);
    }
}
