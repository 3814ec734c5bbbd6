//! A schema as a constant, for etcd's `GET /version`. Other routes derive theirs from the types in `api`.

use serde_json::{Map, Value, json};

use super::{BodySpec, ResponseSpec};

/// The schema of a JSON value.
#[derive(Clone, Copy, Debug)]
pub enum Schema {
    /// A string.
    Text,
    /// An object with exactly these fields.
    Object(&'static [Field]),
}

/// A field of an object.
#[derive(Clone, Copy, Debug)]
pub struct Field(&'static str, Schema);

impl Field {
    /// A required field.
    pub const fn new(name: &'static str, schema: Schema, _description: &str) -> Self {
        Self(name, schema)
    }
}

impl ResponseSpec {
    /// JSON with status 200.
    pub const fn ok(schema: Schema) -> Self {
        Self::new(200, BodySpec::Constant(schema))
    }
}

impl Schema {
    pub(super) fn as_json(self) -> Value {
        let Self::Object(fields) = self else { return json!({ "type": "string" }) };
        let properties = Map::from_iter(fields.iter().map(|it| (it.0.to_owned(), it.1.as_json())));
        let required = Vec::from_iter(properties.keys());
        json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": false })
    }
}
