//! The key/value store, in which a deletion first adds a tombstone for each key.
//!
//! Keys and values are given in base64. Any alphanumeric text whose length is a multiple of four is valid base64.

use serde_json::{Value, json};

use super::{DiskFull, Trial, VALUE_BYTES, Workload, check, filler};

/// Pairs of key padding length and value length; the seed selects one. With long keys, the tombstones are as large as
/// the data.
const SHAPES: [(u64, u64); 3] = [(200, 200), (0, 1332), (1320, 8)];

struct KeyValue {
    padding: String,
    value: String,
    /// The lease of some new keys, or 0.
    lease: u64,
}

fn delete(trial: &Trial, from: &str, to: &str) -> Result<Value, DiskFull> {
    trial.http("POST", "/v3/kv/deleterange", &json!({ "key": from, "range_end": to }))
}

/// Compacts up to the current revision, which may already be compacted.
fn compact(trial: &Trial) -> Result<(), DiskFull> {
    let read = trial.http("POST", "/v3/kv/range", &json!({ "key": "none" }))?;
    let revision = json!({ "revision": read["header"]["revision"] });
    let response = trial.client().post("/v3/kv/compaction", &revision).unwrap();
    if response.status == 429 {
        return Err(DiskFull);
    }
    let text = response.text;
    assert!(response.status == 200 || text.contains("has been compacted"), "{text}");
    Ok(())
}

impl KeyValue {
    fn put_many(&self, trial: &mut Trial) -> Result<Value, DiskFull> {
        let Self { padding, value, .. } = self;
        let lease = if trial.rng.ratio(1, 4) { self.lease } else { 0 };
        let first = trial.rng.below(90_000_000);
        let put = |number| {
            format!(
                r#"{{"request_put":{{"key":"keys{number:08}{padding}","value":"{value}","lease":{lease}}}}}"#
            )
        };
        let puts: Vec<String> = (first..first + 128).map(put).collect();
        trial.http_text("POST", "/v3/kv/txn", &format!(r#"{{"success":[{}]}}"#, puts.join(",")))
    }
}

impl Workload for KeyValue {
    const SYSTEM: &str = "kv";
    const STEPS_PER_KILL: u64 = 300;

    fn new(trial: &mut Trial) -> Self {
        let (padding, value) = SHAPES[usize::try_from(trial.seed).unwrap() % SHAPES.len()];
        Self { padding: filler(padding), value: filler(value), lease: 0 }
    }

    fn step(&mut self, trial: &mut Trial) -> Result<(), DiskFull> {
        match trial.rng.below(200) {
            0 => compact(trial)?,
            1 | 2 => {
                let from = trial.rng.below(9000);
                let to = from + trial.size(900);
                delete(trial, &format!("keys{from:04}"), &format!("keys{to:04}"))?;
            }
            3..20 if self.lease == 0 => {
                let lease = trial.next_id();
                trial.http("POST", "/v3/lease/grant", &json!({ "ID": lease, "TTL": 100_000 }))?;
                self.lease = lease;
            }
            3 => {
                trial.http("POST", "/v3/lease/revoke", &json!({ "ID": self.lease }))?;
                self.lease = 0;
            }
            _ => drop(self.put_many(trial)?),
        }
        Ok(())
    }

    fn delete_all(&mut self, trial: &mut Trial) {
        if delete(trial, "keys", "keyt").is_err() {
            trial.when_accepted("the first compaction", |trial| compact(trial));
            trial.when_accepted("the deletion", |trial| delete(trial, "keys", "keyt"));
        }
        trial.kill_sometimes(2);
        trial.when_accepted("the compaction", |trial| compact(trial));
    }

    fn write(&mut self, trial: &mut Trial) -> Result<u64, DiskFull> {
        let body =
            format!(r#"{{"key":"new{}","value":"{}"}}"#, trial.next_id(), filler(VALUE_BYTES));
        trial.http_text("POST", "/kv", &body).map(|_| VALUE_BYTES)
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn deleting_and_compacting_recovers_from_a_full_disk() {
    check::<KeyValue>();
}
