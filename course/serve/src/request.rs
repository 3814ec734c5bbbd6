//! Checks the body that a client wants to send to the program, over HTTP or WebSocket.

use framework::{body::VALUE_BYTES_MAX, error::ApiError};
use hyper::StatusCode;
use node_tester::{language::Language, translate};
use serde_json::Value;

/// A program wraps a client's value in its messages and records, and these may be only 128 levels deep.
const DEPTH_MAX: usize = 64;

/// Parses the JSON of a client.
pub(crate) fn parse(bytes: &[u8], language: Language) -> Result<Value, ApiError> {
    if bytes.len() > VALUE_BYTES_MAX {
        let message = translate!(
            language,
            "The request is larger than the limit of {VALUE_BYTES_MAX} bytes.",
            "La requête dépasse la limite de {VALUE_BYTES_MAX} octets."
        );
        return Err(ApiError::too_large("body_too_large", message));
    }
    let value = serde_json::from_slice(bytes).map_err(|error| {
        let message = translate!(
            language,
            "The body is not valid JSON: {error}.",
            "Le corps n'est pas du JSON valide : {error}."
        );
        ApiError::bad_request("not_json", message)
    })?;
    if depth(&value) > DEPTH_MAX {
        let message = translate!(
            language,
            "The body is nested more than {DEPTH_MAX} levels deep.",
            "Le corps dépasse {DEPTH_MAX} niveaux d'imbrication."
        );
        return Err(ApiError::bad_request("bad_value", message));
    }
    Ok(value)
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// Refuses what is not a request. With `init` a client could rename the node, and with `in_reply_to` it could answer in
/// place of the disk or a peer. If `allowed_types` is empty, all other types are allowed.
pub(crate) fn check(
    body: &Value,
    allowed_types: &[String],
    language: Language,
) -> Result<(), ApiError> {
    let problem = match body["type"].as_str() {
        None => [
            "A request must be a JSON object with a `type`.",
            "Une requête doit être un objet JSON avec un `type`.",
        ],
        Some("init") => {
            ["Only the server may send `init`.", "Seul le serveur peut envoyer `init`."]
        }
        Some(kind)
            if !allowed_types.is_empty()
                && !allowed_types.iter().any(|allowed| allowed == kind) =>
        {
            let types = allowed_types.join(", ");
            let message = translate!(
                language,
                "This node takes only these requests: {types}.",
                "Ce nœud n'accepte que ces requêtes : {types}."
            );
            return Err(ApiError::new(StatusCode::FORBIDDEN, "bad_type", message));
        }
        _ if body.get("in_reply_to").is_some() => [
            "A request must not contain `in_reply_to`.",
            "Une requête ne doit pas contenir `in_reply_to`.",
        ],
        _ if body.get("msg_id").is_some_and(|id| !id.is_u64()) => {
            ["`msg_id` must be a whole number.", "`msg_id` doit être un entier."]
        }
        _ => return Ok(()),
    };
    Err(ApiError::bad_request("bad_field", language.choose(problem)))
}

/// The error for a request that found the program's queue full.
pub(crate) fn busy(language: Language) -> ApiError {
    ApiError::unavailable(
        "busy",
        language.choose([
            "Too many messages are waiting for the program. Try again soon.",
            "Trop de messages attendent le programme. Réessayez dans un instant.",
        ]),
    )
}
