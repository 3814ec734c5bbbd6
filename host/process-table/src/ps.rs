//! Asks `ps`, on systems without `/proc`. If that fails, no process is found.

use std::{
    process::{Command, Stdio},
    time::Duration,
};

use crate::{ProcessState, RunningProcess};

const COLUMNS: [&str; 7] = ["pid=", "ppid=", "pgid=", "stat=", "rss=", "time=", "lstart="];

/// All running processes.
pub fn all() -> Vec<RunningProcess> {
    list(&["-A"]).into_iter().map(|(process, _)| process).collect()
}

/// One process, unless it has ended.
pub fn find(id: u32) -> Option<RunningProcess> {
    list(&["-p", &id.to_string()]).pop().map(|(process, _)| process)
}

/// The members of these process groups, each with its resident memory in bytes.
pub fn in_groups(groups: &[u32]) -> Vec<(RunningProcess, u64)> {
    let ids = groups.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    // On macOS, -g selects process groups. Other systems list additional processes.
    let mut members = list(&["-x", "-g", &ids]);
    members.retain(|(process, _)| groups.contains(&process.group));
    members
}

/// The program and the arguments of a process. Empty if it has ended.
pub fn command_line(id: u32) -> String {
    let (_, text) = run(&["-ww", "-p", &id.to_string()], &["args="]).unwrap_or_default();
    text.trim().to_owned()
}

fn list(selection: &[&str]) -> Vec<(RunningProcess, u64)> {
    let (own_id, text) = run(selection, &COLUMNS).unwrap_or_default();
    text.lines().filter_map(parse_row).filter(|(process, _)| process.id != own_id).collect()
}

/// Returns the process id of `ps` itself, and what it has printed.
fn run(selection: &[&str], columns: &[&str]) -> Option<(u32, String)> {
    let mut ps = Command::new("/bin/ps");
    ps.args(selection).args(columns.iter().flat_map(|column| ["-o", column]));
    ps.env("LC_ALL", "C").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    // Ctrl-C must not kill `ps` halfway through its list.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut ps, 0);
    let ps = ps.spawn().ok()?;
    let own_id = ps.id();
    // An exit code other than 0 is accepted, because it can just mean that a selected process does not exist.
    let output = ps.wait_with_output().ok().filter(|output| output.status.code().is_some())?;
    Some((own_id, String::from_utf8_lossy(&output.stdout).into_owned()))
}

fn parse_row(row: &str) -> Option<(RunningProcess, u64)> {
    let fields: Vec<&str> = row.split_ascii_whitespace().collect();
    let [id, parent, group, state, resident_kib, time, started @ ..] = &fields[..] else {
        return None;
    };
    let process = RunningProcess {
        id: id.parse().ok()?,
        parent: parent.parse().ok()?,
        group: group.parse().ok()?,
        state: ProcessState::parse(state, 1)?,
        started: started.join(" "),
        cpu_time: parse_time(time).unwrap_or_default(),
        ..RunningProcess::default()
    };
    Some((process, resident_kib.parse::<u64>().unwrap_or_default() << 10))
}

/// The time is `MINUTES:SECONDS.HUNDREDTHS` on macOS, and `[DAYS-]HOURS:MINUTES:SECONDS` in POSIX.
fn parse_time(time: &str) -> Option<Duration> {
    let parts = time.rsplit([':', '-']).zip([1.0, 60.0, 3600.0, 86_400.0]);
    let seconds = parts.map(|(part, unit)| Some(part.parse::<f64>().ok()? * unit));
    Duration::try_from_secs_f64(seconds.sum::<Option<f64>>()?).ok()
}

#[cfg(test)]
mod tests {
    use super::{Duration, ProcessState, RunningProcess, parse_row, parse_time};

    #[test]
    fn a_row_is_a_process_unless_it_is_a_zombie_or_a_warning() {
        let row = "   17     1    16 Ts   9000   2:03.50 Mon Jan  5 09:00:00 2026    ";
        let expected = RunningProcess {
            id: 17,
            parent: 1,
            group: 16,
            state: ProcessState::Stopped,
            started: "Mon Jan 5 09:00:00 2026".to_owned(),
            cpu_time: Duration::from_millis(123_500),
            ..RunningProcess::default()
        };
        assert_eq!(parse_row(row), Some((expected, 9000 << 10)));
        assert_eq!(parse_row(&row.replace("Ts", "Z+")), None);
        assert_eq!(parse_row("ps: warning"), None);
    }

    #[test]
    fn a_time_may_have_days() {
        assert_eq!(parse_time("1-01:00:01"), Some(Duration::from_secs(90_001)));
    }
}
