//! Go's panics, blocked goroutines and data races, and the errors of its compiler.
//!
//! ```text
//!   panic: assignment to entry in nil map         # lab
//!                                                 ./main.go:14:2: undefined: answers
//!   goroutine 7 [running]:
//!   main.pay({0x1420010, 0x2})
//!           /a/main.go:14 +0x12
//! ```

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::Parsed;

/// The first and the last line of the race detector's report.
pub(super) const RACE_LINES: [&str; 2] = ["WARNING: DATA RACE", "=================="];
/// The error with which the runtime ends a program whose goroutines are all blocked.
pub(super) const DEADLOCK: &str = "fatal error: all goroutines are asleep";

/// Files and lines, the innermost first.
type Places = Vec<(PathBuf, usize)>;

/// Groups the goroutines that sleep or wait for each other by state and stack, and counts each group.
pub(super) fn parse_blocked(lines: &[&str]) -> Vec<(String, Places, usize)> {
    let mut counts = BTreeMap::<_, usize>::new();
    for stack in lines.split(|line| line.is_empty()) {
        let Some((head, calls)) = stack.split_first() else { continue };
        let state =
            head.strip_prefix("goroutine ").and_then(|rest| rest.split(['[', ',', ']']).nth(1));
        let is_blocked = |state: &&str| {
            ["chan ", "select", "sem", "sleep", "sync."]
                .iter()
                .any(|prefix| state.starts_with(prefix))
        };
        if let Some(state) = state.filter(is_blocked) {
            let calls = calls.iter().take_while(|line| !line.starts_with("created by "));
            let places: Places = calls.filter_map(|line| place(line.strip_prefix('\t')?)).collect();
            *counts.entry((state, places)).or_default() += 1;
        }
    }
    let keep_own = |((state, mut places), count): ((&str, Places), usize)| {
        places.retain(|(file, _)| !is_of_go(file));
        (state.to_owned(), places, count)
    };
    counts.into_iter().map(keep_own).collect()
}

/// The two accesses in the report of a data race: whether each is a write, and its stack.
pub(super) fn parse_race(report: &[&str]) -> Vec<(bool, Places)> {
    let access = |stack: &[&str]| {
        let (head, calls) = stack.split_first()?;
        let places = calls.iter().filter_map(|line| place(line.trim_start()));
        let is_write = head.to_lowercase().contains("write at ");
        Some((is_write, places.filter(|(file, _)| !is_of_go(file)).collect()))
    };
    report.split(|line| line.is_empty()).take(2).filter_map(access).collect()
}

pub(super) fn parse_panic(lines: &[&str]) -> Option<Parsed> {
    let is_first = |line: &&str| line.starts_with("panic: ") || line.starts_with("fatal error: ");
    let start = lines.iter().rposition(is_first)?;
    let rest = &lines[start..];
    let (head, stacks) =
        rest.split_at(rest.iter().position(|line| line.starts_with("goroutine "))?);
    let error = head.iter().take_while(|line| !line.is_empty() && !line.starts_with("[signal "));
    // The goroutine that has failed comes first.
    let stack = stacks.iter().take_while(|line| !line.is_empty());
    let place = |line: &&str| place(line.strip_prefix('\t')?).filter(|(file, _)| !is_of_go(file));
    let places = stack.filter_map(place).collect();
    Some(Parsed { start, error: error.map(|line| (*line).to_owned()).collect(), places })
}

/// The errors of a build in this folder, and the source location of the first error.
pub(super) fn parse_errors(output: &str, folder: &Path) -> Parsed {
    let lines = output
        .lines()
        .filter(|line| !line.starts_with("# ") && !line.starts_with("go: downloading"));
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
    file.ancestors()
        .any(|folder| folder.ends_with("pkg/mod") || folder.join("runtime/panic.go").is_file())
}
