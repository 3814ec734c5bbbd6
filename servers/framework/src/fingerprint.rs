//! Idempotency fingerprints: hashes that identify the content of a request.
//!
//! A client retries a request with the same idempotency key, so that it takes effect only once. If the client used the
//! key for another request by mistake, it would get a response for something that was never done. The fingerprint
//! detects that, and the request is refused with 422, as in the IETF draft for the Idempotency-Key header. The
//! fingerprint depends only on what the client sent, so all nodes and versions compute the same value for a retry.
//!
//! Fingerprints are stored in the log and the tables next to the responses. They are not password hashes, so requests
//! that contain a password must not be fingerprinted.

use std::collections::BTreeMap;

use kernel::{FINGERPRINT_FORMAT, Session};
use serde_json::value::RawValue;
use xxhash_rust::xxh3::Xxh3;

use crate::{api_request::ApiRequest, node_server::NodeServer};

/// Parameters that only affect when and how a request is answered. They may differ between retries.
const RESPONSE_PARAMETERS: [&str; 4] = ["ack", "consistency", "forward", "wait"];

/// Adds the fingerprint to a session once all members of the cluster support it.
pub fn with_fingerprint(
    server: &NodeServer,
    session: Session,
    fingerprint: impl FnOnce() -> u64,
) -> Session {
    let are_compared = server.written_format() >= FINGERPRINT_FORMAT;
    Session { fingerprint: are_compared.then(fingerprint), ..session }
}

/// The fingerprint of an HTTP request.
pub fn of_call(request: &ApiRequest) -> u64 {
    // The name of the path parameter in the route may change, so it is left out.
    let (before, rest) = request.route.path.split_once('{').unwrap_or((request.route.path, ""));
    let after = rest.split_once('}').map_or("", |(_, after)| after);
    let mut parts = vec![request.route.method.method().to_string(), before.to_owned()];
    parts.extend([request.path_parameter.clone(), after.to_owned()]);
    let mut names: Vec<&str> = (request.route.query)().iter().map(|field| &*field.name).collect();
    names.retain(|name| !RESPONSE_PARAMETERS.contains(name));
    names.sort_unstable();
    for name in names {
        parts.extend(request.query.all(name).flat_map(|value| [name.to_owned(), value.to_owned()]));
    }
    fingerprint_of(&parts, &request.body)
}

/// The fingerprint of a request with these parts and this body. The order of JSON fields does not matter.
pub fn fingerprint_of(parts: &[impl AsRef<str>], body: &[u8]) -> u64 {
    let mut hash = Xxh3::new();
    let mut add = |part: &[u8]| {
        hash.update(&(part.len() as u64).to_le_bytes());
        hash.update(part);
    };
    add(&(parts.len() as u64).to_le_bytes());
    parts.iter().for_each(|part| add(part.as_ref().as_bytes()));
    // Values are compared as text, because different numbers in JSON may become equal when they are parsed.
    match serde_json::from_slice::<BTreeMap<String, &RawValue>>(body) {
        Ok(fields) => fields.iter().for_each(|(name, value)| {
            add(name.as_bytes());
            add(value.get().as_bytes());
        }),
        // An empty body is equivalent to an empty object.
        Err(_) if body.trim_ascii().is_empty() => {}
        Err(_) => add(body.trim_ascii()),
    }
    hash.digest()
}

#[cfg(test)]
mod tests {
    use super::{ApiRequest, fingerprint_of, of_call};
    use crate::{api_request::Query, route::find, system::tests::SHOP};
    use hyper::{HeaderMap, Method};

    fn request(method: &Method, path: &str, query: &str, body: &'static str) -> u64 {
        let found = find(&SHOP, method, path).unwrap();
        of_call(&ApiRequest {
            route: found.route,
            path_parameter: found.path_parameter,
            query: Query::parse(query).unwrap(),
            headers: HeaderMap::new(),
            body: body.into(),
            client: std::sync::Arc::default(),
        })
    }

    #[test]
    fn only_equal_requests_have_equal_fingerprints() {
        let post = |body| request(&Method::POST, "/goods", "", body);
        let first = post(r#"{"name":"a","price":1.10}"#);
        assert_eq!(first, post(" {\"price\" : 1.10,\n \"name\": \"a\"}"));
        for other in
            [r#"{"name":"b","price":1.10}"#, r#"{"name":"a","price":1.1}"#, r#"{"name":"a"}"#, ""]
        {
            assert_ne!(first, post(other), "{other}");
        }
        let delete = |path| request(&Method::DELETE, path, "", "");
        assert_eq!(delete("/shelf/a%62"), delete("/shelf/ab"));
        assert_eq!(delete("/shelf/a"), request(&Method::DELETE, "/shelf/a", "", "{}"));
        assert_ne!(delete("/shelf/a"), delete("/shelf/b"));
    }

    /// Nodes of different versions compare these values. New lines may be added, but existing ones must never change.
    #[test]
    fn fingerprints_are_the_same_in_every_version() {
        let fingerprints = [
            fingerprint_of(&["POST", "/kv", "", ""], br#"{"key":"a","value":"1"}"#),
            fingerprint_of(&["DELETE", "/kv/", "a", ""], b""),
            fingerprint_of(&["PUT", "/key/", "a", ""], b" [1, 2] "),
        ];
        assert_eq!(
            fingerprints,
            [2_302_513_047_497_080_796, 4_160_171_042_099_056_533, 11_840_295_454_525_908_459]
        );
    }
}
