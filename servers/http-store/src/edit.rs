//! `PUT /entry`, `DELETE /entry` and `POST /entry/expire`: changes of values of any type, in any database. Each is
//! executed as Redis commands.

use std::time::{SystemTime, UNIX_EPOCH};

use api::Input;
use api::store::{Changed, Expiry, RemoveItem, WriteItem};
use bytes::Bytes;
use framework::{
    access::AuthenticatedUser,
    api_request::ApiRequest,
    error::ApiError,
    fields::{bad_field, invalid},
    response::ApiResponse,
};
use serde_json::Value;
use store::CommandArgs;
use system_access::store::StoreServer;

use super::{
    entries::database,
    level::WriteConcern,
    read::command_args,
    table::Action,
    write::{WriteResult, execute},
};

pub(super) async fn change(
    server: &StoreServer,
    request: &ApiRequest,
    caller: Option<AuthenticatedUser>,
    action: Action,
) -> Result<ApiResponse, ApiError> {
    let key = request.key()?;
    let commands = commands(request, action)?;
    let result =
        execute(server, request, caller, database(request)?, key, commands, WriteConcern::Majority)
            .await?;
    let WriteResult { revision, .. } = result.expect("a write that waits has a result");
    Ok(ApiResponse::ok(&Changed { revision }))
}

/// The commands that a request stands for.
pub(super) fn commands(request: &ApiRequest, action: Action) -> Result<Vec<CommandArgs>, ApiError> {
    let key = request.key()?;
    let mut body = request.object()?;
    if action == Action::RemoveItem && body.is_empty() {
        return Ok(vec![command_args(&[b"del", &key])]);
    }
    // Fields that the type does not use are ignored, whatever they contain.
    let used: &[&str] = match (action, body.get("type").and_then(Value::as_str)) {
        (_, Some("list")) => &["position"],
        (Action::RemoveItem, Some("stream")) => &["id"],
        (_, Some("hash" | "stream")) => &["field"],
        (_, Some("zset")) => &["value", "score"],
        _ => &["value"],
    };
    let is_required = |name: &str| {
        (request.route.body)().iter().any(|field| field.is_required && field.name == name)
    };
    body.retain(|name, _| name == "type" || used.contains(&name.as_str()) || is_required(name));
    match action {
        Action::WriteItem => {
            Ok(vec![write_command(&key, Input::from_object(body).map_err(invalid)?)?])
        }
        Action::Expire => Ok(vec![match Expiry::from_object(body).map_err(invalid)?.ttl_seconds {
            None => command_args(&[b"persist", &key]),
            Some(seconds) => command_args(&[b"expire", &key, seconds.0.to_string().as_bytes()]),
        }]),
        _ => remove_commands(&key, Input::from_object(body).map_err(invalid)?),
    }
}

fn write_command(key: &[u8], body: WriteItem) -> Result<CommandArgs, ApiError> {
    let value = body.value.as_bytes();
    Ok(match (&*body.r#type, body.position) {
        ("string", _) => command_args(&[b"set", key, value, b"keepttl"]),
        ("list", Some(at)) => command_args(&[b"lset", key, at.0.to_string().as_bytes(), value]),
        ("list", None) => command_args(&[b"rpush", key, value]),
        ("hash", _) => command_args(&[b"hset", key, &required(body.field, "field")?, value]),
        ("set", _) => command_args(&[b"sadd", key, value]),
        ("zset", _) => command_args(&[b"zadd", key, &required(body.score, "score")?, value]),
        ("stream", _) => {
            command_args(&[b"xadd", key, b"*", &required(body.field, "field")?, value])
        }
        _ => return Err(bad_field("type", "string, list, hash, set, zset or stream")),
    })
}

fn remove_commands(key: &[u8], body: RemoveItem) -> Result<Vec<CommandArgs>, ApiError> {
    let (name, item) = match body.r#type.as_deref() {
        Some("list") => {
            let position = body.position.ok_or_else(|| bad_field("position", "a whole number"))?;
            // Redis removes list items only by value, so the item is first set to a unique value.
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            let marker = format!("\0removed at {}", now.as_nanos());
            return Ok(vec![
                command_args(&[b"lset", key, position.0.to_string().as_bytes(), marker.as_bytes()]),
                command_args(&[b"lrem", key, b"1", marker.as_bytes()]),
            ]);
        }
        Some("hash") => (b"hdel", required(body.field, "field")?),
        Some("set") => (b"srem", required(body.value, "value")?),
        Some("zset") => (b"zrem", required(body.value, "value")?),
        Some("stream") => (b"xdel", required(body.id, "id")?),
        _ => return Err(bad_field("type", "list, hash, set, zset or stream")),
    };
    Ok(vec![command_args(&[name, key, &item])])
}

fn required(text: Option<String>, name: &str) -> Result<Bytes, ApiError> {
    text.map(Bytes::from).ok_or_else(|| bad_field(name, "a text"))
}
