//! An HTTP server for the pages of `archipel play` and `archipel learn`, and for the requests of pages whose cluster
//! runs in this program. Only browsers on this machine can use it, unless `archipel learn --listen` says otherwise.

use std::{
    net::{IpAddr, TcpListener},
    sync::Arc,
};

use bytes::Bytes;
use command::exit::{CommandError, CommandResult, Exit};
use editor_server::Machine;
use framework::{PageFile, page_server};
use http_body_util::{BodyExt, Full, Limited};
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::Incoming,
    header::{
        AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, HOST, HeaderValue, ORIGIN,
        X_CONTENT_TYPE_OPTIONS,
    },
};

use super::runs::Runs;
use crate::learn::Identity;

/// The maximum size of a request, in bytes.
const REQUEST_BYTES_MAX: usize = 64 << 10;
/// The maximum size of a request that may contain a program and its modules.
const PROGRAM_REQUEST_BYTES_MAX: usize = 2 << 20;

/// What the server serves.
#[derive(Debug)]
pub(crate) struct Site {
    /// Finds a file by its path, without a slash at the beginning.
    pub(crate) find: fn(&str) -> Option<ServedFile>,
    /// The runs of pages without WebAssembly; `None` if the page runs the cluster itself.
    pub(crate) runs: Option<Runs>,
}

/// A file of a site.
#[derive(Debug)]
pub(crate) struct ServedFile {
    pub(crate) content_type: &'static str,
    pub(crate) cache_control: &'static str,
    pub(crate) body: Bytes,
}

impl From<&'static PageFile> for ServedFile {
    fn from(file: &'static PageFile) -> Self {
        let body = Bytes::from_static(file.bytes);
        Self { content_type: file.content_type, cache_control: file.cache_control(), body }
    }
}

/// What `archipel learn` serves below `/learn/`.
#[derive(Debug)]
pub(crate) struct EditorBackend {
    pub(crate) machine: Machine,
    pub(crate) identity: Identity,
}

/// A site, and who may use it.
struct Server {
    site: Site,
    backend: Option<EditorBackend>,
    is_on_loopback: bool,
}

