//! The HTTP server of a class. One thread owns the [`Room`], and flushes once for all requests that are waiting
//! (group commit), so that a whole class can vote at the same moment.

use std::{collections::BTreeSet, io};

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
    protocol::{LearnerRequest, TeacherRequest, now_s},
    room::{Caller, Reply},
};

const CONNECTIONS_MAX: u32 = 4096;
/// The memory for the hand-ins that are on their way.
const BODIES_BYTES_MAX: u32 = 128 << 20;
const BATCH_MAX: usize = 256;
const POLICY: &str = "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

enum Request {
    Learner(LearnerRequest),
    Teacher(TeacherRequest),
    /// A download has found these hand-ins damaged.
    Damaged(BTreeSet<u64>),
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
                    &json!({ "code": error.code(), "reason": error, "error": error.explain(Language::English) }),
                )
            });
            Ok(response
                .header(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY))
                .header(CACHE_CONTROL, HeaderValue::from_static("no-store")))
        })
    });
    // There is no rate limit per address, because one learner could use it up for a room behind one router.
    let limits = Limits {
        connections_max: raise_open_files(CONNECTIONS_MAX),
        bodies_bytes_max: BODIES_BYTES_MAX,
        ..Limits::default()
    };
    let server = StandaloneServer::new(limits, Origins::default(), handler).with_eviction();
    let (_running, stop) = watch::channel(false);
    tokio::select! {
        () = server.serve(listener, stop) => Ok(()),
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
                Request::Damaged(receipts) => {
                    room.storage.damaged = receipts;
                    Ok(Reply::Json(json!({})))
                }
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
    let caller = || Caller {
        token: token.unwrap_or_default().to_owned(),
        address: client.address,
        now_s: now_s(),
    };
    match submit(jobs, caller(), request).await? {
        Reply::Json(json) => Ok(ApiResponse::ok(&json)),
        Reply::Download(download) => {
            let Ok(Ok(packed)) = spawn_blocking(|| download.pack()).await else {
                return Err(ClassError::ServerDisk);
            };
            submit(jobs, caller(), Request::Damaged(packed.damaged)).await?;
            Ok(ApiResponse::bytes(packed.zip.into()))
        }
    }
}

async fn submit(
    jobs: &mpsc::Sender<Job>,
    caller: Caller,
    request: Request,
) -> Result<Reply, ClassError> {
    let (reply, result) = oneshot::channel();
    jobs.send(Job { caller, request, reply }).await.map_err(|_| ClassError::ServerDisk)?;
    result.await.map_err(|_| ClassError::ServerDisk)?
}

/// The header that the board shares with the book and the player.
const HEADER_SCRIPT: &[u8] = include_bytes!("../../../simulator/player/page/header.js");
const HEADER_STYLE: &[u8] = include_bytes!("../../../simulator/player/page/header.css");

fn page(path: &str) -> ApiResponse {
    const HTML: &str = "text/html; charset=utf-8";
    const SCRIPT: &str = "text/javascript; charset=utf-8";
    const STYLE: &str = "text/css; charset=utf-8";
    match path {
        "/board" | "/projector" => ApiResponse::file(HTML, include_bytes!("../page/board.html")),
        "/board.js" => ApiResponse::file(SCRIPT, include_bytes!("../page/board.js")),
        "/board-learners.js" => {
            ApiResponse::file(SCRIPT, include_bytes!("../page/board-learners.js"))
        }
        "/board-link.js" => ApiResponse::file(SCRIPT, include_bytes!("../page/board-link.js")),
        "/welcome.js" => ApiResponse::file(SCRIPT, include_bytes!("../page/welcome.js")),
        "/board.css" => ApiResponse::file(STYLE, include_bytes!("../page/board.css")),
        "/header.js" => ApiResponse::file(SCRIPT, HEADER_SCRIPT),
        "/header.css" => ApiResponse::file(STYLE, HEADER_STYLE),
        "/base.css" => ApiResponse::file(STYLE, BASE_STYLE.as_bytes()),
        // Learners will type the join address into a browser, so show a welcome page. It does not reveal whether the
        // code is right.
        _ => ApiResponse::file(HTML, include_bytes!("../page/welcome.html")),
    }
}
