//! Turns an HTTP request into a message for the program, and its reply into the response.
//!
//! ```text
//!   POST /TYPE {fields}                  TYPE {fields}
//!   GET /key/NAME, GET /kv/NAME          read {key}
//!   PUT /key/NAME VALUE                  write {key, value}
//!   DELETE /key/NAME, DELETE /kv/NAME    delete {key}
//!   POST /kv {key, value, expect}        write {key, value}, or with `expect` cas {key, from, to}
//!   GET /, /status, /ready, /health      answered by the server; a browser gets the page at /
//!   GET /leader, /tasks                  answered by the server
//! ```

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use framework::{
    ClientInfo, body::NAME_BYTES_MAX, error::ApiError, memory::MemoryPool, response::ApiResponse,
};
use hyper::{Method, StatusCode, header::HOST, http::request::Parts};
use node_tester::{language::Language, message::abbreviate, translate};
use notation::percent;
use serde_json::{Value, json};
use tokio::{task::spawn_blocking, time::timeout};

use crate::{
    request,
    router::{RequestOrigin, Router, lock},
    task_board::{event_of, now_ms, queue_fields},
    websocket,
};

/// Responds to a request.
pub(crate) async fn respond(
    router: Arc<Router>,
    head: Parts,
    body: Bytes,
    client: Arc<ClientInfo>,
    request_timeout: Duration,
    client_timeout: Duration,
    memory: Arc<MemoryPool>,
) -> Result<ApiResponse, ApiError> {
    let path = head.uri.path();
    let language = router.language;
    if head.uri.query().is_some_and(|query| !query.is_empty()) {
        return Err(ApiError::bad_request(
            "bad_query",
            language.choose([
                "Send the fields as JSON in the body, not in the query.",
                "Envoyez les champs en JSON dans le corps, et non dans l'adresse.",
            ]),
        ));
    }
    if head.method == Method::GET && matches!(path, "/" | "/status" | "/ready" | "/health") {
        return if framework::websocket::is_requested(&head.headers) {
            websocket::accept(&head.headers, router, client, client_timeout)
        } else {
            Ok(ApiResponse::ok(&router.status()))
        };
    }
    if head.method == Method::GET && path == "/leader" {
        return name_leader(&router);
    }
    if head.method == Method::GET && path == "/tasks" {
        let tasks = spawn_blocking(move || lock(&router.task_board).describe(now_ms())).await;
        return Ok(ApiResponse::ok(&tasks.unwrap_or_default()));
    }
    let (request, mut fields) = parse_route(&head.method, path, &body, language)?;
    request::check(&request, &router.request_types, language)?;
    let origin = RequestOrigin { tag: request["msg_id"].as_u64(), port: host_port(&head) };
    let reply = match queue_fields(&request) {
        Some(asked) => {
            // The call runs in its own task, so that the reply reaches the board even if the worker is killed while it
            // waits.
            let reply = tokio::spawn(call_queue(
                Arc::clone(&router),
                request,
                origin,
                asked,
                request_timeout,
            ));
            reply.await.map_err(|_| unknown_outcome(&router))??
        }
        None => call(&router, request, origin, request_timeout).await?,
    };
    let Value::Object(reply) = reply else { return Err(unknown_outcome(&router)) };
    for (name, value) in reply {
        if name != "in_reply_to" && name != "msg_id" {
            fields[name] = value;
        }
    }
    let response = ApiResponse::ok(&fields);
    let mut permit = memory.permit(framework::body::SMALL_BYTES_MAX);
    // The response is sent even if the memory budget is exhausted, because the request cannot be retried.
    permit.resize(response.length());
    Ok(response.holding(permit))
}

fn host_port(head: &Parts) -> Option<u16> {
    head.headers.get(HOST)?.to_str().ok()?.rsplit_once(':')?.1.parse().ok()
}

/// The name of the leader as a line of text, which a shell can pass to another command.
fn name_leader(router: &Router) -> Result<ApiResponse, ApiError> {
    let Some(name) = router.leader() else {
        let message = router.language.choose([
            "No reachable node shows the role `leader`. Try again soon.",
            "Aucun nœud joignable n'affiche le rôle `leader`. Réessayez dans un instant.",
        ]);
        return Err(ApiError::unavailable("no_leader", message).retry_after(1));
    };
    Ok(ApiResponse::text(StatusCode::OK, name + "\n"))
}

