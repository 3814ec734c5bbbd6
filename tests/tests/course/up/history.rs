//! What `archipel lab up` records about real processes, and its number of nodes. These tests need no browser.

use std::fs;

use harness::{Folder, archipel, run, wait_for, wait_until};
use serde_json::{Value, json};

use crate::course::{
    learn::machine_access::add_node,
    up::controls::{Up, solution},
};

impl Up {
    pub(crate) fn wait_for_history(&self, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        wait_for(what, || Some(self.controls.ask("GET /history/0", "")).filter(&holds))
    }

    /// Until a node has connected to a peer, it drops its messages to that peer.
    pub(crate) fn wait_for_peers(&self, node: usize) {
        wait_until("the node reaches its peers", || {
            !self.controls.ask_node(node, "GET /status", "").1.contains(r#""connected":false"#)
        });
    }

    /// Waits for a listed message whose label contains this text.
    fn wait_for_message(&self, text: &str, fate: &str) {
        self.wait_for_history(text, |history| {
            let mut messages =
                history["rows"].as_array().unwrap().iter().map(|row| &row["message"]);
            messages.any(|message| {
                message["fate"] == fate && message["label"].to_string().contains(text)
            })
        });
    }
}

pub(crate) fn start_with_program(lab: &str, file: &str, program: &str) -> Up {
    let folder = Folder::new("lab-up");
    let is_python = file == "main.py";
    let flag = if is_python { "--python" } else { "--typescript" };
    run(archipel().args(["lab", "solution", lab, flag, "--write"]).arg(folder.path())).success();
    fs::write(folder.join(file), program).unwrap();
    Up::start_with(folder, 0, if is_python { |_| {} } else { add_node })
}

#[test]
fn a_lost_write_is_traced_to_the_message_that_overwrote_it_despite_a_partition_and_a_flush() {
    // Only n2 replicates its writes, so they replace the writes of n0.
    let program = r#"
from node import Disk, Node
node = Node()
disk = Disk(node)
@node.on("copy")
def store(message):
    disk.append(message["body"])
    disk.after_flush(lambda: node.show({"data": {"table7": message["body"]["value"]}}))
@node.on("write")
def write(message):
    store(message)
    if node.id == "n2":
        node.send("n0", {"type": "copy", "epoch": 2, "value": message["body"]["value"]})
    disk.after_flush(lambda: node.reply(message, {"type": "write_ok"}))
node.on_init(lambda: node.show({"data": {}}))
node.run()
"#;
    let up = start_with_program("failover", "main.py", program);
    up.wait_for_peers(2);
    up.fault("isolate n0").success();
    for (node, name) in [(0, "Zoe"), (0, "Ada"), (2, "Ben")] {
        assert_eq!(up.controls.ask_node(node, "PUT /key/table7", &json!(name).to_string()).0, 200);
    }
    up.wait_for_message("copy epoch=2 value=Ben", "held");
    up.fault("heal").success();
    let history = up.wait_for_history("a lost write", |history| history["lostWrites"] != json!([]));
    let [lost] = &history["lostWrites"].as_array().unwrap()[..] else { panic!("{history}") };
    assert_eq!(lost["value"], "Ada");
    assert_eq!(lost["removal"]["cause"]["kind"], "copy");
    assert_eq!(lost["removal"]["cause"]["from"], 2);
    assert!(!up.controls.processes()[0]["output"].to_string().contains("no handler"));

    up.controls.ask("POST /begin-again", "");
    up.wait_for_history("an empty history", |history| history["rows"][0]["message"].is_null());
}

#[test]
fn a_program_without_the_library_gets_no_probes() {
    let program = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = {"type": {"init": "init_ok", "read": "read_ok"}[message["body"]["type"]], "in_reply_to": 1}
    print(json.dumps({"src": "n0", "dest": message["src"], "body": body}), flush=True)
"#;
    let up = start_with_program("one-node", "main.py", program);
    assert_eq!(up.controls.ask_node(0, "GET /key/table7", "").0, 200);
    up.wait_for_message("read_ok", "sent");
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only play` runs it"]
fn a_node_in_an_endless_loop_loses_its_role_and_shows_its_line() {
    let python = "from node import Node\nnode = Node()\ndef spin():\n    while True: pass\n\
                  node.on_init(lambda: (node.show({'role': 'leader'}), node.after(0.1, spin)))\nnode.run()\n";
    let typescript = "import { Node } from './node.ts';\nconst node = new Node();\n\
                      function spin() {\n  while (true);\n}\n\
                      node.onInit(() => { node.show({ role: 'leader' }); node.after(0.1, spin); });\nnode.run();\n";
    let server = "import os, socket, time\nserver = socket.create_server(('127.0.0.1', int(os.environ['PORT'])))\n\
                  time.sleep(0 if os.environ['NAME'] in ('n1', 'queue') else 3600)\nwhile True: pass\n";
    for (lab, file, program) in [
        ("one-node", "main.py", python),
        ("one-node", "main.ts", typescript),
        ("store-server", "main.py", server),
        ("queue-server", "main.py", server),
    ] {
        let up = start_with_program(lab, file, program);
        let line = format!("{file}:4  while");
        let stuck = wait_for(&format!("{lab}: {line}"), || {
            Some(up.controls.processes().remove(0))
                .filter(|node| node["stuckAt"].to_string().contains(&line))
        });
        assert_eq!(stuck["role"], json!(null));
        up.fault(&format!("kill {}", stuck["name"].as_str().unwrap())).success();
        wait_until("a killed node is not stuck", || {
            up.controls.processes()[0]["stuckAt"].is_null()
        });
    }
}

#[test]
#[ignore = "starts many processes: `cargo xtask ci --only play` runs it"]
fn the_traffic_of_a_project_is_recorded_even_while_a_partition_holds_it_back() {
    for (project, sender, request, response) in [
        ("queue-server", "producer", "PUT ", "OK "),
        ("store-server", "n1", "GET /status", "200 {"),
    ] {
        let up = Up::start(project);
        up.wait_for_message(request, "sent");
        up.wait_for_message(response, "sent");
        up.fault(&format!("isolate {sender}")).success();
        up.wait_for_message("", "held");
    }
}

#[test]
#[ignore = "needs many open files: `cargo xtask ci --only play` runs it"]
fn a_node_that_keeps_opening_more_connections_is_stopped() {
    let program = r#"
import os, socket, time
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])), backlog=1024)
kept = []
while os.environ["NAME"] == "n1":
    kept.append(server.accept())
while True:
    kept = kept[-500:] + [socket.create_connection(os.environ["PEERS"].removeprefix("n1=").split(":"))]
    time.sleep(0.01)
"#;
    let up = start_with_program("chat-server", "main.py", program);
    let error = up.controls.wait_for_state(1, "crashed")["error"].to_string();
    assert!(error.contains("n2 has opened"), "{error}");
}

#[test]
#[ignore = "starts many processes: `cargo xtask ci --only play` runs it"]
fn the_number_of_nodes_can_be_chosen_unless_they_have_different_jobs() {
    let up = Up::start_with(solution("failover"), 0, |command| {
        command.args(["--nodes", "5"]);
    });
    up.wait_for_peers(4);
    let split = up.controls.ask("POST /split", r#"{"nodes": ["n0", "n1"]}"#);
    assert_eq!(split["cutLinks"].as_array().unwrap().len(), 12);
    let start_with_four = |folder: &Folder| {
        run(archipel()
            .args(["lab", "up", "--no-open", "--lang=en", "--nodes=4"])
            .arg(folder.path()))
    };
    assert!(start_with_four(&up.folder).stderr.contains("already running with 5 nodes"));
    assert!(start_with_four(&solution("shop")).stderr.contains("fixed number of nodes"));

    let old_ids = up.controls.process_ids();
    assert_eq!(up.controls.ask("POST /nodes", r#"{"count": 3}"#)["cutLinks"], json!([]));
    assert!(!old_ids.into_iter().any(harness::is_running));
    assert!(up.fault("kill n4").stderr.contains("n0, n1"));
    up.wait_for_message("heartbeat", "sent");
}
