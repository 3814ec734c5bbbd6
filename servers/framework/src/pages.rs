//! Static files for browsers. They are not part of the API.

use hyper::{
    HeaderMap, Method, StatusCode,
    header::{
        ACCEPT, CACHE_CONTROL, CONTENT_SECURITY_POLICY, LOCATION, REFERRER_POLICY,
        X_CONTENT_TYPE_OPTIONS,
    },
    http::{HeaderValue, request::Parts},
};

use crate::response::ApiResponse;

/// The colours, fonts and controls that all pages share.
pub const BASE_STYLE: &str = include_str!("../base.css");

/// A static file.
#[derive(Clone, Copy, Debug)]
pub struct PageFile {
    /// The file name without a folder.
    pub name: &'static str,
    /// Its `Content-Type`.
    pub content_type: &'static str,
    /// Its content.
    pub bytes: &'static [u8],
}

impl PageFile {
    /// How long browsers may cache the file. If the name contains a hash, the content never changes.
    #[must_use]
    pub fn cache_control(&self) -> &'static str {
        let stem = self.name.split('.').next().unwrap_or_default();
        let hash = stem.rsplit_once('-').map(|(_, hash)| hash);
        let is_hash =
            |hash: &str| hash.len() == 16 && hash.bytes().all(|byte| byte.is_ascii_hexdigit());
        if hash.is_some_and(is_hash) { "public, max-age=31536000, immutable" } else { "no-cache" }
    }
}

/// A page and its files.
#[derive(Clone, Copy, Debug)]
pub struct PageFolder {
    /// Its path, with a slash at the end.
    pub path: &'static str,
    /// Its files. `index.html` is the page.
    pub files: &'static [PageFile],
    /// What the page may load and do (Content Security Policy), if that is limited.
    pub policy: Option<&'static str>,
}

/// The path of the simulated cluster.
pub(crate) const PLAY_PATH: &str = "/play/";
/// The path of the page for the running cluster.
pub(crate) const CLUSTER_PATH: &str = "/cluster/";
/// The path of the page that replays the last inputs of all nodes.
pub(crate) const REPLAY_PATH: &str = "/cluster/replay/";

/// The page for the running cluster uses only what its own node serves, and the controls of `archipel up` on this
/// machine. No other page may embed it, because a visitor could then be led to click on something that changes the
/// cluster.
pub(crate) const CLUSTER_POLICY: &str = "default-src 'self'; img-src 'self' data:; style-src-attr 'unsafe-inline'; \
     connect-src 'self' http://localhost:* http://127.0.0.1:*; object-src 'none'; base-uri 'none'; \
     form-action 'none'; frame-ancestors 'none'";

/// The response for a static file; `None` if the request is for something else.
pub(crate) fn find(folders: &[PageFolder], head: &Parts) -> Option<ApiResponse> {
    if !matches!(head.method, Method::GET | Method::HEAD) {
        return None;
    }
    let path = head.uri.path();
    if path == "/" && accepts_html(&head.headers) {
        // Clients other than browsers get the list of routes at this path.
        let folder = folders.iter().find(|folder| folder.path == CLUSTER_PATH)?;
        return Some(redirect(StatusCode::TEMPORARY_REDIRECT, folder.path));
    }
    folders.iter().find_map(|folder| find_in(folder, path))
}

/// True for browsers that open a page.
fn accepts_html(headers: &HeaderMap) -> bool {
    let values = headers.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|range| {
        range.split(';').next().is_some_and(|kind| kind.trim().eq_ignore_ascii_case("text/html"))
    })
}

fn redirect(status: StatusCode, path: &'static str) -> ApiResponse {
    ApiResponse::empty(status).header(LOCATION, HeaderValue::from_static(path))
}

fn find_in(folder: &PageFolder, path: &str) -> Option<ApiResponse> {
    let PageFolder { path: prefix, files, policy } = *folder;
    if path == prefix.trim_end_matches('/') {
        // The pages use relative links, which need the slash at the end.
        return Some(redirect(StatusCode::PERMANENT_REDIRECT, prefix));
    }
    let name = path.strip_prefix(prefix)?;
    let name = if name.is_empty() { "index.html" } else { name };
    let file = files.iter().find(|file| file.name == name)?;
    let cache_control = HeaderValue::from_static(file.cache_control());
    let response =
        ApiResponse::file(file.content_type, file.bytes).header(CACHE_CONTROL, cache_control);
    Some(match policy {
        Some(policy) => response
            .header(CONTENT_SECURITY_POLICY, HeaderValue::from_static(policy))
            .header(REFERRER_POLICY, HeaderValue::from_static("same-origin"))
            .header(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
        None => response,
    })
}

#[cfg(test)]
mod tests {
    use super::{CLUSTER_PATH, CLUSTER_POLICY, PLAY_PATH, PageFile, PageFolder, find};
    use hyper::{Method, Request};

    const FILES: &[PageFile] =
        &[PageFile { name: "index.html", content_type: "text/html", bytes: b"<p>" }];
    const FOLDERS: [PageFolder; 2] = [
        PageFolder { path: PLAY_PATH, files: FILES, policy: None },
        PageFolder { path: CLUSTER_PATH, files: FILES, policy: Some(CLUSTER_POLICY) },
    ];

    /// The status and a header of the response.
    fn response(method: Method, path: &str, accept: &str, header: &str) -> Option<(u16, String)> {
        let request = Request::builder().method(method).uri(path).header("accept", accept);
        let head = request.body(()).unwrap().into_parts().0;
        let response = find(&FOLDERS, &head)?.into_response();
        let header = response.headers().get(header).map(|value| value.to_str().unwrap().to_owned());
        Some((response.status().as_u16(), header.unwrap_or_default()))
    }

    #[test]
    fn only_existing_files_are_served_and_only_to_read_requests() {
        let status = |method, path| response(method, path, "*/*", "x").map(|(status, _)| status);
        assert_eq!(status(Method::GET, "/play/"), Some(200));
        assert_eq!(status(Method::HEAD, "/play/index.html"), Some(200));
        assert_eq!(status(Method::GET, "/play"), Some(308));
        assert_eq!(status(Method::GET, "/play/other.html"), None);
        assert_eq!(status(Method::POST, "/play/"), None);
        assert_eq!(status(Method::GET, "/kv/play"), None);
    }

    #[test]
    fn browsers_find_the_page_for_the_cluster_at_the_root() {
        let root = |method, accept| response(method, "/", accept, "location");
        let browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";
        assert_eq!(root(Method::GET, browser), Some((307, CLUSTER_PATH.to_owned())));
        assert_eq!(root(Method::GET, "*/*"), None);
        assert_eq!(root(Method::GET, "application/json"), None);
        assert_eq!(root(Method::POST, browser), None);
    }

    #[test]
    fn no_other_page_may_embed_the_page_for_the_cluster() {
        let policy =
            |path| response(Method::GET, path, "*/*", "content-security-policy").unwrap().1;
        assert!(policy("/cluster/").contains("frame-ancestors 'none'"));
        assert_eq!(policy("/play/"), "");
    }

    #[test]
    fn a_file_with_a_hash_in_its_name_is_cached_for_good() {
        let cache = |name| PageFile { name, content_type: "", bytes: b"" }.cache_control();
        assert_eq!(cache("index.html"), "no-cache");
        assert_eq!(cache("some-thing.js"), "no-cache");
        assert!(cache("cluster-0123456789abcdef.wasm.gz").contains("immutable"));
    }
}
