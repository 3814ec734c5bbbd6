//! Parses the messages in a JSON body.

use prost::Message;
use serde::de::DeserializeOwned;
use serde_json::{Deserializer, Value};
use tonic::{Code, Status};

use crate::MESSAGE_BYTES_MAX;

/// Parses the first object of `body`. An empty body is a message without fields.
pub(super) fn parse_one<M: Message + Default + DeserializeOwned>(body: &[u8]) -> Result<M, Status> {
    parse_objects(body, Code::InvalidArgument).next().unwrap_or_else(|| Ok(M::default()))
}

/// Parses all objects of `body`, up to the first invalid object. That is an error only if no valid object precedes it,
/// because etcd would already have sent the earlier ones.
pub(super) fn parse_all<M>(body: &[u8]) -> Result<Vec<M>, Status>
where
    M: Message + Default + DeserializeOwned,
{
    let mut messages = Vec::new();
    // etcd responds with this code too.
    for object in parse_objects(body, Code::Unknown) {
        match object {
            Ok(message) => messages.push(message),
            Err(status) if messages.is_empty() => return Err(status),
            Err(_) => break,
        }
    }
    Ok(messages)
}

fn parse_objects<M>(body: &[u8], code: Code) -> impl Iterator<Item = Result<M, Status>>
where
    M: Message + Default + DeserializeOwned,
{
    let objects = Deserializer::from_slice(body).into_iter::<Value>();
    objects.map(move |object| {
        let message =
            object.and_then(parse_message).map_err(|error| Status::new(code, error.to_string()))?;
        check_size(message)
    })
}

fn parse_message<M: Default + DeserializeOwned>(mut object: Value) -> Result<M, serde_json::Error> {
    if object.is_null() {
        return Ok(M::default());
    }
    drop_nulls(&mut object);
    serde_json::from_value(object)
}

/// Removes fields that are null, since they count as missing.
fn drop_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(drop_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(drop_nulls),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn check_size<M: Message>(message: M) -> Result<M, Status> {
    let length = message.encoded_len();
    if length > MESSAGE_BYTES_MAX {
        return Err(Status::resource_exhausted(format!(
            "grpc: received message larger than max ({length} vs. {MESSAGE_BYTES_MAX})"
        )));
    }
    Ok(message)
}
