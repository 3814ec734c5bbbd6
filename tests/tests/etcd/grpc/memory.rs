//! Requests that need more memory than a node has left. In these tests it has 6.1 MB for requests and the same amount
//! for responses.

use std::pin::pin;

use bytes::Bytes;
use client::Request;
use etcd_messages::etcdserverpb::{RangeRequest, RangeResponse, RequestOp, TxnRequest, request_op};
use futures_util::future::{join, join_all};
use harness::TIMEOUT;
use tonic::Code;

use super::{Client, PUT, RANGE, decode, get, plain, put};
use crate::{
    etcd::servers::{Cluster, Program, block_on},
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