/// The body of the message for a request, and the fields that the response has in addition to those of the reply.
fn parse_route(
    method: &Method,
    path: &str,
    body: &[u8],
    language: Language,
) -> Result<(Value, Value), ApiError> {
    let (first, name) = match path.get(1..).unwrap_or_default().split_once('/') {
        Some((first, name)) => (first, Some(decode(name, language)?)),
        None => (path.get(1..).unwrap_or_default(), None),
    };
    match (method.as_str(), first, name) {
        ("GET", "key" | "kv", Some(key)) => {
            Ok((json!({ "type": "read", "key": key }), json!({ "key": key })))
        }
        ("PUT", "key", Some(key)) => {
            let value = request::parse(body, language)?;
            let fields = json!({ "success": true, "key": key, "value": value });
            Ok((json!({ "type": "write", "key": key, "value": value }), fields))
        }
        ("DELETE", "key" | "kv", Some(key)) => {
            Ok((json!({ "type": "delete", "key": key }), json!({ "success": true, "key": key })))
        }
        (_, "key", Some(_)) => Err(ApiError::method_not_allowed("GET, PUT, DELETE".to_owned())),
        (_, "kv", Some(_)) => Err(ApiError::method_not_allowed("GET, DELETE".to_owned())),
        (_, "", _) | (_, _, Some(_)) => {
            let message = language.choose([
                "There is no such route. POST /TYPE sends a request of that type to the \
                 program.",
                "Cette route n'existe pas. POST /TYPE envoie au programme une requête de ce \
                 type.",
            ]);
            Err(ApiError::new(StatusCode::NOT_FOUND, "no_such_route", message))
        }
        ("POST", "kv", None) => write_or_cas(&object(body, language)?, language),
        ("POST", kind, None) => {
            let mut request = object(body, language)?;
            request["type"] = decode(kind, language)?.into();
            Ok((request, json!({})))
        }
        _ => Err(ApiError::method_not_allowed("POST".to_owned())),
    }
}

fn write_or_cas(fields: &Value, language: Language) -> Result<(Value, Value), ApiError> {
    let is_known = |name: &String| matches!(name.as_str(), "key" | "value" | "expect");
    let are_all_known = fields.as_object().is_some_and(|fields| fields.keys().all(is_known));
    let (Some(key), Some(value), true) = (fields.get("key"), fields.get("value"), are_all_known)
    else {
        return Err(ApiError::bad_request(
            "bad_field",
            language.choose([
                "Send `key`, `value`, and optionally `expect`.",
                "Envoyez `key`, `value`, et éventuellement `expect`.",
            ]),
        ));
    };
    let request = match fields.get("expect") {
        Some(expected) => json!({ "type": "cas", "key": key, "from": expected, "to": value }),
        None => json!({ "type": "write", "key": key, "value": value }),
    };
    Ok((request, json!({ "key": key, "value": value })))
}

fn decode(part: &str, language: Language) -> Result<String, ApiError> {
    match percent::decode(part) {
        Some(name) if name.len() > NAME_BYTES_MAX => Err(ApiError::too_large(
            "key_too_large",
            translate!(
                language,
                "A name may be at most {NAME_BYTES_MAX} bytes long.",
                "Un nom ne doit pas dépasser {NAME_BYTES_MAX} octets."
            ),
        )),
        Some(name) if !name.is_empty() => Ok(name.into_owned()),
        _ => Err(ApiError::bad_request(
            "bad_path",
            language.choose([
                "A name in the path is empty, or is not percent-encoded UTF-8.",
                "Un nom du chemin est vide, ou n'est pas de l'UTF-8 encodé pour une URL.",
            ]),
        )),
    }
}

/// The fields in a body. An empty body has none.
fn object(body: &[u8], language: Language) -> Result<Value, ApiError> {
    let value =
        if body.trim_ascii().is_empty() { json!({}) } else { request::parse(body, language)? };
    if !value.is_object() {
        return Err(ApiError::bad_request(
            "not_json",
            language
                .choose(["The body must be a JSON object.", "Le corps doit être un objet JSON."]),
        ));
    }
    Ok(value)
}

