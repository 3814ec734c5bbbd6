//! Automatic compaction: the leader compacts old history if no client does.

use std::time::{Duration, Instant};

use etcd_messages::etcdserverpb::{PutRequest, RangeRequest, kv_client::KvClient};
use harness::wait_for;
use tonic::{Code, transport::Endpoint};

use crate::etcd::servers::{Cluster, Program, block_on};

/// The configured retention of history.
const RETENTION: Duration = Duration::from_secs(3);

#[test]
fn old_history_is_compacted_and_current_values_stay() {
    let cluster = Cluster::new(Program::Archipel, 3).start_with(&["--history", "3"]);
    let endpoint = Endpoint::from_shared(cluster.url(0)).unwrap();
    let connect = || KvClient::new(endpoint.connect_lazy());
    let put = |value: &'static str| {
        let put = PutRequest { key: "k".into(), value: value.into(), ..Default::default() };
        block_on(async { connect().put(put).await.unwrap() });
    };
    let get = |revision| {
        let range = RangeRequest { key: "k".into(), revision, ..Default::default() };
        let response = block_on(async { connect().range(range).await });
        response.map(|found| found.into_inner().kvs.remove(0).value).map_err(|status| status.code())
    };
    put("old");
    let start = Instant::now();
    put("new");
    let refusal = wait_for("a compaction", || get(2).map(|value| assert_eq!(value, "old")).err());
    assert!(start.elapsed() >= RETENTION, "history went after {:?}", start.elapsed());
    assert_eq!(refusal, Code::OutOfRange);
    assert_eq!(get(0).unwrap(), "new");
}
