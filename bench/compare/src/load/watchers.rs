//! Measures many watchers of one key: how many events per second they receive in total.

use std::time::{Duration, Instant};

use bytes::Bytes;
use etcd_messages::etcdserverpb::{
    PutRequest, WatchCreateRequest, WatchRequest, kv_client::KvClient, watch_client::WatchClient,
    watch_request::RequestUnion,
};
use tokio::{sync::mpsc, task::JoinSet, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

use super::{VALUE_BYTES, connect};

/// The number of connections that the watchers share.
const CONNECTIONS: usize = 16;
/// How often the key is written. Each put waits for the response to the one before.
const PUTS: usize = 200;
/// The longest time until the next event.
const EVENT_TIMEOUT: Duration = Duration::from_secs(30);

/// What all watchers received.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WatchResult {
    pub(crate) events: u64,
    /// The time from the first put until all watchers had all events.
    pub(crate) duration: Duration,
}

/// Lets `watchers` clients watch a key that is then written.
///
/// # Errors
/// If a watch cannot be created, or an event does not arrive.
pub(crate) async fn measure_watchers(
    addresses: &[String],
    watchers: usize,
) -> Result<WatchResult, String> {
    let channels = connect(addresses, CONNECTIONS).await?;
    let (ready, mut ready_receiver) = mpsc::unbounded_channel();
    let mut tasks = JoinSet::new();
    for channel in channels.iter().cycle().take(watchers) {
        tasks.spawn(watch(WatchClient::new(channel.clone()), ready.clone()));
    }
    for _ in 0..watchers {
        let is_ready = timeout(EVENT_TIMEOUT, ready_receiver.recv()).await;
        is_ready.map_err(|_| String::from("a watch was not created in time"))?;
    }
    let start = Instant::now();
    let mut kv = KvClient::new(channels[0].clone());
    for _ in 0..PUTS {
        let value = Bytes::from(vec![b'w'; VALUE_BYTES]);
        let put = PutRequest { key: watched_key(), value, ..PutRequest::default() };
        kv.put(put).await.map_err(|status| format!("a put: {status}"))?;
    }
    while let Some(task) = tasks.join_next().await {
        task.map_err(|error| format!("a watcher ended: {error}"))??;
    }
    Ok(WatchResult { events: (watchers * PUTS) as u64, duration: start.elapsed() })
}

/// Watches until all events have arrived.
async fn watch(
    mut client: WatchClient<Channel>,
    ready: mpsc::UnboundedSender<()>,
) -> Result<(), String> {
    let (requests, receiver) = mpsc::channel(1);
    let create = WatchCreateRequest { key: watched_key(), ..WatchCreateRequest::default() };
    let request = WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    requests.send(request).await.map_err(|_| String::from("the stream has ended"))?;
    let stream = client.watch(ReceiverStream::new(receiver)).await;
    let mut stream = stream.map_err(|status| format!("a watch: {status}"))?.into_inner();
    let mut events = 0;
    while events < PUTS {
        let next = timeout(EVENT_TIMEOUT, stream.message()).await;
        let next = next.map_err(|_| format!("a watcher has {events} events of {PUTS}"))?;
        let next = next.map_err(|status| format!("a watch: {status}"))?;
        let response = next.ok_or("a watch has ended")?;
        if response.created {
            // The receiver is gone if another watch could not be created.
            let _ = ready.send(());
        }
        events += response.events.len();
    }
    Ok(())
}

fn watched_key() -> Bytes {
    Bytes::from_static(b"watched")
}
