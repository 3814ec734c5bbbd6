//! Tests the dashboard in `deploy/`: a real Prometheus scrapes real nodes, and every query of every panel returns data.

use std::fs;

use etcd_messages::etcdserverpb::{PutRequest, kv_client::KvClient};
use harness::{Cluster, Process, command, free_port, http::Client, require_program, wait_for};
use serde_json::{Value, json};
use tonic::transport::Endpoint;

use crate::support::steady::run;

const DASHBOARD: &str = include_str!("../../../deploy/grafana.json");
const ALERTS: &str = include_str!("../../../deploy/alerts.yml");
const SETTINGS: &str = include_str!("../../../deploy/prometheus.yml");

/// A running Prometheus, on its own port.
struct Prometheus {
    _process: Process,
    port: u16,
}

impl Prometheus {
    /// Scrapes these nodes every second, and otherwise uses the settings in `deploy/`.
    fn start(cluster: &Cluster, nodes: &[String]) -> Self {
        let folder = &cluster.folder;
        let first = SETTINGS.find('[').unwrap();
        let last = SETTINGS.rfind(']').unwrap();
        let settings = format!("{}{}{}", &SETTINGS[..first], json!(nodes), &SETTINGS[last + 1..]);
        let file = folder.join("prometheus.yml");
        fs::write(&file, settings.replace("5s", "1s")).unwrap();
        fs::write(folder.join("alerts.yml"), ALERTS).unwrap();
        let port = free_port();
        let process = Process::watch(
            command("prometheus")
                .arg(format!("--config.file={}", file.display()))
                .arg(format!("--storage.tsdb.path={}", folder.join("prometheus").display()))
                .arg(format!("--web.listen-address=127.0.0.1:{port}")),
        );
        Self { _process: process, port }
    }

    /// The current result of a query; nothing if it fails or is empty.
    fn request(&self, query: &str) -> Option<Value> {
        let encoded: String = query.bytes().map(|byte| format!("%{byte:02X}")).collect();
        let response =
            Client::new(self.port).get(&format!("/api/v1/query?query={encoded}")).ok()?;
        // Prometheus already responds before it is ready.
        let found = (response.status == 200).then(|| response.json()["data"]["result"].clone());
        found.filter(|found| *found != json!([]))
    }
}

/// Each query as Grafana sends it, with the title of its panel.
fn queries() -> Vec<(String, String)> {
    let board: Value = serde_json::from_str(DASHBOARD).unwrap();
    let panels = board["panels"].as_array().unwrap().iter();
    let queries = panels.flat_map(|panel| {
        let targets = panel["targets"].as_array().into_iter().flatten();
        targets.map(|target| {
            let query = target["expr"].as_str().unwrap();
            let query = query.replace("$__rate_interval", "10s").replace("$job", "archipel");
            (panel["title"].as_str().unwrap().to_owned(), query)
        })
    });
    queries.collect()
}

/// Queries from the dashboards and alerts that etcd provides.
const OF_ETCD: [&str; 22] = [
    "sum(etcd_server_has_leader)",
    "sum(rate(grpc_server_started_total{grpc_type=\"unary\"}[10s]))",
    "sum(rate(grpc_server_handled_total{grpc_type=\"unary\",grpc_code=~\"OK|Unavailable\"}[10s]))",
    "sum(grpc_server_started_total{grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"}) - \
     sum(grpc_server_handled_total{grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"})",
    "sum(grpc_server_started_total{grpc_service=\"etcdserverpb.Lease\",grpc_type=\"bidi_stream\"})",
    "histogram_quantile(0.99, sum(rate(grpc_server_handling_seconds_bucket{grpc_type=\"unary\"}[10s])) \
     without(grpc_type)) >= 0",
    "histogram_quantile(0.99, sum(rate(etcd_disk_wal_fsync_duration_seconds_bucket[10s])) by (instance, le)) >= 0",
    "count(etcd_disk_backend_commit_duration_seconds_bucket)",
    "histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket[10s])) >= 0",
    "sum without (instance) (rate(etcd_network_peer_sent_failures_total[10s]))",
    "etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes",
    "etcd_mvcc_db_total_size_in_use_in_bytes / etcd_mvcc_db_total_size_in_bytes",
    "process_resident_memory_bytes",
    "process_open_fds / process_max_fds",
    "rate(etcd_network_client_grpc_received_bytes_total[10s])",
    "rate(etcd_network_client_grpc_sent_bytes_total[10s])",
    "sum(rate(etcd_network_peer_received_bytes_total[10s])) by (instance)",
    "sum(rate(etcd_network_peer_sent_bytes_total[10s])) by (instance)",
    "changes(etcd_server_leader_changes_seen_total[1d])",
    "rate(etcd_server_proposals_failed_total[10s])",
    "etcd_server_proposals_pending",
    "rate(etcd_server_proposals_committed_total[10s])",
];

#[test]
#[ignore = "needs prometheus: `cargo xtask ci --only real` runs it"]
fn dashboards_and_alerts_for_etcd_find_their_metrics() {
    require_program("prometheus");
    let store = Cluster::start_steady("dashboard-etcd", 3, &[]);
    let nodes: Vec<String> = store.nodes.iter().map(|node| node.address()).collect();
    let prometheus = Prometheus::start(&store, &nodes);
    let address = format!("http://{}", nodes[0]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    for query in OF_ETCD {
        wait_for(&format!("something for {query}"), || {
            runtime.block_on(async {
                let node = Endpoint::from_shared(address.clone()).unwrap();
                let mut client = KvClient::new(node.connect().await.unwrap());
                let request = PutRequest { key: "a".into(), ..PutRequest::default() };
                client.put(request).await.unwrap();
            });
            prometheus.request(query)
        });
    }
}

#[test]
#[ignore = "needs prometheus: `cargo xtask ci --only real` runs it"]
fn every_panel_of_the_dashboard_shows_something() {
    require_program("prometheus");
    let store = Cluster::start_steady("dashboard", 1, &[]);
    let queue = Cluster::start_steady("dashboard-queue", 1, &["--system", "queue"]);
    let dynamo = Cluster::start("dashboard-dynamo", 1, &["--system", "dynamo"]);
    let nodes = [&store, &queue, &dynamo].map(|cluster| cluster.nodes[0].address());
    let prometheus = Prometheus::start(&store, &nodes);
    let queries = queries();
    assert!(queries.len() > 10, "the dashboard has panels");
    for (panel, query) in queries {
        wait_for(&format!("something in the panel \"{panel}\": {query}"), || {
            prometheus.request(&query)
        });
    }
}

#[test]
#[ignore = "needs prometheus: `cargo xtask ci --only real` runs it"]
fn a_new_backup_clears_the_alert_for_old_backups() {
    require_program("prometheus");
    const ALERT: &str = r#"ALERTS{alertname="ArchipelBackupTooOld"}"#;
    let cluster = Cluster::start_steady("backup-alert", 1, &[]);
    let prometheus = Prometheus::start(&cluster, &[cluster.addresses()]);
    wait_for("the alert begins", || prometheus.request(ALERT));
    let file = cluster.folder.join("a.backup").display().to_string();
    run(&["backup", &file, "--cluster", &cluster.addresses()]).success();
    wait_for("the alert ends", || prometheus.request(&format!("absent({ALERT})")));
}
