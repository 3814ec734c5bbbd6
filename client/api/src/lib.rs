//! The requests and responses of the HTTP APIs. Servers, the client and the commands share these types, and the OpenAPI
//! documents are derived from them. The comment of a field is its description there.
//!
//! The macros below add the derives of serde and schemars. They tell null from absent as TypeScript does:
//!
//! ```text
//! declaration        in Rust      in JSON, where names are in camel case
//! name: T            T            always present
//! name: Option<T>    Option<T>    always present; `None` is null
//! name?: T           Option<T>    `None` is absent; null is refused in a request
//! name?: T | null    Option<T>    `None` is absent; null means the same
//! ```
//! A response may come from another version. So its missing fields get their defaults, unknown ones are ignored, and a
//! word from a list, such as a role, is a string.

/// Declares one struct. `$optional` never matches: a repetition can be expanded only if it contains a variable.
macro_rules! object {
    ($(#[$attribute:meta])* $name:ident {
        $($(#[$field_attribute:meta])* $field:ident $(? $(@$optional:tt)?)?: $type:ty $(| $null:ident)?),* $(,)?
    }) => {
        #[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(rename_all = "camelCase")]
        #[allow(missing_docs, reason = "a field has a description only if its name is not enough")]
        $(#[$attribute])*
        pub struct $name {$(
            $(#[$field_attribute])*
            $($($optional)? #[serde(skip_serializing_if = "Option::is_none")] #[schemars(required)])?
            $(#[schemars(extend("or" = (stringify!($null))))])?
            pub $field: $($($optional)? Option<)? $type $($($optional)? >)?,
        )*}
    };
}

/// Declares bodies and queries of requests.
macro_rules! requests {
    ($($(#[$attribute:meta])* struct $name:ident $fields:tt)*) => {$(
        object!($(#[$attribute])* #[schemars(inline)] $name $fields);

        impl crate::Input for $name {
            fn fields() -> &'static [crate::Field] {
                static FIELDS: std::sync::OnceLock<Vec<crate::Field>> = std::sync::OnceLock::new();
                crate::input::cached_fields(&FIELDS, crate::schema::of::<Self>)
            }
        }
    )*};
}

/// Declares responses, and parts of them, that have a name in the OpenAPI document.
macro_rules! components {
    ($($(#[$attribute:meta])* struct $name:ident $fields:tt)*) => {$(
        object!($(#[$attribute])* #[serde(default)] #[schemars(!default)] $name $fields);
    )*};
}

/// Declares the other responses and their parts.
macro_rules! responses {
    ($($(#[$attribute:meta])* struct $name:ident $fields:tt)*) => {
        components!($($(#[$attribute])* #[schemars(inline)] struct $name $fields)*);
    };
}

pub mod bank;
pub mod chat;
pub mod controls;
pub mod dynamo;
mod input;
pub mod kv;
pub mod node;
pub mod queue;
mod scalar;
pub mod schema;
pub mod shop;
pub mod store;

pub use input::{Field, Input};
pub use scalar::{Integer, RawJson, Text, base64_if_binary, exact_bytes, text};
pub use serde::Serialize;

/// Encodes a request or a response.
///
/// # Panics
/// If it contains a map whose keys are not texts. No type of this crate does.
pub fn to_json(body: &impl Serialize) -> String {
    serde_json::to_string(body).expect("the keys of all maps are texts")
}

/// Reads a response. JSON of another shape, such as null for a node that does not respond, gives the default.
#[must_use]
pub fn read<T: serde::de::DeserializeOwned + Default>(body: &serde_json::Value) -> T {
    T::deserialize(body).unwrap_or_default()
}
