//! Tests how the checks explain beginners' mistakes and failures under load.

use std::{fs, thread};

use archipel_projects::{Check, Project, Server, StageResult, StageVerdict};
use harness::Folder;
use node_tester::language::{
    CodeLanguage::{self, Python, TypeScript},
    Language::{self, English, French},
};

const LISTEN: &str = "server = socket.create_server((HOST, PORT))";

fn queue() -> &'static Project {
    Project::named("queue-server").expect("the project exists")
}

/// Returns the queue's solution with `old` replaced by `new`.
fn edited(code: CodeLanguage, old: &str, new: &str) -> Server {
    let mut files = queue().solution_files(code, English);
    assert!(files[0].1.contains(old), "{old}");
    files[0].1 = files[0].1.replace(old, new);
    Server::from_files(&files, super::interpreter(code).as_deref())
        .expect("the runtime is installed")
}

fn check(server: &Server, stage: &str, language: Language) -> StageResult {
    let index =
        queue().stages.iter().position(|known| known.name == stage).expect("known is a stage");
    queue().check(index, &Check { server, partner: None, language, gives_advice: true, logs: None })
}

#[track_caller]
fn assert_fails(result: &StageResult, texts: &[&str]) {
    println!("{}\n", result.story);
    assert_eq!(result.verdict, StageVerdict::Failed);
    for text in texts {
        assert!(result.story.contains(text), "{text}");
    }
}

#[test]
fn a_story_names_a_missing_package_and_escapes_control_characters_in_the_log() {
    let server = edited(Python, "import os", "print('\\x1b[2J')\nimport no_such_package");
    let result = check(&server, "listen", French);
    assert_fails(
        &result,
        &["Il importe `no_such_package`", "File \"main.py\", line 4", "\\u{1b}[2J"],
    );
    assert!(result.crash.unwrap().contains("ModuleNotFoundError"));
}

#[test]
fn a_story_distinguishes_a_literal_backslash_from_a_newline() {
    let server = edited(Python, "\"PONG\"", r"r'PONG\n'");
    let texts = [r"it was `PONG\\n`", r"Ada ← n1  PONG\\n\n", "one backslash"];
    assert_fails(&check(&server, "listen", English), &texts);
}

/// A Python server prints canned Java and Go stack traces, so that the test needs neither runtime.
#[test]
fn an_error_early_in_a_long_log_is_shown_with_the_learners_line_and_without_library_frames() {
    let java = "\tat java.base/java.lang.Thread.run(Thread.java:840)\n".repeat(30);
    let go = "net/http.(*conn).serve()\n\t/usr/lib/go/src/net/http/server.go:1 +0xb9\n".repeat(15);
    for (file, error, frames) in [
        (
            "Main.java",
            "java.lang.NumberFormatException",
            format!("{java}\tat Main.answer(Main.java:2)\n{java}"),
        ),
        (
            "server.go",
            "http: panic serving 127.0.0.1:5: assignment to entry in nil map",
            format!("goroutine 6 [running]:\n{go}main.route()\n\t/app/server.go:2 +0x2c\n{go}"),
        ),
    ] {
        let mut files = queue().solution_files(Python, English);
        files[0].1 = format!("print(open('printed').read())\n{}", files[0].1.replace("PONG", "?"));
        files.push((
            "printed".to_owned(),
            format!("{error}\n{frames}{}", "a request\n".repeat(500)),
        ));
        files.push((file.to_owned(), "right();\nwrong();\n".to_owned()));

        let server = Server::from_files(&files, super::interpreter(Python).as_deref()).unwrap();
        let result = check(&server, "listen", English);
        assert_fails(&result, &[error, &format!("{file}:2"), "2 | wrong();"]);
        assert!(!result.story.contains("java.base") && !result.story.contains("net/http"));
    }
}

#[test]
fn several_checks_run_at_once_in_a_folder_with_special_characters_in_its_name() {
    let parent = Folder::new("project");
    let folder = parent.join("ma file {é} {old}");
    fs::create_dir(&folder).unwrap();
    fs::write(folder.join("main.py"), queue().file("solution.py").unwrap()).unwrap();
    let server = Server::new(&["main.py".to_owned()], &folder).unwrap();
    thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| assert_eq!(check(&server, "tasks", English).story, ""));
        }
    });
}

#[test]
#[cfg(unix)]
fn a_server_killed_by_an_external_signal_leaves_the_stage_undecided() {
    let result = check(&edited(Python, LISTEN, "os.kill(os.getpid(), 9)"), "listen", English);
    assert_eq!(result.verdict, StageVerdict::Undecided, "{}", result.story);
}

#[test]
#[ignore = "waits for a timeout: `cargo xtask ci --only projects` runs it"]
fn a_server_that_never_answers_fails() {
    let server = edited(Python, "return \"PONG\"", "time.sleep(3600)");
    assert_fails(&check(&server, "listen", English), &["n1 has not answered", "Ada → n1  PING\\n"]);
}

