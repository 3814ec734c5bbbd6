//! The commands in documents can be pasted into bash and zsh.

use harness::{is_shell_command, paste_problem};

use crate::tidy::{finding::Finding, markdown::quoted, repository::File};

/// A line or a command, with its line number.
type Numbered<T> = (usize, T);

/// The violations in one file.
pub(super) fn check(file: &File) -> Vec<Finding> {
    let text = file.text.as_deref().unwrap_or_default();
    let commands = match file.path.rsplit('.').next() {
        Some("md") => in_markdown(text),
        Some("yaml" | "toml" | "service") => in_comments(text),
        _ => Vec::new(),
    };
    let finding = |(line, command): Numbered<String>| {
        Some(Finding::new(&file.path, line, paste_problem(&command)?))
    };
    commands.into_iter().filter_map(finding).collect()
}

/// The commands in blocks of code and between backquotes.
fn in_markdown(text: &str) -> Vec<Numbered<String>> {
    let mut commands = Vec::new();
    let mut lines = (1..).zip(text.lines().map(str::trim));
    while let Some((number, line)) = lines.next() {
        if let Some(kind) = line.strip_prefix("```") {
            let block: Vec<_> = lines.by_ref().take_while(|(_, line)| *line != "```").collect();
            commands.extend(in_block(kind.split(' ').next().unwrap_or_default(), &block));
        } else {
            let inline = quoted(line).into_iter().filter(|code| is_shell_command(code));
            commands.extend(inline.map(|command| (number, command.to_owned())));
        }
    }
    commands
}

fn in_block(kind: &str, block: &[Numbered<&str>]) -> Vec<Numbered<String>> {
    let has = |is_wanted: fn(&str) -> bool| block.iter().any(|(_, line)| is_wanted(line));
    let prompt = match kind {
        "sh" | "bash" | "zsh" => "",
        "" | "text" | "console" | "shell" if has(|line| line.starts_with("$ ")) => "$ ",
        "" | "text" | "console" | "shell" if has(is_shell_command) => "",
        _ => return Vec::new(),
    };
    let mut commands = Vec::new();
    let mut lines = block.iter();
    while let Some((number, line)) = lines.next() {
        let Some(mut command) = line.strip_prefix(prompt).map(str::to_owned) else { continue };
        while command.ends_with('\\') {
            command.pop();
            command.extend(lines.next().map(|(_, line)| *line));
        }
        // A here-document is the command's input.
        if let Some((_, rest)) = command.split_once("<<") {
            let end = rest.split([' ', '\'', '"']).find(|word| !word.is_empty());
            lines.by_ref().take_while(|(_, line)| Some(*line) != end).for_each(drop);
        }
        commands.push((*number, command));
    }
    commands
}

/// The indented commands in the comments of a configuration file.
fn in_comments(text: &str) -> Vec<Numbered<String>> {
    let command = |(number, line): Numbered<&str>| {
        let line = line.strip_prefix("#  ")?.trim();
        is_shell_command(line).then(|| (number, line.to_owned()))
    };
    (1..).zip(text.lines()).filter_map(command).collect()
}

#[cfg(test)]
mod tests {
    use super::{File, check};

    fn lines(path: &str, text: &str) -> Vec<usize> {
        check(&File::new(path, text.into())).iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn commands_are_checked_wherever_people_copy_them() {
        assert_eq!(lines("a.md", "```sh host1\nls\nfoo \\\n  bar # why\n```\n"), [3]);
        assert_eq!(lines("a.md", "- Item\n  ```\n  # why\n  cargo test\n  ```\n"), [3]);
        assert_eq!(lines("a.md", "Run `curl a/b?c`, not `/b?c`.\n"), [1]);
        assert_eq!(lines("a.yaml", "# Usage:\n#   docker compose up   starts it\n"), [2]);
    }

    #[test]
    fn input_output_and_other_languages_are_not_commands() {
        assert_eq!(lines("a.md", "```console\n$ ls\n# output\n$ ls # why\n```\n"), [4]);
        assert_eq!(lines("a.md", "```sh\ncat <<'END'\n# input\nEND\n# why\n```\n"), [5]);
        assert_eq!(lines("a.md", "```python\n# why\n```\n```\nlog  # a diagram\n```\n"), [0; 0]);
    }
}
