//! [`Services`]: Maelstrom's `lin-kv`, `seq-kv`, `lww-kv` and `lin-tso`, which nodes call like peers.
//!
//! Where Maelstrom's documentation and implementation differ, these services follow the implementation, because
//! published programs were tested against it.

use std::collections::{BTreeMap, VecDeque};

use kernel::Rng;
use serde_json::{Value, json};

use crate::message::{Message, abbreviate, canonical_text, code};

/// The names of the services.
pub const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

/// The number of versions of the whole map from which `seq-kv` may answer.
const VERSIONS_KEPT: u64 = 32;

/// The state of the four services.
#[derive(Debug)]
pub struct Services {
    rng: Rng,
    linearizable: BTreeMap<String, Value>,
    sequential: SequentialStore,
    /// The replicas of `lww-kv`. They never exchange their values.
    replicas: [BTreeMap<String, Value>; 2],
    next_timestamp: u64,
}

impl Services {
    /// Empty services, whose random choices follow from `seed`.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            rng: Rng::new(seed),
            linearizable: BTreeMap::new(),
            sequential: SequentialStore::default(),
            replicas: Default::default(),
            next_timestamp: 0,
        }
    }

    /// Handles a request to one of [`NAMES`], and returns the reply. A request of an unknown type is ignored.
    pub fn handle(&mut self, request: &Message) -> Option<Message> {
        match (request.dest.as_str(), request.kind()) {
            ("lin-kv", "read" | "write" | "cas") => Some(apply(&mut self.linearizable, request)),
            ("seq-kv", "read" | "write" | "cas") => {
                Some(self.sequential.apply(request, &mut self.rng))
            }
            ("lww-kv", "read" | "write" | "cas") => {
                Some(apply(&mut self.replicas[usize::from(self.rng.ratio(1, 2))], request))
            }
            ("lin-tso", "ts") => {
                self.next_timestamp += 1;
                Some(request.reply(json!({ "type": "ts_ok", "ts": self.next_timestamp - 1 })))
            }
            _ => None,
        }
    }
}

fn apply(map: &mut BTreeMap<String, Value>, request: &Message) -> Message {
    let key = canonical_text(&request.body["key"]);
    let (reply, written) = evaluate(request, map.get(&key));
    if let Some(value) = written {
        map.insert(key, value.clone());
    }
    reply
}

/// Evaluates a `read`, `write` or `cas` against the value `current`. Returns the reply and the value to store, if any.
fn evaluate<'a>(request: &'a Message, current: Option<&Value>) -> (Message, Option<&'a Value>) {
    let body = &request.body;
    let may_create = body["create_if_not_exists"] == true && request.dest != "lww-kv";
    let swapped = || (request.reply(json!({ "type": "cas_ok" })), Some(&body["to"]));
    match (request.kind(), current) {
        ("write", _) => (request.reply(json!({ "type": "write_ok" })), Some(&body["value"])),
        ("read", Some(value)) => {
            (request.reply(json!({ "type": "read_ok", "value": value })), None)
        }
        ("cas", None) if may_create => swapped(),
        (_, None) => (request.error(code::KEY_DOES_NOT_EXIST, "key does not exist"), None),
        (_, Some(value)) if *value == body["from"] => swapped(),
        (_, Some(value)) => {
            let found = abbreviate(value, 200);
            let expected = abbreviate(&body["from"], 200);
            let text = format!("current value {found} is not {expected}");
            (request.error(code::PRECONDITION_FAILED, &text), None)
        }
    }
}

/// The `seq-kv` service. A request that changes nothing may see a stale version, but each caller's versions never
/// decrease.
#[derive(Debug, Default)]
struct SequentialStore {
    /// The recent values of each key, oldest first, each with the version that wrote it.
    values: BTreeMap<String, VecDeque<(u64, Value)>>,
    newest: u64,
    /// The last version that each caller has seen.
    seen: BTreeMap<String, u64>,
}