#[test]
#[ignore = "waits for a timeout, and needs the address ::1: `cargo xtask ci --only projects` runs it"]
fn listening_only_on_ipv6_is_explained() {
    let server = edited(Python, "(HOST, PORT)", "('::1', PORT), family=socket.AF_INET6");
    assert_fails(&check(&server, "listen", English), &["only on the IPv6 address"]);
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "waits for a port: `cargo xtask ci --only projects` runs it"]
fn a_port_that_is_in_use_after_a_restart_is_explained() {
    let server = edited(
        Python,
        LISTEN,
        "server = socket.socket(); server.bind((HOST, PORT)); server.listen()",
    );
    assert_fails(&check(&server, "restart", English), &["set the option SO_REUSEADDR"]);
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only projects` runs it"]
fn an_error_event_without_a_listener_is_explained() {
    let server = edited(TypeScript, "on(\"error\"", "on(\"close\"");
    assert_fails(
        &check(&server, "clients", English),
        &["listener for errors", "Ada crashes", "ECONNRESET"],
    );
}

/// The injected bugs trigger only during the trial, because only its tasks begin with `task-`.
#[test]
#[ignore = "runs trials in real time: `cargo xtask ci --only projects` runs it"]
fn a_failure_under_load_is_explained_in_french() {
    for (after_restart, told) in [
        ("apply('PUT task-0'); break", "prendre une tâche : a obtenu task-0"),
        ("time.sleep(3600)", "n1 est relancé"),
        ("raise ValueError", "n1 s'est arrêté tout seul"),
    ] {
        let new = format!(
            "for task in tasks.values():\n    if 'task-' in task.text: {after_restart}\n{LISTEN}"
        );
        assert_fails(&check(&edited(Python, LISTEN, &new), "restart", French), &[told]);
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "runs trials with power cuts in real time: `cargo xtask ci --only projects` runs it"]
fn advice_on_power_cuts_is_given_only_if_fsync_is_missing() {
    for (name, stage) in
        [("queue-server", "restart"), ("chat-server", "resume"), ("raft-database", "restart")]
    {
        for (call, is_advised) in [("os.fsync", false), ("int", true)] {
            let advice = advice_after_edit(name, stage, "os.fsync", call);
            assert_eq!(advice.contains("power cut"), is_advised, "{name}: {advice}");
        }
    }
}

/// Without `flush`, each message is still in Python's buffer when `fsync` is called.
#[test]
#[cfg(target_os = "linux")]
#[ignore = "runs a stage with a power cut in real time: `cargo xtask ci --only projects` runs it"]
fn advice_on_power_cuts_names_the_lost_file_and_its_last_flush() {
    let advice = advice_after_edit("chat-server", "resume", "file.flush()", "pass");
    assert!(advice.contains("messages.jsonl\", last flushed at "), "{advice}");
}

#[test]
#[ignore = "runs elections in real time: `cargo xtask ci --only projects` runs it"]
fn a_store_gets_advice_only_if_it_can_begin_an_epoch_twice_without_noticing() {
    for (since, is_advised) in [("since=time.time()", false), ("since=0", true)] {
        let advice = advice_after_edit("store-server", "partition", "since=time.time()", since);
        assert_eq!(advice.contains("still disagree about table1"), is_advised, "{advice}");
    }
}

/// Edits a project's solution, asserts that the stage still passes, and returns the advice.
fn advice_after_edit(name: &str, stage: &str, old: &str, new: &str) -> String {
    let project = Project::named(name).expect("the project exists");
    let index =
        project.stages.iter().position(|known| known.name == stage).expect("the stage exists");
    let mut files = project.solution_files(Python, English);
    for (_, text) in &mut files {
        *text = text.replace(old, new);
    }

    let server = &Server::from_files(&files, super::interpreter(Python).as_deref())
        .expect("Python is installed");
    let check = Check { server, partner: None, language: English, gives_advice: true, logs: None };
    let result = project.check(index, &check);
    assert_eq!(result.verdict, StageVerdict::Passed, "{name}: {}", result.story);
    result.advice.unwrap_or_default()
}

#[test]
#[ignore = "runs many clients in real time: `cargo xtask ci --only projects` runs it"]
fn a_server_that_executes_an_unterminated_request_passes_with_advice() {
    let server =
        edited(Python, "    except Conn", "        answer(buffer.decode())\n    except Conn");
    let result = check(&server, "tasks", English);
    assert_eq!(result.verdict, StageVerdict::Passed, "{}", result.story);
    assert!(result.advice.unwrap().contains("without its newline"));
}

#[test]
#[ignore = "runs many clients in real time: `cargo xtask ci --only projects` runs it"]
fn a_server_that_sends_while_holding_its_lock_passes_with_advice() {
    let server = edited(Python, "connection.sendall(", "    connection.sendall(");
    let result = check(&server, "clients", English);
    assert_eq!(result.verdict, StageVerdict::Passed, "{}", result.story);
    assert!(result.advice.unwrap().contains("outside the lock"));
}
