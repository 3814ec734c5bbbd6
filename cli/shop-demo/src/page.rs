//! An HTTP server for the page. It also forwards requests to the services.
//!
//! ```text
//! GET  /                    the page
//! GET  /state               the nodes and the injected faults
//! POST /deeds/{name}        inject a fault
//!      /shop/..., /bank/..., /store/...    forwarded to a node of that service
//! ```

use std::{io, net::SocketAddr, sync::Arc};

use api::controls::{DemoService, DemoState, PageError};
use bytes::Bytes;
use command::exit::{CommandError, CommandResult};
use framework::{origin::Origins, page_server};
use http_body_util::{BodyExt, Full, Limited};
use hyper::{
    Request, Response, StatusCode,
    body::Incoming,
    header::{AUTHORIZATION, CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS},
};
use serde_json::Value;
use tokio::net::TcpListener;

use super::{ForwardedRequest, Service, ShopDemo, shopkeeper};

const PAGE: &str = include_str!("page.html");
/// The page may load only itself and pictures from the store.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; connect-src 'self'; \
                      img-src 'self'; frame-ancestors 'none'";
/// The maximum request size, which allows for a picture upload.
const BODY_BYTES_MAX: usize = 2 << 20;

/// A response of this server or of a service.
#[derive(Debug)]
pub(super) struct ServiceResponse {
    status: u16,
    content_type: &'static str,
    body: Vec<u8>,
}

impl ServiceResponse {
    /// A response with a JSON body.
    pub(super) fn of(status: u16, body: &str) -> Self {
        Self { status, content_type: "application/json", body: body.into() }
    }
}

impl From<client::Response> for ServiceResponse {
    fn from(response: client::Response) -> Self {
        // Nodes respond with JSON objects or with binary data, but never with HTML.
        let is_json = response.body.first().is_none_or(|first| *first == b'{');
        let content_type = if is_json { "application/json" } else { "application/octet-stream" };
        Self { status: response.status, content_type, body: response.body }
    }
}

/// Listens on an address of this machine.
pub(super) fn listen(address: SocketAddr) -> CommandResult<TcpListener> {
    let listen = || -> io::Result<TcpListener> {
        let listener = std::net::TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        TcpListener::from_std(listener)
    };
    listen().map_err(|error| {
        CommandError::usage(format!(
            "The address {address}, set by --port, cannot be used: {error}. {}",
            host_io::listen_advice(&error)
        ))
    })
}

/// Handles requests with `handle`. If it returns `None`, the connection is closed without a response.
pub(super) async fn serve<F>(
    listener: TcpListener,
    demo: Arc<ShopDemo>,
    handle: impl Fn(Arc<ShopDemo>, ForwardedRequest) -> F + Clone + Send + Sync + 'static,
) where
    F: Future<Output = Option<ServiceResponse>> + Send + 'static,
{
    let port = listener.local_addr().map_or(0, |address| address.port());
    let respond = move |demo: Arc<ShopDemo>, request| {
        let handle = handle.clone();
        async move {
            let response = match read(request, &demo.origins, port).await {
                Ok(request) => handle(demo, request).await?,
                Err((status, reason)) => ServiceResponse::of(status, &PageError::json(&reason)),
            };
            Some(http_response(response))
        }
    };
    page_server::serve(listener, demo, respond).await;
}

/// Reads a request. Requests from other sites' pages are refused, even if their host name resolves to this machine (DNS
/// rebinding).
async fn read(
    request: Request<Incoming>,
    origins: &Origins,
    port: u16,
) -> Result<ForwardedRequest, (u16, String)> {
    let (head, body) = request.into_parts();
    let checked = origins.check(&head, &format!("127.0.0.1:{port}"));
    checked.map_err(|refusal| (refusal.status().as_u16(), refusal.message().to_owned()))?;
    let header = |name| head.headers.get(name).and_then(|value| value.to_str().ok());
    let headers = header(AUTHORIZATION)
        .map_or_else(String::new, |value| format!("authorization: {value}\r\n"));
    let body = Limited::new(body, BODY_BYTES_MAX).collect().await.map_err(|_| {
        (413, format!("The request is too long. The limit is {BODY_BYTES_MAX} bytes."))
    })?;
    let body = String::from_utf8(body.to_bytes().to_vec())
        .map_err(|_| (400, "The request is not valid UTF-8 text.".to_owned()))?;
    let path = head.uri.path_and_query().map_or("/", |path| path.as_str()).to_owned();
    Ok(ForwardedRequest { method: head.method.to_string(), path, headers, body })
}