impl SequentialStore {
    fn apply(&mut self, request: &Message, rng: &mut Rng) -> Message {
        let seen = self.seen.entry(request.src.clone()).or_default();
        let oldest = self.newest.saturating_sub(VERSIONS_KEPT - 1);
        *seen = rng.between(oldest.max(*seen), self.newest);

        let values = self.values.entry(canonical_text(&request.body["key"])).or_default();
        let past = values.iter().rfind(|(version, _)| version <= seen).map(|(_, value)| value);
        let (reply, written) = evaluate(request, past);
        if written.is_none() || written == past {
            return reply;
        }

        // A request that would change the value must be evaluated against the newest version instead.
        let (reply, written) = evaluate(request, values.back().map(|(_, value)| value));
        self.newest += 1;
        *seen = self.newest;
        values.extend(written.map(|value| (self.newest, value.clone())));

        // Drop the values that no readable version contains any more.
        while values.get(1).is_some_and(|(version, _)| *version <= oldest) {
            values.pop_front();
        }
        reply
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{Value, json};

    use super::Services;
    use crate::message::Message;

    fn call(services: &mut Services, src: &str, dest: &str, body: Value) -> Value {
        services.handle(&Message::new(src, dest, body)).unwrap().body
    }

    fn write(value: u64) -> Value {
        json!({ "type": "write", "key": "k", "value": value })
    }

    fn read() -> Value {
        json!({ "type": "read", "key": "k" })
    }

    #[test]
    fn lin_kv_compares_keys_and_values_by_structure() {
        let mut services = Services::new(1);
        let mut call = |body| call(&mut services, "n0", "lin-kv", body);
        let one = json!({ "a": 1, "b": 2 });
        let same = json!({ "b": 2, "a": 1 });
        assert_eq!(call(json!({ "type": "cas", "key": one, "from": 1, "to": 2 }))["code"], 20);
        let create = json!({ "type": "cas", "key": one, "from": 7, "to": one, "create_if_not_exists": true });
        assert_eq!(call(create.clone())["type"], "cas_ok");
        assert_eq!(call(create)["code"], 22);
        assert_eq!(
            call(json!({ "type": "cas", "key": same, "from": same, "to": 3 }))["type"],
            "cas_ok"
        );
        let reply = call(json!({ "type": "read", "key": one, "msg_id": 9 }));
        assert_eq!(reply, json!({ "type": "read_ok", "value": 3, "in_reply_to": 9 }));
    }

    #[test]
    fn seq_kv_reads_are_monotonic_and_come_from_the_last_32_versions() {
        let mut first_reads = BTreeSet::new();
        for seed in 0..300 {
            let mut services = Services::new(seed);
            for value in 1..=40 {
                call(&mut services, "n0", "seq-kv", write(value));
            }
            let mut read_at =
                |node| call(&mut services, node, "seq-kv", read())["value"].as_u64().unwrap();
            assert_eq!(read_at("n0"), 40);
            let values: Vec<u64> = (0..5).map(|_| read_at("n1")).collect();
            assert!(values.is_sorted(), "{values:?}");
            first_reads.insert(values[0]);
            call(
                &mut services,
                "n2",
                "seq-kv",
                json!({ "type": "write", "key": "new", "value": 1 }),
            );
            assert_eq!(call(&mut services, "n2", "seq-kv", read())["value"], 40);
        }
        assert_eq!(first_reads, (9..=40).collect());
    }

    #[test]
    fn a_cas_on_seq_kv_may_match_a_stale_value_only_if_it_changes_nothing() {
        let outcomes = |to: u64| -> BTreeSet<String> {
            let outcome = |seed| {
                let mut services = Services::new(seed);
                call(&mut services, "n0", "seq-kv", write(1));
                call(&mut services, "n0", "seq-kv", write(2));
                let cas = json!({ "type": "cas", "key": "k", "from": 1, "to": to });
                call(&mut services, "n1", "seq-kv", cas)["code"].to_string()
            };
            (0..50).map(outcome).collect()
        };
        assert_eq!(Vec::from_iter(outcomes(1)), ["20", "22", "null"]);
        assert_eq!(Vec::from_iter(outcomes(5)), ["20", "22"]);
    }

    #[test]
    fn lww_kv_replicas_never_converge_and_cas_creates_no_key() {
        let mut services = Services::new(1);
        let mut call = |body| call(&mut services, "n0", "lww-kv", body);
        let create =
            json!({ "type": "cas", "key": "k", "from": 1, "to": 2, "create_if_not_exists": true });
        assert_eq!(call(create)["code"], 20);
        call(write(1));
        let found: BTreeSet<_> = (0..50).map(|_| call(read())["value"].as_u64()).collect();
        assert_eq!(found, [None, Some(1)].into());
    }

    #[test]
    fn timestamps_count_from_zero_and_unknown_requests_get_no_reply() {
        let mut services = Services::new(1);
        for expected in 0..3 {
            assert_eq!(
                call(&mut services, "n0", "lin-tso", json!({ "type": "ts" }))["ts"],
                expected
            );
        }
        assert_eq!(services.handle(&Message::new("n0", "lin-tso", read())), None);
        assert_eq!(services.handle(&Message::new("n0", "lin-kv", json!({ "type": "ts" }))), None);
    }
}
