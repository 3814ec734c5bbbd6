//! What clients do is shown in plain words, in English and French, that fit below the clients in the picture.

use archipel_player::{PlayResponder, SYSTEMS};
use serde_json::{Value, json};

use crate::request;

/// The most characters that `page/picture.js` draws in a line if there are two clients.
const LENGTH_MAX: usize = 31;

/// The caption of a client that waits for a response.
const WAITING: [&str; 2] = ["no response yet", "pas encore de réponse"];

/// Runs a scenario up to a moment in milliseconds. Returns its clients at each step, in one language.
fn run_clients(scenario: &str, until_ms: u64, language: &str) -> Vec<Value> {
    let mut responder = PlayResponder::default();
    request(&mut responder, &json!({ "ask": "open", "scenario": scenario }));
    let until_us = until_ms * 1_000;
    let progress =
        request(&mut responder, &json!({ "ask": "run", "until": until_us, "events": 1_000_000 }));
    let clients_at = |step| {
        let fields = json!({ "ask": "moment", "step": step, "language": language });
        request(&mut responder, &fields)["clients"].take()
    };
    (0..progress["steps"].as_u64().expect("a number")).map(clients_at).collect()
}

/// What a client has done, with the results: `reads key0: 1`.
fn captions_of(client: usize, steps: &[Value]) -> Vec<String> {
    let text = |clients: &Value| {
        let caption = &clients[client]["caption"];
        let (call, result) = caption["call"].as_str().zip(caption["result"].as_str())?;
        (!WAITING.contains(&result)).then(|| format!("{call}: {result}"))
    };
    let mut captions: Vec<String> = steps.iter().filter_map(text).collect();
    captions.dedup();
    captions
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn no_caption_is_longer_than_its_line() {
    for system in SYSTEMS.iter().filter(|system| **system != "dht") {
        let scenario = format!("--system {system} --seed 1 --no-faults");
        for language in ["en", "fr"] {
            let steps = run_clients(&scenario, 8_000, language);
            let captions = [captions_of(0, &steps), captions_of(1, &steps)].concat();
            assert!(captions.len() > 20, "{system}: {captions:?}");
            for part in captions.iter().flat_map(|caption| caption.split(": ")) {
                assert!((1..=LENGTH_MAX).contains(&part.chars().count()), "{system}: {part}");
            }
        }
    }
}

/// Runs a scenario for twelve seconds, and looks for captions of client 0, each in English and French.
fn assert_captions(scenario: &str, expected: &[[&str; 2]]) {
    let [english, french] = ["en", "fr"].map(|language| {
        captions_of(0, &run_clients(&format!("{scenario} --no-faults"), 12_000, language))
    });
    let captions: Vec<[&str; 2]> =
        english.iter().zip(&french).map(|(english, french)| [&**english, &**french]).collect();
    for pair in expected {
        assert!(captions.contains(pair), "{scenario}: no {pair:?} in {captions:#?}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn clients_of_the_stores_write_and_read_keys() {
    let expected = [
        ["writes key0 = 4: done", "écrit key0 = 4: fait"],
        ["reads key0: 9", "lit key0: 9"],
        ["changes key0 from 9 to 15: done", "passe key0 de 9 à 15: fait"],
        [
            "changes key0 from 9 to 19: refused, it was not 9",
            "passe key0 de 9 à 19: refusé, ce n'était pas 9",
        ],
        ["deletes key1: done", "supprime key1: fait"],
    ];
    assert_captions("--seed 1", &expected);
    if SYSTEMS.contains(&"store") {
        let expected = [
            ["reads key0, even if stale: 1", "lit key0, même périmée: 1"],
            ["reads key1: no value", "lit key1: aucune valeur"],
            ["creates key1 = 22: done", "crée key1 = 22: fait"],
        ];
        assert_captions("--system redis --seed 1", &expected);
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn clients_of_the_queue_put_and_take_tasks() {
    let expected = [
        [
            "puts task t1 into q0: done, ready in 841 ms",
            "dépose la tâche t1 dans q0: fait, prête dans 841 ms",
        ],
        ["takes a task from q1: task t8", "prend une tâche dans q1: tâche t8"],
        ["takes a task from q1: nothing to do", "prend une tâche dans q1: rien à faire"],
        ["completes task t1: done", "termine la tâche t1: fait"],
        ["fails at task t2: now a dead letter", "échoue à la tâche t2: c'est une lettre morte"],
        [
            "completes task t2: refused, the lease has ended",
            "termine la tâche t2: refusé, le bail est terminé",
        ],
    ];
    assert_captions("--system queue --seed 1", &expected);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn clients_of_the_chat_post_and_read_messages() {
    let expected = [
        ["posts “t7” in room r1: done, message 2", "envoie « t7 » au salon r1: fait, message 2"],
        ["reads room r1: “t6, t7”", "lit le salon r1: « t6, t7 »"],
        ["asks who is in room r1: nobody", "demande qui est au salon r1: personne"],
        ["reads room r2: refused, there is no such room", "lit le salon r2: refusé, salon inconnu"],
    ];
    assert_captions("--system chat --seed 2", &expected);
    let many = ["reads room r1: 4 new messages", "lit le salon r1: 4 nouveaux messages"];
    assert_captions("--system chat --seed 1", &[many]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn clients_of_the_shop_fill_baskets_and_pay() {
    let expected = [
        ["opens an account: done", "ouvre un compte: fait"],
        [
            "puts animal 3 in the basket: 2 animals, 4.35",
            "met l'animal 3 au panier: 2 animaux, 4.35",
        ],
        ["pays 0.38 for purchase 2: paid", "paie 0.38 pour l'achat 2: payé"],
        [
            "reads purchases and payments: 0 purchases, 0 payments",
            "lit achats et paiements: 0 achat, 0 paiement",
        ],
    ];
    assert_captions("--system shop+bank --seed 3", &expected);
}

#[test]
fn a_client_of_the_leaderless_store_sees_what_both_sides_have_written() {
    let cuts = "1000:cut:1-3,1000:cut:1-4,1000:cut:1-5,1000:cut:2-3,1000:cut:2-4,1000:cut:2-5";
    let scenario = format!(
        "--system dynamo --seed 5 --nodes 5 --keys 1 --scripted-clients --actions \
         {cuts},1010:write:0@1,1010:write:1@4,4000:heal:1,4000:heal:2,8000:read:0@1"
    );
    let expected = [
        ["writes key0 = 1: done", "écrit key0 = 1: fait"],
        ["reads key0: 1 and 2", "lit key0: 1 et 2"],
    ];
    assert_captions(&scenario, &expected);
}

#[test]
fn a_client_without_a_response_does_not_know_the_outcome() {
    let scenario = "--seed 7 --no-faults --nodes 3 --spares 0 --clients 2 --think-time 100s --sessions-percent 0 \
                    --actions 1000:write:0@1,1005:power-cut:1";
    for (language, caption) in [
        ("en", json!({ "call": "writes key0 = 1", "result": "outcome unknown", "read": null })),
        ("fr", json!({ "call": "écrit key0 = 1", "result": "issue inconnue", "read": null })),
    ] {
        let steps = run_clients(scenario, 1_010, language);
        let client = &steps.last().expect("a run has steps")[0];
        assert_eq!(client["caption"], caption);
        // The field `told` has the texts of the trace, separately from the caption.
        assert_eq!(
            client["told"],
            json!({ "text": "key0 write 1: unknown", "outcome": "unknown" })
        );
    }
}

#[test]
fn a_message_says_in_a_field_whether_it_accepts_or_rejects() {
    // Nodes 1 and 3 are candidates at once, so each rejects the other.
    let mut responder = PlayResponder::default();
    let scenario = "--seed 11 --no-faults --nodes 3 --spares 0 --scripted-clients";
    request(&mut responder, &json!({ "ask": "open", "scenario": scenario }));
    request(&mut responder, &json!({ "ask": "run", "until": 400_000, "events": 100_000 }));
    let moment =
        request(&mut responder, &json!({ "ask": "moment", "us": 400_000, "history": 400 }));
    let mut answers = Vec::new();
    for message in moment["history"]["messages"].as_array().expect("a list") {
        let [kind, text] = ["kind", "text"].map(|field| message[field].as_str().expect("a text"));
        let is_response = ["PreVoteReply", "VoteReply", "AppendReply"].contains(&kind);
        assert_eq!(
            message["answer"].as_bool(),
            is_response.then(|| !text.contains("rejected")),
            "{text}"
        );
        answers.extend(message["answer"].as_bool());
    }
    assert!(answers.contains(&true) && answers.contains(&false), "{answers:?}");
}
