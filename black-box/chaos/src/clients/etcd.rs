//! Sends etcd v3 requests as JSON, through the HTTP gateway that etcd 3.4 and later serve on the client port.

use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};

use super::{Call, Client, Response, http};
use crate::{Outcome, config::Meaning, http::Request};

pub(super) struct Etcd {
    pub(super) gateway: http::Http,
}

impl Client for Etcd {
    fn call(&self, call: &Call) -> Response {
        let context = &self.gateway.context;
        // `[ready]` and `[leader]` may define their own requests, which are plain HTTP.
        if !context.template(call).is_empty() {
            return self.gateway.call(call);
        }
        let encoded = |field| BASE64_STANDARD.encode(call.text(field));
        let key = encoded("key");
        let (path, body) = match call.kind() {
            "read" => {
                ("kv/range", json!({ "key": key, "serializable": context.config.is_serializable }))
            }
            "write" => ("kv/put", json!({ "key": key, "value": encoded("value") })),
            "leader" => ("maintenance/status", json!({})),
            _ => {
                // etcd expresses compare-and-set as a transaction.
                let compare = json!({ "key": key, "target": "VALUE", "value": encoded("from") });
                let put = json!({ "requestPut": { "key": key, "value": encoded("to") } });
                ("kv/txn", json!({ "compare": [compare], "success": [put] }))
            }
        };
        let request = Request::post(format!("/v3/{path}")).json(&body);
        let (call, received) = match http::exchange(context, call, request) {
            Ok(exchanged) => exchanged,
            Err(failure) => return failure,
        };

        let response: Value = serde_json::from_str(&received.body).unwrap_or_default();

        // Every successful etcd response has a `header` field.
        if received.is_error || response["header"].is_null() {
            let is_refused =
                received.meaning(&context.config, call.kind()) == Some(Meaning::NotDone);
            return call.end(
                if is_refused { Outcome::NotDone } else { Outcome::Unknown },
                received.text(),
            );
        }
        let value =
            response["kvs"][0]["value"].as_str().and_then(|text| BASE64_STANDARD.decode(text).ok());
        let result = match call.kind() {
            "read" => json!({ "value": value.as_deref().map(String::from_utf8_lossy) }),
            "leader" if response["leader"] != response["header"]["member_id"] => {
                return call.end(Outcome::NotDone, received.text());
            }
            "cas" if response["succeeded"] != true => json!({ "refused": true }),
            _ => json!({}),
        };
        let header = |name: &str| response["header"][name].as_str().unwrap_or("?");
        call.end(
            Outcome::Done(result),
            format!("revision {}, term {}", header("revision"), header("raft_term")),
        )
    }
}
