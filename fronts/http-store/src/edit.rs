//! `PUT /entry`, `DELETE /entry` and `POST /entry/expire`: changes of values of any type, in any database. Each is
//! executed as Redis commands.

use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use front::{
    Front,
    access::AuthenticatedUser,
    api_request::ApiRequest,
    error::ApiError,
    fields::{bad_field, integer, text},
    response::ApiResponse,
};
use serde_json::{Map, Value, json};
use store::CommandArgs;

use super::{
    entries::database,
    level::WriteConcern,
    read::command_args,
    table::{Action, SECONDS_MAX},
    write::{WriteResult, execute},
};

/// The highest position in a list that JSON numbers hold exactly.
pub(super) const POSITION_MAX: u64 = (1 << 53) - 1;

type Body = Map<String, Value>;

pub(super) async fn change(
    front: &Front,
    request: &ApiRequest,
    caller: Option<AuthenticatedUser>,
    action: Action,
) -> Result<ApiResponse, ApiError> {
    let key = request.key()?;
    let commands = commands(request, action)?;
    let result = execute(
        front,
        request,
        caller,
        (database(request)?, key),
        commands,
        WriteConcern::Majority,
    )
    .await?;
    let WriteResult { revision, .. } = result.expect("a write that waits has a result");
    Ok(ApiResponse::ok(&json!({ "revision": revision })))
}

/// The commands that a request stands for.
pub(super) fn commands(request: &ApiRequest, action: Action) -> Result<Vec<CommandArgs>, ApiError> {
    let (key, body) = (request.key()?, request.object()?);
    match action {
        Action::WriteItem => Ok(vec![write_command(&key, &body)?]),
        Action::Expire if body.get("ttlSeconds") == Some(&Value::Null) => {
            Ok(vec![command_args(&[b"persist", &key])])
        }
        Action::Expire => {
            let seconds = integer(&body, "ttlSeconds", 1..=SECONDS_MAX)?.to_string();
            Ok(vec![command_args(&[b"expire", &key, seconds.as_bytes()])])
        }
        _ if body.is_empty() => Ok(vec![command_args(&[b"del", &key])]),
        _ => remove_commands(&key, &body),
    }
}

fn write_command(key: &[u8], body: &Body) -> Result<CommandArgs, ApiError> {
    let value = any_text(body, "value")?;
    Ok(match body.get("type").and_then(Value::as_str) {
        Some("string") => command_args(&[b"set", key, &value, b"keepttl"]),
        Some("list") if body.contains_key("position") => {
            command_args(&[b"lset", key, position(body)?.as_bytes(), &value])
        }
        Some("list") => command_args(&[b"rpush", key, &value]),
        Some("hash") => command_args(&[b"hset", key, &any_text(body, "field")?, &value]),
        Some("set") => command_args(&[b"sadd", key, &value]),
        Some("zset") => command_args(&[b"zadd", key, &any_text(body, "score")?, &value]),
        Some("stream") => command_args(&[b"xadd", key, b"*", &any_text(body, "field")?, &value]),
        _ => return Err(bad_field("type", "string, list, hash, set, zset or stream")),
    })
}

fn remove_commands(key: &[u8], body: &Body) -> Result<Vec<CommandArgs>, ApiError> {
    let (name, field): (&[u8], &str) = match body.get("type").and_then(Value::as_str) {
        Some("list") => {
            // Redis removes items of a list only by value, so the item first gets a value that no other has.
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            let marker = format!("\0removed at {}", now.as_nanos());
            return Ok(vec![
                command_args(&[b"lset", key, position(body)?.as_bytes(), marker.as_bytes()]),
                command_args(&[b"lrem", key, b"1", marker.as_bytes()]),
            ]);
        }
        Some("hash") => (b"hdel", "field"),
        Some("set") => (b"srem", "value"),
        Some("zset") => (b"zrem", "value"),
        Some("stream") => (b"xdel", "id"),
        _ => return Err(bad_field("type", "list, hash, set, zset or stream")),
    };
    Ok(vec![command_args(&[name, key, &any_text(body, field)?])])
}

fn position(body: &Body) -> Result<String, ApiError> {
    Ok(integer(body, "position", 0..=POSITION_MAX)?.to_string())
}

fn any_text(body: &Body, name: &str) -> Result<Bytes, ApiError> {
    text(body, name, 0..=usize::MAX).map_err(|_| bad_field(name, "a text"))
}
