//! Hyper's client talks to a connection whose service repeats each request's body some number of times.

mod generated;

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use futures_util::future::join_all;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::{body::Incoming, client, service::service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex},
    sync::Notify,
};

use super::{
    BODY_WAIT, DirectService, ResponseFuture, TOO_LARGE_HEADER,
    frame::{
        ACK, ConnectionError, DATA, END_STREAM, Frame, GOAWAY, HEAD_BYTES, HEADERS, PING,
        RST_STREAM, SETTINGS, WINDOW_UPDATE, put_frame, put_headers,
    },
    hpack::{Decoder, NO_TABLE, put_field},
    hyper_builder, pipe, serve,
};

const TIMEOUT: Duration = Duration::from_secs(10);

const GRPC: &str = "application/grpc";

/// What a test shares with its server.
#[derive(Default)]
struct Shared {
    direct_calls: AtomicUsize,
    /// All calls are left to hyper.
    declines: AtomicBool,
    stop: Notify,
    /// Calls with an empty body never finish, and each holds a clone of this `Arc`.
    held: Arc<()>,
}

impl DirectService for Arc<Shared> {
    const PATHS: &'static [&'static str] = &["/direct"];

    fn start(&self, request: Request<Bytes>) -> Option<ResponseFuture> {
        if self.declines.load(Ordering::Relaxed) {
            return None;
        }
        self.direct_calls.fetch_add(1, Ordering::Relaxed);
        let held = Arc::clone(&self.held);
        Some(Box::pin(async move {
            let _held = held;
            if request.body().is_empty() { pending().await } else { Ok(repeat(&request)) }
        }))
    }
}

fn repeat(request: &Request<Bytes>) -> Bytes {
    let times =
        request.headers().get("times").map_or(1, |times| times.to_str().unwrap().parse().unwrap());
    Bytes::from(request.body().repeat(times))
}

/// Starts a server and returns the client's end of a socket with this capacity.
fn connect(capacity: usize) -> (DuplexStream, Arc<Shared>) {
    let (client, socket) = duplex(capacity);
    let (ours, hypers) = pipe();
    let shared = Arc::<Shared>::default();
    let service = Arc::clone;
    let for_hyper = service(&shared);
    let direct = service(&shared);
    let respond = service_fn(|request: Request<Incoming>| async {
        let (head, body) = request.into_parts();
        let request = Request::from_parts(head.clone(), body.collect().await?.to_bytes());
        let mut response = Response::new(Full::new(repeat(&request)));
        if let Some(authority) = head.uri.authority() {
            response.headers_mut().insert("host", authority.as_str().parse().unwrap());
        }
        if head.headers.contains_key(TOO_LARGE_HEADER) {
            *response.body_mut() = Full::from("too large");
        }
        Ok::<_, hyper::Error>(response)
    });
    tokio::spawn(async move {
        let builder = hyper_builder();
        let mut connection = Box::pin(builder.serve_connection(TokioIo::new(hypers), respond));
        tokio::select! {
            _ = connection.as_mut() => return,
            () = for_hyper.stop.notified() => connection.as_mut().graceful_shutdown(),
        }
        let _ = connection.await;
    });
    tokio::spawn(async move { serve(socket, ours, direct, &Default::default(), TIMEOUT).await });
    (client, shared)
}

