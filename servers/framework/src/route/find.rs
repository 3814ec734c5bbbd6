//! Finds the route for a method and a path.

use std::borrow::Cow;

use hyper::{HeaderMap, Method, StatusCode};
use notation::percent;

use super::{Route, node};
use crate::{error::ApiError, system::HttpApi};

/// A route with its path parameter.
#[derive(Clone, Debug)]
pub(crate) struct RouteMatch {
    pub route: &'static Route,
    /// The path parameter, decoded; empty if the route has none.
    pub path_parameter: String,
}

impl RouteMatch {
    /// Browsers remove `.` and `..` from a path, even if they are percent-encoded. So a client may leave the path
    /// parameter empty, and send these two names in the header `X-Path-Parameter`.
    pub(crate) fn with_dots(mut self, headers: &HeaderMap) -> Self {
        let name = headers.get("x-path-parameter").and_then(|value| value.to_str().ok());
        if let Some(dots @ ("." | "..")) = name
            && self.path_parameter.is_empty()
            && self.route.path_parameter().is_some()
        {
            self.path_parameter.push_str(dots);
        }
        self
    }
}

/// All routes of a node. Those of its system come first.
pub(crate) fn all(api: &HttpApi) -> impl Iterator<Item = &Route> {
    let is_possible = move |route: &&Route| api.has_leader || !route.action.needs_leader();
    let common = node::ROUTES.iter().filter(is_possible).chain(crate::backup::ROUTES);
    api.routes.iter().chain(common)
}

/// Finds the route of a request.
///
/// # Errors
/// If the path does not exist, or does not support the method.
pub(crate) fn find(
    api: &'static HttpApi,
    method: &Method,
    path: &str,
) -> Result<RouteMatch, ApiError> {
    let at_path: Vec<(&Route, &str)> =
        all(api).filter_map(|route| Some((route, match_path(route.path, path)?))).collect();
    if at_path.is_empty() {
        return Err(no_such_route(api.system, path));
    }
    let Some((route, subject)) = at_path.iter().find(|(route, _)| route.accepts(method)) else {
        return Err(ApiError::method_not_allowed(allowed_methods(
            at_path.iter().map(|(route, _)| *route),
        )));
    };
    Ok(RouteMatch { route, path_parameter: decode(subject)? })
}

impl Route {
    fn accepts(&self, method: &Method) -> bool {
        self.method.method() == *method || self.is_read_only && *method == Method::HEAD
    }
}

/// Matches a path against a route's pattern and returns the path parameter: empty if the pattern has none, `None` if
/// the path does not match.
fn match_path<'a>(pattern: &str, path: &'a str) -> Option<&'a str> {
    let Some((before, rest)) = pattern.split_once('{') else {
        return (pattern == path).then_some("");
    };
    let (name, after) = rest.split_once('}')?;
    let subject = path.strip_prefix(before)?.strip_suffix(after)?;
    (name.starts_with('+') || !subject.contains('/')).then_some(subject)
}

/// The methods of these routes for the `Allow` header. Reads come first.
fn allowed_methods<'a>(routes: impl Iterator<Item = &'a Route>) -> String {
    let mut routes: Vec<&Route> = routes.collect();
    routes.sort_by_key(|route| route.method);
    let mut allowed_methods = Vec::new();
    for route in routes {
        allowed_methods.push(route.method.method());
        allowed_methods.extend(route.is_read_only.then_some(Method::HEAD));
    }
    allowed_methods.iter().map(Method::as_str).collect::<Vec<_>>().join(", ")
}

/// Decodes the path parameter.
fn decode(encoded: &str) -> Result<String, ApiError> {
    percent::decode(encoded)
        .map(Cow::into_owned)
        .ok_or_else(|| ApiError::bad_request("bad_path", "The path is not percent-encoded UTF-8."))
}

pub(super) fn no_such_route(system: &str, path: &str) -> ApiError {
    let message =
        format!("There is no route {path} on a node of {system}. GET / lists all routes.");
    ApiError::new(StatusCode::NOT_FOUND, "no_such_route", message)
}

/// Finds a route that is never used because an earlier one matches the same requests.
#[must_use]
pub fn unreachable_route(api: &'static HttpApi) -> Option<&'static str> {
    let is_reached = |route: &&Route| {
        let (before, rest) = route.path.split_once('{').unwrap_or((route.path, ""));
        let after = rest.split_once('}').map_or("", |(_, after)| after);
        let subject = route.path_parameter().map_or("", |_| "7");
        let route_match = find(api, &route.method.method(), &format!("{before}{subject}{after}"));
        route_match.is_ok_and(|route_match| route_match.route.path == route.path)
    };
    all(api).find(|route| !is_reached(route)).map(|route| route.path)
}

#[cfg(test)]
mod tests {
    use hyper::Method;

    use super::{find, unreachable_route};
    use crate::system::tests::SHOP;

    fn route_match(path: &str) -> Option<(&'static str, String)> {
        let route_match = find(&SHOP, &Method::GET, path).ok()?;
        Some((route_match.route.path, route_match.path_parameter))
    }

    #[test]
    fn a_path_matches_one_route_and_its_parameter() {
        assert_eq!(route_match("/goods"), Some(("/goods", String::new())));
        assert_eq!(route_match("/goods/"), Some(("/goods/{+name}", String::new())));
        let sugar = Some(("/goods/{+name}", "sucré/a/b".to_owned()));
        assert_eq!(route_match("/goods/sucr%C3%A9%2Fa/b"), sugar);
        assert_eq!(route_match("/shelf/a%2Fb"), Some(("/shelf/{name}", "a/b".to_owned())));
    }

    #[test]
    fn unknown_paths_match_no_route() {
        for path in
            ["/nothing", "/goods2", "/members/1/demote", "/goods/%ff", "/status/", "/shelf/7/8"]
        {
            assert_eq!(route_match(path), None, "{path}");
        }
    }

    #[test]
    fn an_unknown_method_is_refused_with_the_allowed_ones() {
        let refusal = find(&SHOP, &Method::PATCH, "/shelf/a").unwrap_err();
        let response = refusal.into_api_response().into_response();
        assert_eq!(response.headers()["allow"], "GET, HEAD, PUT, DELETE");
        assert!(find(&SHOP, &Method::HEAD, "/members/1/promote").is_err());
    }

    #[test]
    fn no_route_hides_another() {
        assert_eq!(unreachable_route(&SHOP), None);
    }
}
