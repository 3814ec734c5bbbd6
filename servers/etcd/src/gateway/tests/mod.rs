//! The gateway with fake services. Tests named `as_in_etcd` show what etcd 3.4.23 does, except for what later versions
//! add: some fields in errors, and a line feed after the error of a stream.

mod services;
mod streams;
mod table;

use bytes::Bytes;
use etcd_messages::{
    etcdserverpb::{
        LeaseGrantRequest, RangeRequest, RangeResponse, ResponseHeader, StatusResponse,
    },
    mvccpb::KeyValue,
};
use http_body_util::BodyExt;
use hyper::{HeaderMap, Method, Request, StatusCode};
use tonic::{Code, Status};

use super::{route, strip_prefix};
use services::FakeServices;

/// A response with its whole body.
struct HttpResponse {
    status: StatusCode,
    headers: HeaderMap,
    body: String,
}

async fn send(services: &FakeServices, request: Request<Bytes>) -> HttpResponse {
    let (head, body) = request.into_parts();
    let (head, body) =
        route(&head, &body, |method| services.call(method.path, body.clone())).await.into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    let body = String::from_utf8(body.to_vec()).unwrap();
    HttpResponse { status: head.status, headers: head.headers, body }
}

fn request(method: Method, path: &str, body: &str) -> Request<Bytes> {
    let body = Bytes::copy_from_slice(body.as_bytes());
    Request::builder().method(method).uri(path).body(body).unwrap()
}

async fn post(services: &FakeServices, path: &str, body: &str) -> HttpResponse {
    send(services, request(Method::POST, path, body)).await
}

/// The header of etcd's observed responses.
fn header() -> Option<ResponseHeader> {
    Some(ResponseHeader {
        cluster_id: 324_952_591_200_643_719,
        member_id: 3_319_814_642_761_637_952,
        revision: 2,
        raft_term: 2,
    })
}

/// The pair in those responses.
fn key_value() -> KeyValue {
    KeyValue {
        key: Bytes::from_static(b"foo"),
        create_revision: 2,
        mod_revision: 2,
        version: 1,
        value: Bytes::from_static(b"bar"),
        lease: 0,
    }
}

