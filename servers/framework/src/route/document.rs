//! Generates an OpenAPI document from the routes, for client generators, API explorers and tests.

use api::node::{ErrorBody, SessionHeaders};
use api::schema::{self, SchemaGenerator};
use api::{Field, Input, Text};
use serde_json::{Map, Value, json};

use super::{BodySpec, ResponseSpec, Route, all};
use crate::{response::REVISION, system::HttpApi};

const DESCRIPTION: &str = "Bodies are JSON. An error contains a human-readable message, `error`, and a \
                           machine-readable `code`. If the outcome of a write is unknown, the status is 504.";

/// The text about idempotency keys that is appended for a system with a leader.
const IDEMPOTENCY: &str = " Repeated with the same `X-Client-Id` and `X-Serial`, the write takes effect only once. \
                           Both headers together are its idempotency key: another request with the same key is \
                           refused with 422.";

/// The text that is appended instead for a leaderless system, which cannot detect that a write is a retry.
const NO_IDEMPOTENCY: &str = " If too few nodes have acknowledged a change in time, the status is 503. The change may \
                              then still become visible, and a repeated change takes effect again.";

/// Errors that every request may get: it is invalid, not authenticated or not permitted, too slow, too large or over
/// the rate limit, the node is damaged, or there is no majority.
const ERROR_STATUSES: [u16; 8] = [400, 401, 403, 408, 413, 429, 500, 503];
/// Errors that writes may get in addition: a conflict, an unknown outcome, or a full disk.
const WRITE_ERROR_STATUSES: [u16; 3] = [409, 504, 507];
/// The error for an idempotency key that another request has used.
const KEY_REUSED_STATUS: u16 = 422;

/// Generates the OpenAPI document of a node.
#[must_use]
pub fn document(api: &HttpApi) -> Value {
    let mut schemas = schema::generator();
    let mut paths = Map::new();
    for route in all(api) {
        let path = paths.entry(route.path.replace("{+", "{")).or_insert_with(|| json!({}));
        path[route.method.method().as_str().to_lowercase()] = operation(route, &mut schemas);
    }
    let refusal = schema::of::<ErrorBody>(&mut schemas);
    let repetition = if api.has_leader { IDEMPOTENCY } else { NO_IDEMPOTENCY };
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": format!("archipel {}", api.system),
            "version": env!("CARGO_PKG_VERSION"),
            "description": format!("{DESCRIPTION}{repetition}"),
            "license": { "name": "MIT", "identifier": "MIT" },
        },
        "servers": [{ "url": "/" }],
        // While there are no users, no credential is needed.
        "security": [{}, { "password": [] }, { "token": [] }],
        "paths": paths,
        "components": {
            "schemas": schemas.take_definitions(true),
            "responses": { "Refusal": {
                "description": "The request failed.",
                "content": { "application/json": { "schema": refusal } },
            } },
            "securitySchemes": {
                "password": { "type": "http", "scheme": "basic" },
                "token": { "type": "http", "scheme": "bearer" },
            },
        },
    })
}

fn operation(route: &Route, schemas: &mut SchemaGenerator) -> Value {
    let mut parameters = Vec::new();
    if let Some(name) = route.path_parameter() {
        let describe = if name == "id" {
            schema::of::<u64>
        } else {
            schema::of::<Text<{ u32::MAX as usize }>>
        };
        let field = Field { name: name.to_owned(), schema: describe(schemas), is_required: true };
        parameters.push(parameter(&field, "path"));
    }
    parameters.extend((route.query)().iter().map(|field| parameter(field, "query")));
    if route.has_session() {
        parameters.extend(SessionHeaders::fields().iter().map(|field| parameter(field, "header")));
    }
    let mut operation = json!({
        "operationId": operation_id(route),
        "summary": route.summary,
        "parameters": parameters,
    });
    let body = (route.body)();
    if !body.is_empty() {
        let properties =
            Map::from_iter(body.iter().map(|field| (field.name.clone(), field.schema.clone())));
        let required =
            Vec::from_iter(body.iter().filter(|field| field.is_required).map(|field| &field.name));
        let schema = json!({
            "type": "object", "properties": properties, "required": required, "additionalProperties": false,
        });
        operation["requestBody"] = json!({
            "required": !required.is_empty(),
            "content": { "application/json": { "schema": schema } },
        });
    }
    operation["responses"] = responses(route, schemas);
    operation
}

fn parameter(field: &Field, location: &str) -> Value {
    let mut schema = field.schema.clone();
    let description = schema.as_object_mut().and_then(|schema| schema.shift_remove("description"));
    json!({
        "name": field.name,
        "in": location,
        "required": field.is_required,
        "description": description.unwrap_or_else(|| "".into()),
        "schema": schema,
    })
}

fn responses(route: &Route, schemas: &mut SchemaGenerator) -> Value {
    let mut responses = Map::new();
    for spec in route.responses {
        responses.insert(spec.status.to_string(), response(spec, schemas));
    }
    let mut error_statuses = [&ERROR_STATUSES, route.refusals].concat();
    error_statuses.extend(route.path_parameter().map(|_| 404));
    if !route.is_read_only {
        error_statuses.extend(WRITE_ERROR_STATUSES);
    }
    error_statuses.extend(route.has_session().then_some(KEY_REUSED_STATUS));
    error_statuses.sort_unstable();
    for status in error_statuses {
        let refusal = json!({ "$ref": "#/components/responses/Refusal" });
        responses.insert(status.to_string(), refusal);
    }
    Value::Object(responses)
}

fn response(spec: &ResponseSpec, schemas: &mut SchemaGenerator) -> Value {
    let mut response = json!({ "description": "Success." });
    match spec.body {
        BodySpec::Nothing => response["description"] = "Success, without content.".into(),
        BodySpec::Text => {
            response["content"] = json!({ "text/plain": { "schema": { "type": "string" } } });
        }
        BodySpec::Bytes => {
            response["content"] = json!({ "application/octet-stream": {} });
        }
        BodySpec::Json(describe) => {
            let schema = describe(schemas);
            response["content"] = json!({ "application/json": { "schema": schema } });
        }
    }
    if spec.has_revision {
        let about = "Revision of the last write to the pair.";
        response["headers"][REVISION.as_str()] =
            json!({ "description": about, "schema": schema::of::<u64>(schemas) });
    }
    response
}

/// A unique operation id for generated code, such as `postQueuesNamePause`.
fn operation_id(route: &Route) -> String {
    let mut name = route.method.method().as_str().to_lowercase();
    for part in route.path.split(|character: char| !character.is_ascii_alphanumeric()) {
        let (first, rest) = part.split_at(part.len().min(1));
        name.push_str(&first.to_uppercase());
        name.push_str(rest);
    }
    name
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::Value;

    use super::{all, document};
    use crate::system::tests::SHOP;

    #[test]
    fn every_route_has_an_operation_with_a_unique_id() {
        let document = document(&SHOP);
        let operations: Vec<&Value> = document["paths"]
            .as_object()
            .unwrap()
            .values()
            .flat_map(|path| path.as_object().unwrap().values())
            .collect();
        assert_eq!(operations.len(), all(&SHOP).count());
        let names: BTreeSet<_> =
            operations.iter().map(|operation| operation["operationId"].as_str()).collect();
        assert_eq!(names.len(), operations.len());
    }

    #[test]
    fn every_reference_can_be_resolved() {
        let document = document(&SHOP);
        let text = document.to_string();
        for reference in text.split("\"$ref\":\"#").skip(1) {
            let location = reference.split('"').next().unwrap();
            assert!(document.pointer(location).is_some(), "{location}");
        }
    }
}
