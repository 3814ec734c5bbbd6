//! `archipel lab up` with its controls and their guards. These tests need no browser.

use std::{fs, net::TcpListener, process::Command, sync::OnceLock, time::Duration};

use harness::{
    Folder, Process, Signal, TIMEOUT, archipel, free_ports, is_running, run, wait_for, wait_until,
    wait_until_within,
};
use labs::{CodeLanguage, Lab, Version};
use serde_json::{Value, json};

use crate::{
    browser::editor::labs_on_disk::code,
    course::{
        labs::CHECK_TIMEOUT,
        learn::machine_access::{Learn, add_go, send},
    },
};

/// The controls behind the address of a page.
pub(crate) struct Controls {
    pub(crate) address: String,
    host: String,
    token: String,
}

impl Controls {
    fn at(address: &str) -> Self {
        let host = address.split('/').nth(2).unwrap();
        let token = address.split_once('-').unwrap().1;
        Self { address: address.to_owned(), host: host.to_owned(), token: token.to_owned() }
    }

    pub(crate) fn ask(&self, request: &str, body: &str) -> Value {
        let headers = format!("Host: {}\r\nAuthorization: Bearer {}", self.host, self.token);
        let (status, body) = send(&self.host, request, &headers, body);
        assert_eq!(status, 200, "{body}");
        serde_json::from_str(&body).unwrap()
    }

    pub(crate) fn processes(&self) -> Vec<Value> {
        serde_json::from_value(self.ask("GET /", "")["nodes"].take()).unwrap()
    }

    pub(crate) fn wait_for_state(&self, process: usize, state: &str) -> Value {
        wait_for(state, || {
            Some(self.processes().remove(process)).filter(|report| report["state"] == state)
        })
    }

    /// Sends a request to a node as soon as it runs, and returns the status and the body.
    pub(crate) fn ask_node(&self, node: usize, request: &str, body: &str) -> (u16, String) {
        let node = self.wait_for_state(node, "running");
        send(node["address"].as_str().unwrap(), request, "Host: localhost", body)
    }

    pub(crate) fn process_ids(&self) -> Vec<u32> {
        self.processes()
            .iter()
            .map(|process| process["processId"].as_u64().unwrap() as u32)
            .collect()
    }
}

/// The running system of one of our solutions.
pub(crate) struct Up {
    pub(crate) process: Process,
    pub(crate) controls: Controls,
    pub(crate) folder: Folder,
}

impl Up {
    pub(crate) fn start(name: &str) -> Self {
        Self::start_in(solution(name), 0)
    }

    fn start_in(folder: Folder, port: u16) -> Self {
        Self::start_with(folder, port, |_| {})
    }

    pub(crate) fn start_with(folder: Folder, port: u16, configure: fn(&mut Command)) -> Self {
        Self::start_within(TIMEOUT, folder, port, configure)
    }

    /// The first program in Go also compiles the standard library, which takes minutes on a busy machine.
    pub(crate) fn start_go(folder: Folder) -> Self {
        Self::start_within(CHECK_TIMEOUT, folder, 0, add_go)
    }

    fn start_within(
        timeout: Duration,
        folder: Folder,
        port: u16,
        configure: fn(&mut Command),
    ) -> Self {
        let options = ["lab", "up", "--no-open", "--lang=en", "--port", &port.to_string()];
        let mut command = archipel();
        configure(command.args(options).current_dir(folder.path()));
        let mut process = Process::watch(&mut command);
        wait_until_within(timeout, "the system has started", || {
            process.output().contains("The page is at") || process.exit_status().is_some()
        });
        let line = process.wait_for_line("The page is at");
        Self { controls: Controls::at(line.split_whitespace().last().unwrap()), process, folder }
    }

    pub(crate) fn fault(&self, line: &str) -> harness::CommandResult {
        run(archipel().arg("fault").args(line.split(' ')).current_dir(self.folder.path()))
    }
}

pub(crate) fn start_course() -> Learn {
    start_course_with(|_| {})
}

