//! Finds the code that is compiled only for tests.

use std::ops::Range;

use super::source::Source;

/// The offset of the `{` that opens the item at `start`; nothing if a `;` ends it first.
fn body_of(source: &Source, start: usize) -> Option<usize> {
    let mut depth = 0_usize;
    for (offset, character) in source.code().iter().enumerate().skip(start) {
        match character {
            '(' | '[' => depth += 1,
            ')' | ']' => depth = depth.saturating_sub(1),
            '{' if depth == 0 => return Some(offset),
            ';' if depth == 0 => return None,
            _ => {}
        }
    }
    None
}

/// The ranges that are compiled only for tests: items with `#[cfg(test)]` or `#[test]`.
pub(crate) fn test_regions(source: &Source) -> Vec<Range<usize>> {
    if !source.offsets_of("#![cfg(test)]").is_empty() {
        return std::iter::once(0..source.code().len()).collect();
    }
    let mut regions = Vec::new();
    for mark in ["#[cfg(test)]", "#[test]"] {
        for start in source.offsets_of(mark) {
            regions.push(start..item_end(source, start));
        }
    }
    regions
}

/// The names of test-only modules in separate files.
pub(crate) fn test_modules(source: &Source) -> Vec<String> {
    let mut names = Vec::new();
    for start in source.offsets_of("#[cfg(test)]") {
        let item: String = source.code()[start..item_end(source, start)].iter().collect();
        let declared = item.strip_suffix(';').and_then(|item| item.rsplit_once("mod "));
        names.extend(declared.map(|(_, name)| name.trim().to_owned()));
    }
    names
}

/// The offset after the item whose first attribute is at `start`.
fn item_end(source: &Source, start: usize) -> usize {
    let code = source.code();
    let mut offset = start;
    while code.get(offset) == Some(&'#') {
        offset = source.past_closing(offset + 1);
        offset += code[offset..].iter().take_while(|character| character.is_whitespace()).count();
    }
    match body_of(source, offset) {
        Some(open) => source.past_closing(open),
        None => {
            offset + code[offset..].iter().take_while(|character| **character != ';').count() + 1
        }
    }
    .min(code.len())
}

#[cfg(test)]
mod tests {
    use super::{Source, test_modules, test_regions};

    #[test]
    fn test_items_end_where_their_brackets_close() {
        let text = "a();\n#[cfg(test)]\nmod tests {\n    #[test]\n    fn f() {}\n}\nb();";
        let source = Source::new(text);
        let lines: Vec<(usize, usize)> = test_regions(&source)
            .into_iter()
            .map(|region| (source.line_of(region.start), source.line_of(region.end - 1)))
            .collect();
        assert_eq!(lines, [(2, 6), (4, 5)]);
    }

    #[test]
    fn a_test_module_in_a_file_of_its_own_is_named() {
        let text = "#[cfg(test)]\n#[path = \"x\"]\nmod scripts;\n#[cfg(test)]\nmod inline {}";
        assert_eq!(test_modules(&Source::new(text)), ["scripts"]);
    }
}
