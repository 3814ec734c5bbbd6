//! Go's panics, and the errors of its compiler.
//!
//! ```text
//!   panic: assignment to entry in nil map         # lab
//!                                                 ./main.go:14:2: undefined: answers
//!   goroutine 7 [running]:
//!   main.pay({0x1420010, 0x2})
//!           /a/main.go:14 +0x12
//! ```

use std::path::{Path, PathBuf};

use super::Parsed;

pub(super) fn parse_panic(lines: &[&str]) -> Option<Parsed> {
    let is_first = |line: &&str| line.starts_with("panic: ") || line.starts_with("fatal error: ");
    let start = lines.iter().rposition(is_first)?;
    let rest = &lines[start..];
    let (head, stacks) = rest.split_at(rest.iter().position(|it| it.starts_with("goroutine "))?);
    let error = head.iter().take_while(|line| !line.is_empty() && !line.starts_with("[signal "));
    // The goroutine that has failed comes first.
    let stack = stacks.iter().take_while(|line| !line.is_empty());
    let place = |line: &&str| place(line.strip_prefix('\t')?).filter(|(file, _)| !is_of_go(file));
    let places = stack.filter_map(place).collect();
    Some(Parsed { start, error: error.map(|line| (*line).to_owned()).collect(), places })
}

/// The errors of a build in this folder, and the place of the first one.
pub(super) fn parse_errors(output: &str, folder: &Path) -> Parsed {
    let lines =
        output.lines().filter(|it| !it.starts_with("# ") && !it.starts_with("go: downloading"));
    let tidy =
        |line: &str| line.trim_start_matches("./").trim_start_matches(".\\").replace('\t', "  ");
    let error: Vec<String> = lines.map(tidy).collect();
    let first = error.iter().find_map(|line| place(line));
    let places = Vec::from_iter(first.map(|(file, line)| (folder.join(file), line)));
    Parsed { start: 0, error, places }
}

fn place(text: &str) -> Option<(PathBuf, usize)> {
    let (stem, rest) = text.split_once(".go:")?;
    Some((format!("{stem}.go").into(), rest.split([':', ' ']).next()?.parse().ok()?))
}

/// True for a file of the standard library, or of a downloaded module.
fn is_of_go(file: &Path) -> bool {
    file.ancestors().any(|it| it.ends_with("pkg/mod") || it.join("runtime/panic.go").is_file())
}
