//! `archipel lab grade` on downloads of the class board: where they may be, their times, and projects with a build.

use std::{fs, io::Read, time::UNIX_EPOCH};

use grading::ZipWriter;
use harness::{Process, TIMEOUT, free_port, http, run, wait_until};
use serde_json::{Value, json};

use crate::course::grading::gradebook::{Teacher, assert_has, column};

/// 2027-03-15 at 12:00 UTC.
const NOON: i64 = 1_805_112_000;
const DAY: i64 = 24 * 60 * 60;

fn zip(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = ZipWriter::default();
    for (path, bytes) in files {
        zip.add(path, bytes, 0o644).unwrap();
    }
    zip.finish().unwrap()
}

fn write_zip(teacher: &Teacher, path: &str, files: &[(&str, &[u8])]) {
    teacher.write(path, "");
    fs::write(teacher.0.join(path), zip(files)).unwrap();
}

/// Writes a download of version 0.5.0, with a report for each of these labs and learners.
fn write_old_download(teacher: &Teacher, path: &str, hand_ins: &[(&str, &str)]) {
    let entry = |(lab, name): &(&str, &str)| json!({ "name": name, "lab": lab, "unixTime": NOON });
    let index = hand_ins.iter().map(entry).collect::<Value>().to_string();
    let paths: Vec<String> =
        hand_ins.iter().map(|(lab, name)| format!("{lab}/{name}/report.pdf")).collect();
    let reports = paths.iter().map(|path| (path.as_str(), &b""[..]));
    write_zip(teacher, path, &Vec::from_iter(reports.chain([("hand-ins.json", index.as_bytes())])));
}

/// A running class.
struct Board {
    _server: Process,
    port: u16,
    code: String,
    token: String,
}

impl Board {
    fn start(teacher: &Teacher, group: &str) -> Self {
        let port = free_port();
        let line = format!("class --no-open --port {port} --dir {group}");
        let server = Process::watch(&mut teacher.command(&line));
        let end_of = |line: &str, separator: char| {
            server.wait_for_line(line).trim().rsplit(separator).next().unwrap().to_owned()
        };
        let code = end_of("Learners join with", '/');
        let token = end_of("Your board is at", '=');
        Self { _server: server, port, code, token }
    }

    /// Returns the body of the response.
    fn post(&self, path: &str, token: &str, request: &Value) -> Vec<u8> {
        let headers = format!("authorization: Bearer {token}\r\n");
        let text = http::text_of("POST", path, &headers, &request.to_string());
        let mut stream = http::open(("127.0.0.1", self.port), text.as_bytes(), TIMEOUT).unwrap();
        let mut response = Vec::new();
        stream.read_to_end(&mut response).unwrap();
        assert!(response.starts_with(b"HTTP/1.1 200"), "{}", String::from_utf8_lossy(&response));
        response.split_off(response.windows(4).position(|end| end == b"\r\n\r\n").unwrap() + 4)
    }

    fn hand_in(&self, name: &str, lab: &str) {
        let token = format!("{name:_>32}");
        self.post("/learner", &token, &json!({ "join": { "code": self.code, "name": name } }));
        let report = format!("{:?}", UNIX_EPOCH.elapsed());
        let hand_in = json!({ "hand-in": { "lab": lab, "files": { "report.txt": report } } });
        self.post("/learner", &token, &hand_in);
    }

