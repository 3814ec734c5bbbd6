//! Python's tracebacks, and the stacks that `faulthandler` writes.
//!
//! ```text
//!   Traceback (most recent call last):           Current thread 0x7f3c (most recent call first):
//!     File "/a/main.py", line 9, in pay            File "/a/main.py", line 9 in pay
//!       amount = message["amount"]
//!   KeyError: 'amount'
//! ```
//! A syntax error in the program itself is printed without the `Traceback` header.

use std::path::PathBuf;

use super::Parsed;

const HEADER: &str = "Traceback (most recent call last):";
const STACK_HEADER: &str = " (most recent call first):";
/// The lines that separate an exception's traceback from that of its cause.
const CHAIN_LINKS: [&str; 2] =
    ["During handling of the above exception", "The above exception was the direct cause"];

pub(crate) fn parse(lines: &[&str]) -> Option<Parsed> {
    parse_stacks(lines).or_else(|| parse_exception(lines))
}

fn place(line: &str) -> Option<(PathBuf, usize)> {
    let (file, rest) = line.strip_prefix("  File \"")?.rsplit_once("\", line ")?;
    Some((file.into(), rest.split([',', ' ']).next()?.parse().ok()?))
}

fn parse_exception(lines: &[&str]) -> Option<Parsed> {
    let is_detail = |line: &&&str| line.starts_with("  ");
    let last = lines.iter().rposition(|line| place(line).is_some())?;
    let block = last - lines[..last].iter().rev().take_while(is_detail).count();
    let first = (block..=last).find(|index| place(lines[*index]).is_some())?;
    let error = lines[last..].iter().skip_while(is_detail).map(|line| (*line).to_owned());
    // Omit `KeyboardInterrupt`: the lab causes it when it interrupts a program that hangs in real time.
    let error = error.filter(|line| line != "KeyboardInterrupt").collect();
    let places = lines[first..=last].iter().rev().filter_map(|line| place(line)).collect();
    let mut start = first - usize::from(first > 0 && lines[first - 1].ends_with(HEADER));
    while start >= 2 && CHAIN_LINKS.iter().any(|link| lines[start - 2].starts_with(link)) {
        start = lines[..start].iter().rposition(|line| line.ends_with(HEADER)).unwrap_or(0);
    }
    Some(Parsed { start, error, places })
}

/// Each thread has a stack. The hung thread is the one that is not waiting in the shim's scheduler.
fn parse_stacks(lines: &[&str]) -> Option<Parsed> {
    let start = lines.iter().position(|line| line.ends_with(STACK_HEADER))?;
    let mut stacks = lines[start..].split(|line| line.ends_with(STACK_HEADER)).map(|stack| {
        stack
            .iter()
            .filter_map(|line| place(line))
            .map(|(file, line)| (unescape(file), line))
            .collect::<Vec<_>>()
    });
    let places = stacks.find(|stack| {
        stack.first().is_some_and(|(file, _)| !file.ends_with("archipel_shim/scheduler.py"))
    })?;
    Some(Parsed { start, error: Vec::new(), places })
}

/// `faulthandler` writes each character beyond ASCII as `\xe9`, `\u0153` or `\U0001f600`.
fn unescape(file: PathBuf) -> PathBuf {
    // On Windows, the shim writes the stack, and a backslash separates folders.
    if cfg!(windows) {
        return file;
    }
    let decode = |part: &str| {
        let count =
            [("x", 2), ("u", 4), ("U", 8)].into_iter().find(|(kind, _)| part.starts_with(kind))?.1;
        let (digits, rest) = part[1..].split_at_checked(count)?;
        Some(format!("{}{rest}", char::from_u32(u32::from_str_radix(digits, 16).ok()?)?))
    };
    let text = file.to_string_lossy();
    let mut parts = text.split('\\');
    let mut path = parts.next().unwrap_or_default().to_owned();
    path.extend(parts.map(|part| decode(part).unwrap_or_else(|| format!("\\{part}"))));
    path.into()
}

#[cfg(test)]
mod tests {
    use super::{Parsed, parse};

    #[test]
    fn a_stack_frame_is_located_in_a_folder_with_an_accented_name() {
        let log = [
            "Current thread 0x1 (most recent call first):",
            r#"  File "/t\xe2che/\u0153uf\q.py", line 9 in pay"#,
        ];
        assert_eq!(parse(&log).unwrap().places, [(r"/tâche/œuf\q.py".into(), 9)]);
    }

    #[test]
    fn the_last_chained_exception_is_reported_and_none_is_left_in_the_log() {
        let log = "  indented log\nTraceback (most recent call last):\n  File \"/a.py\", line 1, in f\nKeyError: 1\n\n\
                   During handling of the above exception, another exception occurred:\n\n\
                   Traceback (most recent call last):\n  File \"/a.py\", line 9, in <module>\n    f()\n  \
                   File \"/b.py\", line 3, in f\nValueError: no";
        let places = vec![("/b.py".into(), 3), ("/a.py".into(), 9)];
        let expected = Parsed { start: 1, error: vec!["ValueError: no".to_owned()], places };
        assert_eq!(parse(&log.lines().collect::<Vec<_>>()), Some(expected));
    }
}
