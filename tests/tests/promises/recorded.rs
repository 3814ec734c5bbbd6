//! Replays requests and commands, failing ones included, and compares their outcomes with those that released programs
//! gave: statuses, error codes and exit codes. `tests/promises/README.md` describes the tables.

use std::{
    env, fs,
    io::{Read, Write},
    net::{Shutdown, TcpStream},
    path::{Path, PathBuf},
};

use client::Value;
use harness::{
    Cluster, TIMEOUT, archipel, free_port,
    http::{Response, text_of},
    run, wait_for, wait_until,
};

/// The placeholder outcome for a case that a release did not support yet.
const NOT_OFFERED: &str = "-";

/// An outcome that has changed on purpose.
struct Change {
    /// A part of the request or command.
    case: &'static str,
    before: &'static str,
    now: &'static str,
    /// The text with which the upgrade guide announces the change to operators.
    words: &'static str,
}

#[rustfmt::skip]
const CHANGES: &[Change] = &[
    Change { case: "+x-serial:", before: "409 serial_used", now: "422 serial_used", words: "422 instead of 409" },
    Change { case: "another", before: "200", now: "422 serial_used", words: "response to the first request" },
    Change { case: "another", before: "202", now: "422 serial_used", words: "response to the first request" },
    Change { case: "+x-padding:", before: "200", now: "431 head_too_large", words: "above 64 KiB get status 431" },
    Change { case: "+origin:", before: "200", now: "403 origin", words: "Pages of other sites get status 403" },
    Change { case: "+accept-language:", before: "200", now: "403 host", words: "cannot be told from a browser" },
    Change { case: "+host:", before: "403 host", now: "200", words: "Other programs may use any name" },
    Change { case: "archipel node", before: "exit 2", now: "exit 75", words: "exit code 75 instead of 2" },
    Change { case: "archipel queue stats", before: "exit 1", now: "exit 2", words: "cluster of another system" },
    Change { case: "archipel kv get a", before: "exit 1", now: "exit 2", words: "cluster of another system" },
];

#[test]
fn the_key_value_store_responds_as_every_release_did() {
    check("kv");
}

#[test]
fn the_work_queue_responds_as_every_release_did() {
    check("queue");
}

#[test]
fn the_other_systems_respond_as_every_release_did() {
    ["store", "chat", "bank", "market", "dynamo"].into_iter().for_each(check);
}

#[test]
fn the_upgrade_guide_names_every_changed_outcome() {
    let guide = fs::read_to_string(package().join("../docs/deploy/upgrade.md")).expect("it exists");
    for Change { words, .. } in CHANGES {
        assert!(guide.contains(words), "the guide does not say {words:?}");
    }
}

fn package() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn check(system: &str) {
    let mut table = Table::read(system);
    if let Ok(commit) = env::var("ARCHIPEL_RECORD") {
        return table.record(system, &commit);
    }
    assert!(!table.commits.is_empty(), "nothing is recorded for {system}");
    let mut broken = Vec::new();
    for (column, commit) in table.commits.iter().enumerate() {
        let offered = table.rows.iter().filter(|row| row.outcomes[column] != NOT_OFFERED);
        let server = Server::start(system);
        for Row { outcomes, case } in offered {
            let before = &outcomes[column];
            let now = server.outcome(case);
            let is_known = |change: &Change| {
                case.contains(change.case) && change.before == before && change.now == now
            };
            if now != *before && !CHANGES.iter().any(is_known) {
                broken
                    .push(format!("{system}: `{case}` gave {before} at {commit}, and gives {now}"));
            }
        }
    }
    assert!(broken.is_empty(), "programs rely on this:\n{}", broken.join("\n"));
}

/// The cases of one system, with a column of outcomes for each release.
struct Table {
    path: PathBuf,
    commits: Vec<String>,
    rows: Vec<Row>,
}

struct Row {
    outcomes: Vec<String>,
    case: String,
}

impl Table {
    fn read(system: &str) -> Self {
        let path = package().join(format!("promises/recorded/{system}.txt"));
        let text = fs::read_to_string(&path).expect("each system has a table");
        let mut rows = text.lines().map(|line| {
            let mut outcomes: Vec<String> =
                line.split(" | ").map(|cell| cell.trim().into()).collect();
            Row { case: outcomes.pop().expect("a line has a cell"), outcomes }
        });
        let commits = rows.next().expect("a table has a head").outcomes;
        Self { path, commits, rows: rows.collect() }
    }

