//! Errors for the fields of a JSON body. They name the field, but never echo its value.

use api::Field;

use crate::error::ApiError;

/// The error for an invalid field.
pub fn bad_field(name: &str, what: &str) -> ApiError {
    ApiError::bad_request("bad_field", format!("The field {name:?} must be {what}."))
}

/// The error for a field that is missing or does not match its schema.
pub fn invalid(field: &Field) -> ApiError {
    bad_field(&field.name, &field.expected())
}

/// Like `invalid`, but with the given error code.
pub fn invalid_as(field: &Field, code: &'static str) -> ApiError {
    ApiError::bad_request(code, invalid(field).message().to_owned())
}
