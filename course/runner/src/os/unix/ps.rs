//! Measures process groups with `ps`, on systems without `/proc`.

use std::{
    process::{Command, Stdio},
    time::Duration,
};

use super::family::Relative;
use crate::usage::Usage;

/// Measures these groups. If `ps` fails, no process is found.
pub(super) fn measure(groups: &[u32]) -> Vec<Usage> {
    let list = groups.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    // On macOS, -g selects process groups. Other systems list more, which is sorted out below.
    parse(&run(&["-x", "-g", &list], &["pid=", "pgid=", "rss=", "time="]), groups)
}

/// All processes.
pub(super) fn relatives() -> Vec<Relative> {
    let relative = |row: &str| {
        let mut numbers = row.split_whitespace().map_while(|word| word.parse().ok());
        Some(Relative { id: numbers.next()?, parent: numbers.next()?, group: numbers.next()? })
    };
    run(&["-A"], &["pid=", "ppid=", "pgid="]).lines().filter_map(relative).collect()
}

fn run(options: &[&str], columns: &[&str]) -> String {
    let mut ps = Command::new("/bin/ps");
    ps.args(options).env("LC_ALL", "C").stdin(Stdio::null());
    ps.args(columns.iter().flat_map(|column| ["-o", column]));
    String::from_utf8_lossy(&ps.output().map(|output| output.stdout).unwrap_or_default())
        .into_owned()
}

fn parse(table: &str, groups: &[u32]) -> Vec<Usage> {
    let mut usages = vec![Usage::default(); groups.len()];
    for (id, group, memory_kib, cpu) in table.lines().filter_map(parse_row) {
        let Some(owner) = groups.iter().position(|own| *own == group) else { continue };
        let usage = &mut usages[owner];
        usage.processes.push(id);
        usage.memory_bytes += memory_kib << 10;
        usage.cpu += cpu;
    }
    usages
}

/// The time is `MINUTES:SECONDS.HUNDREDTHS` on macOS, and `[DAYS-]HOURS:MINUTES:SECONDS` in POSIX.
fn parse_row(row: &str) -> Option<(u32, u32, u64, Duration)> {
    let [id, group, memory_kib, time] = row.split_whitespace().collect::<Vec<_>>()[..] else {
        return None;
    };
    let parts = time.rsplit([':', '-']).zip([1.0, 60.0, 3600.0, 86_400.0]);
    let seconds =
        parts.map(|(part, unit)| Some(part.parse::<f64>().ok()? * unit)).sum::<Option<f64>>()?;
    let cpu = Duration::try_from_secs_f64(seconds).ok()?;
    Some((id.parse().ok()?, group.parse().ok()?, memory_kib.parse().ok()?, cpu))
}

#[cfg(test)]
mod tests {
    use super::{Duration, parse};

    #[test]
    fn the_rows_of_a_group_are_added_up() {
        let table = "  70    70   9000   1:02.50\n  71    70   1000 1-01:00:01\n   9     9 5 0:00.01\nps: warning\n";
        let usages = parse(table, &[80, 70]);
        assert!(usages[0].processes.is_empty());
        assert_eq!(usages[1].processes, [70, 71]);
        assert_eq!(usages[1].memory_bytes, 10_000 << 10);
        assert_eq!(usages[1].cpu, Duration::from_millis(62_500 + 90_001_000));
    }
}
