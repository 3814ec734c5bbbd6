//! Measures the class board with a full lecture hall.

use std::{
    fs,
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

use harness::{Folder, Process, archipel, free_port, http, require_open_files};
use serde_json::{Value, json};

use crate::browser::{
    class_board::lecture::last_word, drivers::chromium::Browser, lab_serve::wait_for_text,
};

const LEARNERS: usize = 300;
const ROUNDS: u64 = 10;

/// Joins and hands in. Then it polls like a book, and reports a new failure in each round.
fn simulate_learner(number: usize, port: u16, code: &str, rounds: &Receiver<u64>) {
    let send = |request: Value| {
        let headers = format!("Authorization: Bearer {number:032}\r\n");
        let response = http::send(port, "POST", "/learner", &headers, &request.to_string());
        assert_eq!(response.status, 200, "{}", response.text);
    };
    send(json!({ "join": { "code": code, "name": format!("Learner {number}") } }));
    send(json!({ "hand-in": { "lab": "echo", "files": { "main.py": "#".repeat(20_000) } } }));
    loop {
        let reports = match rounds.recv_timeout(Duration::from_secs(1)) {
            Ok(round) => {
                json!([{ "serial": round, "lab": "echo", "status": { "failing": format!("rule-{round}") } }])
            }
            Err(RecvTimeoutError::Timeout) => json!([]),
            Err(RecvTimeoutError::Disconnected) => return,
        };
        send(json!({ "poll": reports }));
    }
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_the_board_shows_the_reports_of_300_learners_within_two_seconds() {
    require_open_files(1024);
    let folder = Folder::new("class-load");
    let port = free_port();
    let mut command = archipel();
    command.args(["class", "--no-open", "--lang", "en", "--port", &port.to_string()]);
    let server =
        Process::watch(command.current_dir(folder.path()).env("XDG_STATE_HOME", folder.path()));
    let address = last_word(&server, "Learners join with");
    let code = address.rsplit('/').next().unwrap();
    let peak_memory = || {
        let status = fs::read_to_string(format!("/proc/{}/status", server.id())).unwrap();
        status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap().trim().to_owned()
    };
    let mut browser = Browser::start();
    browser.open(&last_word(&server, "Your board is at"));
    let empty_memory = peak_memory();
    let mut delays: Vec<Duration> = thread::scope(|scope| {
        let start_learner = |number| {
            let (sender, rounds) = mpsc::channel();
            scope.spawn(move || simulate_learner(number, port, code, &rounds));
            sender
        };
        let learners: Vec<_> = (0..LEARNERS).map(start_learner).collect();
        wait_for_text(&mut browser, "#download", &format!("({LEARNERS})"));
        let measure = |round| {
            let start = Instant::now();
            for learner in &learners {
                learner.send(round).unwrap();
            }
            wait_for_text(&mut browser, ".failing", &format!("{LEARNERS}rule-{round}"));
            start.elapsed()
        };
        (1..=ROUNDS).map(measure).collect()
    });
    delays.sort();
    let longest = *delays.last().unwrap();
    println!(
        "delay until all reports are shown: median {:.2?}, longest {longest:.2?}",
        delays[delays.len() / 2]
    );
    println!(
        "the server's peak memory: {empty_memory} without learners, {} with them",
        peak_memory()
    );
    assert!(longest < Duration::from_secs(2), "{delays:?}");
}