#[tokio::test]
async fn calls_on_both_paths_share_a_connection_with_any_windows() {
    // The first client sends over a megabyte of direct requests, which exhausts what hyper allows without a window
    // update.
    for (rounds, capacity, stream_window, connection_window) in
        [(45, 1 << 20, 65_535, 65_535), (4, 1 << 20, 1_000, 1 << 20), (4, 700, 1 << 20, 65_535)]
    {
        let (socket, shared) = connect(capacity);
        let (client, connection) = client::conn::http2::Builder::new(TokioExecutor::new())
            .initial_stream_window_size(stream_window)
            .initial_connection_window_size(connection_window)
            .handshake(TokioIo::new(socket))
            .await
            .unwrap();
        tokio::spawn(connection);
        let call = async |number: usize| {
            let path = if number.is_multiple_of(3) { "other" } else { "direct" };
            let times = if number.is_multiple_of(50) { 500 } else { number % 4 };
            let body = format!("{number:5}").repeat(if number % 97 == 1 { 9_000 } else { 60 });
            // Unique fields fill HPACK's tables, and evict older entries.
            let request = Request::post(format!("http://host/{path}")).header("times", times);
            let request = request.header("content-type", GRPC);
            let request =
                request.header("number", number).body(Full::new(Bytes::from(body.clone())));
            let response = client.clone().send_request(request.unwrap()).await.unwrap();
            let received = response.into_body().collect().await.unwrap().to_bytes();
            assert!(received == body.repeat(times), "call {number}, capacity {capacity}");
        };
        for round in 0..rounds {
            join_all((round * 150..(round + 1) * 150).map(call)).await;
        }
        let direct_calls = shared.direct_calls.load(Ordering::Relaxed);
        assert!(direct_calls > (rounds - 1) * 90, "{direct_calls} with capacity {capacity}");
    }
}

fn call_frames(stream: u32, [authority, path, times, body]: [&str; 4]) -> BytesMut {
    let mut block = b"\x83\x86".to_vec();
    let mut bytes = BytesMut::new();
    for (name, value) in
        [(":authority", authority), (":path", path), ("content-type", GRPC), ("times", times)]
    {
        put_field(&mut block, name.as_bytes(), value.as_bytes());
    }
    put_headers(&mut bytes, stream, &block, false);
    put_frame(&mut bytes, DATA, END_STREAM, stream, body.as_bytes());
    bytes
}

/// A client that writes its frames itself.
struct RawClient {
    socket: DuplexStream,
    received: BytesMut,
    shared: Arc<Shared>,
}

impl RawClient {
    async fn connect() -> Self {
        let (mut socket, shared) = connect(1 << 20);
        socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
        let mut client = Self { socket, received: BytesMut::new(), shared };
        client.send(SETTINGS, 0, b"").await;
        while !client.next(SETTINGS).await.unwrap().has(ACK) {}
        client
    }

    async fn send(&mut self, kind: u8, stream: u32, payload: &[u8]) {
        let mut bytes = BytesMut::new();
        put_frame(&mut bytes, kind, 0, stream, payload);
        self.socket.write_all(&bytes).await.unwrap();
    }

    async fn call(&mut self, stream: u32, parts: [&str; 4]) {
        self.socket.write_all(&call_frames(stream, parts)).await.unwrap();
    }

    /// The next frame of this kind; `None` if the connection closes first.
    async fn next(&mut self, kind: u8) -> Option<Frame> {
        loop {
            match Frame::take(&mut self.received) {
                Some(frame) if frame.kind == kind => return Some(frame),
                Some(_) => {}
                None if self.socket.read_buf(&mut self.received).await.unwrap() == 0 => {
                    return None;
                }
                None => {}
            }
        }
    }

    /// Sends settings, and waits for their acknowledgement.
    async fn set(&mut self, settings: &[(u16, u32)]) {
        let encode =
            |(id, value): &(u16, u32)| [&id.to_be_bytes()[..], &value.to_be_bytes()].concat();
        self.send(SETTINGS, 0, &settings.iter().flat_map(encode).collect::<Vec<u8>>()).await;
        assert!(self.next(SETTINGS).await.unwrap().has(ACK));
    }

    /// Waits until the server has handled everything that was sent. False if it has closed the connection.
    async fn ping(&mut self) -> bool {
        self.send(PING, 0, &[0; 8]).await;
        self.next(PING).await.is_some()
    }
}

#[tokio::test]
async fn a_direct_response_has_the_headers_and_trailers_of_grpc() {
    let mut client = RawClient::connect().await;
    client.call(1, ["host", "/direct", "1", "a"]).await;
    for expected in [&[":status: 200", "content-type: application/grpc"][..], &["grpc-status: 0"]] {
        let block = client.next(HEADERS).await.unwrap().payload;
        let fields = Decoder::default().decode(&block).unwrap().fields;
        let lines = fields.iter().map(|field| [&field.name[..], b": ", &field.value].concat());
        assert!(lines.eq(expected.iter().map(|line| line.as_bytes())), "{fields:?}");
    }
}

