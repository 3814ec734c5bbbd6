//! The running processes of this machine: from `/proc` on Linux, and from `ps` on macOS.

use std::{
    fs,
    os::unix::process::CommandExt,
    process::{Command, Stdio},
    time::Duration,
};

/// The unit of times in `/proc`.
const TICK_MS: u64 = 10;

/// A process that has not ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningProcess {
    /// Its process id.
    pub id: u32,
    /// That of its parent.
    pub parent: u32,
    /// When it started, in any format. This tells it from a later process with the same id.
    pub started: String,
    /// The processor time that it has used.
    pub cpu_time: Duration,
}

/// All running processes; `None` if the system does not list them, as Linux without `/proc`.
pub fn running() -> Option<Vec<RunningProcess>> {
    let has_this_one =
        |table: &Vec<RunningProcess>| table.iter().any(|process| process.id == std::process::id());
    let table = if cfg!(target_os = "linux") { from_proc() } else { from_ps() };
    table.filter(has_this_one)
}

fn from_proc() -> Option<Vec<RunningProcess>> {
    let read = |entry: fs::DirEntry| {
        let id = entry.file_name().to_str()?.parse().ok()?;
        parse_stat(id, &String::from_utf8_lossy(&fs::read(entry.path().join("stat")).ok()?))
    };
    Some(fs::read_dir("/proc").ok()?.flatten().filter_map(read).collect())
}

/// Parses a line such as `17 (a name) S 1 ...` (proc_pid_stat(5)).
fn parse_stat(id: u32, line: &str) -> Option<RunningProcess> {
    let fields: Vec<&str> = line.rsplit_once(')')?.1.split_ascii_whitespace().collect();
    let ticks = |index: usize| fields.get(index)?.parse::<u64>().ok();
    is_running(fields.first()?).then_some(RunningProcess {
        id,
        parent: fields.get(1)?.parse().ok()?,
        started: (*fields.get(19)?).to_owned(),
        cpu_time: Duration::from_millis((ticks(11)? + ticks(12)?) * TICK_MS),
    })
}

fn from_ps() -> Option<Vec<RunningProcess>> {
    let mut ps = Command::new("/bin/ps");
    ps.args(["-A", "-o", "pid=", "-o", "ppid=", "-o", "stat=", "-o", "time=", "-o", "lstart="]);
    ps.env("LC_ALL", "C").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    // Ctrl-C must not end it halfway through the list.
    let ps = ps.process_group(0).spawn().ok()?;
    let own_id = ps.id();
    let output = ps.wait_with_output().ok().filter(|output| output.status.success())?;
    let text = String::from_utf8_lossy(&output.stdout);
    Some(text.lines().filter_map(parse_ps).filter(|process| process.id != own_id).collect())
}

/// Parses a line such as `17 1 Ss 2:03.50 Mon Jan  5 09:00:00 2026`.
fn parse_ps(line: &str) -> Option<RunningProcess> {
    let fields: Vec<&str> = line.split_ascii_whitespace().collect();
    let [id, parent, state, time, started @ ..] = &fields[..] else { return None };
    let add = |seconds: f64, part: &str| Some(seconds * 60.0 + part.parse::<f64>().ok()?);
    let seconds = time.split(':').try_fold(0.0, add);
    is_running(state).then_some(RunningProcess {
        id: id.parse().ok()?,
        parent: parent.parse().ok()?,
        started: started.join(" "),
        cpu_time: seconds.and_then(|it| Duration::try_from_secs_f64(it).ok()).unwrap_or_default(),
    })
}

/// False for the state of a zombie.
fn is_running(state: &str) -> bool {
    !state.starts_with(['Z', 'X'])
}

#[cfg(test)]
mod tests {
    use std::{os::unix::process::parent_id, process, time::Duration};

    use super::{RunningProcess, from_ps, parse_ps, parse_stat, running};

    fn has_this_process(table: &[RunningProcess]) -> bool {
        table.iter().any(|it| (it.id, it.parent) == (process::id(), parent_id()))
    }

    #[test]
    fn this_process_is_listed_with_its_parent() {
        assert!(has_this_process(&running().unwrap()));
    }

    #[test]
    #[ignore = "needs ps: `cargo xtask ci --only models` runs it"]
    fn ps_lists_this_process_with_its_parent() {
        assert!(has_this_process(&from_ps().unwrap()));
    }

    #[test]
    fn both_formats_are_parsed_and_zombies_are_left_out() {
        let expected = |started: &str| {
            let cpu_time = Duration::from_millis(123_500);
            Some(RunningProcess { id: 17, parent: 1, started: started.to_owned(), cpu_time })
        };
        let stat = "17 (a) b) S 1 17 17 0 -1 0 0 0 0 0 12000 350 0 0 20 0 1 0 4711 0";
        assert_eq!(parse_stat(17, stat), expected("4711"));
        assert_eq!(parse_stat(17, &stat.replace(" S ", " Z ")), None);
        let line = "   17     1 Ss     2:03.50 Mon Jan  5 09:00:00 2026    ";
        assert_eq!(parse_ps(line), expected("Mon Jan 5 09:00:00 2026"));
        assert_eq!(parse_ps(&line.replace("Ss", "Z+")), None);
    }
}