    /// Fills the column of a commit with the outcomes of the program under test.
    fn record(&mut self, system: &str, commit: &str) {
        if !run(archipel().args(["openapi", system])).status.success() {
            return println!("{commit} has no {system}.");
        }
        let column = self.commits.iter().position(|known| known == commit).unwrap_or_else(|| {
            self.commits.push(commit.to_owned());
            self.commits.len() - 1
        });
        let server = Server::start(system);
        for Row { outcomes, case } in &mut self.rows {
            outcomes.resize(self.commits.len(), String::new());
            outcomes[column] = server.outcome(case);
        }
        let line = |cells: &[String], last: &str| {
            cells.iter().map(|cell| format!("{cell:<22} | ")).collect::<String>() + last + "\n"
        };
        let rows: String = self.rows.iter().map(|row| line(&row.outcomes, &row.case)).collect();
        fs::write(&self.path, line(&self.commits, "case") + &rows).expect("it can be written");
    }
}

/// A new cluster of one node.
struct Server(Cluster);

impl Server {
    fn start(system: &str) -> Self {
        let cluster = Cluster::start("recorded", 1, &["--system", system]);
        // The first release reports neither format number.
        let is_latest = |status: Value| status["format"]["reads"] == status["format"]["writes"];
        wait_until("the node writes its latest format", || {
            system == "dynamo" || cluster.nodes[0].status().is_some_and(is_latest)
        });
        Self(cluster)
    }

    fn outcome(&self, case: &str) -> String {
        let node = &self.0.nodes[0];
        let case = case.replace("{port}", &node.client_port.to_string());
        let case = case.replace("{70 KB}", &"x".repeat(70_000));
        let attempt = || match case.strip_prefix("archipel ") {
            Some(arguments) => self.run_command(arguments),
            None => self.send(&case),
        };
        // On a busy machine a request may miss its deadline, in which case it has had no effect.
        let is_late = |outcome: &str| outcome.starts_with("503") || outcome == "exit 3";
        wait_for(&case, || {
            Some(attempt()).filter(|outcome| !is_late(outcome) || case.contains("--cluster {free}"))
        })
    }

    fn run_command(&self, arguments: &str) -> String {
        let mut command = archipel();
        let replace = |word: &str| match word {
            "{free}" => free_port().to_string(),
            word => word.to_owned(),
        };
        command.args(arguments.split(' ').map(replace)).current_dir(self.0.folder.path());
        let result = run(command.env("ARCHIPEL_CLUSTER", self.0.nodes[0].address()));
        let is_unknown = ["unrecognized subcommand", "unexpected argument"];
        if is_unknown.iter().any(|words| result.stderr.contains(words)) {
            return NOT_OFFERED.to_owned();
        }
        format!("exit {}", result.code.expect("no signal ends it"))
    }

    /// Sends a method, a path, headers that each begin with `+`, and a body.
    fn send(&self, case: &str) -> String {
        let mut words = case.split(' ').peekable();
        let mut word = || words.next().expect("a request has a method and a path");
        let method = word();
        let path = word();
        let mut headers = String::new();
        while let Some(header) = words.next_if(|word| word.starts_with('+')) {
            headers += &format!("{}\r\n", header[1..].replace('~', " "));
        }
        let body = words.collect::<Vec<_>>().join(" ");
        if !case.contains("+host:") {
            headers += "host: localhost\r\n";
        }
        let mut stream = TcpStream::connect(self.0.nodes[0].address()).expect("the node serves");
        stream.set_read_timeout(Some(TIMEOUT)).expect("the timeout is not zero");
        // A node may refuse a request and close the connection before it has read everything.
        let mut response = Vec::new();
        let _ = stream.write_all(text_of(method, path, &headers, &body).as_bytes());
        if case.contains("+content-length:") {
            // Otherwise the node waits for the announced body, to discard it.
            let _ = stream.shutdown(Shutdown::Write);
        }
        let _ = stream.read_to_end(&mut response);
        let Response { status, body, .. } = Response::parse(&response).expect("the node responds");
        match &body["code"] {
            Value::String(code) if code == "no_such_route" => NOT_OFFERED.to_owned(),
            Value::String(code) => format!("{status} {code}"),
            Value::Number(code) => format!("{status} {code}"),
            _ => status.to_string(),
        }
    }
}