fn error(message: &str, code: u8) -> String {
    format!(r#"{{"error":"{message}","message":"{message}","code":{code},"details":[]}}"#)
}

#[tokio::test]
async fn a_range_response_is_as_in_etcd() {
    let services = FakeServices::responding(&RangeResponse {
        header: header(),
        kvs: vec![key_value()],
        more: false,
        count: 1,
    });
    let response = post(&services, "/v3/kv/range", r#"{"key":"Zm9v"}"#).await;
    assert_eq!(response.status, StatusCode::OK);
    assert_eq!(
        response.body,
        concat!(
            r#"{"header":{"cluster_id":"324952591200643719","member_id":"3319814642761637952","#,
            r#""revision":"2","raft_term":"2"},"kvs":[{"key":"Zm9v","create_revision":"2","#,
            r#""mod_revision":"2","version":"1","value":"YmFy"}],"count":"1"}"#
        )
    );
    assert_eq!(services.request::<RangeRequest>().key, b"foo".as_slice());
}

#[tokio::test]
async fn headers_are_as_in_etcd() {
    let response =
        post(&FakeServices::responding(&StatusResponse::default()), "/v3/maintenance/status", "")
            .await;
    assert_eq!(response.body, "{}");
    let refused = post(&FakeServices::default(), "/v3/maintenance/status", "").await;
    let unknown = post(&FakeServices::default(), "/v3/nothing", "").await;
    for (response, content) in [
        (&response, "application/json"),
        (&refused, "application/json"),
        (&unknown, "text/plain; charset=utf-8"),
    ] {
        assert_eq!(response.headers["content-type"], content);
        assert_eq!(response.headers["access-control-allow-origin"], "*");
        let headers = "accept, content-type, authorization";
        assert_eq!(response.headers["access-control-allow-headers"], headers);
        let methods = "POST, GET, OPTIONS, PUT, DELETE";
        assert_eq!(response.headers["access-control-allow-methods"], methods);
    }
}

#[tokio::test]
async fn errors_are_as_in_etcd() {
    for (code, text, status) in [
        (Code::InvalidArgument, "etcdserver: key is not provided", 400),
        (Code::OutOfRange, "etcdserver: mvcc: required revision is a future revision", 400),
        (Code::NotFound, "etcdserver: requested lease not found", 404),
        (Code::FailedPrecondition, "etcdserver: lease already exists", 412),
        (Code::Unauthenticated, "etcdserver: invalid auth token", 401),
        (Code::PermissionDenied, "etcdserver: permission denied", 403),
        (Code::Unknown, "election: no leader", 500),
        (Code::Unavailable, "transport is closing", 503),
        (Code::DeadlineExceeded, "context deadline exceeded", 504),
    ] {
        let services = FakeServices::failing(Status::new(code, text));
        let response = post(&services, "/v3/kv/range", "{}").await;
        assert_eq!(response.status, status, "{text}");
        assert_eq!(response.body, error(text, code as u8));
    }
}

#[tokio::test]
async fn a_message_over_two_mebibytes_is_refused_as_in_etcd() {
    // A key of 2,700,000 zeros.
    let body = format!(r#"{{"key":"{}"}}"#, "AAAA".repeat(900_000));
    let response = post(&FakeServices::default(), "/v3/kv/put", &body).await;
    assert_eq!(response.status, StatusCode::TOO_MANY_REQUESTS);
    let text = "grpc: received message larger than max (2700005 vs. 2097152)";
    assert_eq!(response.body, error(text, 8));
}

#[tokio::test]
async fn a_body_over_four_mebibytes_is_refused() {
    let response = post(&FakeServices::default(), "/v3/kv/put", &" ".repeat(5 << 20)).await;
    assert_eq!(response.status, StatusCode::TOO_MANY_REQUESTS);
}

#[tokio::test]
async fn methods_are_called_by_post_only_as_in_etcd() {
    for method in [Method::GET, Method::PUT, Method::HEAD] {
        let response = send(&FakeServices::default(), request(method, "/v3/kv/range", "")).await;
        assert_eq!(response.status, StatusCode::METHOD_NOT_ALLOWED);
        assert_eq!(response.body, "Method Not Allowed\n");
    }
    let response =
        send(&FakeServices::default(), request(Method::OPTIONS, "/v3/kv/range", "")).await;
    assert_eq!((response.status, response.body.as_str()), (StatusCode::OK, ""));
    assert_eq!(response.headers["access-control-allow-origin"], "*");
}

#[tokio::test]
async fn an_unknown_path_is_not_found_as_in_etcd() {
    for path in ["/v3/nothing", "/v3/kv/range/", "/v3/", "/v3/kv/Range"] {
        let response = post(&FakeServices::default(), path, "{}").await;
        assert_eq!(response.status, StatusCode::NOT_FOUND);
        assert_eq!(response.body, "Not Found\n");
    }
    let response = send(&FakeServices::default(), request(Method::GET, "/v3/nothing", "")).await;
    assert_eq!(response.status, StatusCode::NOT_FOUND);
}

#[test]
fn only_paths_below_its_prefixes_are_for_the_gateway() {
    assert_eq!(strip_prefix("/v3/kv/range"), Some("kv/range"));
    assert_eq!(strip_prefix("/v3beta/nothing"), Some("nothing"));
    for path in ["/v3", "/v3beta", "/version", "/kv/v3/"] {
        assert_eq!(strip_prefix(path), None, "{path}");
    }
}

#[tokio::test]
async fn unreadable_json_is_an_invalid_argument() {
    for body in [
        "{",
        "[]",
        "5",
        r#"{"key":5}"#,
        r#"{"limit":"x"}"#,
        r#"{"limit":1.0}"#,
        r#"{"sort_order":"BOGUS"}"#,
        r#"{"sort_order":"2"}"#,
        "\u{fffd}",
    ] {
        let response = post(&FakeServices::default(), "/v3/kv/range", body).await;
        assert_eq!(response.status, StatusCode::BAD_REQUEST, "{body}: {}", response.body);
        // etcd words these errors differently.
        assert!(response.body.ends_with(r#","code":3,"details":[]}"#), "{}", response.body);
    }
}

#[tokio::test]
async fn json_is_parsed_as_in_etcd() {
    let parsed = async |body: &str| {
        let services = FakeServices::default();
        post(&services, "/v3/kv/range", body).await;
        services.request::<RangeRequest>()
    };
    // An empty body and null are a request without fields.
    assert_eq!(parsed("").await, RangeRequest::default());
    assert_eq!(parsed("null").await, RangeRequest::default());
    assert_eq!(parsed(r#"{"key":null,"limit":null}"#).await, RangeRequest::default());
    // Everything after the first object is ignored.
    assert_eq!(parsed(r#"{"limit":"5"} trailing"#).await.limit, 5);
    // Of two fields with the same name, the last one counts.
    assert_eq!(parsed(r#"{"limit":1,"limit":2}"#).await.limit, 2);
    assert!(parsed(r#"{"keysOnly":true,"unknown":[1,{}]}"#).await.keys_only);
    assert_eq!(parsed(r#"{"revision":"-1"}"#).await.revision, -1);
}

#[tokio::test]
async fn numbers_and_strings_are_read_as_numbers_as_in_etcd() {
    for body in [r#"{"TTL":60,"ID":123}"#, r#"{"TTL":"60","ID":"123"}"#] {
        let services = FakeServices::default();
        post(&services, "/v3/lease/grant", body).await;
        assert_eq!(services.request::<LeaseGrantRequest>(), LeaseGrantRequest { ttl: 60, id: 123 });
    }
}