/// Starts the course after occupying the page's default port, so that its systems leave the nodes' default ports to
/// other tests.
pub(crate) fn start_course_with(configure: fn(&mut Command)) -> Learn {
    static PAGE_PORT: OnceLock<Option<TcpListener>> = OnceLock::new();
    PAGE_PORT.get_or_init(|| TcpListener::bind("127.0.0.1:7650").ok());
    Learn::start(configure)
}

pub(crate) fn solution(name: &str) -> Folder {
    let folder = Folder::new("lab-up");
    run(archipel().args(["lab", "solution", name, "--python", "--write"]).arg(folder.path()))
        .success();
    folder
}

#[test]
fn a_restart_keeps_the_data_until_the_system_is_reset() {
    let taken = TcpListener::bind(("127.0.0.1", free_ports(1))).unwrap();
    let up = Up::start_in(solution("one-node"), taken.local_addr().unwrap().port());
    assert!(up.process.output().contains("these ports are used instead"));
    assert_eq!(up.controls.ask_node(0, "PUT /key/table7", "1").0, 200);
    up.fault("kill n0").success();
    assert!(up.fault("pause n0").stderr.contains("n0 is not running"));
    assert!(up.fault("kill n1").stderr.contains("Choose one of n0."));
    for (action, status) in [("POST /restart", 200), ("POST /begin-again", 404)] {
        up.controls.ask(action, "");
        assert_eq!(up.controls.ask_node(0, "GET /key/table7", "").0, status, "{action}");
    }
    let second = run(archipel().args(["lab", "up", "--no-open"]).arg(up.folder.path()));
    assert!(second.success().contains(&up.controls.address));
}

#[test]
fn a_program_that_does_not_start_shows_its_error_and_line() {
    for name in ["one-node", "store-server"] {
        let up = Up::start(name);
        fs::write(up.folder.join("main.py"), "\n\nprint(tabel)\n").unwrap();
        assert_eq!(up.controls.ask("GET /", "")["isProgramChanged"], true);
        assert_eq!(up.controls.ask("POST /restart", "")["isProgramChanged"], false);
        let error = up.controls.wait_for_state(0, "crashed")["error"].to_string();
        assert!(error.contains("NameError") && error.contains("main.py, line 3"), "{error}");
    }
}

#[test]
fn starting_again_restarts_the_nodes_only_if_the_program_has_changed_or_crashed() {
    let up = Up::start("one-node");
    let start_again = || {
        let options = ["lab", "up", "--no-open", "--lang=en"];
        run(archipel().args(options).arg(up.folder.path())).success()
    };
    let main = up.folder.join("main.py");
    let solution = fs::read_to_string(&main).unwrap();
    assert_eq!(up.controls.ask_node(0, "PUT /key/table7", "1").0, 200);
    up.fault("kill n0").success();
    assert!(!start_again().contains("restart"));
    assert_eq!(up.controls.processes()[0]["state"], "stopped");

    fs::write(&main, "def broken(:\n").unwrap();
    assert!(start_again().contains("restart with the saved program"));
    let error = up.controls.wait_for_state(0, "crashed")["error"].to_string();
    assert!(error.contains("SyntaxError"), "{error}");
    assert!(start_again().contains("restart"), "a crashed program gets another try");

    fs::write(&main, solution).unwrap();
    assert!(start_again().contains(&up.controls.address));
    assert_eq!(up.controls.ask_node(0, "GET /key/table7", "").0, 200);
}

#[test]
fn a_kill_keeps_the_records_that_were_not_flushed() {
    let folder = solution("one-node");
    // The disk answers in order, so the record has been written when `load` returns.
    let program = r#"
from node import Node
node = Node()

@node.on("note")
def note(request):
    node.send("disk", {"type": "append", "record": "unflushed"})
    list_records(request)

@node.on("list")
def list_records(request):
    node.call("disk", {"type": "load"}, lambda reply: node.reply(request, reply["body"]))

node.run()
"#;
    fs::write(folder.join("main.py"), program).unwrap();
    let up = Up::start_in(folder, 0);
    assert!(up.controls.ask_node(0, "POST /note", "{}").1.contains("unflushed"));
    up.fault("kill n0").success();
    up.fault("start n0").success();
    assert!(up.controls.ask_node(0, "POST /list", "{}").1.contains("unflushed"));
}

