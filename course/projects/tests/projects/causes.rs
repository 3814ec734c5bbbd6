//! Tests that stories name causes that the transcript alone does not reveal, such as a deadlock.

use archipel_projects::{Check, Project, Server, StageVerdict};
use node_tester::language::{
    CodeLanguage::{self, Python, TypeScript},
    Language::English,
};

/// Replaces `old` by `new` in a project's solution, asserts that the stage fails, and returns its story.
fn story(name: &str, code: CodeLanguage, stage: &str, old: &str, new: &str) -> String {
    let project = Project::named(name).expect("the project exists");
    let mut files = project.solution_files(code, English);
    let own = files.iter_mut().find(|(file, _)| *file == project.own_file(code));
    let (_, text) = own.expect("a solution has this file");
    assert!(text.contains(old), "{old}");
    *text = text.replace(old, new);

    let server = &Server::from_files(&files, super::interpreter(code).as_deref())
        .expect("the runtime is installed");
    let index =
        project.stages.iter().position(|known| known.name == stage).expect("the stage exists");
    let check = Check { server, partner: None, language: English, gives_advice: false, logs: None };

    let result = project.check(index, &check);
    println!("{}\n", result.story);
    assert_eq!(result.verdict, StageVerdict::Failed);
    result.story
}

#[test]
#[ignore = "needs Node, and waits for timeouts: `cargo xtask ci --only projects` runs it"]
fn a_silent_server_is_reported_with_the_line_and_the_likely_cause_of_its_hang() {
    for (code, statement, cause) in [
        (Python, "lock.acquire()", "waiting for a lock"),
        (Python, "while True: pass", "endless loop"),
        (Python, "time.sleep(3600)", "newline"),
        (TypeScript, "while (true) {}", "endless loop"),
    ] {
        let story = story("queue-server", code, "listen", "return \"PONG\"", statement);
        assert!(story.contains(cause) && story.contains("called from main."));
        assert_eq!(story.contains("newline"), cause == "newline");
        // For optimized code, Node reports the function that contains the loop, not the loop's line.
        assert!(story.contains(statement) || story.contains("function answer"));
    }
}

#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn a_node_that_leaks_connections_fails_and_the_story_counts_the_connections() {
    let leak = "    import socket\n    leaked = []\n    while NAME == 'n2':\n        \
                try: leaked.append(socket.create_connection(PEERS['n1'].split(':')))\n        \
                except OSError: pass\n        time.sleep(0.005)\n";
    let start = "def watch_peers() -> None:\n";
    let story = story("store-server", Python, "replicas", start, &format!("{start}{leak}"));
    assert!(story.starts_with("n2 has opened "));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only projects` runs it"]
fn a_library_that_fires_a_canceled_timer_fails() {
    let queued = "setTimeout(() => setImmediate(action),";
    let story = story("raft-database", TypeScript, "operations", "setTimeout(action,", queued);
    assert!(story.contains("cancelled"));
}

/// This store refuses every write and reports a new epoch each time. The check must not blame a busy machine for that.
#[test]
#[ignore = "runs servers in real time: `cargo xtask ci --only projects` runs it"]
fn a_store_that_never_stops_electing_fails() {
    let start = "    key = path.removeprefix";
    let electing = "    if method == 'PUT': return 503, ''\n    \
                    role = 'leader' if NAME == 'n1' else 'follower'\n    \
                    return 200, json.dumps({**status(), 'role': role, 'epoch': time.monotonic_ns()})\n";
    let story = story("store-server", Python, "replicas", start, &format!("{electing}{start}"));
    assert!(story.contains("keeps changing") && story.contains("takes over with the epoch"));

    let first_section = story.split("\n\n").nth(1).unwrap();
    assert!(first_section.starts_with("Who claimed to be the leader"));
    assert!(first_section.contains("n1 in epoch "));
}