#[tokio::test]
async fn hyper_sees_the_host_and_port_of_a_url() {
    let mut client = RawClient::connect().await;
    client.call(1, ["#initially=[http://one:2379;http://two:2379]", "/other", "1", "a"]).await;
    let list = Decoder::default().decode(&client.next(HEADERS).await.unwrap().payload).unwrap();
    assert!(list.fields.iter().any(|field| field.name == "host" && field.value == "one:2379"));
}

#[tokio::test(start_paused = true)]
async fn a_request_whose_body_is_late_goes_to_hyper() {
    let mut client = RawClient::connect().await;
    for (stream, delay, direct_calls) in [(1, BODY_WAIT / 2, 1), (3, BODY_WAIT * 2, 1)] {
        let mut frames = call_frames(stream, ["host", "/direct", "2", "a"]);
        let body = frames.split_off(frames.len() - HEAD_BYTES - 1);
        client.socket.write_all(&frames).await.unwrap();
        // Sleep: the delay of the body is an input of the test.
        tokio::time::sleep(delay).await;
        client.socket.write_all(&body).await.unwrap();
        assert_eq!(client.next(DATA).await.unwrap().payload, "aa");
        assert_eq!(client.shared.direct_calls.load(Ordering::Relaxed), direct_calls);
    }
}

#[tokio::test]
async fn a_reset_cancels_a_call_and_late_frames_are_ignored() {
    let mut client = RawClient::connect().await;
    client.call(1, ["host", "/direct", "1", ""]).await;
    assert!(client.ping().await);
    assert_eq!(Arc::strong_count(&client.shared.held), 2);
    for kind in [RST_STREAM, RST_STREAM, WINDOW_UPDATE] {
        client.send(kind, 1, &8_u32.to_be_bytes()).await;
    }
    assert!(client.ping().await);
    assert_eq!(Arc::strong_count(&client.shared.held), 1);
}

