//! Cross-origin resource sharing (CORS): tells browsers which pages of other sites may send requests and read
//! responses.

use hyper::{
    HeaderMap, Method, StatusCode,
    header::{
        ACCESS_CONTROL_ALLOW_CREDENTIALS, ACCESS_CONTROL_ALLOW_HEADERS,
        ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN, ACCESS_CONTROL_EXPOSE_HEADERS,
        ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_HEADERS, ACCESS_CONTROL_REQUEST_METHOD,
        HeaderName, HeaderValue, VARY,
    },
    http::request::Parts,
};

use crate::response::ApiResponse;

/// How long a browser may cache the response to a preflight request, in seconds.
const PREFLIGHT_MAX_AGE: HeaderValue = HeaderValue::from_static("600");
const TRUE: HeaderValue = HeaderValue::from_static("true");

/// Browsers send this header before a public page may access a server in a private network.
const REQUEST_PRIVATE: HeaderName =
    HeaderName::from_static("access-control-request-private-network");
const ALLOW_PRIVATE: HeaderName = HeaderName::from_static("access-control-allow-private-network");

/// The response to a preflight request from an allowed `origin`; `None` for other requests.
pub(super) fn preflight(head: &Parts, origin: &HeaderValue) -> Option<ApiResponse> {
    let requested = |name| head.headers.get(name).cloned();
    if head.method != Method::OPTIONS {
        return None;
    }
    let method = requested(ACCESS_CONTROL_REQUEST_METHOD)?;
    let response = ApiResponse::empty(StatusCode::NO_CONTENT)
        .header(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone())
        .header(ACCESS_CONTROL_ALLOW_CREDENTIALS, TRUE)
        .header(ACCESS_CONTROL_ALLOW_METHODS, method)
        .header(ACCESS_CONTROL_MAX_AGE, PREFLIGHT_MAX_AGE)
        .header(VARY, HeaderValue::from_static("origin"));
    let headers = requested(ACCESS_CONTROL_REQUEST_HEADERS)
        .map(|value| (ACCESS_CONTROL_ALLOW_HEADERS, value));
    let private = requested(REQUEST_PRIVATE).map(|_| (ALLOW_PRIVATE, TRUE));
    let allowed = headers.into_iter().chain(private);
    Some(allowed.fold(response, |response, (name, value)| response.header(name, value)))
}

/// Allows pages of `origin` to read a response with these headers.
pub(super) fn allow_reading(headers: &mut HeaderMap, origin: HeaderValue) {
    let names: Vec<&str> = headers.keys().map(HeaderName::as_str).collect();
    let names =
        HeaderValue::try_from(names.join(", ")).expect("header names are valid header values");
    headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, names);
    headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(ACCESS_CONTROL_ALLOW_CREDENTIALS, TRUE);
    headers.append(VARY, HeaderValue::from_static("origin"));
}
