//! Runs that a page watches through a `PlayResponder`.

mod captions;
mod mutants;
mod repeatable_runs;
mod split_votes;
mod stories;
mod typed_fields;

use archipel_player::PlayResponder;
use serde_json::Value;

fn request(responder: &mut PlayResponder, fields: &Value) -> Value {
    let response: Value = serde_json::from_str(&responder.respond(&fields.to_string()))
        .expect("the response is JSON");
    assert!(response["error"].is_null(), "{fields}: {response}");
    response
}
