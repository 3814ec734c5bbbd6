//! [`Cleaner`]: the watchdog that cleans up after the lab.
//!
//! ```text
//!   lab ══ pipe: the process groups of the nodes ══▶ watchdog
//! ```
//! The pipe closes no matter how the lab exits, even on `kill -9`. The watchdog then kills the process groups and
//! removes the folder. On Linux, it also uses an inherited environment variable to find processes that have left their
//! group.

use std::{
    collections::BTreeSet,
    fs::{self, DirBuilder},
    io::{self, Write},
    os::unix::{fs::DirBuilderExt, process::CommandExt},
    path::Path,
    process::{Child, Command, Stdio},
    sync::{Mutex, PoisonError},
};

use crate::workspace::FOLDER_VARIABLE;

/// The watchdog's script. Its arguments are the folder and [`FOLDER_VARIABLE`]. Each input line lists all process
/// groups.
const WATCHDOG: &str = r#"
trap '' HUP INT QUIT TERM
PATH=$PATH:/usr/bin:/bin
groups=
while read -r line; do groups=$line; done
for group in $groups; do kill -s KILL -- "-$group"; done
for round in 1 2 3 4 5 6 7 8 9 10; do
    marked=$(grep -lsF "$2=$1/" /proc/[0-9]*/environ)
    [ -n "$marked" ] || break
    for file in $marked; do file=${file#/proc/}; kill -s KILL "${file%/environ}"; done
done
rm -rf "$1" || { sleep 1; chmod -R u+rwx "$1"; rm -rf "$1"; }
"#;

/// The watchdog's process, and the groups that it has to kill.
#[derive(Debug)]
pub(crate) struct Cleaner(Mutex<(Child, BTreeSet<u32>)>);

impl Cleaner {
    /// Creates a folder that only this user can read, and that does not outlast the lab.
    pub(crate) fn create_folder(folder: &Path) -> io::Result<Self> {
        DirBuilder::new().mode(0o700).create(folder)?;
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", WATCHDOG, "archipel-lab-watchdog"]).arg(folder).arg(FOLDER_VARIABLE);
        // If this lab runs inside another lab, the outer lab kills every process that has this variable. The watchdog
        // must survive that in order to clean up.
        shell.env_remove(FOLDER_VARIABLE);
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let process = shell.current_dir("/").process_group(0).spawn().inspect_err(|_| {
            let _ = fs::remove_dir(folder);
        })?;
        Ok(Self(Mutex::new((process, BTreeSet::new()))))
    }

    /// Tells the watchdog whether it has to kill a process group.
    pub(super) fn set_watched(&self, group: u32, is_watched: bool) {
        let (process, groups) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if is_watched {
            groups.insert(group);
        } else {
            groups.remove(&group);
        }
        let line = groups.iter().map(u32::to_string).collect::<Vec<_>>().join(" ") + "\n";
        if let Some(pipe) = &mut process.stdin {
            let _ = pipe.write_all(line.as_bytes());
        }
    }

    /// Kills the remaining processes of the nodes, so that the folder can be removed.
    pub(crate) fn finish(&mut self) {
        // `wait` first closes the watchdog's standard input, which starts its cleanup.
        let _ = self.0.get_mut().unwrap_or_else(PoisonError::into_inner).0.wait();
    }
}
