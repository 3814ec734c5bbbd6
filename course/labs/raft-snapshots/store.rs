//! [`Store`]: the content of a snapshot, as a log determines it or as a message has it.

use std::collections::BTreeMap;

use node_tester::{
    message::{abbreviate, code},
    rulebook::{Moment, RuleViolation},
    violation,
};
use serde_json::{Map, Value, json};

use super::{SESSIONS, SNAPSHOT};

#[derive(Default)]
pub(super) struct Store {
    /// Each pair `[key, value]`, by the text of its key.
    pub values: BTreeMap<String, Value>,
    /// `{msg_id, result}` for each client.
    pub sessions: Map<String, Value>,
}

impl Store {
    pub(super) fn after<'a>(log: impl IntoIterator<Item = &'a Value>) -> Self {
        let mut store = Self::default();
        for op in log.into_iter().map(|entry| &entry["op"]) {
            let (Some(client), msg_id) = (op["client"].as_str(), &op["request"]["msg_id"]) else {
                continue;
            };
            if store
                .sessions
                .get(client)
                .is_none_or(|last| last["msg_id"].as_u64() < msg_id.as_u64())
            {
                let result = store.execute(&op["request"]);
                store
                    .sessions
                    .insert(client.to_owned(), json!({ "msg_id": msg_id, "result": result }));
            }
        }
        store
    }

    fn execute(&mut self, request: &Value) -> Value {
        let key = &request["key"];
        let current = self.values.get(&key.to_string()).map(|pair| &pair[1]);
        let (field, kind) = match (request["type"].as_str(), current) {
            (Some("write"), _) => ("value", "write_ok"),
            (_, None) => return json!({ "type": "error", "code": code::KEY_DOES_NOT_EXIST }),
            (Some("read"), Some(value)) => return json!({ "type": "read_ok", "value": value }),
            (_, Some(value)) if *value == request["from"] => ("to", "cas_ok"),
            _ => return json!({ "type": "error", "code": code::PRECONDITION_FAILED }),
        };
        self.values.insert(key.to_string(), json!([key, request[field]]));
        json!({ "type": kind })
    }

    /// Reads the body of a `snapshot`. Go writes null for an empty list or map.
    pub(super) fn parse(body: &Value) -> Option<Self> {
        let mut store = Self::default();
        if !body["values"].is_null() {
            for pair in body["values"].as_array()? {
                let [key, _] = pair.as_array()?.as_slice() else { return None };
                store.values.insert(key.to_string(), pair.clone());
            }
        }
        if !body["sessions"].is_null() {
            store.sessions.clone_from(body["sessions"].as_object()?);
        }
        Some(store)
    }

    /// Compares the snapshot that a node has sent to `dest` with the state after the entry `index`.
    pub(super) fn check(
        &self,
        due: &Self,
        at: &Moment,
        dest: &str,
        index: usize,
    ) -> Result<(), RuleViolation> {
        let show = |part: Option<&Value>| {
            part.map_or_else(
                || at.language.choose(["nothing", "rien"]).to_owned(),
                |value| abbreviate(value, 80),
            )
        };
        let mut keys = self.values.keys().chain(due.values.keys());
        let key = keys.find(|key| self.values.get(*key) != due.values.get(*key));
        let mut clients = due.sessions.keys().chain(self.sessions.keys());
        let client = clients
            .find(|client| !is_same_session(self.sessions.get(*client), due.sessions.get(*client)));
        let (rule, field, name, [sent, due]) = match (key, client) {
            (Some(key), _) => {
                (SNAPSHOT, "values", key, [self, due].map(|store| show(store.values.get(key))))
            }
            (_, Some(client)) => (
                SESSIONS,
                "sessions",
                client,
                [self, due].map(|store| show(store.sessions.get(client))),
            ),
            _ => return Ok(()),
        };
        Err(violation!(
            at,
            rule,
            "You sent {dest} a `snapshot` with `last_index` {index}. For {name:.60}, its `{field}` contained {sent}, \
             but applying the log up to that index gives {due}.",
            "Vous avez envoyé à {dest} un `snapshot` avec `last_index` {index}. Contenu de `{field}` pour {name:.60} : \
             {sent}. Contenu attendu en appliquant le journal jusqu'à cet index : {due}."
        ))
    }
}

/// A result may have further fields, such as the text of an error.
fn is_same_session(sent: Option<&Value>, due: Option<&Value>) -> bool {
    sent.zip(due).is_some_and(|(sent, due)| {
        let mut fields = due["result"].as_object().into_iter().flatten();
        sent["msg_id"] == due["msg_id"]
            && fields.all(|(name, value)| sent["result"][name] == *value)
    })
}
