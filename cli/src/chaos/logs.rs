//! Excerpts of the nodes' logs. Servers repeat themselves, so an excerpt prefers the lines that say something new.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ::chaos::{LogLine, ScenarioReport, read_log};

/// The logs of all nodes, merged in time. Each line has the index of its node.
pub(super) struct MergedLogs(Vec<(usize, LogLine)>);

/// A line of an excerpt.
pub(super) struct ExcerptLine<'a> {
    pub(super) node: usize,
    pub(super) line: &'a LogLine,
    /// How many lines were left out just before this one.
    pub(super) skipped: usize,
}

/// A line without its times, counters and ids. Names as short as `n2` stay, because they tell events apart.
fn pattern_of(text: &str) -> String {
    let is_variable = |word: &str| {
        let is_name = word.len() == 2 && word.starts_with(char::is_alphabetic);
        !is_name && word.contains(|character: char| character.is_ascii_digit())
    };
    let words = text.split(|character: char| !character.is_alphanumeric());
    words.filter(|word| !word.is_empty() && !is_variable(word)).collect::<Vec<_>>().join(" ")
}

/// Returns the last `count` lines up to the time `until`. Of several similar lines, only the last is kept.
pub(super) fn last_distinct(log: &[LogLine], until: Duration, count: usize) -> Vec<&LogLine> {
    let mut seen = BTreeSet::new();
    let newest_first = log.iter().rev().filter(|line| line.time <= until);
    let mut lines: Vec<&LogLine> =
        newest_first.filter(|line| seen.insert(pattern_of(&line.text))).take(count).collect();
    lines.reverse();
    lines
}

impl MergedLogs {
    pub(super) fn read(report: &ScenarioReport) -> Self {
        Self::new(report.nodes.iter().map(|name| read_log(&report.folder, name)))
    }

    fn new(logs: impl Iterator<Item = Vec<LogLine>>) -> Self {
        let mut lines = Vec::new();
        for (node, log) in logs.enumerate() {
            lines.extend(log.into_iter().map(|line| (node, line)));
        }
        lines.sort_by_key(|(_, line)| line.time);
        Self(lines)
    }

    /// Returns at most `count_max` lines from `margin` before the first of the `events` to `margin` after the last.
    ///
    /// If there are more, the first and the last of each node's similar lines go before the repetitions, and among
    /// equals those that are closest to an event.
    pub(super) fn excerpt(
        &self,
        events: &[Duration],
        margin: Duration,
        count_max: usize,
    ) -> Vec<ExcerptLine<'_>> {
        let from = events.iter().min().copied().unwrap_or_default().saturating_sub(margin);
        let to = events.iter().max().copied().unwrap_or_default() + margin;
        let start = self.0.partition_point(|(_, line)| line.time < from);
        let lines = &self.0[start..self.0.partition_point(|(_, line)| line.time <= to)];

        let mut similar: BTreeMap<(usize, String), [usize; 2]> = BTreeMap::new();
        for (index, (node, line)) in lines.iter().enumerate() {
            similar.entry((*node, pattern_of(&line.text))).or_insert([index; 2])[1] = index;
        }
        let novel: BTreeSet<usize> = similar.into_values().flatten().collect();

        let mut chosen: Vec<usize> = (0..lines.len()).collect();
        chosen.sort_by_cached_key(|index| {
            let distance = events.iter().map(|event| event.abs_diff(lines[*index].1.time)).min();
            (!novel.contains(index), distance)
        });
        chosen.truncate(count_max);
        chosen.sort_unstable();

        let mut next = 0;
        let describe = |index: usize| {
            let (node, line) = &lines[index];
            ExcerptLine {
                node: *node,
                line,
                skipped: index - std::mem::replace(&mut next, index + 1),
            }
        };
        chosen.into_iter().map(describe).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{Duration, LogLine, MergedLogs, last_distinct};

    /// A log of 100 s that repeats itself each second, except for a promotion in the middle.
    fn log() -> Vec<LogLine> {
        let line = |second| {
            let what = if second == 50 { "promoted self to leader" } else { "no action" };
            LogLine {
                time: Duration::from_secs(second),
                text: format!("12:00:{second},7f3a INFO: {what}"),
            }
        };
        (0..100).map(line).collect()
    }

    #[test]
    fn repeated_lines_do_not_crowd_a_promotion_out_of_the_end_of_a_log() {
        let log = log();
        assert_eq!(last_distinct(&log, Duration::from_secs(90), 5), [&log[50], &log[90]]);
    }

    #[test]
    fn a_merged_excerpt_has_what_is_new_and_then_what_is_closest_to_an_event() {
        let other = LogLine { time: Duration::from_millis(50_500), text: "demoted".to_owned() };
        let logs = MergedLogs::new([log(), vec![other]].into_iter());
        let excerpt = logs.excerpt(&[10, 90].map(Duration::from_secs), Duration::from_secs(2), 6);
        let lines: Vec<_> = excerpt
            .iter()
            .map(|shown| (shown.node, shown.line.time.as_secs(), shown.skipped))
            .collect();
        assert_eq!(
            lines,
            [(0, 8, 0), (0, 10, 1), (0, 50, 39), (1, 50, 0), (0, 90, 39), (0, 92, 1)]
        );
    }
}
