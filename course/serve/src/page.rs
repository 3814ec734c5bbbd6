//! The page of a served node, at `/page/`. It shows the nodes, and is a client for the queue, the store, the chat and
//! the shop of the labs. The picture of the nodes and the styles are those of the page of a running cluster.

use framework::{PageFile, response::ApiResponse};
use hyper::{
    Method, StatusCode,
    header::{ACCEPT, CACHE_CONTROL, CONTENT_SECURITY_POLICY, LOCATION, X_CONTENT_TYPE_OPTIONS},
    http::{HeaderValue, request::Parts},
};
use labs::{ProposedRequest, System};
use node_tester::language::Language;
use serde_json::{Value, json};

const PATH: &str = "/page/";
/// The scripts import the modules of other pages by their paths in the repository, such as
/// `../../../simulator/player/page/sequence.js`. A browser resolves these paths to the following folders.
const SHARED_PATHS: [&str; 2] = ["/simulator/player/page/", "/servers/cluster-page/page/"];
/// No other page may embed this page, to prevent clickjacking: a visitor could be tricked into a click that sends a
/// request.
const POLICY: &str = "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

macro_rules! files {
    ($($name:literal: $kind:literal;)*) => {
        &[$(PageFile {
            name: $name,
            content_type: concat!("text/", $kind, "; charset=utf-8"),
            bytes: include_bytes!(concat!("../page/", $name)),
        }),*]
    };
}

const FILES: &[PageFile] = files! {
    "index.html": "html";
    "served.css": "css";
    "up.css": "css";
    "main.js": "javascript";
    "connection.js": "javascript";
    "controls.js": "javascript";
    "demo.js": "javascript";
    "details.js": "javascript";
    "diagram.js": "javascript";
    "elements.js": "javascript";
    "exchanges.js": "javascript";
    "heads.js": "javascript";
    "labels.js": "javascript";
    "outcomes.js": "javascript";
    "output.js": "javascript";
    "history.js": "javascript";
    "notes.js": "javascript";
    "rows.js": "javascript";
    "project.js": "javascript";
    "state.js": "javascript";
    "system.js": "javascript";
    "events.js": "javascript";
    "nodes.js": "javascript";
    "parts.js": "javascript";
    "chat.js": "javascript";
    "queue.js": "javascript";
    "requests.js": "javascript";
    "shop.js": "javascript";
    "store.js": "javascript";
};

/// What the page needs from the program that serves it.
#[derive(Clone, Debug, Default)]
pub struct Page {
    /// The lab that the program solves, if that is known.
    pub lab: Option<String>,
    /// The system that the node belongs to. It chooses the client that the page opens with.
    pub system: System,
    /// True if `archipel lab up` serves the page, which then has its controls.
    pub has_controls: bool,
    /// The ports at which a browser on this machine reaches the nodes. The page fails over to one of them if its node
    /// dies.
    pub ports: Vec<u16>,
    /// The files of the page of a running cluster.
    pub shared_files: &'static [PageFile],
}

impl Page {
    /// The origins of the nodes at [`Self::ports`], with the scheme `http` or `ws`.
    pub fn origins(&self, scheme: &str) -> impl Iterator<Item = String> {
        self.ports.iter().flat_map(move |port| {
            ["localhost", "127.0.0.1"].map(|host| format!("{scheme}://{host}:{port}"))
        })
    }

    /// The response to a request; `None` if it is not for the page.
    #[must_use]
    pub fn respond(&self, head: &Parts, language: Language) -> Option<ApiResponse> {
        if head.method != Method::GET || framework::websocket::is_requested(&head.headers) {
            return None;
        }
        let accepts = head.headers.get(ACCEPT).and_then(|value| value.to_str().ok());
        let path = head.uri.path();
        if path == "/" && accepts.is_some_and(|kinds| kinds.contains("text/html")) {
            let redirect = ApiResponse::empty(StatusCode::TEMPORARY_REDIRECT);
            return Some(redirect.header(LOCATION, HeaderValue::from_static(PATH)));
        }
        if let Some(name) = SHARED_PATHS.iter().find_map(|folder| path.strip_prefix(folder)) {
            return Some(
                self.file_response(self.shared_files.iter().find(|file| file.name == name)?),
            );
        }
        let name = match path.strip_prefix(PATH)? {
            "settings" => {
                let requests = self.system.requests.as_ref();
                let requests = requests.map(|all| all.iter().map(describe).collect::<Vec<_>>());
                let settings = json!({
                    "lab": self.lab, "language": language.tag(), "ports": self.ports,
                    "page": self.system.page.name(), "hasFailover": self.system.has_failover(),
                    "hasControls": self.has_controls, "requests": requests,
                    "names": self.system.nodes.iter().map(|node| &node.name).collect::<Vec<_>>(),
                    "isProject": self.system.page.is_of_project(),
                });
                return Some(ApiResponse::ok(&settings));
            }
            "" => "index.html",
            name => name,
        };
        let file = FILES.iter().chain(self.shared_files).find(|file| file.name == name)?;
        Some(self.file_response(file))
    }

    fn file_response(&self, file: &PageFile) -> ApiResponse {
        let nodes: Vec<String> = self.origins("http").chain(self.origins("ws")).collect();
        let nodes = nodes.join(" ");
        let policy = format!("{POLICY}; frame-src 'self' {nodes}; connect-src 'self' {nodes}");
        let policy = HeaderValue::from_str(policy.trim_end()).expect("origins are ASCII");
        ApiResponse::file(file.content_type, file.bytes)
            .header(CACHE_CONTROL, HeaderValue::from_static("no-cache"))
            .header(CONTENT_SECURITY_POLICY, policy)
            .header(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"))
    }
}

fn describe(request: &ProposedRequest) -> Value {
    json!({ "type": request.kind, "fields": request.fields, "node": request.node })
}
