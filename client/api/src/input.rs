//! [`Input`]: reads the body or the query of a request, and says which field is wrong.

use std::sync::OnceLock;

use serde::de::{DeserializeOwned, value::MapDeserializer};
use serde_json::{Map, Value};

use crate::schema::{Describe, generator};

/// The body or the query of a request.
pub trait Input: DeserializeOwned {
    /// Its fields, from its schema.
    fn fields() -> &'static [Field];

    /// Reads the fields of an object, and ignores others.
    ///
    /// # Errors
    /// A field that is missing or invalid. serde's own message is dropped, because it may quote a secret.
    fn from_object(object: Map<String, Value>) -> Result<Self, &'static Field> {
        let mut last = None;
        let values = values(Self::fields(), object)?;
        let entries: &mut dyn Iterator<Item = (&str, Value)> =
            &mut values.into_iter().map(|(field, value)| {
                last = Some(field);
                (field.name.as_str(), value)
            });
        let input = Self::deserialize(MapDeserializer::new(entries));
        input.map_err(|_| last.expect("no required field is missing, so a value was refused"))
    }
}

/// A field of a body, or a parameter.
#[derive(Debug)]
pub struct Field {
    /// Its name in JSON.
    pub name: String,
    /// The schema of its value, with its description.
    pub schema: Value,
    /// False if it may be absent.
    pub is_required: bool,
}

impl Field {
    /// The valid values in words, which continue "must be".
    #[must_use]
    pub fn expected(&self) -> String {
        expected(&self.schema)
    }

    fn is_nullable(&self) -> bool {
        match self.schema["anyOf"].as_array() {
            Some(choices) => choices.iter().any(|choice| choice["type"] == "null"),
            None => self.schema["type"].is_null(),
        }
    }
}

fn expected(schema: &Value) -> String {
    if let Some(choices) = schema["anyOf"].as_array() {
        let choices = choices.iter().filter(|choice| choice["type"] != "null");
        return Vec::from_iter(choices.map(expected)).join(" or ");
    }
    if let Some(words) = schema["enum"].as_array() {
        return Vec::from_iter(words.iter().map(Value::to_string)).join(" or ");
    }
    match (schema["type"].as_str(), schema.get("maxLength")) {
        (Some("integer"), _) => {
            format!("a whole number from {} to {}", schema["minimum"], schema["maximum"])
        }
        (Some("string"), Some(max)) => format!("a text of {} to {max} bytes", schema["minLength"]),
        (Some("string"), None) => "a text".to_owned(),
        (Some("boolean"), _) => "true or false".to_owned(),
        (Some("array"), _) => format!("a list, each item {}", expected(&schema["items"])),
        (Some(_), _) => "an object".to_owned(),
        (None, _) => "present".to_owned(),
    }
}

/// The values of the fields that are present. serde would take null for absent everywhere, so that is checked here.
fn values(
    fields: &[Field],
    mut object: Map<String, Value>,
) -> Result<Vec<(&Field, Value)>, &Field> {
    let mut values = Vec::with_capacity(object.len());
    for field in fields {
        match object.iter_mut().find(|(name, _)| **name == field.name) {
            None if field.is_required => return Err(field),
            None => {}
            Some((_, Value::Null)) if !field.is_nullable() => return Err(field),
            Some((_, value)) => values.push((field, value.take())),
        }
    }
    Ok(values)
}

pub(crate) fn cached_fields(cache: &OnceLock<Vec<Field>>, describe: Describe) -> &[Field] {
    cache.get_or_init(|| {
        let object = describe(&mut generator());
        let field = |(name, schema): (&String, &Value)| Field {
            name: name.clone(),
            schema: schema.clone(),
            is_required: object["required"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|required| required == name),
        };
        object["properties"].as_object().into_iter().flatten().map(field).collect()
    })
}
