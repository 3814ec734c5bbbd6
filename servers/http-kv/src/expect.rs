//! The JSON field `expect`: the condition of a compare-and-set.

use api::kv::Expected;
use hyper::StatusCode;
use kv::Expect;

use framework::error::ApiError;

/// Parses `expect`: null means that the key must not exist, a string that the value must be equal, and `{"revision":
/// n}` that the pair was last written at that revision.
pub(super) fn parse(expected: Option<Option<Expected>>) -> Expect {
    match expected {
        None => Expect::Any,
        Some(None) => Expect::Absent,
        Some(Some(Expected::Equal(text))) => Expect::Value(text.into()),
        Some(Some(Expected::Unchanged { revision })) => Expect::Revision(revision),
    }
}

/// The condition does not hold, and nothing was written. `current` is the revision that last wrote the pair, if it
/// exists.
pub(super) fn mismatch(current: Option<u64>) -> ApiError {
    let message = match current {
        None => "The key does not exist, but was expected to; nothing was changed.",
        Some(_) => "The key exists, but not as expected; nothing was changed.",
    };
    let error = ApiError::new(StatusCode::CONFLICT, "mismatch", message);
    let error = error.with(|body| body.current_revision = Some(current));
    current.into_iter().fold(error, ApiError::with_revision)
}

pub(super) fn invalid_expect() -> ApiError {
    ApiError::bad_request(
        "bad_expect",
        "The field \"expect\" must be null (the key must not exist), a string (the value must \
         be equal) or {\"revision\": n}.",
    )
}

#[cfg(test)]
mod tests {
    use api::{Field, Input, kv::DeletePair};
    use kv::Expect;
    use serde_json::{Value, json};

    fn parse(value: Option<&Value>) -> Result<Expect, &'static Field> {
        let object = value.into_iter().map(|value| ("expect".to_owned(), value.clone())).collect();
        DeletePair::from_object(object).map(|body| super::parse(body.expect))
    }

    #[test]
    fn expect_has_four_forms() {
        assert_eq!(parse(None).unwrap(), Expect::Any);
        assert_eq!(parse(Some(&json!(null))).unwrap(), Expect::Absent);
        assert_eq!(parse(Some(&json!("a"))).unwrap(), Expect::Value("a".into()));
        assert_eq!(parse(Some(&json!({"revision": 7}))).unwrap(), Expect::Revision(7));
    }

    #[test]
    fn other_values_of_expect_are_refused() {
        for wrong in [json!(1), json!([1]), json!({}), json!({"revision": -1}), json!({"rev": 1})] {
            assert!(parse(Some(&wrong)).is_err(), "{wrong}");
        }
    }
}
