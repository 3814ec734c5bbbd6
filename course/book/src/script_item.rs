//! Finds a function, class, method or constant in Python or TypeScript by its name, for the build script.

/// The keywords that may precede an item's name.
const KEYWORDS: [&str; 8] =
    ["def", "class", "function", "function*", "const", "let", "type", "interface"];
const MODIFIERS: [&str; 5] = ["export", "async", "static", "private", "get"];

/// The first line number and the text of the item of this name, with its comment and without its indentation. Of
/// several items, it takes the outermost.
pub(crate) fn find_script_item(source: &str, name: &str) -> Option<(usize, String)> {
    let lines: Vec<&str> = source.lines().collect();
    let starts = (0..lines.len()).filter(|start| declares(&lines[*start..], name));
    let start = starts.min_by_key(|start| indentation(lines[*start]))?;
    let indent = indentation(lines[start]);
    let is_comment = |line: &&&str| line.trim_start().starts_with(['#', '@', '/', '*']);
    let first = start - lines[..start].iter().rev().take_while(is_comment).count();
    let end = start + item_len(&lines[start..]);
    let text = lines[first..end].iter().map(|line| line.get(indent..).unwrap_or_default());
    Some((first + 1, text.collect::<Vec<_>>().join("\n").trim_end().to_owned()))
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// The number of lines of the statement that begins on the first line.
fn item_len(lines: &[&str]) -> usize {
    let indent = indentation(lines[0]);
    let continues = |line: &&&str| {
        let closes = indentation(line) == indent && line.trim_start().starts_with([')', ']', '}']);
        line.is_empty() || indentation(line) > indent || closes
    };
    1 + lines[1..].iter().take_while(continues).count()
}

/// True if the first line begins the item.
fn declares(lines: &[&str], name: &str) -> bool {
    let mut words =
        lines[0].split_whitespace().skip_while(|word| MODIFIERS.contains(word)).peekable();
    let has_keyword = words.next_if(|word| KEYWORDS.contains(word)).is_some();
    let Some(rest) = words.next().and_then(|word| word.strip_prefix(name)) else {
        return false;
    };
    match rest.chars().next() {
        // A method of TypeScript has no keyword. Unlike a call, it ends with a brace.
        Some('(' | '<') => has_keyword || lines[..item_len(lines)].concat().ends_with('}'),
        // A Python constant has no keyword either.
        None | Some(':') => has_keyword || indentation(lines[0]) == 0,
        Some(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::find_script_item;

    #[test]
    fn an_item_of_python_ends_with_its_indentation() {
        let source = "MAX = 3\nclass A:\n    # Why.\n    def vote(\n        self,\n    ):\n\n        pass\n\nvote()\n";
        let expected = "# Why.\ndef vote(\n    self,\n):\n\n    pass";
        assert_eq!(find_script_item(source, "vote"), Some((3, expected.to_owned())));
        assert_eq!(find_script_item(source, "MAX"), Some((1, "MAX = 3".to_owned())));
        assert_eq!(find_script_item(source, "vot"), None);
    }

    #[test]
    fn a_call_in_typescript_is_not_taken_for_a_method() {
        let source =
            "vote({\n});\nclass A {\n  /** Why. */\n  async vote(): void {\n    go();\n  }\n}\n";
        let expected = "/** Why. */\nasync vote(): void {\n  go();\n}";
        assert_eq!(find_script_item(source, "vote"), Some((4, expected.to_owned())));
        assert_eq!(find_script_item(source, "go"), None);
    }
}
