//! Requests that need more memory than a node has left. In these tests it has 6.1 MB for requests and the same amount
//! for responses.

use std::pin::pin;

use bytes::Bytes;
use client::Request;
use etcd_messages::etcdserverpb::{
    CompactionRequest, DeleteRangeRequest, DeleteRangeResponse, RangeRequest, RangeResponse,
    RequestOp, TxnRequest, WatchCreateRequest, WatchRequest, WatchResponse, request_op,
    watch_request::RequestUnion,
};
use futures_util::future::{join, join_all};
use harness::TIMEOUT;
use http_body_util::BodyExt;
use tonic::Code;

use super::{Client, PUT, RANGE, WATCH, decode, get, plain, put};
use crate::{
    etcd::servers::{Cluster, Program, block_on, block_on_long, unless_hanging},
    operations::limits::memory::peak_kib,
};

const VALUE_BYTES: usize = 1_000_000;

pub(super) fn start() -> Cluster {
    let options = ["--memory-mib=256", "--client-timeout-ms=3600000", "--request-timeout-ms=60000"];
    Cluster::new(Program::Archipel, 1).start_with(&options)
}

/// Lists this many large values.
fn list(limit: i64) -> RangeRequest {
    RangeRequest { range_end: "large0".into(), limit, ..get("large/") }
}

async fn status_over_http(cluster: &Cluster, request: Request<'_>) -> u16 {
    let address = cluster.nodes[0].address();
    let client = client::Cluster::new(vec![address.clone()]);
    client.ask_one(&address, &request, TIMEOUT).await.unwrap().status
}

