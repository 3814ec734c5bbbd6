//! A warm start behaves like a cold start: no state leaks from one node to the next. It also reports the lines that
//! never ran.

use std::{collections::BTreeSet, fs, path::Path};

use archipel_process_runner::{Lockstep, Program};
use harness::Folder;
use node_tester::{
    language::CodeLanguage,
    message::Message,
    turn::{Clock, Misbehaviour, Nodes, Output},
};
use serde_json::{Value, json};

use crate::samples::{nodes, pythons};

/// Each program reports any state left by an earlier node, and then leaves state of its own in the requested place.
const PYTHON: &str = r#"import json, os, random
from node import Node
node = Node()
seen = []
@node.on("leave")
def leave(message):
    place = message["body"]["place"]
    node.show([seen, hasattr(json, "left"), os.getenv("LEFT"), os.listdir(), random.random(), hash("a"), __name__])
    node.after(1 + len(place), lambda: None)
    seen.append(place)
    node.log(place == "module" and os.getcwd())
    if place == "global":
        json.left = True
    if place == "environment":
        os.environ["LEFT"] = "1"
    if place == "other":
        open("left", "w").close()
    if place == "crash":
        raise ValueError("no")
node.run()
"#;

const TYPESCRIPT: &str = r#"import { randomUUID } from "node:crypto";
import { Node } from "./node.ts";
const node = new Node();
const seen: string[] = [];
node.on("leave", ({ body: { place } }) => {
  console.log("é", seen);
  node.show([seen, globalThis.left, process.env.LEFT, [].left, Math.random(), randomUUID(), performance.now()]);
  node.after(1 + place.length, () => {});
  seen.push(place);
  node.log(place === "module" && process.cwd());
  if (place === "global") {
    globalThis.left = true;
  } else if (place === "environment") {
    process.env.LEFT = "1";
  } else if (place === "other") {
    seen["__proto__"].left = true;
  }
  if (place === "crash") {
    throw new Error("no");
  }
});
node.run();
"#;
/// The line in which both programs crash.
const CRASH_LINE: usize = 19;

/// This program takes direct turns, and so has another `json.dumps` than in a cold start.
const LIBRARY_ONLY: &str = r#"import json, uuid, time, random
from node import Node
node = Node()
@node.on("go")
def go(message):
    step = message["body"]["step"]
    print("é", step, hasattr(random, "left"), json.loads(b" [1] "))
    random.left = True
    node.show(json.dumps.__module__)
    node.reply(message, {**message["body"], 1: (random.random(), uuid.uuid4().hex, time.time())})
    node.after(step / 1000, lambda: node.send("c1", {"type": "timer", "at": time.monotonic()}))
    if step == 3:
        time.sleep(0.01)
    end = time.monotonic() + 0.002
    while step == 7 and time.monotonic() < end:
        pass
node.on("leave")(lambda message: node.reply(message, {"type": {1}}))
node.run()
"#;

/// This program replies after a chain of promises, ticks and immediates, which ends with `LAST_WAIT`.
const PROMISES: &str = r#"import { Node } from "./node.ts";
const node = new Node();
node.on("go", async (message) => {
  node.after(message.body.step / 1000, () => node.send("c1", { type: "timer", at: Date.now() }));
  setImmediate(() => node.log("immediate"));
  for (let round = 0; round < 9; round++) await new Promise(process.nextTick);
  node.log("ticks");
  for (let round = 0; round < 9; round++) await new Promise(setImmediate);
  await LAST_WAIT;
  node.reply(message, { ...message.body, random: Math.random() });
});
node.run();
"#;

fn run_node(lockstep: &mut Lockstep, place: &str) -> Result<Output, Misbehaviour> {
    lockstep.start(0, 7, Clock::at(0))?;
    let request = Message::new("c1", "n0", json!({ "type": "leave", "place": place }));
    let output = lockstep.turn(0, Clock::at(0), Some(&request));
    lockstep.kill(0);
    output
}

fn write_program(
    folder: &Folder,
    interpreter: &Path,
    language: CodeLanguage,
    source: &str,
) -> Program {
    let script = folder.join(format!("main.{}", language.extension()));
    fs::write(&script, source).unwrap();
    for (name, text) in language.companions() {
        fs::write(folder.join(name), text).unwrap();
    }
    Program::new(vec![interpreter.into(), script.into()]).unwrap()
}

