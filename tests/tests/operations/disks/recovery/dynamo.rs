//! The leaderless store, which writes a whole object again for each small change.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{DiskFull, Trial, VALUE_BYTES, Workload, check, filler};

struct Dynamo {
    /// The paths of all keys.
    paths: BTreeSet<String>,
}

impl Workload for Dynamo {
    const SYSTEM: &str = "dynamo";
    const STEPS_PER_KILL: u64 = 1000;

    fn new(_: &mut Trial) -> Self {
        Self { paths: BTreeSet::new() }
    }

    fn step(&mut self, trial: &mut Trial) -> Result<(), DiskFull> {
        let id = trial.next_id();
        let shared = trial.rng.below(50);
        let name = format!("{id}{}", filler(trial.size(200)));
        let (method, path, body) = match trial.rng.below(12) {
            0 => ("POST", format!("/set/s{shared}"), json!({ "insert": [name] }).to_string()),
            1 => {
                let change = json!({ "fields": { name: { "counter": { "add": 1 } } } });
                ("POST", format!("/map/m{shared}"), change.to_string())
            }
            2 => ("DELETE", format!("/key/k{}", trial.rng.below(id)), String::new()),
            _ => ("PUT", format!("/key/k{id}"), value_body(trial.size(250_000))),
        };
        trial.http_text(method, &path, &body)?;
        self.paths.insert(path);
        Ok(())
    }

    fn delete_all(&mut self, trial: &mut Trial) {
        for path in &self.paths {
            trial.when_accepted("a deletion", |trial| trial.http("DELETE", path, &Value::Null));
            trial.kill_sometimes(Self::STEPS_PER_KILL);
        }
    }

    fn write(&mut self, trial: &mut Trial) -> Result<u64, DiskFull> {
        let path = format!("/key/new{}", trial.next_id());
        trial.http_text("PUT", &path, &value_body(VALUE_BYTES)).map(|_| VALUE_BYTES)
    }
}

fn value_body(bytes: u64) -> String {
    format!(r#"{{"value":"{}"}}"#, filler(bytes))
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn deleting_recovers_from_a_full_disk() {
    check::<Dynamo>();
}
