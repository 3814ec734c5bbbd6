//! Methods with streams.

use bytes::Bytes;
use etcd_messages::{
    etcdserverpb::{
        LeaseKeepAliveRequest, LeaseKeepAliveResponse, SnapshotResponse, WatchRequest,
        WatchResponse, watch_request::RequestUnion,
    },
    mvccpb::Event,
};
use hyper::StatusCode;
use tonic::Status;

use super::{error, header, key_value, post, services::FakeServices};

const HEADER: &str = concat!(
    r#""header":{"cluster_id":"324952591200643719","member_id":"3319814642761637952","#,
    r#""revision":"2","raft_term":"2"}"#
);

fn watch_response() -> WatchResponse {
    WatchResponse { header: header(), ..WatchResponse::default() }
}

#[tokio::test]
async fn a_watch_is_as_in_etcd() {
    let event = Event { kv: Some(key_value()), ..Event::default() };
    let services = FakeServices::responding(&WatchResponse { created: true, ..watch_response() })
        .then(&WatchResponse { events: vec![event], ..watch_response() });
    let body = r#"{"create_request":{"key":"Zm9v","start_revision":"1"}}"#;
    let response = post(&services, "/v3/watch", body).await;
    assert_eq!(response.status, StatusCode::OK);
    assert_eq!(response.headers["content-type"], "application/json");
    let pair = concat!(
        r#"{"key":"Zm9v","create_revision":"2","mod_revision":"2","#,
        r#""version":"1","value":"YmFy"}"#
    );
    let lines = [
        format!(r#"{{"result":{{{HEADER},"created":true}}}}"#),
        format!(r#"{{"result":{{{HEADER},"events":[{{"kv":{pair}}}]}}}}"#),
    ];
    assert_eq!(response.body, lines.map(|line| line + "\n").concat());
    let requests = services.requests::<WatchRequest>();
    let Some(RequestUnion::CreateRequest(create)) = &requests[0].request_union else {
        panic!("{requests:?}");
    };
    assert_eq!((create.key.as_ref(), create.start_revision), (b"foo".as_slice(), 1));
}

#[tokio::test]
async fn one_body_may_hold_many_requests_as_in_etcd() {
    let services =
        FakeServices::responding(&LeaseKeepAliveResponse { header: header(), id: 5, ttl: 0 })
            .then(&LeaseKeepAliveResponse { header: header(), id: 6, ttl: 60 });
    let response = post(&services, "/v3/lease/keepalive", r#"{"ID":"5"}{"ID":"6"}"#).await;
    let lines = [
        format!(r#"{{"result":{{{HEADER},"ID":"5"}}}}"#),
        format!(r#"{{"result":{{{HEADER},"ID":"6","TTL":"60"}}}}"#),
    ];
    assert_eq!(response.body, lines.map(|line| line + "\n").concat());
    let ids: Vec<i64> =
        services.requests::<LeaseKeepAliveRequest>().iter().map(|request| request.id).collect();
    assert_eq!(ids, [5, 6]);
}

#[tokio::test]
async fn requests_after_an_invalid_one_are_ignored_as_in_etcd() {
    let services = FakeServices::default();
    let body = "{\"ID\":\"5\"}\n{\"ID\":{}}\n{\"ID\":\"6\"}\n";
    post(&services, "/v3/lease/keepalive", body).await;
    assert_eq!(services.requests::<LeaseKeepAliveRequest>().len(), 1);
    // An empty body is a stream without requests.
    post(&services, "/v3/lease/keepalive", "").await;
    assert_eq!(services.requests::<LeaseKeepAliveRequest>().len(), 0);
}

#[tokio::test]
async fn an_invalid_first_request_is_a_server_error_as_in_etcd() {
    for body in ["{", "[]", r#"{"create_request":{"key":5}}"#] {
        let response = post(&FakeServices::default(), "/v3/watch", body).await;
        assert_eq!(response.status, StatusCode::INTERNAL_SERVER_ERROR);
        assert!(response.body.ends_with(r#","code":2,"details":[]}"#), "{}", response.body);
    }
    // For a method without a request stream, invalid JSON is a client error, as elsewhere.
    let response = post(&FakeServices::default(), "/v3/maintenance/snapshot", "{").await;
    assert_eq!(response.status, StatusCode::BAD_REQUEST);
    let text = "EOF while parsing an object at line 1 column 1";
    assert_eq!(response.body, error(text, 3));
}

#[tokio::test]
async fn an_error_is_the_last_line_of_a_stream_as_in_etcd() {
    let services = FakeServices::responding(&WatchResponse { created: true, ..watch_response() })
        .then_fail(Status::unavailable("transport is closing"))
        .then(&watch_response());
    let response = post(&services, "/v3/watch", "{}").await;
    assert_eq!(response.status, StatusCode::OK);
    let (_, last) = response.body.split_once('\n').unwrap();
    let expected = concat!(
        r#"{"error":{"grpc_code":14,"http_code":503,"message":"transport is closing","#,
        r#""http_status":"Service Unavailable","code":14,"details":[]}}"#,
        "\n"
    );
    assert_eq!(last, expected);
}

#[tokio::test]
async fn an_error_before_the_first_message_sets_the_status_as_in_etcd() {
    let services = FakeServices::failing(Status::unknown("auth: user name is empty"));
    let response = post(&services, "/v3/maintenance/snapshot", "{}").await;
    assert_eq!(response.status, StatusCode::INTERNAL_SERVER_ERROR);
    let expected = concat!(
        r#"{"error":{"grpc_code":2,"http_code":500,"message":"auth: user name is empty","#,
        r#""http_status":"Internal Server Error","code":2,"details":[]}}"#,
        "\n"
    );
    assert_eq!(response.body, expected);
}

#[tokio::test]
async fn a_snapshot_is_a_stream_of_chunks() {
    let piece = |blob: &'static [u8], remaining_bytes| SnapshotResponse {
        blob: Bytes::from_static(blob),
        remaining_bytes,
        ..SnapshotResponse::default()
    };
    let services = FakeServices::responding(&piece(b"ab", 1)).then(&piece(b"c", 0));
    let response = post(&services, "/v3/maintenance/snapshot", "{}").await;
    let expected = concat!(
        r#"{"result":{"remaining_bytes":"1","blob":"YWI="}}"#,
        "\n",
        r#"{"result":{"blob":"Yw=="}}"#,
        "\n"
    );
    assert_eq!(response.body, expected);
}
