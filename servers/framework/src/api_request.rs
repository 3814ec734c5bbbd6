//! [`ApiRequest`]: an HTTP request as handlers see it.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

use api::node::CLIENT_BYTES_MAX;
use api::{Field, Input};
use base64::{Engine, prelude::BASE64_STANDARD};
use bytes::Bytes;
use hyper::{HeaderMap, header::HeaderValue};
use kernel::{ClientId, Session};
use notation::percent;
use serde_json::{Map, Value, value::RawValue};
use xxhash_rust::xxh3::xxh3_128;

use crate::{client_info::ClientInfo, error::ApiError, fields, route::Route};

/// A request with its complete body.
#[derive(Debug)]
pub struct ApiRequest {
    /// The matching route.
    pub route: &'static Route,
    /// The path parameter, decoded; empty if the route has none.
    pub path_parameter: String,
    /// The query parameters.
    pub query: Query,
    /// The headers.
    pub headers: HeaderMap,
    /// The complete body.
    pub body: Bytes,
    /// The client that sent it.
    pub client: Arc<ClientInfo>,
}

impl ApiRequest {
    /// The key that the query names, which may be any bytes: the parameter `key`, or `keyBase64`.
    pub fn key(&self) -> Result<Bytes, ApiError> {
        match (self.query.get("key"), self.query.get("keyBase64")) {
            (Some(key), None) => Ok(Bytes::copy_from_slice(key.as_bytes())),
            (None, Some(key)) => BASE64_STANDARD.decode(key).map(Bytes::from).map_err(|error| {
                let message =
                    format!("The parameter \"keyBase64\" must be base64 with padding: {error}.");
                ApiError::bad_request("bad_query", message)
            }),
            _ => {
                let message = "Specify the key with the parameter \"key\" or \"keyBase64\".";
                Err(ApiError::bad_request("bad_query", message))
            }
        }
    }

    /// Parses the body.
    pub fn parse<T: Input>(&self) -> Result<T, ApiError> {
        self.parse_or(fields::invalid)
    }

    /// Parses the body, with the caller's error for an invalid field.
    pub fn parse_or<T: Input>(&self, error: fn(&Field) -> ApiError) -> Result<T, ApiError> {
        T::from_object(self.object()?).map_err(error)
    }

    /// Parses the body as a JSON object and refuses unknown fields: a misspelt `expect` must not turn a conditional
    /// write into an unconditional one. An empty body counts as an empty object if no field is required.
    pub fn object(&self) -> Result<Map<String, Value>, ApiError> {
        let known_names: Vec<&str> = (self.route.body)().iter().map(|field| &*field.name).collect();
        if self.body.is_empty() {
            if !(self.route.body)().iter().any(|field| field.is_required) {
                return Ok(Map::new());
            }
            let fields = known_names.join(", ");
            return Err(ApiError::bad_request(
                "not_json",
                format!("The body is empty. Send a JSON object with these fields: {fields}."),
            ));
        }
        let value: Value = serde_json::from_slice(&self.body).map_err(|error| {
            ApiError::bad_request("not_json", format!("The body is not JSON: {error}."))
        })?;
        let Value::Object(object) = value else {
            return Err(ApiError::bad_request(
                "not_json",
                "The body must be a JSON object, {...}.",
            ));
        };
        if let Some(name) = object.keys().find(|name| !known_names.contains(&name.as_str())) {
            let fields = known_names.join(", ");
            let message = format!("Unknown field {name:?}. Valid fields: {fields}.");
            return Err(ApiError::bad_request("bad_field", message));
        }
        Ok(object)
    }

    /// A field of the body exactly as it was sent.
    pub fn raw_field(&self, name: &str) -> Option<Bytes> {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_slice(&self.body).ok()?;
        fields.get(name).map(|value| self.body.slice_ref(value.get().as_bytes()))
    }

    /// The idempotency key of the request: `X-Client-Id`, which no other client uses, and `X-Serial`, the client's
    /// number for this request. `None` if the route does not support it.
    pub fn session(&self) -> Result<Option<Session>, ApiError> {
        if !self.route.has_session() {
            return Ok(None);
        }
        session_of(&self.headers)
    }

    /// The header `Warning` for a write with an idempotency key that its route ignores. Such a write cannot be refused:
    /// clients, ours among them, send a key with every write.
    pub(crate) fn ignored_key_warning(&self) -> Option<HeaderValue> {
        const WARNING: &str = "299 - \"This route ignores X-Client-Id and X-Serial: \
                               a repeated request is executed again.\"";
        let has_key =
            || ["x-client-id", "x-serial"].into_iter().any(|name| self.headers.contains_key(name));
        let is_ignored = !self.route.is_read_only && !self.route.has_session() && has_key();
        is_ignored.then(|| HeaderValue::from_static(WARNING))
    }

