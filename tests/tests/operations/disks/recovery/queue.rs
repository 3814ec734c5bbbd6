//! The work queue, whose tasks grow when they fail, and stay for a while when they are completed.

use serde_json::{Value, json};

use super::{DiskFull, Trial, VALUE_BYTES, Workload, check, filler};

struct Queue {
    /// The ids of the tasks that were not deleted.
    tasks: Vec<String>,
}

impl Queue {
    fn put(&mut self, trial: &Trial, bytes: u64) -> Result<(), DiskFull> {
        let body = format!(r#"{{"type":"mail","maxRetries":1,"payload":"{}"}}"#, filler(bytes));
        let task = trial.http_text("POST", "/task", &body)?;
        self.tasks.push(task["taskId"].as_str().unwrap().to_owned());
        Ok(())
    }
}

/// Takes a task, and completes it or lets it fail.
fn work(trial: &mut Trial) -> Result<(), DiskFull> {
    let task = trial.http("POST", "/dequeue", &Value::Null)?;
    let Some(id) = task["id"].as_str() else { return Ok(()) };
    let (how, body) = if trial.rng.ratio(1, 3) {
        ("complete", json!({ "lease": task["lease"] }))
    } else {
        ("fail", json!({ "lease": task["lease"], "error": filler(trial.size(16_000)) }))
    };
    trial.http("POST", &format!("/{how}/{id}"), &body).map(drop)
}

impl Workload for Queue {
    const SYSTEM: &str = "queue";
    const STEPS_PER_KILL: u64 = 800;

    fn new(_: &mut Trial) -> Self {
        Self { tasks: Vec::new() }
    }

    fn step(&mut self, trial: &mut Trial) -> Result<(), DiskFull> {
        let bytes = trial.size(300_000);
        match trial.rng.below(200) {
            0 => trial.http("POST", "/dead/retry", &Value::Null).map(drop),
            1..50 => work(trial),
            _ => self.put(trial, bytes),
        }
    }

    fn delete_all(&mut self, trial: &mut Trial) {
        trial.when_accepted("the purge", |trial| trial.http("DELETE", "/dead", &Value::Null));
        for id in self.tasks.drain(..) {
            let response = trial.when_accepted("a deletion", |trial| {
                let response = trial.client().delete(&format!("/task/{id}")).unwrap();
                if response.status == 507 { Err(DiskFull) } else { Ok(response) }
            });
            // A 404 is for a dead letter, which the purge has already deleted.
            assert!([200, 404].contains(&response.status), "{}", response.text);
            trial.kill_sometimes(Self::STEPS_PER_KILL);
        }
    }

    fn write(&mut self, trial: &mut Trial) -> Result<u64, DiskFull> {
        self.put(trial, VALUE_BYTES).map(|()| VALUE_BYTES)
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn deleting_recovers_from_a_full_disk() {
    check::<Queue>();
}
