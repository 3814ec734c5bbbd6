//! Clients that wait in etcd's `Lock` and `Observe`.

use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_messages::{
    etcdserverpb::{
        LeaseGrantRequest, RangeRequest, kv_client::KvClient, lease_client::LeaseClient,
    },
    v3electionpb::{CampaignRequest, LeaderRequest},
    v3lockpb::LockRequest,
};
use tokio::{task::JoinSet, time::sleep};
use tonic::transport::Channel;

use super::{connect, unary::UnaryClient};

/// The name of the lock and of the election.
const NAME: Bytes = Bytes::from_static(b"awaited");
const CALLS_PER_CONNECTION: usize = 50;
/// Longer than a measurement.
const TTL_S: i64 = 3600;
/// How long the calls may take to begin waiting.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Starts `count` calls of `Lock`, each with its own lease, for a lock that is held. None should end.
///
/// # Errors
/// If they do not all begin to wait.
pub(crate) async fn wait_for_lock(
    addresses: &[String],
    count: usize,
) -> Result<JoinSet<bool>, String> {
    let channel = connect(addresses, 1).await?.remove(0);
    let mut requests = Vec::new();
    for _ in 0..=count {
        requests.push(LockRequest { name: NAME, lease: grant(&channel).await? });
    }
    let path = "/v3lockpb.Lock/Lock";
    if !open(addresses, path).await?.call(&requests[count]).await {
        return Err("a free lock was refused".to_owned());
    }
    let calls = start_calls(addresses, path, &requests[..count]).await?;
    let key = [&NAME[..], b"/"].concat().into();
    let range_end = [&NAME[..], b"0"].concat().into();
    let keys = RangeRequest { key, range_end, count_only: true, ..RangeRequest::default() };
    let mut kv = KvClient::new(channel);
    let deadline = Instant::now() + START_TIMEOUT;
    while Instant::now() < deadline {
        let response =
            kv.range(keys.clone()).await.map_err(|status| format!("a range: {status}"))?;
        if usize::try_from(response.get_ref().count) == Ok(count + 1) {
            return Ok(calls);
        }
        sleep(Duration::from_millis(20)).await;
    }
    Err("not all calls wait for the lock".to_owned())
}

/// Starts `count` calls of `Observe` for an election that has a leader. None should end.
///
/// # Errors
/// If there is no leader, or no connection.
pub(crate) async fn observe(addresses: &[String], count: usize) -> Result<JoinSet<bool>, String> {
    let lease = grant(&connect(addresses, 1).await?[0]).await?;
    let campaign = CampaignRequest { name: NAME, lease, value: Bytes::new() };
    if !open(addresses, "/v3electionpb.Election/Campaign").await?.call(&campaign).await {
        return Err("the only candidate was not elected".to_owned());
    }
    let requests = vec![LeaderRequest { name: NAME }; count];
    let calls = start_calls(addresses, "/v3electionpb.Election/Observe", &requests).await?;
    // The client reports only the end of a call, so we cannot tell when all calls have had their first response.
    sleep(Duration::from_millis(500)).await;
    Ok(calls)
}

async fn start_calls(
    addresses: &[String],
    path: &str,
    requests: &[impl prost::Message + Clone + 'static],
) -> Result<JoinSet<bool>, String> {
    let mut calls = JoinSet::new();
    for requests in requests.chunks(CALLS_PER_CONNECTION) {
        let connection = open(addresses, path).await?;
        for request in requests {
            let connection = connection.clone();
            let request = request.clone();
            calls.spawn(async move { connection.call(&request).await });
        }
    }
    Ok(calls)
}

async fn open(addresses: &[String], path: &str) -> Result<UnaryClient, String> {
    let address = &addresses[0];
    UnaryClient::connect(address, path).await.map_err(|error| format!("{address}: {error}"))
}

async fn grant(channel: &Channel) -> Result<i64, String> {
    let mut leases = LeaseClient::new(channel.clone());
    let response = leases.lease_grant(LeaseGrantRequest { ttl: TTL_S, id: 0 }).await;
    Ok(response.map_err(|status| format!("a lease: {status}"))?.get_ref().id)
}
