//! Reads the fields of a request. Errors name the field that is missing, out of range or of the wrong type.

use api::Field;
use api::queue::{ConfigureQueue, Priority};
use bytes::Bytes;
use queue::{PRIORITY_HIGH, PRIORITY_LOW, PRIORITY_NORMAL, Retry};

use super::DEFAULT_QUEUE;
use framework::{api_request::ApiRequest, error::ApiError};

/// The error for a field of a body.
pub(super) fn invalid(field: &Field) -> ApiError {
    match &*field.name {
        "lease" => super::lease::invalid_lease(),
        "priority" => invalid_priority(),
        _ => framework::fields::invalid(field),
    }
}

fn invalid_priority() -> ApiError {
    let what = "\"high\", \"normal\", \"low\" or a whole number from 0 to 4294967295; the lowest is served first";
    framework::fields::bad_field("priority", what)
}

/// The number of a priority, if the field is present.
pub(super) fn priority(priority: Option<Priority>) -> Result<Option<u32>, ApiError> {
    match priority {
        None => Ok(None),
        Some(Priority::Number(number)) => Ok(Some(number)),
        Some(Priority::Name(name)) => match &*name {
            "high" => Ok(Some(PRIORITY_HIGH)),
            "normal" => Ok(Some(PRIORITY_NORMAL)),
            "low" => Ok(Some(PRIORITY_LOW)),
            _ => Err(invalid_priority()),
        },
    }
}

/// The retry policy, with missing fields from `default`.
pub(super) fn retry(fields: &ConfigureQueue, default: Retry) -> Retry {
    let backoff_ms = fields.backoff_ms.map_or(default.backoff_ms, u64::from);
    let limit_ms = fields.backoff_limit_ms.map_or(default.backoff_limit_ms, u64::from);
    // As in the course, `maxRetries` counts the first attempt as well.
    let attempts_max = fields.max_retries.map(|limit| limit.map_or(0, |count| count.max(1)));
    Retry {
        attempts_max: attempts_max.unwrap_or(default.attempts_max),
        backoff_ms,
        backoff_limit_ms: limit_ms.max(backoff_ms),
        jitter_percent: fields
            .jitter_percent
            .map_or(default.jitter_percent, |percent| percent.0 as u8),
    }
}

/// The queue that the query parameter `queue` names.
pub(super) fn queue_parameter(request: &ApiRequest) -> Bytes {
    bytes(request.query.get("queue").unwrap_or(DEFAULT_QUEUE))
}

/// The bytes of a text.
pub(super) fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::{ConfigureQueue, priority, retry};
    use api::{Input, queue::ReleaseTask};
    use queue::Retry;
    use serde_json::{Value, json};

    fn parse<T: Input>(value: &Value) -> Option<T> {
        T::from_object(value.as_object()?.clone()).ok()
    }

    #[test]
    fn a_priority_has_a_name_or_a_number() {
        let read = |value: Value| {
            let body: ReleaseTask = parse(&json!({ "lease": 1, "priority": value }))?;
            priority(body.priority).ok()?
        };
        assert_eq!(read(json!("high")), Some(512));
        assert_eq!(read(json!("normal")), Some(65_536));
        assert_eq!(read(json!("low")), Some(1 << 24));
        assert_eq!(read(json!(0)), Some(0));
        for wrong in [json!("urgent"), json!(-1), json!(1.5), json!(1u64 << 32), json!([])] {
            assert!(read(wrong.clone()).is_none(), "{wrong}");
        }
    }

    #[test]
    fn missing_retry_fields_keep_their_default() {
        let read = |value: Value| {
            parse::<ConfigureQueue>(&value).map(|body| retry(&body, Retry::default()))
        };
        assert_eq!(read(json!({})), Some(Retry::default()));
        let three = read(json!({ "maxRetries": 5 })).unwrap();
        assert_eq!(three, Retry { attempts_max: 5, ..Retry::default() });
        assert_eq!(read(json!({ "maxRetries": 0 })).unwrap().attempts_max, 1);
        assert_eq!(read(json!({ "maxRetries": null })).unwrap().attempts_max, 0);
        assert_eq!(read(json!({ "backoffMs": 100_000 })).unwrap().backoff_limit_ms, 100_000);
        assert_eq!(read(json!({ "jitterPercent": 101 })), None);
    }
}
