//! Finds an item, such as a function or a type, in Rust source by its name. The player shows it beside a step, and
//! the book's build script puts it into a page.

/// An item in its file.
pub struct Item {
    /// The number of the item's first line, including its comment.
    pub line: usize,
    /// Its lines, without their common indentation.
    pub text: String,
}

/// The keywords that precede the name of an item.
const KEYWORDS: [&str; 7] = ["fn", "struct", "enum", "trait", "const", "static", "type"];

/// Finds the first item of this name with its comment and attributes. The source must be formatted by rustfmt.
pub fn find_item(source: &str, name: &str) -> Option<Item> {
    let lines: Vec<&str> = source.lines().collect();
    let start = lines.iter().position(|line| declares(line, name))?;
    let indent = lines[start].len() - lines[start].trim_start().len();
    let is_comment_or_attribute =
        |line: &&&str| line.trim_start().starts_with("///") || line.trim_start().starts_with("#[");
    let first = start - lines[..start].iter().rev().take_while(is_comment_or_attribute).count();
    let last = start + lines[start..].iter().position(|line| ends_item(line, indent))?;
    let text = lines[first..=last].iter().map(|line| line.get(indent..).unwrap_or_default());
    Some(Item { line: first + 1, text: text.collect::<Vec<_>>().join("\n") })
}

fn declares(line: &str, name: &str) -> bool {
    let is_end_of_name =
        |rest: &str| !rest.starts_with(|next: char| next == '_' || next.is_alphanumeric());
    let code = line.trim_start();
    !code.starts_with("//")
        && KEYWORDS.iter().any(|keyword| {
            code.split_once(&format!("{keyword} {name}")).is_some_and(|(before, rest)| {
                is_end_of_name(rest) && (before.is_empty() || before.ends_with([' ', ')']))
            })
        })
}

/// True for the last line of an item: a closing bracket at its indentation, or a line that contains all of the item.
fn ends_item(line: &str, indent: usize) -> bool {
    let Some(code) = line.get(indent..).filter(|code| !code.starts_with(' ')) else {
        return false;
    };
    code.ends_with(';') || code.ends_with('}')
}
