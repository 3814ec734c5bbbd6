//! Plays the four demos with our solutions, and compares what the history blames on each message with what the program
//! itself prints about that message. These tests need no browser.

use std::fs;

use harness::{Folder, archipel, run, wait_for, wait_until};
use serde_json::{Value, json};

use crate::course::up::controls::{Up, solution};

/// Takes the place of `node.run()`. It prints what each message does to the program's own variables, without asking
/// what the program shows. The queue and the chat show nothing, so `SHOWS` does that for them.
const PRINTER: &str = r#"
import json
handle, shown = node._handle, None
def show_if_changed():
    global shown
    if SHOWS and node.id and shown != variables():
        shown = variables()
        node.show({"data": shown})
def handle_and_print(message):
    show_if_changed()
    before = variables()
    handle(message)
    after = variables()
    changed = {name: after.get(name) for name in {*before, *after} if before.get(name) != after.get(name)}
    if changed:
        with open(f"{FOLDER}/prints-{node.id}.jsonl", "a") as file:
            print(json.dumps({"body": message["body"], "changed": changed}), file=file)
    show_if_changed()
node._handle = handle_and_print
node.run()
"#;

const STORE_VARIABLES: &str = r#"{**replica.state["values"], "role": "leader" if replica.is_leader() else "follower"}
    if replica.state else {}"#;

struct Demo {
    up: Up,
}

impl Demo {
    /// `variables` is a Python expression for a dictionary, whose keys are named as the history names its changes.
    fn start(lab: &str, variables: &str, edits: &[(&str, &str)]) -> Self {
        let folder = solution(lab);
        let mut program = fs::read_to_string(folder.join("main.py")).unwrap();
        for (old, new) in edits {
            assert!(program.contains(old), "{old}");
            program = program.replace(old, new);
        }
        let shows = if program.contains("node.show(") { "False" } else { "True" };
        let path = json!(folder.path());
        let printer = format!(
            "SHOWS, FOLDER = {shows}, {path}\nvariables = lambda: ({variables})\n{PRINTER}"
        );
        fs::write(folder.join("main.py"), program.replace("node.run()", &printer)).unwrap();
        Self { up: Up::start_with(folder, 0, |_| {}) }
    }

    /// The leader with the highest term, other than `old`, once a node follows it.
    fn wait_for_leader(&self, old: Option<usize>) -> usize {
        wait_for("a leader with a follower", || {
            let nodes = self.up.controls.processes();
            let mut others = (0..nodes.len()).filter(|node| Some(*node) != old);
            let leader = others.clone().find(|node| nodes[*node]["role"] == "leader")?;
            let follows = |node: usize| {
                nodes[node]["role"] == "follower" && nodes[node]["term"] == nodes[leader]["term"]
            };
            others.any(follows).then_some(leader)
        })
    }

    fn book(&self, node: usize, name: &str) -> u16 {
        self.up.controls.ask_node(node, "PUT /key/table7", &json!(name).to_string()).0
    }

    /// Returns the old leader, and the status that Ada got from it.
    fn book_one_table_twice(&self) -> (usize, u16) {
        (0..3).for_each(|node| self.up.wait_for_peers(node));
        let old = self.wait_for_leader(None);
        self.up.fault(&format!("isolate n{old}")).success();
        let new = self.wait_for_leader(Some(old));
        let status = self.book(old, "Ada");
        assert_eq!(self.book(new, "Ben"), 200);
        self.up.fault("heal").success();
        (old, status)
    }

    fn prints(&self, node: usize) -> Vec<Value> {
        let text = fs::read_to_string(self.up.folder.join(format!("prints-n{node}.jsonl")));
        text.unwrap_or_default().lines().filter_map(|line| line.parse().ok()).collect()
    }

    /// Fails if the history blames a message for a change that the receiver has not printed for it. Returns the number
    /// of changes that it has compared.
    fn compare(&self, history: &Value) -> usize {
        let mut count = 0;
        for message in messages(history) {
            for change in message["changes"].as_array().unwrap() {
                let name = change["name"].as_str().unwrap();
                if change["part"] == "field" && name != "role" {
                    continue;
                }
                // The history names the command of a log entry, and the program prints its term.
                let agrees =
                    |printed: &Value| change["part"] == "entry" || *printed == change["new"];
                let is_evidence = |print: &Value| {
                    print["body"] == body_of(message)
                        && print["changed"].get(name).is_some_and(agrees)
                };
                let node = message["to"].as_u64().unwrap() as usize;
                // A program shows its state in the handler, and prints after it.
                wait_until(&format!("n{node} prints {change} for {message}"), || {
                    self.prints(node).iter().any(is_evidence)
                });
                count += 1;
            }
        }
        count
    }

    /// The body of the message with which a node, by its own prints, lost Ada's booking.
    fn printed_eraser(&self, node: usize) -> Value {
        let erases = |print: &Value| print["changed"].get("table7").is_some_and(|new| new != "Ada");
        wait_for("the print", || self.prints(node).into_iter().find(erases))["body"].take()
    }

    fn wait_for_loss(&self) -> Value {
        self.up.wait_for_history("a lost write", |history| history["lostWrites"] != json!([]))
    }
}

fn messages(history: &Value) -> impl Iterator<Item = &Value> {
    history["rows"].as_array().unwrap().iter().filter_map(|row| row.get("message"))
}

fn body_of(message: &Value) -> Value {
    message["body"].as_str().unwrap().parse().unwrap()
}

fn body_with_id(history: &Value, id: &Value) -> Value {
    body_of(messages(history).find(|message| message["id"] == *id).unwrap())
}

/// With a longer election timeout, a leader lasts on a busy machine too.
const PATIENT_STORE: (&str, &str) = ("ELECTION_TIMEOUT_S = 2.0", "ELECTION_TIMEOUT_S = 4.0");