/// Sends a request as a new client, and returns the reply unless it is an error.
async fn call(
    router: &Arc<Router>,
    mut request: Value,
    origin: RequestOrigin,
    limit: Duration,
) -> Result<Value, ApiError> {
    request["msg_id"] = 1.into();
    let mut client = router.connect(true);
    if !client.send(request, origin) {
        return Err(request::busy(router.language));
    }
    let Ok(reply) = timeout(limit, client.bodies.next()).await else {
        client.time_out();
        return Err(unknown_outcome(router));
    };
    let reply: Value = reply
        .and_then(|text| serde_json::from_slice(&text).ok())
        .ok_or_else(|| unknown_outcome(router))?;
    if reply["type"] == "error" { Err(error_of(&reply, router.language)) } else { Ok(reply) }
}

/// Like [`call`], and records on the task board what the reply confirms.
async fn call_queue(
    router: Arc<Router>,
    request: Value,
    origin: RequestOrigin,
    asked: Value,
    limit: Duration,
) -> Result<Value, ApiError> {
    let reply = call(&router, request, origin, limit).await?;
    let Some(event) = event_of(&asked, &reply, now_ms()) else { return Ok(reply) };
    let shared = Arc::clone(&router);
    if let Ok(Err(error)) = spawn_blocking(move || lock(&shared.task_board).record(&event)).await {
        router.warn(translate!(
            router.language,
            "The page's list of tasks cannot be saved: {error}.",
            "Impossible d'enregistrer la liste des tâches de la page : {error}."
        ));
    }
    Ok(reply)
}

fn unknown_outcome(router: &Router) -> ApiError {
    let message = match router.failure() {
        Some(failure) => translate!(
            router.language,
            "{failure} The node stops, and its log has the details. The outcome is \
             unknown: the request may have been carried out.",
            "{failure} Le nœud s'arrête, et son log donne les détails. Le résultat est \
             inconnu : la requête a peut-être été exécutée."
        ),
        None => translate!(
            router.language,
            "The program has not replied in time. The outcome is unknown: the request \
             may have been carried out, or may still be.",
            "Le programme n'a pas répondu à temps. Le résultat est inconnu : la requête \
             a peut-être été exécutée, ou le sera plus tard."
        ),
    };
    ApiError::new(StatusCode::GATEWAY_TIMEOUT, "unknown", message)
}

/// The response for an error reply, by Maelstrom's code.
fn error_of(reply: &Value, language: Language) -> ApiError {
    let (status, code, meaning) = match node_tester::message::code::of(reply) {
        Some(0) => (
            StatusCode::GATEWAY_TIMEOUT,
            "unknown",
            [
                "The request has timed out, and its outcome is unknown",
                "Le délai a expiré, et le résultat de la requête est inconnu",
            ],
        ),
        Some(1 | 11) => (
            StatusCode::SERVICE_UNAVAILABLE,
            "unavailable",
            [
                "The request cannot be served now",
                "La requête ne peut pas être traitée pour l'instant",
            ],
        ),
        Some(10) => (
            StatusCode::NOT_IMPLEMENTED,
            "not_supported",
            ["The request is not supported", "La requête n'est pas prise en charge"],
        ),
        Some(12) => (
            StatusCode::BAD_REQUEST,
            "bad_field",
            ["The request is malformed", "La requête est mal formée"],
        ),
        Some(20) => {
            (StatusCode::NOT_FOUND, "not_found", ["The key does not exist", "La clé n'existe pas"])
        }
        Some(21) => {
            (StatusCode::CONFLICT, "exists", ["The key exists already", "La clé existe déjà"])
        }
        Some(22) => (
            StatusCode::CONFLICT,
            "mismatch",
            ["The value is not the expected one", "La valeur n'est pas celle attendue"],
        ),
        Some(14 | 30) => (
            StatusCode::CONFLICT,
            "aborted",
            ["The request was aborted", "La requête a été annulée"],
        ),
        _ => (
            StatusCode::INTERNAL_SERVER_ERROR,
            "fault",
            [
                "The request has failed, and its outcome is unknown",
                "La requête a échoué, et son résultat est inconnu",
            ],
        ),
    };
    let meaning = language.choose(meaning);
    let message = match reply.get("text").map(|text| abbreviate(text, 500)) {
        Some(text) => translate!(
            language,
            "{meaning}. The program says {text}.",
            "{meaning}. Le programme dit {text}."
        ),
        None => format!("{meaning}."),
    };
    let error = ApiError::new(status, code, message)
        .with(|body| body.program_code = Some(node_tester::message::code::of(reply).into()));
    if status == StatusCode::SERVICE_UNAVAILABLE { error.retry_after(1) } else { error }
}