/// Serves the site until the program is stopped. With a `backend`, pages that have its secret can run programs.
pub(crate) fn serve(
    listener: TcpListener,
    site: Site,
    backend: Option<EditorBackend>,
) -> CommandResult {
    let server_error = |error| {
        CommandError::new(
            Exit::InternalError,
            format!("The server cannot accept connections: {error}."),
        )
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(server_error)?.block_on(async {
        listener.set_nonblocking(true).map_err(server_error)?;
        let listener = tokio::net::TcpListener::from_std(listener).map_err(server_error)?;
        let is_on_loopback = listener.local_addr().map_err(server_error)?.ip().is_loopback();
        let server = Arc::new(Server { site, backend, is_on_loopback });
        page_server::serve(listener, server, |server, request| async move {
            Some(server.respond(request).await)
        })
        .await;
        Ok(Exit::Success)
    })
}

impl Server {
    async fn respond(&self, request: Request<Incoming>) -> Response<Full<Bytes>> {
        if !is_same_origin(request.headers(), self.is_on_loopback) {
            return text(
                StatusCode::FORBIDDEN,
                "Only programs and pages of this server may send requests.\n",
            );
        }
        let path = request.uri().path().trim_start_matches('/').to_owned();
        match path.strip_prefix("learn/").zip(self.backend.as_ref()) {
            Some((action, backend)) => use_machine(backend, action, request).await,
            None => self.site.respond(&path, request).await,
        }
    }
}

async fn use_machine(
    backend: &EditorBackend,
    action: &str,
    request: Request<Incoming>,
) -> Response<Full<Bytes>> {
    if request.method() != Method::POST {
        return text(StatusCode::METHOD_NOT_ALLOWED, "Only POST is allowed here.\n");
    }
    let EditorBackend { machine, identity } = backend;
    let authorization = request.headers().get(AUTHORIZATION);
    let authorization = authorization.map(HeaderValue::as_bytes).unwrap_or_default();
    if action == "identify"
        && let Some(body) = identity.respond(authorization, &machine.folder())
    {
        return respond(StatusCode::OK, "application/json", "no-store", body.into());
    }
    if !machine.admits(authorization) {
        return text(
            StatusCode::UNAUTHORIZED,
            "The secret is missing or wrong. Open the address that the command printed.\n",
        );
    }
    let Ok(body) = Limited::new(request.into_body(), PROGRAM_REQUEST_BYTES_MAX).collect().await
    else {
        return text(StatusCode::PAYLOAD_TOO_LARGE, "The request is too long.\n");
    };
    let fields = serde_json::from_slice(&body.to_bytes()).unwrap_or_default();
    if action == "class" {
        let response = crate::class::link().respond_to_page(&fields).await.to_string();
        return respond(StatusCode::OK, "application/json", "no-store", response.into());
    }
    match machine.respond(action, &fields).await {
        Ok(response) => respond(StatusCode::OK, "application/json", "no-store", response.into()),
        Err(error) => {
            respond(StatusCode::BAD_REQUEST, "text/plain; charset=utf-8", "no-store", error.into())
        }
    }
}

impl Site {
    async fn respond(&self, path: &str, request: Request<Incoming>) -> Response<Full<Bytes>> {
        // The course's figures are served under `play/`, so their requests have that extra prefix.
        let tab = path.strip_prefix("play/").unwrap_or(path).strip_prefix("run/");
        let tab = tab.zip(self.runs.as_ref());
        match (request.method(), tab) {
            (&Method::POST, Some((tab, runs))) => {
                let Some(request_text) = read_text(request).await else {
                    return text(StatusCode::PAYLOAD_TOO_LARGE, "The request is too long.\n");
                };
                if let Some(tab) = tab.strip_suffix("/close") {
                    runs.close(tab);
                    return text(StatusCode::NO_CONTENT, "");
                }
                let response = runs.respond(tab, request_text).await;
                respond(StatusCode::OK, "application/json", "no-store", response.into())
            }
            (&Method::POST, None) if path == "play/problems" => generate_problems(request).await,
            (&Method::GET | &Method::HEAD, _) => self.file(path),
            _ => text(StatusCode::METHOD_NOT_ALLOWED, "Only GET and HEAD are allowed here.\n"),
        }
    }

    fn file(&self, path: &str) -> Response<Full<Bytes>> {
        let is_folder = path.is_empty() || path.ends_with('/');
        let name = if is_folder { format!("{path}index.html") } else { path.to_owned() };
        match (self.find)(&name) {
            Some(file) => respond(StatusCode::OK, file.content_type, file.cache_control, file.body),
            None => text(StatusCode::NOT_FOUND, "There is no such file.\n"),
        }
    }
}

/// Responds to the practice page and the exam page of a program that was built without the modules.
async fn generate_problems(request: Request<Incoming>) -> Response<Full<Bytes>> {
    let Some(request_text) = read_text(request).await else {
        return text(StatusCode::PAYLOAD_TOO_LARGE, "The request is too long.\n");
    };
    // A large exam takes seconds, during which the server must go on serving pages.
    match tokio::task::spawn_blocking(move || problems::respond(&request_text)).await {
        Ok(response) => respond(StatusCode::OK, "application/json", "no-store", response.into()),
        Err(_) => text(StatusCode::INTERNAL_SERVER_ERROR, "The generator has failed.\n"),
    }
}

/// The body of a request, or `None` if it is too long.
async fn read_text(request: Request<Incoming>) -> Option<String> {
    let body = Limited::new(request.into_body(), REQUEST_BYTES_MAX).collect().await.ok()?;
    Some(String::from_utf8_lossy(&body.to_bytes()).into_owned())
}

/// True for requests from programs and from this server's own pages. This protects against other web sites, even if
/// their host name resolves to this machine (DNS rebinding). A server that is open to other machines must be addressed
/// by its IP address.
pub(crate) fn is_same_origin(headers: &HeaderMap, is_on_loopback: bool) -> bool {
    let header = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let host = header(HOST).unwrap_or_default();
    let name = match host.rsplit_once(':') {
        // The colons in an IPv6 address such as [::1] do not introduce a port.
        Some((name, _)) if !host.ends_with(']') => name,
        _ => host,
    };
    let address = name.trim_matches(['[', ']']).parse::<IpAddr>();
    let is_ours = name == "localhost"
        || address.is_ok_and(|address| address.is_loopback() || !is_on_loopback);
    // A TLS-terminating proxy, as in Codespaces, puts our address into both headers but may keep the scheme. Without an
    // explicit port, `https` would mean a different port, and so a different server.
    let is_own_origin = |origin: &str| {
        origin.strip_prefix("http://") == Some(host)
            || (name != host && origin.strip_prefix("https://") == Some(host))
    };
    // Some proxies also rewrite the origin of pages on their other ports, but they leave the browser's `sec-fetch-site`
    // header unchanged.
    let is_own_page = headers.get("sec-fetch-site").is_none_or(|site| site == "same-origin");
    is_ours && header(ORIGIN).is_none_or(|origin| is_own_origin(origin) && is_own_page)
}

fn text(status: StatusCode, text: &'static str) -> Response<Full<Bytes>> {
    respond(status, "text/plain", "no-store", Bytes::from_static(text.as_bytes()))
}

fn respond(
    status: StatusCode,
    content_type: &'static str,
    cache_control: &'static str,
    body: Bytes,
) -> Response<Full<Bytes>> {
    Response::builder()
        .status(status)
        .header(CONTENT_TYPE, content_type)
        .header(CACHE_CONTROL, cache_control)
        .header(X_CONTENT_TYPE_OPTIONS, "nosniff")
        .body(Full::new(body))
        .expect("these headers are plain text")
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use framework::PageFile;
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpStream,
    };

    use super::{Runs, Site, is_same_origin, serve};

    static INDEX: PageFile =
        PageFile { name: "index.html", content_type: "text/html", bytes: b"<p>" };

    async fn ask(port: u16, head: &str, body: &str) -> String {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        let length = body.len();
        let request =
            format!("{head}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        response
    }

    #[test]
    fn a_server_open_to_other_machines_accepts_any_ip_address_as_host_but_no_domain_name() {
        for (host, on_loopback, elsewhere) in [
            ("localhost:7500", true, true),
            ("[::1]:7500", true, true),
            ("[::1]", true, true),
            ("192.0.2.7:7500", false, true),
            ("127.0.0.1.example:7500", false, false),
            ("", false, false),
        ] {
            let headers = [(hyper::header::HOST, host.parse().unwrap())].into_iter().collect();
            let accepted =
                [true, false].map(|is_on_loopback| is_same_origin(&headers, is_on_loopback));
            assert_eq!(accepted, [on_loopback, elsewhere], "{host}");
        }
    }

    #[test]
    fn only_our_own_page_is_accepted_behind_a_forwarded_port() {
        for (host, origin, site, is_accepted) in [
            ("localhost:7500", "https://localhost:7500", "same-origin", true),
            ("localhost:7500", "https://localhost:7500", "", true),
            ("localhost:7500", "http://localhost:7500", "same-origin", true),
            ("localhost:7500", "https://localhost:7500", "same-site", false),
            ("localhost:7500", "https://localhost:7501", "", false),
            ("localhost:7500", "https://a.example", "same-origin", false),
            ("localhost:7500", "null", "", false),
            ("localhost", "https://localhost", "", false),
            ("a.example:7500", "https://a.example:7500", "same-origin", false),
        ] {
            let all = [("host", host), ("origin", origin), ("sec-fetch-site", site)];
            let mut headers = hyper::HeaderMap::new();
            for (name, value) in all.into_iter().filter(|(_, value)| !value.is_empty()) {
                headers.insert(name, value.parse().unwrap());
            }
            assert_eq!(is_same_origin(&headers, true), is_accepted, "{all:?}");
        }
    }

    #[tokio::test]
    async fn only_programs_and_pages_of_this_server_may_send_requests() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let find = |name: &str| (name == INDEX.name).then(|| (&INDEX).into());
        std::thread::spawn(move || {
            serve(listener, Site { find, runs: Some(Runs::default()) }, None)
        });
        let host = format!("Host: localhost:{port}");
        let text = r#"{"ask": "code", "item": "nothing"}"#;
        for (head, body, status, content) in [
            (format!("GET / HTTP/1.1\r\n{host}"), "", "200", "<p>"),
            (format!("GET /index.html?a=b HTTP/1.1\r\n{host}"), "", "200", "<p>"),
            (format!("HEAD / HTTP/1.1\r\n{host}"), "", "200", ""),
            (format!("GET /../Cargo.toml HTTP/1.1\r\n{host}"), "", "404", "no such file"),
            (format!("PUT / HTTP/1.1\r\n{host}"), "", "405", "Only GET"),
            (format!("POST /run/a HTTP/1.1\r\n{host}"), text, "200", "`nothing` is not shown"),
            (format!("POST /run/a/close HTTP/1.1\r\n{host}"), "", "204", ""),
            (format!("POST /play/problems HTTP/1.1\r\n{host}"), text, "200", "unknown request"),
            ("GET / HTTP/1.1\r\nHost: example.com".into(), "", "403", "Only programs"),
            (format!("POST /run/a HTTP/1.1\r\n{host}\r\nOrigin: http://a.example"), "", "403", ""),
        ] {
            let response = ask(port, &head, body).await;
            assert!(response.starts_with(&format!("HTTP/1.1 {status}")), "{head}: {response}");
            assert!(response.contains(content), "{head}: {response}");
        }
    }
}
