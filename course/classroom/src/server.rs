//! The HTTP server of a class. One thread owns the [`Room`], and flushes once for all requests that are waiting
//! (group commit), so that a whole class can vote at the same moment.

use std::{
    io,
    time::{SystemTime, UNIX_EPOCH},
};

use bytes::Bytes;
use framework::{
    BASE_STYLE, ClientInfo, Limits,
    origin::Origins,
    raise_open_files,
    response::ApiResponse,
    standalone::{Handler, StandaloneServer},
};
use hyper::{
    Method,
    header::{AUTHORIZATION, CACHE_CONTROL, CONTENT_SECURITY_POLICY, HeaderValue},
    http::request::Parts,
};
use node_tester::language::Language;
use serde_json::json;
use tokio::{
    net::TcpListener,
    sync::{mpsc, oneshot, watch},
    task::spawn_blocking,
};

use crate::{
    ClassError, Room,
    protocol::{LearnerRequest, TeacherRequest},
    room::{Caller, Reply},
};

const CONNECTIONS_MAX: u32 = 4096;
/// The rate limit per address. Each learner's book polls once a second, and a whole class may be behind one router.
const REQUESTS_PER_SECOND_MAX: u32 = 1000;
/// The largest program, with room for JSON's escapes.
const REQUEST_BYTES_MAX: usize = 1 << 20;
const BATCH_MAX: usize = 256;
const POLICY: &str = "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

enum Request {
    Learner(LearnerRequest),
    Teacher(TeacherRequest),
}

struct Job {
    caller: Caller,
    request: Request,
    reply: oneshot::Sender<Result<Reply, ClassError>>,
}

/// Serves the class until the program is stopped.
///
/// # Errors
/// If its log cannot be written. Nothing more could be confirmed then.
pub async fn serve(listener: TcpListener, room: Room) -> io::Result<()> {
    let (jobs, waiting) = mpsc::channel(BATCH_MAX);
    let handler: Handler = Box::new(move |head, body, client| {
        let jobs = jobs.clone();
        Box::pin(async move {
            let response = respond(&jobs, &head, &body, &client).await.unwrap_or_else(|error| {
                ApiResponse::json(
                    error.status(),
                    &json!({ "code": error, "error": error.explain(Language::English) }),
                )
            });
            Ok(response
                .header(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY))
                .header(CACHE_CONTROL, HeaderValue::from_static("no-store")))
        })
    });
    let limits = Limits {
        connections_max: raise_open_files(CONNECTIONS_MAX),
        requests_per_second_max: Some(REQUESTS_PER_SECOND_MAX),
        bodies_bytes_max: 16 << 20,
        ..Limits::default()
    };
    let (_running, stop) = watch::channel(false);
    tokio::select! {
        () = StandaloneServer::new(limits, Origins::default(), handler).serve(listener, stop) => Ok(()),
        ended = spawn_blocking(|| run_room(room, waiting)) => ended?,
    }
}

fn run_room(mut room: Room, mut waiting: mpsc::Receiver<Job>) -> io::Result<()> {
    let mut batch = Vec::new();
    while waiting.blocking_recv_many(&mut batch, BATCH_MAX) > 0 {
        let mut results = Vec::new();
        for Job { caller, request, reply } in batch.drain(..) {
            let result = match request {
                Request::Learner(request) => room.handle_learner(&caller, request).map(Reply::Json),
                Request::Teacher(request) => room.handle_teacher(&caller, request),
            };
            results.push((reply, result));
        }
        room.commit()?;
        for (reply, result) in results {
            let _ = reply.send(result);
        }
    }
    Ok(())
}

async fn respond(
    jobs: &mpsc::Sender<Job>,
    head: &Parts,
    body: &Bytes,
    client: &ClientInfo,
) -> Result<ApiResponse, ClassError> {
    if body.len() > REQUEST_BYTES_MAX {
        return Err(ClassError::TooLarge);
    }
    let request = match (&head.method, head.uri.path()) {
        (&Method::GET | &Method::HEAD, path) => return Ok(page(path)),
        (&Method::POST, "/learner") => serde_json::from_slice(body).ok().map(Request::Learner),
        (&Method::POST, "/teacher") => serde_json::from_slice(body).ok().map(Request::Teacher),
        _ => None,
    };
    let request = request.ok_or(ClassError::BadRequest)?;
    let token = head
        .headers
        .get(AUTHORIZATION)
        .and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    let caller = Caller {
        token: token.unwrap_or_default().to_owned(),
        address: client.address,
        now_s: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs(),
    };
    let (reply, result) = oneshot::channel();
    jobs.send(Job { caller, request, reply }).await.map_err(|_| ClassError::ServerDisk)?;
    match result.await.map_err(|_| ClassError::ServerDisk)?? {
        Reply::Json(json) => Ok(ApiResponse::ok(&json)),
        Reply::Download(download) => match spawn_blocking(|| download.pack()).await {
            Ok(Ok(zip)) => Ok(ApiResponse::bytes(zip.into())),
            _ => Err(ClassError::ServerDisk),
        },
    }
}

fn page(path: &str) -> ApiResponse {
    const HTML: &str = "text/html; charset=utf-8";
    const STYLE: &str = "text/css; charset=utf-8";
    match path {
        "/board" | "/projector" => ApiResponse::file(HTML, include_bytes!("../page/board.html")),
        "/board.js" => {
            ApiResponse::file("text/javascript; charset=utf-8", include_bytes!("../page/board.js"))
        }
        "/board.css" => ApiResponse::file(STYLE, include_bytes!("../page/board.css")),
        "/base.css" => ApiResponse::file(STYLE, BASE_STYLE.as_bytes()),
        // Learners will type the join address into a browser, so show a welcome page. It does not reveal whether the
        // code is right.
        _ => ApiResponse::file(HTML, include_bytes!("../page/welcome.html")),
    }
}
