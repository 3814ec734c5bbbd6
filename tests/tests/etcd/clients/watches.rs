//! When a watch stream ends, and which progress it reports.

use etcd_messages::etcdserverpb::{CompactionRequest, PutRequest, kv_client::KvClient};
use tonic::transport::Channel;

use super::watch_stream::{WatchStream, connect};
use crate::etcd::servers::{Cluster, Program, block_on, block_on_long, unless_hanging};

/// The maximum number of open streams per connection.
const STREAMS_MAX: usize = 4096;

/// Puts a key, and returns the revision.
async fn put(channel: &Channel, key: &'static str) -> i64 {
    let request = PutRequest { key: key.into(), ..PutRequest::default() };
    let response = KvClient::new(channel.clone()).put(request).await.unwrap();
    response.into_inner().header.unwrap().revision
}

#[test]
#[ignore = "long: `cargo xtask ci --only foreign` or `--only interop` runs it"]
fn watches_that_are_canceled_and_half_closed_do_not_use_up_the_connection() {
    let cluster = Cluster::start(Program::Archipel, 1);
    // On a busy machine, thousands of round trips can take longer than the timeout for a hang, so each gets its own.
    block_on_long(async {
        let channel = unless_hanging(connect(&cluster.nodes[0])).await;
        // Like jetcd, the test keeps the streams. Dropping one would reset it.
        let mut streams = Vec::new();
        for _ in 0..=STREAMS_MAX {
            let mut stream = unless_hanging(WatchStream::open(&channel)).await;
            stream.create("k", 0).await;
            stream.cancel(0).await;
            stream.half_close();
            streams.push(stream);
        }
        unless_hanging(put(&channel, "k")).await;
    });
}

#[test]
fn a_half_closed_stream_ends_only_once_it_has_no_live_watch() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let channel = connect(&cluster.nodes[0]).await;
        put(&channel, "k").await;
        let revision = put(&channel, "k").await;
        let compaction = CompactionRequest { revision, physical: true };
        KvClient::new(channel.clone()).compact(compaction).await.unwrap();

        let mut empty = WatchStream::open(&channel).await;
        empty.half_close();
        assert_eq!(empty.responses.message().await.unwrap(), None);

        let mut compacted = WatchStream::open(&channel).await;
        compacted.create("k", 1).await;
        assert!(compacted.next().await.created);
        assert_eq!(compacted.next().await.compact_revision, revision);
        // The stream is still open for requests, so it may get another watch.
        compacted.create("k", 1).await;
        compacted.half_close();
        assert!(compacted.next().await.created);
        assert_eq!(compacted.next().await.compact_revision, revision);
        assert_eq!(compacted.responses.message().await.unwrap(), None);

        let mut live = WatchStream::open(&channel).await;
        live.create("k", 0).await;
        live.create("k", 0).await;
        live.cancel(0).await;
        live.half_close();
        assert!(live.next().await.created && live.next().await.created);
        assert!(live.next().await.canceled);
        put(&channel, "k").await;
        let response = live.next().await;
        assert_eq!((response.watch_id, response.events.len()), (1, 1));
    });
}

#[test]
fn a_progress_notification_waits_until_the_store_reaches_the_start_revision_of_every_watch() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let channel = connect(&cluster.nodes[0]).await;
        let revision = put(&channel, "other").await;
        let mut stream = WatchStream::open(&channel).await;
        // Clients read, watch from the next revision, and ask for progress.
        stream.create("k", revision + 1).await;
        stream.request_progress().await;
        assert!(stream.next().await.created);
        assert_eq!(stream.next().await.header.unwrap().revision, revision);

        stream.create("k", revision + 3).await;
        stream.request_progress().await;
        stream.create("k", 0).await;
        assert!(stream.next().await.created);
        assert!(stream.next().await.created, "no progress comes between these responses");
        put(&channel, "other").await;
        put(&channel, "other").await;
        let progress = stream.next().await;
        assert_eq!((progress.watch_id, progress.header.unwrap().revision), (-1, revision + 2));
    });
}
