//! Failures whose story must name a cause that the messages do not show.

use archipel_projects::{Check, Project, Server, StageVerdict};
use node_tester::language::{
    CodeLanguage::{self, Python, TypeScript},
    Language::English,
};

/// The story of a stage that a project's solution fails after an edit.
fn story(name: &str, code: CodeLanguage, stage: &str, old: &str, new: &str) -> String {
    let project = Project::named(name).expect("the project exists");
    let mut files = project.solution_files(code, English);
    let own = files.iter_mut().find(|(file, _)| *file == project.own_file(code));
    let (_, text) = own.expect("a solution has this file");
    assert!(text.contains(old), "{old}");
    *text = text.replace(old, new);
    let server =
        &Server::from_files(&files, super::interpreter(code).as_deref()).expect("it is installed");
    let index =
        project.stages.iter().position(|known| known.name == stage).expect("the stage exists");
    let check = Check { server, partner: None, language: English, gives_advice: false, logs: None };
    let result = project.check(index, &check);
    println!("{}\n", result.story);
    assert_eq!(result.verdict, StageVerdict::Failed);
    result.story
}

#[test]
#[ignore = "needs Node, and waits for timeouts: the full level runs it"]
fn a_silent_server_is_shown_at_its_line_and_only_an_idle_one_gets_advice_on_newlines() {
    for (code, statement, cause) in [
        (Python, "lock.acquire()", "waiting for a lock"),
        (Python, "while True: pass", "endless loop"),
        (Python, "time.sleep(3600)", "newline"),
        (TypeScript, "while (true) {}", "endless loop"),
    ] {
        let story = story("queue-server", code, "listen", "return \"PONG\"", statement);
        assert!(story.contains(cause) && story.contains("called from main."));
        assert_eq!(story.contains("newline"), cause == "newline");
        // In optimized code, Node names only the function of a loop.
        assert!(story.contains(statement) || story.contains("function answer"));
    }
}

#[test]
#[ignore = "runs servers in real time: the full level runs it"]
fn a_node_that_leaks_connections_fails_with_their_number() {
    let leak = "    import socket\n    leaked = []\n    while NAME == 'n2':\n        \
                try: leaked.append(socket.create_connection(PEERS['n1'].split(':')))\n        \
                except OSError: pass\n        time.sleep(0.005)\n";
    let start = "def watch_peers() -> None:\n";
    let story = story("store-server", Python, "replicas", start, &format!("{start}{leak}"));
    assert!(story.starts_with("n2 has opened "));
}

#[test]
#[ignore = "needs Node: the full level runs it"]
fn a_timer_that_is_canceled_in_a_queue_of_events_must_not_fire() {
    let queued = "setTimeout(() => setImmediate(action),";
    let story = story("raft-database", TypeScript, "operations", "setTimeout(action,", queued);
    assert!(story.contains("cancelled"));
}

/// No write succeeds, and each one meets another epoch, as it could on a machine that is too busy.
#[test]
#[ignore = "runs servers in real time: the full level runs it"]
fn a_store_that_never_stops_electing_fails() {
    let start = "    key = path.removeprefix";
    let electing = "    if method == 'PUT': return 503, ''\n    \
                    role = 'leader' if NAME == 'n1' else 'follower'\n    \
                    return 200, json.dumps({**status(), 'role': role, 'epoch': time.monotonic_ns()})\n";
    let story = story("store-server", Python, "replicas", start, &format!("{electing}{start}"));
    assert!(story.contains("keeps changing") && story.contains("takes over with the epoch"));
}
