//! Runs with a known bug in the code: when the broken guarantee is shown, and how the run differs from the correct one.

use archipel_player::PlayResponder;
use serde_json::{Value, json};

use crate::request;

/// In this run, a worker completes a task after its lease has expired and another worker has the task.
const SCENARIO: &str = "--system queue --seed 22 --no-faults --nodes 3";

/// Opens a scenario and runs it as far as readers can watch it.
fn play(responder: &mut PlayResponder, scenario: &str) -> Value {
    request(responder, &json!({ "ask": "open", "scenario": scenario }));
    request(responder, &json!({ "ask": "run", "until": 60_000_000, "events": 1_000_000 }))
}

#[test]
fn a_broken_guarantee_ends_the_run_as_soon_as_a_client_sees_it() {
    let mut responder = PlayResponder::default();
    let progress = play(&mut responder, &format!("{SCENARIO} --mutant q01"));
    let found = progress["found"].as_str().expect("a guarantee is broken");
    let rule = "a request of a former holder was accepted";
    assert!(found.starts_with(rule), "{found}");
    assert!(found.ends_with("\n  Client 0 completes t1 with token 1: accepted."), "{found}");
    assert_eq!(progress["now"], 1_730_597.539);
    let moment = json!({ "ask": "moment", "us": progress["now"], "language": "fr" });
    let last = request(&mut responder, &moment);
    let lines = last["lines"].as_array().expect("a list of lines");
    assert!(lines.iter().any(|line| line.as_str().is_some_and(|line| line.contains(rule))));
    let progress = play(&mut responder, SCENARIO);
    assert_eq!((&progress["found"], &progress["isOver"]), (&Value::Null, &json!(true)));
}

#[test]
fn a_full_run_reports_where_it_first_differs_from_the_correct_run() {
    let mut responder = PlayResponder::default();
    let mut differs = |scenario: &str, language: &str| {
        request(&mut responder, &json!({ "ask": "open", "scenario": scenario }));
        request(&mut responder, &json!({ "ask": "whole", "language": language }))["differs"].take()
    };
    let mutated = format!("{SCENARIO} --mutant q01");
    assert_eq!(
        differs(&mutated, "en"),
        "expected: Client 0 completes t1 with token 1: refused, it does not hold the task. (1730 ms)\n\
         instead: Client 0 completes t1 with token 1: accepted."
    );
    let french = differs(&mutated, "fr");
    let french = french.as_str().expect("it differs");
    assert!(
        french.starts_with("attendu : Le client 0 termine t1") && french.contains("\nobtenu : "),
        "{french}"
    );
    assert_eq!(differs(SCENARIO, "en"), Value::Null);
    // This mutant makes no difference here, because the run puts no task into a paused queue.
    assert_eq!(differs(&format!("{SCENARIO} --mutant q21"), "en"), Value::Null);
}

/// A mutant may also violate an assertion of its own code.
#[test]
fn a_failed_assertion_is_a_finding() {
    let mut responder = PlayResponder::default();
    let scenario = "--system queue --seed 0 --mutant q03 --time-limit 20s";
    let progress = play(&mut responder, scenario);
    let found = progress["found"].as_str().expect("an assertion fails");
    let text =
        "an assertion in the code failed: an attempt may not be newer than the last delivery";
    assert!(found.starts_with(text) && found.contains("(systems/queue/src/"), "{found}");
    let full_run = request(&mut responder, &json!({ "ask": "whole" }));
    assert_eq!(full_run["found"], found);
    assert!(full_run["differs"].as_str().is_some_and(|text| text.contains("\ninstead: ")));
}

/// A program that aborts on panic reruns the scenario, and is told which event panicked.
#[test]
fn a_known_panic_ends_the_run_like_one_that_is_caught() {
    let mut responder = PlayResponder::default();
    let message = "committed entries are never truncated (core/raft/src/node.rs)";
    let open = json!({ "ask": "open", "scenario": "--seed 7 --no-faults --nodes 3 --mutant b16",
        "panic": { "event": 400, "message": message } });
    request(&mut responder, &open);
    let run = json!({ "ask": "run", "until": 60_000_000, "events": 1_000_000, "language": "fr" });
    let progress = request(&mut responder, &run);
    let expected = format!("une assertion du code n'est pas vérifiée : {message}");
    assert_eq!((&progress["found"], &progress["isOver"]), (&json!(expected), &json!(true)));
    let last = request(&mut responder, &json!({ "ask": "moment", "us": progress["now"] }));
    assert_eq!(last["event"], 400);
    let full_run = request(&mut responder, &json!({ "ask": "whole", "language": "fr" }));
    assert_eq!(full_run["found"], expected);
}

#[test]
fn a_stale_read_is_the_last_result_of_its_client() {
    let mut responder = PlayResponder::default();
    let scenario = "--seed 7 --no-faults --nodes 3 --spares 0 --clients 2 --scripted-clients \
                    --actions 1000:write:0@1,1500:stale-read:1@2";
    request(&mut responder, &json!({ "ask": "open", "scenario": scenario }));
    request(&mut responder, &json!({ "ask": "run", "until": 1_600_000, "events": 1_000_000 }));
    let moment = request(&mut responder, &json!({ "ask": "moment", "us": 1_600_000 }));
    assert_eq!(
        moment["clients"][1]["told"],
        json!({ "text": "key0 read: found 1", "outcome": "done" })
    );
    assert_eq!(moment["clients"][1]["caption"]["read"], json!(["1"]));
}

/// Clients of the chat do what the action says, even if nobody has opened a room.
#[test]
fn an_idle_chat_client_writes_and_reads_on_request() {
    let mut responder = PlayResponder::default();
    let scenario = "--system chat --seed 7 --no-faults --nodes 3 --spares 0 --clients 2 --scripted-clients \
                    --actions 1000:write:0@2,1200:write:0@1,1400:read:1@3";
    request(&mut responder, &json!({ "ask": "open", "scenario": scenario }));
    request(&mut responder, &json!({ "ask": "run", "until": 1_600_000, "events": 1_000_000 }));
    let moment = request(&mut responder, &json!({ "ask": "moment", "us": 1_600_000 }));
    let captions = [0, 1].map(|client| &moment["clients"][client]["caption"]["result"]);
    assert_eq!(captions, ["done, message 2", "“t1, t2”"]);
}

#[test]
fn all_mutants_are_listed_in_both_languages() {
    let mut responder = PlayResponder::default();
    for (language, description) in [
        ("en", "A worker may complete a task that another worker holds."),
        ("fr", "Un worker peut terminer une tâche qu'un autre worker détient."),
    ] {
        let response = request(&mut responder, &json!({ "ask": "mutants", "language": language }));
        let expected = json!({ "name": "q01", "system": "queue", "says": description });
        let mutants = response["mutants"].as_array().expect("a list of mutants");
        assert!(mutants.contains(&expected));
    }
}