    /// The value of a header, which must be UTF-8 text.
    pub fn text_header(&self, name: &str) -> Result<Option<&str>, ApiError> {
        header_text(&self.headers, name)
    }
}

/// The idempotency key in these headers.
pub fn session_of(headers: &HeaderMap) -> Result<Option<Session>, ApiError> {
    match (header_text(headers, "x-client-id")?, header_text(headers, "x-serial")?) {
        (None, None) => Ok(None),
        (Some(client), Some(serial)) => session(client, serial).map(Some),
        _ => Err(ApiError::bad_request(
            "bad_header",
            "Send X-Client-Id and X-Serial together, or neither of them.",
        )),
    }
}

fn header_text<'a>(headers: &'a HeaderMap, name: &str) -> Result<Option<&'a str>, ApiError> {
    let Some(value) = headers.get(name) else {
        return Ok(None);
    };
    let text = std::str::from_utf8(value.as_bytes()).map_err(|_| {
        ApiError::bad_request("bad_header", format!("The header {name} is not valid UTF-8."))
    })?;
    Ok(Some(text))
}

fn session(client: &str, serial: &str) -> Result<Session, ApiError> {
    if client.is_empty() || client.len() > CLIENT_BYTES_MAX {
        return Err(ApiError::bad_request(
            "bad_header",
            format!("X-Client-Id must be 1 to {CLIENT_BYTES_MAX} bytes long."),
        ));
    }
    let serial = serial.parse().map_err(|_| {
        ApiError::bad_request("bad_header", "X-Serial must be a whole number from 0 to 2^64 - 1.")
    })?;
    // With 128 bits, a collision among a billion clients occurs in one of 10^20 clusters.
    Ok(Session::new(ClientId(xxh3_128(client.as_bytes())), serial))
}

fn invalid_parameter(field: &Field) -> ApiError {
    let message = format!("The parameter {:?} must be {}.", field.name, field.expected());
    ApiError::bad_request("bad_query", message)
}

/// The decoded query parameters.
#[derive(Debug, Default)]
pub struct Query {
    pairs: Vec<(String, String)>,
}

impl Query {
    /// Parses `a=1&b=2`. As in HTML forms, `+` stands for a space.
    pub fn parse(text: &str) -> Result<Self, ApiError> {
        let decode = |part: &str| {
            let with_spaces = part.replace('+', "%20");
            percent::decode(&with_spaces).map(Cow::into_owned).ok_or_else(|| {
                ApiError::bad_request("bad_query", "The query is not percent-encoded UTF-8.")
            })
        };
        let mut pairs = Vec::new();
        for part in text.split('&').filter(|part| !part.is_empty()) {
            let (name, value) = part.split_once('=').unwrap_or((part, ""));
            pairs.push((decode(name)?, decode(value)?));
        }
        Ok(Self { pairs })
    }

