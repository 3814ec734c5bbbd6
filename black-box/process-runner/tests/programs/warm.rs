//! A warm start behaves like a cold one: nothing of a node reaches the next. It also finds the lines that never ran.

use std::{fs, path::Path};

use archipel_process_runner::{Lockstep, Program};
use harness::Folder;
use node_tester::{
    language::CodeLanguage,
    message::Message,
    turn::{Clock, Misbehaviour, Nodes, Output},
};
use serde_json::{Value, json};

use crate::samples::{nodes, pythons};

/// Each program shows what an earlier node may have left, and then leaves something in the place that it is told.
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

fn run_node(lockstep: &mut Lockstep, place: &str) -> Result<Output, Misbehaviour> {
    lockstep.start(0, 7, Clock::at(0))?;
    let request = Message::new("c1", "n0", json!({ "type": "leave", "place": place }));
    let output = lockstep.turn(0, Clock::at(0), Some(&request));
    lockstep.kill(0);
    output
}

fn check_warm_starts(
    interpreter: &Path,
    language: CodeLanguage,
    source: &str,
    reuses_process: bool,
) {
    let folder = Folder::new("warm");
    let script = folder.join(format!("main.{}", language.extension()));
    fs::write(&script, source).unwrap();
    for (name, text) in language.companions() {
        fs::write(folder.join(name), text).unwrap();
    }
    let mut program = Program::new(vec![interpreter.into(), script.into()]).unwrap();
    let mut cold = Lockstep::new(vec![program.clone()]).unwrap();
    program.warm_up();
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
fn nothing_survives_a_warm_start_of_python() {
    for python in pythons() {
        if succeeds(&python, &["-c", "import sys; assert sys.version_info >= (3, 9)"]) {
            check_warm_starts(&python, CodeLanguage::Python, PYTHON, cfg!(unix));
        }
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn nothing_survives_a_warm_start_of_node() {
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