#[test]
fn the_controls_need_the_token_and_their_own_origin() {
    let up = Up::start("one-node");
    let Controls { host, token, .. } = &up.controls;
    let bearer = format!("Authorization: Bearer {token}");
    for (headers, status) in [
        (format!("Host: {host}"), 401),
        (format!("Host: {host}\r\n{bearer}x"), 401),
        (format!("Host: rebound.example\r\n{bearer}"), 403),
        (format!("Host: {host}\r\n{bearer}\r\nOrigin: http://127.0.0.1:1"), 403),
        (format!("Host: {host}\r\n{bearer}\r\nOrigin: null"), 403),
    ] {
        for route in [
            "GET /",
            "POST /actions",
            "POST /restart",
            "POST /begin-again",
            "GET /history/0",
            "POST /split",
            "POST /nodes",
            "POST /line",
            "POST /store/0",
            "POST /stop",
        ] {
            assert_eq!(send(host, route, &headers, "").0, status, "{route}: {headers}");
        }
    }
}

#[test]
fn a_worker_can_be_cut_off_and_ctrl_c_ends_even_a_paused_process() {
    let mut up = Up::start("queue-server");
    let has_printed = |text| up.controls.processes()[2]["output"].to_string().contains(text);
    up.controls.wait_for_state(0, "running");
    assert_eq!(up.controls.ask("POST /line", "PING")["reply"], "PONG");
    for line in
        ["kill worker-1", "isolate worker-1", "start worker-1", "pause worker-2", "pause worker-3"]
    {
        up.fault(line).success();
    }
    assert!(up.fault("list").success().contains("Cut: worker-1 → queue"));
    wait_until("the worker gets no answer", || has_printed("timed out"));
    assert!(!has_printed("🔥"));
    up.fault("heal").success();
    wait_until("the worker gets a task", || has_printed("🔥"));
    let ids = up.controls.process_ids();
    up.process.signal(Signal::INT);
    assert!(up.process.wait().success());
    assert!(!ids.into_iter().any(is_running));
    assert!(up.fault("list").stderr.contains("No cluster"));
}

#[test]
fn the_store_of_the_pet_shop_keeps_its_data_during_a_restart() {
    let up = Up::start("pet-shop");
    assert_eq!(
        up.controls.ask_node(2, "POST /cards", r#"{"card": "7", "balance": 123}"#).0 / 100,
        2
    );
    for (action, status) in [("POST /restart", 200), ("POST /begin-again", 404)] {
        up.controls.ask(action, "");
        assert_eq!(up.controls.ask_node(2, "GET /cards/7", "").0, status, "{action}");
    }
}

#[test]
fn a_running_system_stops_when_the_course_server_dies_or_the_page_starts_another_system() {
    let mut learn = start_course();
    let start = |lab: &str| {
        let text = code(Lab::named(lab).unwrap(), CodeLanguage::Python, Version::Solution);
        let fields = json!({ "lab": lab, "language": "Python", "lang": "en", "text": text });
        learn.ask("write", &fields);
        Controls::at(learn.ask("up", &fields)["address"].as_str().unwrap()).process_ids()
    };
    let first = start("one-node");
    assert_eq!(start("one-node"), first);
    let second = start("shop");
    assert!(!first.into_iter().any(is_running));
    learn.process.signal(Signal::KILL);
    wait_until("the nodes have ended", || !second.iter().copied().any(is_running));
    learn.process.wait();
}

#[test]
fn compose_includes_the_processes_of_the_manifest_only_with_the_system_option() {
    for (lab, options, present, absent) in [
        ("durable-queue", "--system", "worker-3:", "n1:"),
        ("shop", "--system", "/app/bank.py", "n2:"),
        ("shop", "--node-count 2", "n1:", "command:"),
    ] {
        let folder = solution(lab);
        let line = format!("lab compose --archipel-image archipel {options}");
        run(archipel().args(line.split_whitespace()).current_dir(folder.path())).success();
        let text = fs::read_to_string(folder.join("compose.yaml")).unwrap();
        assert!(text.contains(present) && !text.contains(absent), "{text}");
        assert_eq!(folder.join("bank.py").exists(), text.contains("bank.py"));
    }
}
