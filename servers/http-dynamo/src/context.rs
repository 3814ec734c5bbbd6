//! The causal context of a response: the updates that the client has seen, as a string that the client passes back.
//!
//! ```text
//! base64url of: checksum u32 of the key and the rest | version vector, and the running totals of counters
//! ```
//! The checksum rejects a context that belongs to another key. With such a context, a write would claim to have seen
//! updates that do not exist, and later updates would be lost.

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use bytes::Bytes;
use dynamo::{Context, Key};
use framework::{api_request::ApiRequest, error::ApiError};
use hyper::header::HeaderName;
use kernel::{Wire, checksum::crc32c_of};

/// The header with the context.
pub(super) const CONTEXT_HEADER: HeaderName = HeaderName::from_static("x-context");

/// A longer context is sent only in the response body, because many clients and proxies refuse long headers.
pub(super) const HEADER_BYTES_MAX: usize = 8 << 10;

const CHECKSUM_BYTES: usize = 4;

/// The context of a client that has seen these updates.
pub(super) fn encode(key: &Key, seen: &Context) -> String {
    let vector = seen.to_bytes();
    let checksum = crc32c_of(&[&key.to_bytes(), &vector]);
    BASE64_URL_SAFE_NO_PAD.encode([&checksum.to_le_bytes()[..], &vector].concat())
}

/// The context that a request passes back, in its body or in a header.
pub(super) fn of_request(
    request: &ApiRequest,
    in_body: Option<&str>,
    key: &Key,
) -> Result<Option<Context>, ApiError> {
    let text =
        if in_body.is_some() { in_body } else { request.text_header(CONTEXT_HEADER.as_str())? };
    text.map(|text| decode(key, text).ok_or_else(invalid_context)).transpose()
}

fn decode(key: &Key, text: &str) -> Option<Context> {
    let bytes = Bytes::from(BASE64_URL_SAFE_NO_PAD.decode(text).ok()?);
    let (checksum, vector) = bytes.split_at_checked(CHECKSUM_BYTES)?;
    let is_valid = checksum == crc32c_of(&[&key.to_bytes(), vector]).to_le_bytes();
    is_valid.then(|| Context::from_bytes(bytes.slice(CHECKSUM_BYTES..)).ok())?
}

pub(super) fn invalid_context() -> ApiError {
    let message = "The context does not belong to this key. Read the key, and send the field \"context\" or the header \
                   X-Context exactly as you received it.";
    ApiError::bad_request("bad_context", message)
}

#[cfg(test)]
mod tests {
    use dynamo::{Actor, Key, Kind, RowNumber, VersionVector};
    use kernel::NodeId;

    use super::{decode, encode};

    #[test]
    fn a_context_belongs_to_one_key() {
        let [cart, other] =
            ["cart", "other"].map(|name| Key { kind: Kind::Map, name: name.into() });
        let mut seen = VersionVector::default();
        seen.add_next(Actor { node: NodeId(7), row: RowNumber(1) }, 1);
        let seen = seen.into();
        let context = encode(&cart, &seen);
        assert_eq!(decode(&cart, &context), Some(seen));
        assert_eq!(decode(&other, &context), None);
        for damaged in ["", "AAAA", &context[1..], &context[..context.len() - 2], "?"] {
            assert_eq!(decode(&cart, damaged), None, "{damaged}");
        }
    }
}
