//! The labs and projects in Go.

use std::{
    env, fs,
    os::unix::fs::{PermissionsExt, symlink},
    process::Command,
};

use harness::{foreign, run, run_within};
use labs::{CodeLanguage, Version};
use node_tester::language::Language;
use serde_json::Value;

use crate::course::labs::{CHECK_TIMEOUT, Learner};

/// Solves `pay-once` in goroutines that sleep. Its log depends on everything that a seed must make deterministic.
const CONCURRENT: &str = r#"package main

import ("math/rand"; "sync"; "time")

func main() {
	var mutex sync.Mutex
	node, balance, answers := NewNode(), 1000, map[string]int{}
	node.On("pay", func(message Message) {
		go func() {
			var body struct { Payment string; Amount int }
			message.Decode(&body)
			mutex.Lock()
			defer mutex.Unlock()
			time.Sleep(time.Duration(rand.Intn(1000)) * time.Microsecond)
			if _, isKnown := answers[body.Payment]; !isKnown {
				balance -= body.Amount
				answers[body.Payment] = balance
			}
			for payment := range answers {
				node.Log("picked", payment, time.Now().UnixNano())
				break
			}
			node.Do(func() { node.Reply(message, Body{"type": "pay_ok", "balance": answers[body.Payment]}) })
		}()
	})
	node.Run()
}
"#;

/// Runs a command with Go and Node on the path. It must end with this code and print these texts.
#[track_caller]
fn expect(learner: &Learner, folder: &str, line: &str, code: i32, texts: &[&str]) -> String {
    let path = env::var_os("PATH").unwrap();
    let folders = ["go/bin", "node/bin"].map(foreign).into_iter().chain(env::split_paths(&path));
    let mut command = learner.command(folder, line);
    command
        .env("PATH", env::join_paths(folders).unwrap())
        .env("GOCACHE", foreign("go").join("cache"))
        // The race detector needs these, and this build of Go has other defaults.
        .envs([("CGO_ENABLED", "1"), ("CC", "cc")]);
    let result = run_within(CHECK_TIMEOUT, &mut command);
    let has = |text: &&str| result.stdout.contains(text) || result.stderr.contains(text);
    assert!(result.code == Some(code) && texts.iter().all(has), "{folder}: {line}: {result:?}");
    result.stdout
}