    /// The value of a parameter, if it was sent.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.pairs.iter().find(|(other, _)| other == name).map(|(_, value)| value.as_str())
    }

    /// The value of an integer parameter up to `max`, if it was sent.
    pub fn number(&self, name: &str, max: u64) -> Result<Option<u64>, ApiError> {
        let Some(text) = self.get(name) else {
            return Ok(None);
        };
        text.parse().ok().filter(|number| *number <= max).map(Some).ok_or_else(|| {
            let message = format!("The parameter {name:?} must be a whole number from 0 to {max}.");
            ApiError::bad_request("bad_query", message)
        })
    }

    /// Reads all parameters.
    pub fn read<T: Input>(&self) -> Result<T, ApiError> {
        T::from_object(self.to_object(T::fields())).map_err(invalid_parameter)
    }

    /// The parameters as the JSON that their schemas describe. A parameter that cannot be converted stays a string.
    fn to_object(&self, fields: &[Field]) -> Map<String, Value> {
        let entry = |field: &Field| {
            let text = self.get(&field.name)?;
            let value = match field.schema["type"].as_str() {
                Some("integer") => text.parse::<u64>().ok().map(Value::from),
                Some("boolean") => text.parse().ok().map(Value::Bool),
                Some("array") => Some(self.all(&field.name).collect()),
                _ => None,
            };
            Some((field.name.clone(), value.unwrap_or_else(|| text.into())))
        };
        fields.iter().filter_map(entry).collect()
    }

    /// All values of a parameter in their order.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.pairs.iter().filter(move |(other, _)| other == name).map(|(_, value)| value.as_str())
    }

    /// True if there are no parameters.
    pub const fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Refuses parameters that are not in `known_names`.
    pub fn check_names(&self, known_names: &[Field]) -> Result<(), ApiError> {
        let known_names: Vec<&str> = known_names.iter().map(|field| &*field.name).collect();
        let unknown = self.pairs.iter().find(|(name, _)| !known_names.contains(&name.as_str()));
        unknown.map_or(Ok(()), |(name, _)| {
            let message = match known_names.as_slice() {
                [] => format!("Unknown parameter {name:?}. This path takes no parameters."),
                _ => format!(
                    "Unknown parameter {name:?}. Valid parameters: {}.",
                    known_names.join(", ")
                ),
            };
            Err(ApiError::bad_request("bad_query", message))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{ApiRequest, Arc, Query};
    use crate::{route::find, system::tests::SHOP};
    use api::{
        Input,
        kv::{PairsQuery, PrefixQuery},
        shop::NewAnimal,
    };
    use bytes::Bytes;
    use hyper::{HeaderMap, Method};

    fn request(method: &Method, path: &str, body: &'static str) -> ApiRequest {
        let found = find(&SHOP, method, path).unwrap();
        ApiRequest {
            route: found.route,
            path_parameter: found.path_parameter,
            query: Query::default(),
            headers: HeaderMap::new(),
            body: Bytes::from_static(body.as_bytes()),
            client: Arc::default(),
        }
    }

    #[test]
    fn a_query_is_decoded_and_unknown_parameters_are_refused() {
        let query = Query::parse("prefix=a%2Fb+c&limit=5").unwrap();
        assert_eq!(query.get("prefix"), Some("a/b c"));
        assert_eq!(query.get("after"), None);
        assert!(query.check_names(PairsQuery::fields()).is_ok());
        assert!(query.check_names(PrefixQuery::fields()).is_err());
        assert_eq!(query.read::<PairsQuery>().unwrap().limit.unwrap().0, 5);
        for wrong in ["limit=0", "limit=1001", "limit=x", "limit="] {
            let error = Query::parse(wrong).unwrap().read::<PairsQuery>().unwrap_err();
            assert_eq!(
                error.message(),
                "The parameter \"limit\" must be a whole number from 1 to 1000."
            );
        }
        assert!(Query::parse("prefix=%ff").is_err());
    }

    #[test]
    fn a_body_must_be_an_object_of_known_fields() {
        let put = |body| request(&Method::POST, "/goods", body).object();
        assert!(put(r#"{"name":"a"}"#).is_ok());
        for invalid in ["", "[]", "5", "{", r#"{"nmae":"a"}"#, "\u{fffd}"] {
            assert!(put(invalid).is_err(), "{invalid}");
        }
        assert!(
            request(&Method::DELETE, "/shelf/a", "").object().is_ok(),
            "nothing is required there"
        );
    }

    #[test]
    fn an_error_names_the_field_and_its_valid_values_but_not_the_value() {
        let price = "a whole number from 1 to 70368744177664";
        let text = "a text of 1 to 200 bytes";
        for (body, name, expected) in [
            (r#"{"species":"a","name":"b"}"#, "price", price),
            (r#"{"species":"a","name":"b","price":0}"#, "price", price),
            (r#"{"species":"a","name":"b","price":1.5}"#, "price", price),
            (r#"{"price":"4242","species":"a","name":"b"}"#, "price", price),
            (r#"{"species":"","name":"b","price":1}"#, "species", text),
            (r#"{"species":"a","name":"b","price":1,"picture":null}"#, "picture", text),
        ] {
            let error = request(&Method::POST, "/goods", body).parse::<NewAnimal>().unwrap_err();
            assert_eq!(error.message(), format!("The field {name:?} must be {expected}."));
        }
    }

    #[test]
    fn a_field_can_be_read_as_it_was_sent() {
        let request =
            request(&Method::POST, "/goods", r#"{"name": "a\u0041",  "price" : [1.10, 1E2] }"#);
        assert_eq!(request.raw_field("price").unwrap(), "[1.10, 1E2]");
        assert_eq!(request.raw_field("name").unwrap(), r#""a\u0041""#);
        assert!(request.raw_field("colour").is_none());
    }

    #[test]
    fn a_session_needs_a_client_id_and_a_serial() {
        let session_with = |client: Option<&str>, serial: Option<&str>| {
            let mut request = request(&Method::DELETE, "/shelf/a", "");
            for (name, value) in [("x-client-id", client), ("x-serial", serial)] {
                if let Some(value) = value {
                    request.headers.insert(name, value.parse().unwrap());
                }
            }
            request.session()
        };
        assert!(session_with(None, None).unwrap().is_none());
        assert_eq!(session_with(Some("app-7"), Some("12")).unwrap().unwrap().serial, 12);
        assert!(session_with(Some("app-7"), None).is_err());
        assert!(session_with(Some("app-7"), Some("-1")).is_err());
        assert!(session_with(Some(&"x".repeat(65)), Some("1")).is_err());
    }
}
