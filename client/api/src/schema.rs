//! JSON schemas for the OpenAPI documents.

pub use schemars::{JsonSchema, SchemaGenerator};
use schemars::{Schema, generate::SchemaSettings, transform::transform_subschemas};
use serde_json::{Value, json};

/// Returns the schema of a type, and adds the named ones in it to the generator.
pub type Describe = fn(&mut SchemaGenerator) -> Value;

/// A generator for one document.
#[must_use]
pub fn generator() -> SchemaGenerator {
    let mut settings = SchemaSettings::draft2020_12().for_serialize().with_transform(normalize);
    settings.definitions_path = "/components/schemas".into();
    settings.into_generator()
}

/// The [`Describe`] of a type.
pub fn of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Value {
    let mut schema = generator.subschema_for::<T>();
    normalize(&mut schema);
    schema.to_value()
}

/// Closes objects, replaces the formats of Rust's numbers with limits, and writes null as a choice of `anyOf`, which
/// more client generators support than a list of types.
fn normalize(schema: &mut Schema) {
    if schema.as_bool() == Some(false) {
        return;
    }
    transform_subschemas(&mut normalize, schema);
    let object = schema.ensure_object();
    if let Some(format) = object.remove("format") {
        let maximum = if format == "uint32" { u32::MAX.into() } else { u64::MAX };
        object.entry("maximum").or_insert_with(|| maximum.into());
    }
    let mut alternative = object.remove("or");
    if let Some(Value::Array(types)) = object.get_mut("type") {
        alternative = types.pop();
        object["type"] = types.remove(0);
    }
    if object.get("type").is_some_and(|kind| kind == "object") {
        object.entry("additionalProperties").or_insert(Value::Bool(false));
    }
    let description = object.remove("description");
    if let Some(kind) = alternative {
        let choices = json!([std::mem::take(object), { "type": kind }]);
        object.insert("anyOf".to_owned(), choices);
    }
    if let Some(Value::String(text)) = description {
        object.insert("description".to_owned(), text.replace('\n', " ").into());
    }
}