fn write(learner: &Learner, path: &str, text: &str) {
    fs::create_dir_all(learner.0.join(path).with_file_name("")).unwrap();
    fs::write(learner.0.join(path), text).unwrap();
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` or `--only labs` runs it"]
fn a_compiler_error_and_a_panic_show_the_learners_line() {
    let learner = Learner::new();
    expect(&learner, ".", "lab new pay-once --go", 0, &["main.go"]);
    fs::rename(learner.0.join("pay-once"), learner.0.join("my lab")).unwrap();
    let check = |old, new, code, texts: &[&str]| {
        let saved = format!("\u{feff}{}", CONCURRENT.replace(old, new).replace('\n', "\r\n"));
        write(&learner, "my lab/main.go", &saved);
        expect(&learner, "my lab", "lab check --scene lost-reply", code, texts)
    };
    let told = check(
        "-= body.Amount",
        "-= amount",
        1,
        &["does not compile", "undefined: amount", "In main.go, line 16:"],
    );
    assert!(!told.contains("scene") && !told.contains("--play"), "{told}");
    expect(&learner, "my lab", "lab hint", 0, &["`compile`"]);
    expect(&learner, "my lab", "lab debug", 2, &["--verbose"]);
    let told = check("int{}", "int(nil)", 1, &["nil map", "In main.go, line 17:", "] = balance"]);
    assert!(!told.contains("node.go") && !told.contains("lab debug"), "{told}");
    check("go func() {", "panic(7); go func() {", 1, &["line 9:", "It was handling this message"]);
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` runs it"]
fn a_wrong_reply_shows_the_line_that_sent_it() {
    let learner = Learner::new();
    let program = CONCURRENT.replace("!isKnown", "!isKnown || true");
    let named = ["In main.go, line 23 sent the message that broke the rule:"];
    expect(&learner, ".", "lab new pay-once --go", 0, &[]);
    write(&learner, "pay-once/main.go", &program);
    expect(&learner, "pay-once", "lab check --scene lost-reply", 1, &named);
    write(&learner, "mine.go", &program);
    expect(&learner, ".", "lab check --lab pay-once mine.go --seed 1", 1, &named);
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` runs it"]
fn sleeping_goroutines_are_deterministic_for_a_seed() {
    let learner = Learner::new();
    write(&learner, "mine.go", CONCURRENT);
    expect(&learner, ".", "lab check --lab pay-once mine.go", 0, &["You have solved", "`wg.Add`"]);
    // A failed run is repeated and shrunk in the same process, and then compared with a new process.
    write(&learner, "mine.go", &CONCURRENT.replace("!isKnown", "!isKnown || rand.Intn(4) == 0"));
    let told = expect(
        &learner,
        ".",
        "lab check --lab pay-once mine.go --seed 1 --verbose",
        1,
        &["picked"],
    );
    let repeat = told.lines().find_map(|line| line.strip_prefix("See each message:  archipel "));
    assert_eq!(expect(&learner, ".", repeat.unwrap(), 1, &[]), told);
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` runs it"]
fn a_silent_node_shows_where_its_goroutines_are_blocked() {
    let learner = Learner::new();
    let check = |edits: &[(&str, &str)], part, texts: &[&str]| {
        let edit = |text: String, (old, new): &(&str, &str)| text.replace(old, new);
        write(&learner, "mine.go", &edits.iter().fold(CONCURRENT.to_owned(), edit));
        expect(&learner, ".", &format!("lab check --lab pay-once mine.go {part}"), 1, texts)
    };
    let never_unlocks = [("defer mutex.Unlock()", "")];
    for part in ["--seeds 1", "--seed 1"] {
        check(&never_unlocks, part, &["was blocked", "in main.go, line 12 (sync.Mutex.Lock)"]);
    }
    // When all goroutines are blocked, Go ends the program itself, and its report begins with the goroutine of `main`.
    let never_replies = [("node.Reply(message,", "<-make(chan int); node.Reply(message,")];
    let in_handler = [never_replies[0], ("go func() {", "func() {")];
    check(&never_replies, "--scene lost-reply", &["in main.go, line 23 (chan receive)"]);
    check(&in_handler, "--scene lost-reply", &["asleep", "in main.go, line 23 (sync.Mutex.Lock)"]);
    // An idle goroutine is not the cause of a wrong reply, so the report does not mention it.
    let idle = [
        ("node.Run()", "go func() { <-make(chan int) }(); node.Run()"),
        ("!isKnown", "!isKnown || true"),
    ];
    assert!(!check(&idle, "--scene lost-reply", &[]).contains("blocked"));
}

#[test]
#[ignore = "needs Go: `cargo xtask ci --only course` runs it"]
fn a_data_race_fails_the_check_and_shows_both_lines() {
    let learner = Learner::new();
    let racing = "go func() { opening++ }()\n\tgo func() { node.Log(opening) }()\n\tnode.Run()";
    let program = CONCURRENT.replace("node.Run()", racing) + "var opening int\n";
    write(&learner, "main.go", &program);
    write(&learner, "node.go", CodeLanguage::Go.companions()[0].1);
    let mut build = Command::new(foreign("go/bin/go"));
    build
        .args(["build", "-race", "-o", "racing", "main.go", "node.go"])
        .current_dir(learner.0.path());
    build.env("GOCACHE", foreign("go").join("cache")).envs([("CGO_ENABLED", "1"), ("CC", "cc")]);
    run_within(CHECK_TIMEOUT, &mut build).success();
    let lines = ["data race", "A write in", "main.go, line 26:", "A read in", "main.go, line 27:"];
    expect(&learner, ".", "lab check --lab pay-once ./racing", 1, &lines);
}

#[test]
fn hints_use_the_go_names() {
    let library = CodeLanguage::Go.companions()[0].1;
    for lab in labs::labs() {
        let rules = [
            "exit",
            "init",
            "address",
            "stranger",
            "one-vote",
            "commit-majority",
            "durable-decision",
        ];
        let of_rules = rules.into_iter().flat_map(|rule| lab.hints_about(rule));
        for hint in lab.hints.iter().chain(of_rules) {
            for text in Language::ALL.map(|language| CodeLanguage::Go.rename(hint.get(language))) {
                let spans = text.split('`').skip(1).step_by(2);
                let mut members = spans.filter_map(|word| {
                    word.strip_prefix("node.").or_else(|| word.strip_prefix("disk."))
                });
                let is_of_go = |member: &str| {
                    let name = member.split('(').next().unwrap();
                    name.starts_with(char::is_uppercase) && library.contains(name)
                };
                let is_for_others = text.contains("TypeScript") || text.contains("lab debug");
                assert!(members.all(is_of_go) && !is_for_others, "{}: {text}", lab.name);
            }
        }
    }
    let learner = Learner::new();
    run_without_tools(&learner, ".", "lab new dht --go").success();
    let hint = run_without_tools(&learner, "dht", "lab hint --rule stranger");
    assert!(hint.stdout.contains("`node.IDs`"), "{hint:?}");
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` runs it"]
fn each_starter_compiles_and_fails_where_its_comment_says() {
    let learner = Learner::new();
    for (lab, expected) in labs::labs().filter_map(|lab| Some((lab, lab.starter_failure.as_ref()?)))
    {
        let name = &lab.name;
        let line = "lab check --json";
        expect(&learner, ".", &format!("lab new {name} --go --fresh --lang fr"), 0, &[]);
        let result: Value = serde_json::from_str(&expect(&learner, name, line, 1, &[])).unwrap();
        let rule = &result["failure"]["rule"];
        match lab.outlined_from(CodeLanguage::Go) {
            Some(_) => {
                assert!(
                    rule != "exit"
                        && rule != "compile"
                        && !result.to_string().contains("no handler"),
                    "{result}"
                );
            }
            None => assert!(
                rule == &expected.rule && result["failure"]["scene"] == expected.scene,
                "{result}"
            ),
        }
        if lab.has_short_starter_in(CodeLanguage::Go) {
            for (version, code) in [(Version::ShortStarter, 1), (Version::ShortSolution, 0)] {
                let program = lab.program(CodeLanguage::Go, version, Language::English).unwrap();
                write(&learner, &format!("{name}/main.go"), &program);
                assert!(
                    !expect(&learner, name, "lab check --seeds 1", code, &[]).contains("compile")
                );
            }
        }
    }
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` runs it"]
fn each_solution_passes() {
    let learner = Learner::new();
    let is_due =
        |name: &str| name.starts_with("raft-") || ["echo", "pay-once", "dht"].contains(&name);
    let solved = labs::labs()
        .filter(|lab| is_due(&lab.name) || lab.outlined_from(CodeLanguage::Go).is_none());
    for lab in harness::sweep::sample("go", solved) {
        expect(&learner, ".", &format!("lab solution {0} --go --write {0}", lab.name), 0, &[]);
        expect(&learner, &lab.name, "lab check", 0, &["You have solved"]);
    }
}

#[test]
#[ignore = "needs Go: `cargo xtask ci --only course` runs it"]
fn each_project_has_a_starter_that_compiles_and_the_queue_has_a_solution() {
    let learner = Learner::new();
    for name in projects::projects().iter().map(|project| &project.name) {
        expect(&learner, ".", &format!("lab new {name} --go"), 0, &[]);
        assert!(!expect(&learner, name, "lab check", 1, &["Stage 1 is next"]).contains("compile"));
    }
    write(&learner, "queue-server/main.go", "package main\n\nfunc main() { listen() }\n");
    expect(&learner, "queue-server", "lab check", 1, &["undefined: listen", "In main.go, line 3:"]);
    expect(&learner, ".", "lab solution queue-server --go --write ours", 0, &[]);
    expect(&learner, "ours", "lab check", 0, &["all stages", "Compose:\n  README.md"]);
}

#[test]
#[ignore = "needs Go: `cargo xtask ci --only course` runs it"]
fn a_project_fails_for_a_canceled_timer_a_data_race_and_a_forgotten_unlock() {
    let learner = Learner::new();
    expect(&learner, ".", "lab new raft-database --go --dir ada", 0, &[]);
    let mut library = fs::read_to_string(learner.0.join("ada/node.go")).unwrap();
    for method in ["Run", "After", "Show", "Send", "Reply"] {
        library = library.replace(&format!(") {method}("), &format!(") unused{method}("));
    }
    let imports = r#"import ("bytes"; "io"; "math/rand"; "net/http"; "sync"; "sync/atomic""#;
    library = library.replace("Timer", "unusedTimer").replace("import (", imports);
    library += include_str!("go/raft_library.txt");
    let check = |old: &str, new: &str, code, texts: &[&str]| {
        assert!(library.contains(old), "{old}");
        write(&learner, "ada/node.go", &library.replace(old, new));
        println!("{}", expect(&learner, "ada", "lab check --stage operations", code, texts));
    };
    check("", "", 0, &[]);
    check("!timer.isCanceled.Load()", "true", 1, &["cancelled"]);
    // The race detector treats I/O as synchronization between goroutines, so there is no I/O between the racing
    // accesses.
    let run = "func (n *Node) Run() {";
    let race = "count := 0\ngo func() { count = 1 }()\ntime.Sleep(time.Second)\nprintln(count)";
    let accesses =
        ["data race", "read at node.go:", "println(count)", "write at node.go:", "count = 1"];
    check(run, &format!("{run}\n{race}"), 1, &accesses);
    let respond = "defer lock.Unlock()\n\t\twriter.Write(status)";
    check(respond, "writer.Write(status)", 1, &["waiting for a lock at node.go:", "lock.Lock()"]);
}

#[test]
#[ignore = "needs Go and Node: `cargo xtask ci --only course` runs it"]
fn the_files_of_a_package_are_one_submission() {
    let learner = Learner::new();
    write(&learner, "class/ann/bank.go", &CONCURRENT.replace("(), 1000", "(), opening"));
    write(&learner, "class/ann/limits.go", "package main\n\nconst opening = 1000\n");
    write(&learner, "class/ann/library.go", CodeLanguage::Go.companions()[0].1);
    write(&learner, "class/bo.go", CONCURRENT);
    expect(&learner, "class", "lab new pay-once --go --dir cy", 0, &[]);
    for (path, scores) in [("class/ann", &[100][..]), ("class", &[100, 100, 0])] {
        let line = format!("lab grade --lab pay-once --seeds 1 --json {path}");
        let printed = expect(&learner, ".", &line, i32::from(scores.contains(&0)), &[]);
        let rows: Vec<Value> = serde_json::from_str(&printed).unwrap();
        assert!(rows.iter().map(|row| &row["score"]).eq(scores), "{printed}");
    }
}

/// Runs a command on a machine that has neither Go nor an interpreter.
fn run_without_tools(learner: &Learner, folder: &str, line: &str) -> harness::CommandResult {
    // The harness starts every program with `env`, so that has to be on the path.
    if !learner.0.join("env").exists() {
        symlink("/usr/bin/env", learner.0.join("env")).unwrap();
    }
    run(learner.command(folder, line).env("PATH", learner.0.path()))
}

#[test]
fn a_damaged_go_cache_gives_no_verdict() {
    let learner = Learner::new();
    run_without_tools(&learner, ".", "lab new echo --go").success();
    let error = "./node.go:4:2: could not import fmt (open /a/go-build/1f/1f-d: no such file)";
    let go = format!("#!/bin/sh\necho go version go1.22.0\necho '{error}' >&2\n[ $1 = version ]\n");
    write(&learner, "go", &go);
    fs::set_permissions(learner.0.join("go"), fs::Permissions::from_mode(0o755)).unwrap();
    run_without_tools(&learner, "echo", "lab check").expect(2, "does not work on this machine");
}

#[test]
fn a_module_is_checked_in_place_of_an_unchanged_starter() {
    let learner = Learner::new();
    run_without_tools(&learner, ".", "lab new echo --python").success();
    write(&learner, "echo/node.wasm", "text");
    run_without_tools(&learner, "echo", "lab check").expect(2, "node.wasm is not WebAssembly");
    write(&learner, "echo/main.py", "input()");
    run_without_tools(&learner, "echo", "lab check").expect(2, "`python3` is missing");
}

#[test]
fn an_outline_comes_with_the_starter_that_its_page_assumes_and_is_carried_over() {
    let learner = Learner::new();
    let read = |path| fs::read_to_string(learner.0.join(path)).unwrap();
    run_without_tools(&learner, ".", "lab new one-node --go").success();
    assert!(read("one-node/main.go").contains("node.On(\"cas\", handleCas)"));
    assert!(read("one-node/README.md").contains("def execute("));
    run_without_tools(&learner, "one-node", "lab check").expect(2, "Install Go 1.22");
    run_without_tools(&learner, "one-node", "lab solution").expect(2, "use --python");
    write(&learner, "one-node/store.go", "package main\n");
    write(&learner, "one-node/go.mod", "module mine\n");
    run_without_tools(&learner, ".", "lab new shards --from one-node").success();
    assert!(read("shards/main.go").ends_with("Handle `owner`, as README.md describes.\n"));
    assert_eq!(read("shards/go.mod") + &read("shards/store.go"), "module mine\npackage main\n");
}

#[test]
fn an_error_without_a_code_is_a_timeout() {
    let code_of = |body| node_tester::message::code::of(&serde_json::from_str(body).unwrap());
    let bodies =
        [r#"{"type": "error"}"#, r#"{"type": "error", "code": "0"}"#, r#"{"type": "read_ok"}"#];
    assert_eq!(bodies.map(code_of), [Some(0), None, None]);
}
