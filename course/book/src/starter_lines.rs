//! Finds the lines of a starter that a step of a walkthrough shows. It searches only code, since comments are
//! translated.
//!
//! | anchor | lines |
//! |---|---|
//! | `def take(` | the only statement whose first line has this text, with its block and the comments above it |
//! | `node = ... tasks:` | from that statement to the end of the next one that has the second text |

use std::ops::Range;

/// The indexes of the lines.
///
/// # Errors
/// If no line contains one of the anchor's texts, or several lines contain its first text.
pub(crate) fn find(lines: &[&str], anchor: &str) -> Result<Range<usize>, String> {
    let (first, last) = anchor.split_once(" ... ").unwrap_or((anchor, anchor));
    let has = |index: usize, text: &str| code_of(lines[index]).contains(text);
    let found: Vec<usize> = (0..lines.len()).filter(|index| has(*index, first)).collect();
    let [start] = found[..] else {
        return Err(format!(
            "{} lines of the starter contain `{first}`, but exactly one must",
            found.len()
        ));
    };
    let end = (start..lines.len()).find(|index| has(*index, last));
    let end = end.ok_or_else(|| format!("no line after `{first}` has `{last}`"))?;
    let belongs = |line: &&&str| {
        indent(line) == indent(lines[start])
            && ["#", "//", "/*", "@"].iter().any(|marker| line.trim_start().starts_with(marker))
    };
    let above = lines[..start].iter().rev().take_while(belongs).count();
    Ok(start - above..end_of_statement(lines, end))
}

/// The lines without their common indentation.
pub(crate) fn unindented(lines: &[&str]) -> String {
    let shared = lines.iter().filter(|line| !line.is_empty()).map(|line| indent(line)).min();
    let lines = lines.iter().map(|line| line.get(shared.unwrap_or(0)..).unwrap_or_default());
    lines.collect::<Vec<_>>().join("\n")
}

fn code_of(line: &str) -> &str {
    let starts = ["# ", "// ", "/*", "\"\"\""].into_iter().filter_map(|sign| line.find(sign));
    &line[..starts.min().unwrap_or(line.len())]
}

pub(crate) fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// The index after the block that this line opens, with its closing bracket and its `else`.
fn end_of_statement(lines: &[&str], first: usize) -> usize {
    let own = indent(lines[first]);
    let continues = |line: &str| {
        let is_end =
            ["}", ")", "]", "else", "elif "].iter().any(|closer| line.trim().starts_with(closer));
        indent(line) > own || indent(line) == own && is_end
    };
    let following = (first + 1..lines.len()).filter(|index| !lines[*index].is_empty());
    following.take_while(|index| continues(lines[*index])).last().unwrap_or(first) + 1
}

#[cfg(test)]
mod tests {
    use super::find;

    #[test]
    fn an_anchor_names_one_statement_by_its_code() {
        let lines = ["a = 1; // go(", "", "// Why.", "go(() => {", "  b = 2;", "", "});", "", "c"];
        assert_eq!(find(&lines, "go("), Ok(2..7));
        assert_eq!(find(&lines, "a = ... b ="), Ok(0..5));
        for wrong in ["Why", " = ", "b = ... a ="] {
            assert!(find(&lines, wrong).is_err(), "{wrong}");
        }
    }
}