#[test]
#[ignore = "waits for an election: `cargo xtask ci --only play` runs it"]
fn in_the_store_the_empty_heartbeat_is_blamed_for_erasing_ada() {
    let demo = Demo::start("failover", STORE_VARIABLES, &[PATIENT_STORE]);
    let (old, status) = demo.book_one_table_twice();
    assert_eq!(status, 200);
    let history = demo.wait_for_loss();
    let removal = &history["lostWrites"][0]["removal"];
    let blamed = body_with_id(&history, &removal["cause"]["id"]);
    assert_eq!(blamed, demo.printed_eraser(old));
    assert_eq!(blamed["state"]["values"], json!({}));
    assert_eq!(removal["new"], json!(null));
    assert!(demo.compare(&history) >= 5);
}

#[test]
#[ignore = "waits for an election: `cargo xtask ci --only play` runs it"]
fn a_store_that_shows_its_state_after_a_flush_has_no_innocent_message_blamed() {
    // This is the starter of version 0.5.0.
    let edits = [PATIENT_STORE, ("        self.show()\n", ""), ("lambda: None", "self.show")];
    let demo = Demo::start("failover", STORE_VARIABLES, &edits);
    let (old, _) = demo.book_one_table_twice();
    let history = demo.wait_for_loss();
    let removal = &history["lostWrites"][0]["removal"];
    let mut named =
        removal["suspects"].as_array().unwrap().iter().chain(removal["cause"].get("id"));
    assert!(named.any(|id| body_with_id(&history, id) == demo.printed_eraser(old)), "{removal}");
    demo.compare(&history);
}

#[test]
#[ignore = "waits for an election: `cargo xtask ci --only play` runs it"]
fn in_raft_each_change_of_a_log_or_a_role_is_blamed_on_the_message_that_made_it() {
    let variables = r#"{"role": raft.role, **{f"log[{at}]": entry["term"] for at, entry in enumerate(raft.log)}}"#;
    let demo = Demo::start("raft-clients", variables, &[("(0.15, 0.3)", "(2.0, 4.0)")]);
    assert_ne!(demo.book_one_table_twice().1, 200);
    let history = demo.up.wait_for_history("a replaced entry", |history| {
        history["notes"].to_string().contains("entryReplaced")
    });
    assert!(demo.compare(&history) >= 5);
}

#[test]
#[ignore = "waits for a lease: `cargo xtask ci --only play` runs it"]
fn in_the_queue_each_change_of_a_task_is_blamed_on_the_request_that_made_it() {
    let variables = r#"{name: f"{task.attempts} {task.is_done}" for name, task in tasks.items()}"#;
    let demo = Demo::start("work-queue", variables, &[]);
    let has_change = |history: &Value, state: &str| {
        messages(history).any(|message| message["changes"][0]["new"] == state)
    };
    demo.up.wait_for_history("a lease", |history| has_change(history, "1 False"));
    demo.up.fault("kill worker-1").success();
    let history =
        demo.up.wait_for_history("a task is done", |history| has_change(history, "1 True"));
    assert!(demo.compare(&history) >= 3);
}

#[test]
#[ignore = "starts many processes: `cargo xtask ci --only play` runs it"]
fn in_the_chat_each_post_is_blamed_on_the_message_that_brought_it() {
    let variables = r#"{str(number): text for number, text in enumerate(history)}"#;
    let demo = Demo::start("room", variables, &[]);
    (0..3).for_each(|node| demo.up.wait_for_peers(node));
    demo.up.fault("isolate n2").success();
    for text in ["one", "two"] {
        let post = json!({ "id": text, "text": text }).to_string();
        wait_until("a number", || demo.up.controls.ask_node(1, "POST /post", &post).0 == 200);
    }
    demo.up.fault("heal").success();
    let history = demo.up.wait_for_history("n2 has both posts", |history| {
        messages(history)
            .any(|message| message["to"] == 2 && message["changes"].to_string().contains("two"))
    });
    assert!(demo.compare(&history) >= 4);
}

/// A write outlasts the timer that it starts, so that the timer is due before the node reads its next line.
const GO_WRITE: &str = r#"func write(message Message) {
	var body struct{ Key, Value string }
	message.Decode(&body)
	data[body.Key] = body.Value
	node.After(0, func() { role = "after " + body.Value })
	time.Sleep(20 * time.Millisecond)
	node.Reply(message, Body{"type": "write_ok"})
}
"#;

#[test]
#[ignore = "needs Go: `cargo xtask ci --only play` runs it"]
fn the_starter_in_go_shows_its_state_and_no_message_is_blamed_for_the_work_of_a_timer() {
    let folder = Folder::new("lab-up");
    run(archipel().args(["lab", "new", "failover", "--go", "--dir"]).arg(folder.path())).success();
    let starter = fs::read_to_string(folder.join("main.go")).unwrap();
    let program = starter
        .replace("package main\n", "package main\n\nimport \"time\"\n")
        .replace("\"write\", handleWrite", "\"write\", write");
    fs::write(folder.join("main.go"), program + GO_WRITE).unwrap();
    let demo = Demo { up: Up::start_go(folder) };

    // A change that differs only in its digits would get no row.
    let names: Vec<String> = ('a'..='t').map(String::from).collect();
    for name in &names {
        assert_eq!(demo.book(0, name), 200);
    }
    let history = demo.up.wait_for_history("the last timer", |history| {
        history["rows"].to_string().contains("after t")
    });
    let changes = messages(&history).flat_map(|message| message["changes"].as_array().unwrap());
    let blamed: Vec<&str> = changes.map(|change| change["new"].as_str().unwrap()).collect();
    assert_eq!(blamed, names);
}