#[test]
fn large_reads_wait_for_memory_and_small_ones_do_not() {
    let cluster = start();
    block_on(async {
        let client = Client::connect(&cluster).await;
        let slow = Client::connect(&cluster).await;
        for number in 0..7 {
            let large = put(&format!("large/{number}"), VALUE_BYTES);
            client.call(PUT, &[], plain(&large)).await.unwrap();
        }
        client.call(PUT, &[], plain(&put("small", 20_000))).await.unwrap();
        // The first response exceeds the whole budget, and the second leaves too little of the budget for one large
        // value.
        let mut unread = vec![slow.send(RANGE, &[], plain(&list(7))).await];
        assert!(client.value("small").await.is_some() && client.value("large/0").await.is_some());
        unread.push(slow.send(RANGE, &[], plain(&list(6))).await);

        let lists = join_all((0..10).map(|_| client.call(RANGE, &[], plain(&list(2)))));
        let over_http = status_over_http(&cluster, Request::get("/kv/large/0"));
        let mut waiting = pin!(join(lists, over_http));
        let meanwhile = async {
            let operation = RequestOp { request: Some(request_op::Request::RequestRange(list(2))) };
            let txn = plain(&TxnRequest { success: vec![operation], ..TxnRequest::default() });
            for (path, body) in [(RANGE, plain(&list(2))), ("/etcdserverpb.KV/Txn", txn)] {
                let outcome = client.call(path, &[("grpc-timeout", "200m")], body).await;
                assert_eq!(outcome.map(drop), Err(Code::DeadlineExceeded), "{path}");
            }
            assert!(client.value("small").await.is_some());
            assert_eq!(status_over_http(&cluster, Request::get("/kv/small")).await, 200);
        };
        tokio::select! {
            () = meanwhile => drop(unread),
            (_, status) = &mut waiting => panic!("the large reads have not waited: {status}"),
        }
        let (lists, status) = waiting.await;
        let count = |list: Result<Bytes, Code>| decode::<RangeResponse>(list.unwrap()).kvs.len();
        assert_eq!((lists.into_iter().map(count).sum::<usize>(), status), (20, 200));
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn concurrent_large_ranges_stay_within_the_memory_and_one_that_can_never_fit_is_refused() {
    let cluster = start();
    block_on(async {
        let client = Client::connect(&cluster).await;
        for number in 0..70 {
            let large = put(&format!("large/{number}"), VALUE_BYTES);
            client.call(PUT, &[], plain(&large)).await.unwrap();
        }
        let count = async |limit| {
            let client = Client::connect(&cluster).await;
            let response = client.call(RANGE, &[], plain(&list(limit))).await;
            response.map(|bytes| decode::<RangeResponse>(bytes).kvs.len())
        };
        assert_eq!(join_all([30; 10].map(&count)).await, [Ok(30); 10]);
        assert_eq!(count(0).await, Err(Code::ResourceExhausted));
    });
    let peak_mib = peak_kib(&cluster) >> 10;
    assert!(peak_mib <= 256, "{peak_mib} MiB at the peak");
}

/// The responses of a watch of the large values with their previous ones, until `is_last` accepts one.
async fn watch_previous(
    client: &Client,
    start_revision: i64,
    mut is_last: impl FnMut(&WatchResponse) -> bool,
) -> WatchResponse {
    let RangeRequest { key, range_end, .. } = list(0);
    let create =
        WatchCreateRequest { key, range_end, start_revision, prev_kv: true, ..Default::default() };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let mut body = client.send(WATCH, &[], plain(&request)).await.into_body();
    let mut received = Vec::new();
    loop {
        let frame = unless_hanging(body.frame()).await;
        let frame = frame.expect("the stream goes on").expect("the stream is intact");
        received.extend_from_slice(frame.data_ref().expect("the stream has no status yet"));
        while let Some([_, length @ ..]) = received.first_chunk::<5>()
            && let end = 5 + u32::from_be_bytes(*length) as usize
            && received.len() >= end
        {
            let response = decode(received.drain(..end).collect());
            if is_last(&response) {
                return response;
            }
        }
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` runs it"]
fn writes_and_watches_and_compactions_of_more_data_than_memory_stay_within_it() {
    const KEYS: i64 = 150;
    let cluster = start();
    block_on_long(async {
        let client = Client::connect(&cluster).await;
        for number in (0..KEYS).chain(0..KEYS) {
            let large = put(&format!("large/{number}"), VALUE_BYTES);
            client.call(PUT, &[], plain(&large)).await.unwrap();
        }
        let mut previous_values = 0;
        watch_previous(&client, 1, |response| {
            previous_values +=
                response.events.iter().filter(|event| event.prev_kv.is_some()).count();
            previous_values == KEYS as usize
        })
        .await;

        let write_and_list = async |limit| {
            let operations = [
                request_op::Request::RequestPut(put("a", 1)),
                request_op::Request::RequestRange(list(limit)),
            ];
            let success = operations.map(|request| RequestOp { request: Some(request) }).into();
            let txn = plain(&TxnRequest { success, ..TxnRequest::default() });
            Client::connect(&cluster).await.call("/etcdserverpb.KV/Txn", &[], txn).await.map(drop)
        };
        assert_eq!(join_all([30; 10].map(&write_and_list)).await, [Ok(()); 10]);
        assert_eq!(write_and_list(0).await, Err(Code::InvalidArgument));

        let delete = async |prev_kv| {
            let RangeRequest { key, range_end, .. } = list(0);
            let request = plain(&DeleteRangeRequest { key, range_end, prev_kv });
            client
                .call("/etcdserverpb.KV/DeleteRange", &[], request)
                .await
                .map(decode::<DeleteRangeResponse>)
        };
        assert_eq!(delete(true).await, Err(Code::InvalidArgument));
        let deleted = delete(false).await.unwrap();
        assert_eq!(deleted.deleted, KEYS);
        let revision = deleted.header.unwrap().revision;
        let ended = watch_previous(&client, revision, |response| !response.created).await;
        assert!(
            ended.canceled && ended.cancel_reason.contains("--memory-mib"),
            "{}",
            ended.cancel_reason
        );

        let compaction = plain(&CompactionRequest { revision, physical: true });
        client.call("/etcdserverpb.KV/Compact", &[], compaction).await.unwrap();
    });
    let peak_mib = peak_kib(&cluster) >> 10;
    assert!(peak_mib <= 256, "{peak_mib} MiB at the peak");
}

#[test]
fn large_writes_wait_for_memory() {
    let cluster = start();
    let json = format!(r#"{{"key": "a", "value": "{}"}}"#, "x".repeat(VALUE_BYTES));
    block_on(async {
        let client = Client::connect(&cluster).await;
        let body = plain(&put("a", VALUE_BYTES));
        let by_grpc = join_all((0..14).map(|_| client.call(PUT, &[], body.clone())));
        let over_http = (0..6).map(|_| status_over_http(&cluster, Request::post("/kv", &json)));
        let (by_grpc, over_http) = join(by_grpc, join_all(over_http)).await;
        assert!(by_grpc.iter().all(Result::is_ok), "{by_grpc:?}");
        assert_eq!(over_http, [200; 6]);
    });
}