fn http_response(reply: ServiceResponse) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(Bytes::from(reply.body)));
    *response.status_mut() = StatusCode::from_u16(reply.status).unwrap_or(StatusCode::BAD_GATEWAY);
    let content_type = reply.content_type.parse().expect("a constant of this file");
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    for (name, value) in [(X_CONTENT_TYPE_OPTIONS, "nosniff"), (CONTENT_SECURITY_POLICY, POLICY)] {
        response.headers_mut().insert(name, value.parse().expect("a constant of this file"));
    }
    response
}

/// Responds to the browser.
pub(super) async fn respond(
    demo: Arc<ShopDemo>,
    request: ForwardedRequest,
) -> Option<ServiceResponse> {
    if demo.shopkeeper.is_some()
        && let Some(refusal) = shopkeeper::refusal(&demo.shop, &request).await
    {
        return Some(refusal);
    }
    let mut parts = request.path[1..].splitn(2, '/');
    let first = parts.next().unwrap_or_default();
    let rest = parts.next().unwrap_or_default();
    let service = match first {
        "" => {
            let body = PAGE.replace("%STYLE%", framework::BASE_STYLE).into();
            return Some(ServiceResponse {
                status: 200,
                content_type: "text/html; charset=utf-8",
                body,
            });
        }
        "state" => return Some(ServiceResponse::of(200, &api::to_json(&state(&demo).await))),
        "deeds" if request.method == "POST" => {
            let status = if demo.inject_fault(rest).await { 200 } else { 404 };
            return Some(ServiceResponse::of(status, "{}"));
        }
        "shop" => &demo.shop,
        "bank" => &demo.bank,
        "store" => &demo.store,
        _ => return Some(ServiceResponse::of(404, r#"{"error": "There is no such page."}"#)),
    };
    if first == "shop" && rest == "customers" && is_named_root(&request.body) {
        let error = "The name root is reserved for the shopkeeper. Choose another name.";
        let body = PageError { error: error.into(), code: Some("reserved".into()) };
        return Some(ServiceResponse::of(409, &api::to_json(&body)));
    }
    let is_order = first == "shop" && request.method == "POST" && rest.starts_with("orders/");
    let response = service.send(&ForwardedRequest { path: format!("/{rest}"), ..request }).await;
    // With a shared log, the bank sends no response to the shop, so the response to the customer is dropped instead.
    if is_order && demo.mode == super::Mode::SingleLog && !demo.response_gets_through().await {
        return None;
    }
    let no_response = || {
        let error = format!(
            "The {} does not respond. The outcome is unknown: send the same request again.",
            service.name
        );
        ServiceResponse::of(504, &PageError::json(&error))
    };
    Some(response.map_or_else(no_response, ServiceResponse::from))
}

/// True if a new customer asks for the name root, which is reserved. Otherwise only that customer could sell animals,
/// see all orders and set the bank's address, but both the page and the demo's next start need those rights.
fn is_named_root(new_customer: &str) -> bool {
    serde_json::from_str(new_customer).is_ok_and(|customer: Value| customer["name"] == "root")
}

/// Returns the state of all services for the page.
async fn state(demo: &ShopDemo) -> DemoState {
    let mut services = vec![nodes(&demo.shop).await];
    if demo.mode != super::Mode::SingleLog {
        services.push(nodes(&demo.bank).await);
    }
    DemoState { by: demo.mode.name().into(), services, deeds: demo.fault_injector.report() }
}

async fn nodes(service: &Service) -> DemoService {
    let statuses = service.statuses().await.into_iter();
    let roles = statuses.map(|status| status.map_or_else(|| "away".into(), |status| status.role));
    DemoService { name: service.name.into(), nodes: roles.collect() }
}