    fn teach(&self, request: &Value) -> Vec<u8> {
        self.post("/teacher", &self.token, request)
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn an_old_download_adds_no_students_and_a_name_in_two_classes_gets_a_note() {
    let teacher = Teacher::new();
    teacher.write("class/notes.txt", "");
    let download = |board: &Board, name: &str| {
        fs::write(teacher.0.join("class").join(name), board.teach(&json!("download"))).unwrap();
    };
    let [monday, friday] = ["monday", "friday"].map(|group| Board::start(&teacher, group));
    friday.hand_in("Ann", "echo");
    for name in ["Ann", "Bobb", "Cy", "Cyril", "Di"] {
        monday.hand_in(name, "echo");
    }
    // Di uses the account on which Ann is still signed in.
    monday.hand_in("Ann", "echo");
    download(&friday, "friday.zip");
    // One copy is read before the later download, and one after it.
    download(&monday, "a.zip");
    download(&monday, "c.zip");

    let now_s = || UNIX_EPOCH.elapsed().unwrap().as_secs();
    let downloaded_s = now_s();
    wait_until("the next second", || now_s() > downloaded_s);
    monday.hand_in("Bobb", "pay-once");
    monday.teach(&json!({ "rename": { "learner": 2, "name": "Bob" } }));
    monday.teach(&json!({ "merge": { "from": 4, "into": 3 } }));
    monday.teach(&json!({ "move": { "receipt": 6, "to": 5 } }));
    // The earlier downloads still have this hand-in.
    fs::remove_file(teacher.0.join("monday/hand-in-2.json")).unwrap();
    download(&monday, "b.zip");

    let (rows, notices) = teacher.grade("--lab echo --lab pay-once --csv grades.csv");
    let expected = json!([
        "a.zip/echo/Bobb",
        "b.zip/echo/Ann",
        "b.zip/echo/Cy",
        "b.zip/echo/Di",
        "friday.zip/echo/Ann",
        "b.zip/pay-once/Bob"
    ]);
    assert_eq!(column(&rows, "submission"), expected);
    assert_eq!(notices.matches("several classes").count(), 1, "{notices}");
    let students = teacher.script(&["csv", "grades.csv"]);
    assert_eq!(column(students.as_array().unwrap(), "name"), json!(["Ann", "Bob", "Cy", "Di"]));
    assert_has(&students[0]["note"], "several classes");
    teacher.run("lab grade --lab echo monday").expect(2, "Download hand-ins");
}

#[test]
fn a_download_is_recognized_under_any_name_and_beside_other_exports() {
    let teacher = Teacher::new();
    let found = |options: &str| {
        let (rows, _) = teacher.grade(options);
        let describe = |row: &Value| format!("{} {}", row["lab"], row["name"]).replace('"', "");
        rows.iter().map(describe).collect::<Vec<_>>()
    };
    write_old_download(&teacher, "class/echo.zip", &[("echo", "Ann"), ("echo", "Bob")]);
    write_zip(&teacher, "class/pay-once.zip", &[("Ann_1_assignsubmission_file/report.pdf", b"")]);
    assert_eq!(found("--lab echo --lab pay-once"), ["echo Ann", "echo Bob", "pay-once Ann"]);

    // A second copy adds nobody, and a second group adds its own learners.
    fs::copy(teacher.0.join("class/echo.zip"), teacher.0.join("class/hand-ins (1).zip")).unwrap();
    write_old_download(
        &teacher,
        "class/week 4/friday/hand-ins.zip",
        &[("pay-once", "Cy"), ("echo", "Di")],
    );
    assert_eq!(
        found("--lab echo --lab pay-once"),
        ["echo Ann", "echo Bob", "echo Di", "pay-once Ann", "pay-once Cy"]
    );
    assert_eq!(found("--lab pay-once"), ["pay-once Ann", "pay-once Cy"]);
    let checked = teacher.run("lab check --lab echo class/echo.zip");
    assert!(checked.stdout.contains("Bob"), "{checked:?}");

    write_zip(
        &teacher,
        "class/echo.zip",
        &[("hand-ins.json", b"[{"), ("echo/Ann/report.pdf", b"")],
    );
    teacher.run("lab grade --lab echo class").expect(2, "echo.zip/hand-ins.json is damaged");
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn the_last_hand_in_before_the_deadline_counts_and_later_ones_are_noted() {
    let teacher = Teacher::new();
    let [solved, begun] =
        ["solved/main.py", "begun/main.py"].map(|path| teacher.read(path).into_bytes());
    let earlier = |name: &str, day: i64| {
        let path = format!("earlier-hand-ins/echo/{name}/{day}.zip");
        json!({ "unixTime": NOON + day * DAY, "path": path })
    };
    let latest = |name: &str, day: i64, earlier: &[Value]| {
        let time = NOON + day * DAY;
        let path = format!("echo/{name}");
        json!({ "name": name, "lab": "echo", "unixTime": time, "path": path, "earlier": earlier })
    };
    let index = json!([
        latest("Ann", 21, &[earlier("Ann", -1), earlier("Ann", 0)]),
        latest("Bob", 1, &[earlier("Bob", 0)]),
        latest("Cy", 1, &[]),
        latest("Di", 0, &[]),
        { "name": "Ed", "lab": "echo", "unixTime": NOON, "damaged": true, "earlier": [] },
    ]);
    let [solved_zip, begun_zip] = [&solved, &begun].map(|program| zip(&[("main.py", program)]));
    write_zip(
        &teacher,
        "class/hand-ins.zip",
        &[
            ("hand-ins.json", index.to_string().as_bytes()),
            ("earlier-hand-ins/echo/Ann/-1.zip", &begun_zip),
            ("earlier-hand-ins/echo/Ann/0.zip", &solved_zip),
            ("earlier-hand-ins/echo/Bob/0.zip", &begun_zip),
            ("echo/Ann/main.py", &begun),
            ("echo/Bob/main.py", &solved),
            ("echo/Cy/main.py", &solved),
            ("echo/Di/main.py", &solved),
        ],
    );
    let grade = |options: &str| -> Vec<Value> {
        let line =
            format!("lab grade --lab echo --scene hello --csv grades.csv --json {options}class");
        // This zone is nine hours ahead of UTC.
        let output = run(teacher.command(&line).env("TZ", "JST-9"));
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    };

    let rows = grade("");
    assert_eq!(column(&rows, "score"), json!([0, 100, 100, 100, null]), "{rows:#?}");
    assert_eq!(column(&rows, "late"), json!([null, null, null, null, null]));
    assert_eq!(rows[0]["handedIn"], "2027-04-05T12:00:00Z");
    assert_has(&rows[0]["note"], "would score 100: hand-ins.zip/earlier-hand-ins/echo/Ann/0.zip");
    assert_has(&rows[4]["error"], "damaged");

    let rows = grade("--due 2027-03-15T21:00 ");
    assert_eq!(column(&rows, "score"), json!([100, 0, 0, 100, null]), "{rows:#?}");
    assert_eq!(column(&rows, "late"), json!([false, false, true, false, false]));
    assert_has(&rows[0]["note"], "after the deadline, and not graded: 2027-04-05 21:00:00");
    assert_has(&rows[2]["error"], "would score 100");
    assert_eq!(teacher.script(&["csv", "grades.csv"])[0]["handed in"], "2027-03-15 21:00:00");

    let rows = grade("--due 2030-01-01 --due echo=2027-03-15T20:59 ");
    assert_eq!(column(&rows, "score"), json!([0, 0, 0, 0, 0]), "{rows:#?}");
    for wrong in ["15/03/2027", "shards=2027-03-15", "2027-03-15 --due 2027-03-16"] {
        teacher.run(&format!("lab grade --lab echo --due {wrong} class")).expect(2, "LAB=DATE");
    }
}

#[test]
#[ignore = "needs make, and runs servers in real time: `cargo xtask ci --only course` runs it"]
fn a_project_with_a_makefile_is_built_and_graded_or_gets_a_note() {
    let teacher = Teacher::new();
    teacher.run("lab solution queue-server --python --write ours").success();
    let server = teacher.read("ours/main.py");
    let lab_file = b"lab = 'queue-server'\ncommand = 'make run'";
    let makefile =
        b"run: built\n\t./start\nbuilt:\n\tcat .settings/head src/a/b/c/server > built\n";
    write_zip(
        &teacher,
        "class/hand-ins.zip",
        &[
            ("hand-ins.json", b"[]"),
            ("queue-server/Ann/lab.toml", lab_file),
            ("queue-server/Ann/Makefile", makefile),
            ("queue-server/Ann/start", b"#!/bin/sh\nexec python3 built\n"),
            ("queue-server/Ann/.settings/head", b"# Ann's server\n"),
            ("queue-server/Ann/src/a/b/c/server", server.as_bytes()),
            ("queue-server/Bob/lab.toml", lab_file),
            ("queue-server/Cy/Makefile", makefile),
        ],
    );
    let (rows, _) = teacher.grade("--lab queue-server");
    assert_eq!(column(&rows, "score"), json!([100, null, null]), "{rows:#?}");
    assert_has(&rows[1]["note"], "No rule to make target");
    assert_has(&rows[2]["error"], "put a lab.toml beside it");
}
