//! Builds the Dockerfiles of the projects' solutions, starts their Compose files, and uses each system in a way that
//! needs more than one of its containers. The solutions that are also in `examples/` are tested there.

use std::{fs, path::Path};

use harness::{command, free_ports, run, sweep, wait_for, wait_until};
use serde_json::{Value, json};

use super::{course::Learner, examples::EXAMPLES};

/// The first port that the Compose files publish. The test remaps their ports to free ports.
const FIRST_PORT: u16 = 4000;
const PORT_COUNT: u16 = 4;

/// Tries every project without an example, in both languages if the sweep is exhaustive.
///
/// # Panics
/// If a system does not start, or does not respond as its page says.
pub(super) fn check(learner: &Learner) {
    let listed = learner.run(".", "archipel lab list --projects --json");
    let projects: Vec<Value> = serde_json::from_str(&listed).expect("the list is JSON");
    for name in projects.iter().filter_map(|project| project["name"].as_str()) {
        if EXAMPLES.iter().any(|example| example.project == name) {
            continue;
        }
        for language in sweep::sample(name, ["python", "typescript"]) {
            let folder = format!("{name}-{language}");
            learner
                .run(".", &format!("archipel lab solution {name} --{language} --write {folder}"));
            let first = move_ports(&learner.home().join(&folder).join("compose.yaml"));
            learner.run(&folder, "docker compose up --build --detach");
            match name {
                "pet-shop" => two_shops_sell_through_the_bank(first),
                _ => panic!("xtask/src/compose/projects.rs does not say how to use {name}"),
            }
            assert_eq!(
                learner.run(&folder, "docker compose ps --quiet --status exited").trim(),
                ""
            );
            learner.run(&folder, "docker compose down --volumes");
            println!("compose: the project {name} runs in {language}");
        }
    }
}

/// Remaps the ports of a Compose file, and returns the replacement for the first port.
pub(super) fn move_ports(file: &Path) -> u16 {
    let first = free_ports(PORT_COUNT);
    let text = fs::read_to_string(file).expect("a solution has a Compose file");
    let published = |port| format!("127.0.0.1:{port}:");
    let moved = (0..PORT_COUNT).fold(text, |text, index| {
        text.replace(&published(FIRST_PORT + index), &published(first + index))
    });
    fs::write(file, moved).expect("the folder can be written to");
    first
}

/// Retries an HTTP request until it succeeds, and returns the body of the response.
fn curl(port: u16, path: &str, options: &[&str]) -> String {
    wait_for(&format!("a request for {path} succeeds"), || {
        let result =
            run(command("curl").arg("-sf").args(options).arg(format!("127.0.0.1:{port}{path}")));
        (result.code == Some(0)).then_some(result.stdout)
    })
}

fn two_shops_sell_through_the_bank(first: u16) {
    let post = |index: u16, path, token: &str, body: Value| -> Value {
        let login = format!("Authorization: Bearer {token}");
        let body = body.to_string();
        let response = curl(
            first + index,
            path,
            &["-H", &login, "-H", "Content-Type: application/json", "-d", &body],
        );
        serde_json::from_str(&response).expect("the response is JSON")
    };
    post(3, "/cards", "", json!({ "card": "7001", "balance": 1000 }));
    post(1, "/animals", "", json!({ "name": "Tom II", "species": "cat", "price": 300 }));
    let session = post(1, "/login", "", json!({ "name": "Ada" }));
    let token = session["token"].as_str().expect("a login gives a token");
    post(1, "/basket", token, json!({ "animal": "Tom II" }));
    post(2, "/purchases", token, json!({ "card": "7001" }));
    wait_until("the card is charged", || curl(first + 3, "/cards/7001", &[]).contains("700}"));
}
