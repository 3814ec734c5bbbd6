//! What differs between versions of Python and Node. `cargo xtask ci --only runtimes` runs the oldest and the newest.

use std::{ffi::OsString, fs, path::Path};

use archipel_process_runner::{Lockstep, Program};
use harness::Folder;
use node_tester::{
    MILLISECOND_NS,
    language::CodeLanguage,
    message::Message,
    turn::{Clock, Nodes},
};
use serde_json::json;

use crate::samples::{nodes, pythons, sample};

const ECHO: &str = r#"
process.stdin.on("data", (line: Buffer) => {
  const { src, dest, body } = JSON.parse(line.toString());
  console.log(JSON.stringify({ src: dest, dest: src, body }));
});
"#;

fn request() -> Message {
    Message::new("c1", "n0", json!({ "type": "echo" }))
}

/// The echo server in TypeScript, with these options in its line `#!`. `None` if this Node is too old for it.
fn echo_server(folder: &Folder, node: &Path, options: &str) -> Option<Lockstep> {
    let file = folder.join("main.ts");
    fs::write(&file, format!("#!{} {options}{ECHO}", node.display())).unwrap();
    match Program::new(vec![file.into()]) {
        Ok(program) => Some(Lockstep::new(vec![program]).unwrap()),
        Err(error) => {
            assert!(error.to_string().contains("cannot run TypeScript"), "{error}");
            None
        }
    }
}

fn assert_echoes(lockstep: &mut Lockstep, turns: u64) {
    lockstep.start(0, 1, Clock::at(0)).unwrap();
    for turn in 0..turns {
        let output = lockstep.turn(0, Clock::at(turn * MILLISECOND_NS), Some(&request()));
        assert_eq!(output.unwrap().messages, [request().reply(request().body)]);
    }
}

/// With compilers in other threads, a quarter of these starts hang on Node 22.6.
#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn nodejs_does_not_hang_when_it_optimizes_a_function() {
    let folder = Folder::new("runtimes");
    for mut lockstep in nodes().iter().filter_map(|node| echo_server(&folder, node, "")) {
        (0..16).for_each(|_| assert_echoes(&mut lockstep, 100));
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn typescript_runs_with_options_in_its_first_line_and_waits_for_no_debugger() {
    let folder = Folder::new("runtimes");
    let options = "--stack-trace-limit=20 --inspect-brk";
    for mut lockstep in nodes().iter().filter_map(|node| echo_server(&folder, node, options)) {
        assert_echoes(&mut lockstep, 1);
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn disposing_of_a_timer_clears_it() {
    let code = "const fail = () => process.exit(1); \
                for (const timer of [setTimeout(fail, 5), setInterval(fail, 5), setImmediate(fail)]) \
                timer[Symbol.dispose ?? 'close'](); process.stdin.resume()";
    for node in nodes() {
        let program = Program::new(vec![node.into(), "-e".into(), OsString::from(code)]).unwrap();
        let mut lockstep = Lockstep::new(vec![program]).unwrap();
        lockstep.start(0, 1, Clock::at(0)).unwrap();
        assert_eq!(lockstep.turn(0, Clock::at(0), None).unwrap().wake_ns, None);
    }
}

#[test]
fn pickled_dates_and_thread_contexts_and_signal_pause_work_in_python() {
    for python in pythons() {
        let mut lockstep = Lockstep::new(vec![sample(&python, "corners.py", &[])]).unwrap();
        lockstep.start(0, 1, Clock::at(0)).unwrap();
        let shown = lockstep.turn(0, Clock::at(0), Some(&request())).unwrap().shown;
        let all = json!({ "pickles_dates": true, "thread_has_context": true, "pause_lets_threads_run": true });
        assert_eq!(shown, Some(all), "{}", python.display());
    }
}

/// What a program logs while it starts. The first file is the program.
fn log_of(interpreter: &Path, files: &[(&str, &str)]) -> Vec<String> {
    let folder = Folder::new("runtimes");
    files.iter().for_each(|(name, text)| fs::write(folder.join(name), text).unwrap());
    let program = Program::new(vec![interpreter.into(), folder.join(files[0].0).into()]).unwrap();
    let mut lockstep = Lockstep::new(vec![program]).unwrap();
    lockstep.start(0, 1, Clock::at(0)).unwrap();
    lockstep.turn(0, Clock::at(0), None).unwrap().log
}

#[test]
fn python_runs_the_library_that_lies_beside_the_program() {
    let main = "import node\nprint(node.TIMEOUT, node.Node.run.__code__.co_filename == node.__file__)\ninput()";
    let (name, library) = CodeLanguage::Python.companions()[0];
    let changed = library.replace("TIMEOUT = 0", "TIMEOUT = 7");
    for python in pythons() {
        assert_eq!(log_of(&python, &[("main.py", main), (name, library)]), ["0 True"]);
        assert_eq!(log_of(&python, &[("main.py", main), (name, &changed)]), ["7 True"]);
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn nodejs_modules_are_patched_no_matter_how_a_program_first_loads_them() {
    let ways = [
        ("main.mjs", "import { randomUUID } from 'crypto'; const value = randomUUID()"),
        ("main.mjs", "const value = (await import('node:crypto')).randomUUID()"),
        ("main.cjs", "const value = require('node:crypto').randomUUID()"),
        ("main.cjs", "const value = require('crypto').randomUUID()"),
        ("main.mjs", "const value = process.getBuiltinModule?.('crypto').randomUUID()"),
        ("main.mjs", "const value = globalThis.crypto?.randomUUID()"),
        ("main.mjs", "const value = globalThis.performance?.now()"),
    ];
    for node in nodes() {
        for (file, code) in ways {
            let text = format!("{code}; console.error(value); process.stdin.resume()");
            let [first, second] = [(); 2].map(|()| log_of(&node, &[(file, &text)]));
            assert_eq!((first.len(), &first), (1, &second), "{code} in {}", node.display());
        }
    }
}
