//! `archipel lab` as used by people who come from Maelstrom and Gossip Glomers.

use std::{
    env, fs,
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use harness::{CommandResult, Folder, archipel, command, foreign, run, run_within};
use node_tester::{
    SECOND_NS,
    message::Message,
    options::{ConsistencyModel, Options},
    run::Run,
    turn::{Clock, Misbehaviour, Nodes, Output},
};
use serde_json::{Value, json};

const LONG_TIMEOUT: Duration = Duration::from_secs(600);

fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// `archipel lab test` with these options, which contain no spaces.
fn lab_test(options: &str, program: &Path) -> Command {
    let mut command = archipel();
    command.args(["lab", "test", "--json", "--seed", "1"]).args(options.split(' '));
    command.arg("--bin").arg(program);
    command
}

fn json(result: &CommandResult) -> Value {
    serde_json::from_str(&result.stdout).unwrap_or_else(|_| panic!("{result:?}"))
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` runs it"]
fn every_command_line_of_the_tutorial_and_of_gossip_glomers_runs() {
    let lines = include_str!("maelstrom.txt").replace("\n  ", " ");
    for line in lines.lines().filter(|line| line.starts_with('-')) {
        let workload = line.split(' ').nth(1).unwrap().replace('-', "_");
        let mut test = lab_test(line, &source(&format!("course/examples/{workload}.py")));
        // The longest runs have 30,000 requests.
        let result = run_within(LONG_TIMEOUT, test.args(["--only-requests", "0-299"]));
        assert_eq!(
            (result.code, &json(&result)["valid"]),
            (Some(0), &true.into()),
            "{line}: {result:?}"
        );
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only course` or `--only labs` runs it"]
fn options_are_accepted_in_all_forms_that_maelstrom_accepts() {
    let echo = source("course/examples/echo.py");
    for (options, heading) in [
        (&["--nodes", "a,b,c", "--node-count", "2"][..], "on 2 nodes"),
        (&["--nodes", "n1, n2,"], "on 2 nodes"),
        (&["--nodes", "2"], "on 2 nodes"),
        (&["--nodes", "n1", "--rate", "0"], ": 0 requests"),
        (&["--nodes", "a,b", "--nemesis", "partition, pause"], "on 2 nodes"),
        (&["--nodes", "n1", "--consistency-models", "serializable , read-atomic"], "on 1 node"),
        (&["--node-count", "9", "--node-count", "1", "--time-limit", "1sec 0.5s"], "on 1 node"),
    ] {
        let mut test = archipel();
        test.args(["lab", "test", "-w", "echo", "--seed", "1", "--time-limit", "2.5s", "--bin"])
            .arg(&echo);
        let text = run(test.args(options)).success();
        assert!(text.lines().next().unwrap().contains(heading), "{options:?}: {text}");
        assert_eq!(text.contains("Note: With --rate 0"), options.contains(&"--rate"), "{text}");
    }
}

#[test]
fn a_wrapper_script_needs_no_shebang_and_the_notice_explains_how_to_get_virtual_time() {
    let folder = Folder::new("lab-wrapper");
    let wrapper = folder.join("run");
    fs::write(
        &wrapper,
        format!("exec python3 '{}'\n", source("course/examples/echo.py").display()),
    )
    .unwrap();
    fs::set_permissions(&wrapper, fs::Permissions::from_mode(0o755)).unwrap();
    let result = run(&mut lab_test("-w echo --node-count 1 --time-limit 0.5 --rate 20", &wrapper));
    assert_eq!(json(&result)["valid"], true, "{result:?}");
    assert!(
        result.stderr.contains("GOOS=wasip1") && result.stderr.contains("wasm32-wasip1"),
        "{result:?}"
    );
}

#[test]
fn the_help_lists_every_workload() {
    let help = run(archipel().args(["lab", "test", "--help"])).success();
    let option = help.split("--workload").nth(1).unwrap().split("--bin").next().unwrap();
    let words: Vec<&str> = option.split([' ', ',', '.', '\n']).collect();
    for workload in labs::workloads() {
        assert!(words.contains(&workload.name()), "{} is missing in {option}", workload.name());
    }
}

/// Nodes that keep nothing and send nothing to each other. The function makes a reply from a request.
struct Useless(fn(&Value) -> Option<Value>);

impl Nodes for Useless {
    fn start(&mut self, _: usize, _: u64, _: Clock) -> Result<(), Misbehaviour> {
        Ok(())
    }

    fn turn(
        &mut self,
        _: usize,
        _: Clock,
        request: Option<&Message>,
    ) -> Result<Output, Misbehaviour> {
        let reply = request.and_then(|request| {
            let is_setup = request.src == "c0";
            let mut body = if is_setup { json!({}) } else { self.0(&request.body)? };
            body["type"] = if body["code"].is_null() {
                format!("{}_ok", request.kind())
            } else {
                "error".into()
            }
            .into();
            Some(request.reply(body))
        });
        Ok(Output { messages: reply.into_iter().collect(), ..Output::default() })
    }

    fn kill(&mut self, _: usize) {}
}

/// A well-formed reply of a node that is always empty. `empty` is what a read finds.
fn blank_reply(request: &Value, empty: Value) -> Value {
    match request["type"].as_str().unwrap() {
        "echo" => json!({ "echo": "" }),
        "generate" => json!({ "id": 0 }),
        "txn" => json!({ "txn": request["txn"] }),
        "send" => json!({ "offset": request["msg"] }),
        "poll" => json!({ "msgs": {} }),
        "list_committed_offsets" => json!({ "offsets": {} }),
        "pay" if request["payment"].is_string() => json!({ "balance": 0 }),
        "take" => json!({ "task": null, "token": null }),
        "dead_letters" => json!({ "tasks": [] }),
        "owner" => json!({ "node": request["nodes"][0] }),
        "who" => json!({ "users": [] }),
        "propose" => json!({ "decided": request["value"] }),
        "read" => empty,
        _ => json!({}),
    }
}

#[test]
fn no_workload_passes_a_program_that_does_nothing_useful() {
    type Reply = fn(&Value) -> Option<Value>;
    let programs: [(&str, Reply); 8] = [
        ("is silent", |_| None),
        ("refuses everything", |_| Some(json!({ "code": 11 }))),
        ("finds no key", |request| Some(blank_reply(request, json!({ "code": 20 })))),
        ("finds 0", |request| Some(blank_reply(request, json!({ "value": 0 })))),
        ("finds no elements", |request| Some(blank_reply(request, json!({ "value": [] })))),
        ("finds no messages", |request| Some(blank_reply(request, json!({ "messages": [] })))),
        ("finds no items", |request| Some(blank_reply(request, json!({ "items": [] })))),
        ("aborts all writes", |request| {
            let writes = request["txn"].as_array()?.iter().any(|step| step[0] != "r");
            Some(if writes { json!({ "code": 30 }) } else { blank_reply(request, Value::Null) })
        }),
    ];
    for workload in labs::workloads() {
        let options = Options {
            rate: 10.0,
            time_limit_ns: 10 * SECOND_NS,
            consistency_models: vec![ConsistencyModel::ReadCommitted],
            ..Options::new(workload, 1)
        };
        let sizes = [2, 3, 1].map(|count| Options {
            node_count: count,
            concurrency: 2 * count,
            ..options.clone()
        });
        let options = sizes.iter().find(|options| Run::new(options, 1).is_ok()).unwrap();
        for (what, reply) in programs {
            let report = Run::new(options, 1).unwrap().finish_with(&mut Useless(reply));
            let is_valid = report.failure.is_none() && report.undecided.is_none();
            assert!(!is_valid, "{} passes a program that {what}", workload.name());
        }
    }
}

/// Compiles a program in Go for WASI.
fn build_module(folder: &Folder, source: &Path) -> PathBuf {
    let module = folder.join("node.wasm");
    let go = foreign("go/bin/go");
    let mut build = command(&go);
    build.args(["build", "-o"]).arg(&module).arg(source);
    build.envs([("GOOS", "wasip1"), ("GOARCH", "wasm"), ("GOTOOLCHAIN", "local")]);
    // The first build also compiles the standard library.
    build.env("GOCACHE", foreign("go").join("cache"));
    run_within(LONG_TIMEOUT, &mut build).success();
    module
}

fn run_with_node(command: &mut Command) -> CommandResult {
    let path = env::var_os("PATH").unwrap();
    let folders = [foreign("node/bin")].into_iter().chain(env::split_paths(&path));
    run(command.env("PATH", env::join_paths(folders).unwrap()))
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` runs it"]
fn a_program_in_go_runs_in_virtual_time_as_webassembly() {
    let folder = Folder::new("lab-wasi");
    let module =
        build_module(&folder, &source("black-box/process-runner/tests/programs/samples/gossip.go"));
    let options = "-w broadcast --node-count 3 --time-limit 10 --rate 10 --nemesis partition";
    let [first, second] = [(); 2].map(|()| json(&run_with_node(&mut lab_test(options, &module))));
    assert_eq!((&first["valid"], &first["time"]), (&true.into(), &"virtual".into()), "{first}");
    assert!(first["hash"].is_string() && first["hash"] == second["hash"], "{first} {second}");

    let once = json(&run_with_node(lab_test(options, &module).args(["--no-shrink", "--", "once"])));
    assert_eq!(once["failure"]["rule"], "lost-value", "{once}");
    let real_time = "-w broadcast --node-count 2 --time-limit 1 --real-time";
    assert_eq!(json(&run_with_node(&mut lab_test(real_time, &module)))["valid"], true);

    let check = run_with_node(archipel().args(["lab", "check", "--lab", "echo"]).arg(&module));
    assert!(check.code == Some(1) && !check.stderr.contains("real time"), "{check:?}");
    assert!(check.stdout.contains("echo_ok"), "{check:?}");
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only course` runs it"]
fn a_file_that_is_not_a_wasi_program_is_refused_with_the_reason() {
    let folder = Folder::new("lab-wasi");
    let module = folder.join("node.wasm");
    let with_import = b"\0asm\x01\0\0\0\x01\x04\x01\x60\0\0\x02\x0a\x01\x04gojs\x01f\0\0";
    for (bytes, code, reason) in [
        (&b"\x7fELF\0"[..], 2, "is not WebAssembly"),
        (b"\0asm\x0d\0\x01\0", 2, "is a WebAssembly component"),
        (b"\0asm\x01\0\0\0\x01", 1, "cannot be loaded"),
        (b"\0asm\x01\0\0\0", 1, "it has no function _start"),
        (with_import, 1, "it imports gojs.f"),
    ] {
        fs::write(&module, bytes).unwrap();
        let result = run_with_node(&mut lab_test("-w echo --node-count 1 --no-shrink", &module));
        assert_eq!(result.code, Some(code), "{result:?}");
        assert!((result.stdout + &result.stderr).contains(reason), "{reason}");
    }
    // The harness starts every program with `env`, so that has to be on the path.
    symlink("/usr/bin/env", folder.join("env")).unwrap();
    run(lab_test("-w echo", &module).env("PATH", folder.path()))
        .expect(2, "needs Node.js 16 or later");
}
