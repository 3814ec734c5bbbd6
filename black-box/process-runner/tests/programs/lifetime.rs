//! Everything that the lab has started ends with it.

use std::{
    env,
    io::{self, BufRead, BufReader},
    path::Path,
    process::Stdio,
};

use archipel_process_runner::Process;
use harness::{Signal, is_paused, is_running, wait_until};

use crate::samples::sample;

/// Starts the sample, and returns its line: the word `family`, three process ids, and its folder.
fn start_family() -> (Process, String) {
    let (process, pipes) = Process::start(&sample("python3", "family.py", &[])).unwrap();
    (process, BufReader::new(pipes.stdout).lines().next().unwrap().unwrap())
}

/// The process ids and the working folder in the sample's line.
fn parse(line: &str) -> (Vec<u32>, &Path) {
    let words: Vec<&str> = line.split_once("family ").unwrap().1.splitn(4, ' ').collect();
    let ids: Vec<u32> = words[..3].iter().map(|id| id.parse().unwrap()).collect();
    assert!(ids.iter().all(|id| is_running(*id)) && Path::new(words[3]).is_dir());
    (ids, Path::new(words[3]))
}

#[test]
fn dropping_a_node_kills_its_children_and_removes_its_folder() {
    // A second program keeps the workspace alive, so the cleanup cannot come from the watchdog.
    let _other = sample("python3", "family.py", &[]);
    let (process, line) = start_family();
    let (ids, folder) = parse(&line);
    drop(process);
    wait_until("the processes have ended", || !ids.iter().any(|id| is_running(*id)));
    assert!(!folder.exists());
}

/// PostgreSQL's children start sessions of their own, and overwrite their environment with their titles.
#[test]
fn a_child_with_its_own_session_and_environment_is_paused_and_killed_too() {
    let script = "import subprocess; child = subprocess.Popen(['/bin/sleep', '300'], env={}, start_new_session=True); \
                  print(child.pid, flush=True); child.wait()";
    let mut command = harness::command("python3");
    let (reader, writer) = io::pipe().unwrap();
    command.args(["-c", script]).stdout(writer);
    let mut process = Process::start_command(command).unwrap();
    let child: u32 = BufReader::new(reader).lines().next().unwrap().unwrap().parse().unwrap();
    process.set_paused(true);
    wait_until("the child is stopped", || is_paused(child));
    process.set_paused(false);
    wait_until("the child runs", || !is_paused(child));
    process.kill();
    wait_until("the child has ended", || !is_running(child));
}

#[test]
fn killing_the_lab_leaves_no_process_and_no_folder_behind() {
    for signal in [Signal::INT, Signal::KILL] {
        let mut command = harness::command(env::current_exe().unwrap());
        command
            .args(["--ignored", "--nocapture", "--exact", "lifetime::child_lab"])
            .stdin(Stdio::piped());
        let lab = harness::Process::watch(&mut command);
        let line = lab.wait_for_line("family ");
        let (ids, folder) = parse(&line);
        lab.signal(signal);
        wait_until("the processes have ended", || !ids.iter().any(|id| is_running(*id)));
        wait_until("the lab's folder is gone", || !folder.parent().unwrap().exists());
    }
}

#[test]
#[ignore = "another test runs it, and kills it"]
fn child_lab() {
    let (_process, line) = start_family();
    println!("{line}");
    io::stdin().read_line(&mut String::new()).unwrap();
}