#[tokio::test]
async fn a_stopping_server_does_not_invite_the_client_to_retry_a_direct_call() {
    let mut client = RawClient::connect().await;
    client.call(1, ["host", "/other", "1", "a"]).await;
    // The rest of this response waits for the windows.
    client.call(3, ["host", "/direct", "70000", "a"]).await;
    assert!(client.ping().await);
    client.shared.stop.notify_one();
    let ping = client.next(PING).await.unwrap();
    let mut pong = BytesMut::new();
    Frame { flags: 1, ..ping }.put_into(&mut pong);
    client.socket.write_all(&pong).await.unwrap();
    assert_eq!(client.next(GOAWAY).await.unwrap().payload[..4], 3_u32.to_be_bytes());
    for stream in [0, 3] {
        client.send(WINDOW_UPDATE, stream, &10_000_u32.to_be_bytes()).await;
    }
    let trailers = client.next(HEADERS).await.unwrap();
    assert_eq!((trailers.stream, trailers.has(END_STREAM)), (3, true));
    assert_eq!(client.next(PING).await, None);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_accepts_no_response_is_disconnected() {
    let mut client = RawClient::connect().await;
    client.call(1, ["host", "/direct", "70000", "a"]).await;
    let start = tokio::time::Instant::now();
    assert_eq!(client.next(PING).await, None);
    assert!((TIMEOUT * 9 / 10..TIMEOUT * 11 / 10).contains(&start.elapsed()));
}

#[tokio::test]
async fn a_violation_of_the_protocol_is_named() {
    for (kind, payload, error) in [
        (WINDOW_UPDATE, &[0; 4][..], ConnectionError::Protocol),
        (WINDOW_UPDATE, &[0x7f, 0xff, 0xff, 0xff], ConnectionError::FlowControl),
        (DATA, &[0; 20_000], ConnectionError::FrameSize),
    ] {
        let mut client = RawClient::connect().await;
        client.send(kind, 0, payload).await;
        let code = client.next(GOAWAY).await.unwrap().payload.split_off(4);
        assert_eq!(code[..], (error as u32).to_be_bytes());
        assert_eq!(client.next(PING).await, None);
    }
}

#[tokio::test]
async fn only_data_frames_wait_for_the_connections_flow_control_window() {
    for path in ["/direct", "/other"] {
        let mut client = RawClient::connect().await;
        client.set(&[(4, 1 << 20)]).await;
        client.call(1, ["host", "/direct", "65535", "a"]).await;
        while !client.next(HEADERS).await.unwrap().has(END_STREAM) {}
        for stream in [3, 5] {
            client.call(stream, ["host", path, "1000", "a"]).await;
            assert_eq!(client.next(HEADERS).await.unwrap().stream, stream);
        }
        // What hyper has written by now must respect the new window.
        client.set(&[(4, 10)]).await;
        client.send(WINDOW_UPDATE, 0, &10_000_u32.to_be_bytes()).await;
        for _ in [3, 5] {
            assert_eq!(client.next(DATA).await.unwrap().payload.len(), 10);
        }
        client.send(WINDOW_UPDATE, 5, &10_000_u32.to_be_bytes()).await;
        let rest = client.next(DATA).await.unwrap();
        assert_eq!((rest.stream, rest.payload.len()), (5, 990));
    }
}

#[tokio::test]
async fn the_next_header_block_confirms_a_new_size_of_the_table() {
    for path in ["/direct", "/other"] {
        let mut client = RawClient::connect().await;
        for (stream, sizes) in [(1, &[(1, 0), (1, 4096)][..]), (3, &[(1, 100)]), (5, &[])] {
            client.set(sizes).await;
            client.call(stream, ["host", path, "1", "a"]).await;
            let block = client.next(HEADERS).await.unwrap().payload;
            let updates = block.iter().take_while(|byte| **byte == NO_TABLE).count();
            assert_eq!(updates, sizes.len().min(1), "{path} {sizes:?}");
            assert!(Decoder::default().decode(&block).is_some(), "it needs no earlier block");
        }
    }
}

#[tokio::test]
async fn calls_that_arrive_with_their_resets_are_not_started() {
    let mut client = RawClient::connect().await;
    let mut frames = BytesMut::new();
    let streams = (1..800).step_by(2);
    for stream in streams.clone() {
        let path = if stream % 4 == 1 { "/direct" } else { "/other" };
        frames.extend(call_frames(stream, ["host", path, "1", "a"]));
    }
    streams.for_each(|stream| put_frame(&mut frames, RST_STREAM, 0, stream, &[0, 0, 0, 8]));
    client.socket.write_all(&frames).await.unwrap();
    client.call(801, ["host", "/other", "1", "a"]).await;
    assert_eq!(client.next(HEADERS).await.unwrap().stream, 801);
    assert_eq!(client.shared.direct_calls.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn the_data_of_calls_that_are_reset_does_not_use_up_a_window() {
    let mut client = RawClient::connect().await;
    client.call(1, ["host", "/direct", "65535", "a"]).await;
    while !client.next(HEADERS).await.unwrap().has(END_STREAM) {}
    for stream in (3..21).step_by(2) {
        client.call(stream, ["host", "/other", "30000", "a"]).await;
        client.next(HEADERS).await.unwrap();
        client.send(RST_STREAM, stream, &[0, 0, 0, 8]).await;
    }
    client.send(WINDOW_UPDATE, 0, &1_u32.to_be_bytes()).await;
    client.call(21, ["host", "/other", "1", "a"]).await;
    assert_eq!(client.next(DATA).await.unwrap().stream, 21);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_causes_resets_without_reading_them_is_disconnected() {
    let (mut socket, _) = connect(1 << 10);
    let mut frames = BytesMut::new();
    frames.extend_from_slice(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    put_frame(&mut frames, SETTINGS, 0, 0, b"");
    // A request with `:status` is malformed.
    (1..200_000).step_by(2).for_each(|stream| put_headers(&mut frames, stream, b"\x88", true));
    assert!(tokio::time::timeout(TIMEOUT, socket.write_all(&frames)).await.unwrap().is_err());
}
