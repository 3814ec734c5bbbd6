//! The Rust client caches values until a node invalidates them.

use std::time::{Duration, Instant};

use client::{Error, Store, StoreReply};
use harness::{Cluster, TIMEOUT, wait_for};

use super::SYSTEM;

#[test]
fn the_client_cache_is_invalidated_by_writes_on_any_node() {
    let mut cluster = Cluster::new("store-cache", 3);
    let ports = cluster.add_ports("--redis-address");
    let addresses: Vec<String> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    cluster.start_all_steady(&SYSTEM);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let reader = Store::at(&addresses.join(",")).unwrap().remembering();
        let writer = Store::at(&addresses[1]).unwrap();
        writer.set(b"a", b"1").await.unwrap();
        for _ in 0..10 {
            assert_eq!(reader.get(b"a").await.unwrap().unwrap(), b"1");
        }
        assert_eq!(
            reader.get(b"b").await.unwrap(),
            None,
            "that there is nothing is remembered too"
        );
        let counts = reader.counts().await;
        // A new client may get one invalidation of its whole cache.
        assert!(counts.hits + counts.misses == 11 && counts.misses <= 4, "{counts:?}");

        writer.set(b"a", b"2").await.unwrap();
        writer.ask(&[b"rpush", b"list", b"x"]).await.unwrap();
        wait_for_value(&reader, b"a", b"2").await;
        let more = reader.counts().await.misses - counts.misses;
        assert_eq!(more, 1, "only what has changed is read again");
        writer.ask(&[b"flushall"]).await.unwrap();
        writer.set(b"b", b"3").await.unwrap();
        wait_for_value(&reader, b"b", b"3").await;
        assert_eq!(reader.get(b"a").await.unwrap(), None);

        let refused = writer.ask(&[b"incr", b"b", b"c"]).await;
        assert!(matches!(refused, Err(Error::Refused { code, .. }) if code == "err"));
        assert_eq!(writer.ask(&[b"incr", b"b"]).await.unwrap(), StoreReply::Integer(4));
    });
    cluster.nodes[0].kill();
    let store = Store::at(&addresses.join(",")).unwrap().remembering();
    let value = wait_for("a read by the next node", || runtime.block_on(store.get(b"b")).ok());
    assert_eq!(value.unwrap(), b"4");
}

/// A cached value may be stale for a moment.
async fn wait_for_value(reader: &Store, key: &[u8], value: &[u8]) {
    let start = Instant::now();
    while reader.get(key).await.unwrap().as_deref() != Some(value) {
        assert!(start.elapsed() < TIMEOUT, "the cache is never invalidated");
        // Sleep: this is the polling interval.
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}