fn check_warm_starts(
    interpreter: &Path,
    language: CodeLanguage,
    source: &str,
    reuses_process: bool,
) {
    let folder = Folder::new("warm");
    let mut program = write_program(&folder, interpreter, language, source);
    let mut cold = Lockstep::new(vec![program.clone()]).unwrap();
    program.warm_up(|source| (1..=source.lines().count()).collect());
    let mut warm = Lockstep::new(vec![program.clone()]).unwrap();

    let first = run_node(&mut warm, "the module's variables").unwrap();
    let random = |output: &Output| -> Value { output.shown.as_ref().unwrap()[4].clone() };
    assert_eq!(random(&first), random(&run_node(&mut cold, "module").unwrap()));
    // Each process has its own working folder, which these nodes log.
    let [earlier, later] = [(); 2].map(|()| run_node(&mut warm, "module").unwrap().log);
    assert_eq!(earlier == later, reuses_process, "{}", interpreter.display());
    for place in ["module", "global", "environment", "other"] {
        run_node(&mut warm, place).unwrap();
        assert_eq!(run_node(&mut warm, "the module's variables").unwrap(), first, "after {place}");
    }
    assert_eq!(program.missed_lines().unwrap().1, [CRASH_LINE].into());

    let [warm_crash, cold_crash] =
        [warm, cold].map(|mut nodes| run_node(&mut nodes, "crash").unwrap_err());
    assert_eq!(warm_crash.traceback, cold_crash.traceback);
    assert_eq!(warm_crash.traceback.unwrap().frames[0].line, CRASH_LINE);
}

fn succeeds(interpreter: &Path, arguments: &[&str]) -> bool {
    harness::command(interpreter).args(arguments).output().unwrap().status.success()
}

#[test]
fn no_state_survives_a_warm_start_of_python() {
    for python in pythons() {
        if succeeds(&python, &["-c", "import sys; assert sys.version_info >= (3, 9)"]) {
            check_warm_starts(&python, CodeLanguage::Python, PYTHON, cfg!(unix));
        }
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn no_state_survives_a_warm_start_of_nodejs() {
    for node in nodes() {
        if succeeds(&node, &["--experimental-strip-types", "-e", "0"]) {
            let can_compile =
                succeeds(&node, &["-e", "require('module').stripTypeScriptTypes('')"]);
            check_warm_starts(&node, CodeLanguage::TypeScript, TYPESCRIPT, can_compile);
            // Only Node's own loader provides this module.
            check_warm_starts(
                &node,
                CodeLanguage::TypeScript,
                &format!("import \"node:fs\"; {TYPESCRIPT}"),
                false,
            );
        }
    }
}

/// The outputs of a node that gets short messages, messages that overflow a pipe, and timer turns.
fn run_mixed_turns(lockstep: &mut Lockstep) -> Vec<Output> {
    lockstep.start(0, 7, Clock::at(0)).unwrap();
    let mut outputs = Vec::new();
    for step in 0..12 {
        let text = "é".repeat(if step == 10 { 50_000 } else { 1 });
        let request = Message::new("c1", "n0", json!({ "type": "go", "step": step, "text": text }));
        if step == 2 {
            assert!(lockstep.hold(0, &request));
        }
        let now_ns = step * 4_000_000;
        outputs.push(lockstep.turn(0, Clock::at(now_ns), Some(&request)).unwrap());
        outputs.push(lockstep.turn(0, Clock::at(now_ns + 2_000_000), None).unwrap());
    }
    outputs
}

#[test]
fn python_turns_that_bypass_json_give_the_same_outputs_as_a_cold_start() {
    let bypasses_library = LIBRARY_ONLY.replace("import Node", "import Node, os");
    for python in pythons() {
        if !succeeds(&python, &["-c", "import sys; assert sys.version_info >= (3, 9)"]) {
            continue;
        }
        for (source, encoder) in
            [(LIBRARY_ONLY, "archipel_shim.direct"), (&bypasses_library, "json")]
        {
            let folder = Folder::new("direct");
            let mut program = write_program(&folder, &python, CodeLanguage::Python, source);
            let mut cold = Lockstep::new(vec![program.clone()]).unwrap();
            program.warm_up(|_| BTreeSet::new());
            let mut warm = Lockstep::new(vec![program]).unwrap();

            let mut expected = run_mixed_turns(&mut cold);
            for shown in expected.iter_mut().filter_map(|output| output.shown.as_mut()) {
                *shown = json!(encoder);
            }
            assert_eq!(run_mixed_turns(&mut warm), expected);
            assert_eq!(run_mixed_turns(&mut warm), expected, "in a reused process");

            let [warm_crash, cold_crash] = [warm, cold]
                .map(|mut nodes| run_node(&mut nodes, "").unwrap_err().traceback.unwrap());
            assert_eq!(warm_crash, cold_crash);
        }
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn promises_and_background_work_finish_in_the_same_turn_as_in_a_cold_start() {
    for node in nodes() {
        if !succeeds(&node, &["--experimental-strip-types", "-e", "0"]) {
            continue;
        }
        for last_wait in ["null", "crypto.subtle.digest('SHA-256', new Uint8Array(9))"] {
            let folder = Folder::new("batches");
            let source = PROMISES.replace("LAST_WAIT", last_wait);
            let mut program = write_program(&folder, &node, CodeLanguage::TypeScript, &source);
            let expected = run_mixed_turns(&mut Lockstep::new(vec![program.clone()]).unwrap());

            // The first node runs this line, so the second node runs without coverage.
            program.warm_up(|_| [4].into());
            let mut warm = Lockstep::new(vec![program]).unwrap();
            assert_eq!(run_mixed_turns(&mut warm), expected);
            assert_eq!(run_mixed_turns(&mut warm), expected, "in the second node");
        }
    }
}
