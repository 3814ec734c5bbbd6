//! Writes many keys, and waits until a restarted cluster that holds them serves clients again.

use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_messages::etcdserverpb::{
    PutRequest, RangeRequest, RequestOp, TxnRequest, kv_client::KvClient, request_op::Request,
};
use tokio::{task::JoinSet, time::sleep};
use tonic::transport::{Channel, Endpoint};

use super::{VALUE_BYTES, connect, rates::key};

/// Puts per transaction. etcd allows 128.
const TXN_PUTS: u64 = 100;
/// Clients that write at the same time.
const FILL_CLIENTS: u64 = 8;
/// How long a restart may take.
const RESTART_TIMEOUT: Duration = Duration::from_secs(600);

/// Writes `keys` keys, a hundred in each transaction.
///
/// # Errors
/// If a transaction fails.
pub(crate) async fn fill(addresses: &[String], keys: u64) -> Result<(), String> {
    let channels = connect(addresses, usize::try_from(FILL_CLIENTS).expect("it is small")).await?;
    let mut clients = JoinSet::new();
    for (number, channel) in (0..FILL_CLIENTS).zip(channels) {
        clients.spawn(fill_part(KvClient::new(channel), number * TXN_PUTS, keys));
    }
    while let Some(result) = clients.join_next().await {
        result.map_err(|error| format!("a client ended: {error}"))??;
    }
    Ok(())
}

/// Writes every eighth transaction, beginning with the key `first`.
async fn fill_part(mut kv: KvClient<Channel>, first: u64, keys: u64) -> Result<(), String> {
    let value = Bytes::from(vec![b'v'; VALUE_BYTES]);
    let put = |number| {
        let put = PutRequest { key: key(number), value: value.clone(), ..PutRequest::default() };
        RequestOp { request: Some(Request::RequestPut(put)) }
    };
    let mut first = first;
    while first < keys {
        let success = (first..keys.min(first + TXN_PUTS)).map(put).collect();
        let txn = TxnRequest { success, ..TxnRequest::default() };
        kv.txn(txn).await.map_err(|status| format!("a transaction: {status}"))?;
        first += FILL_CLIENTS * TXN_PUTS;
    }
    Ok(())
}

/// Waits until each member responds to a linearizable read of a key that was written.
///
/// # Errors
/// If a member does not respond, or has lost the key.
pub(crate) async fn wait_until_serving(addresses: &[String]) -> Result<(), String> {
    let deadline = Instant::now() + RESTART_TIMEOUT;
    for address in addresses {
        let endpoint = Endpoint::from_shared(address.clone()).map_err(|error| error.to_string())?;
        loop {
            match count_written_key(&endpoint).await {
                Ok(1) => break,
                Ok(_) => return Err(format!("{address} has lost a key")),
                Err(message) if Instant::now() > deadline => return Err(message),
                Err(_) => sleep(Duration::from_millis(5)).await,
            }
        }
    }
    Ok(())
}

async fn count_written_key(endpoint: &Endpoint) -> Result<i64, String> {
    let channel = endpoint.connect().await.map_err(|error| error.to_string())?;
    let range = RangeRequest { key: key(0), ..RangeRequest::default() };
    let mut kv = KvClient::new(channel);
    let response = tokio::time::timeout(Duration::from_secs(5), kv.range(range)).await;
    let response = response.map_err(|_| String::from("no response within five seconds"))?;
    response.map(|response| response.into_inner().count).map_err(|status| status.to_string())
}
