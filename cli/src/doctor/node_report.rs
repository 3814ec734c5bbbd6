//! Requests the reports of all nodes.

use client::Cluster;
use command::status;
use framework::doctor::NodeReport;

/// Requests the status of the given nodes and of all members that they know.
pub(super) async fn request_all(cluster: &Cluster) -> Vec<NodeReport> {
    let mut reports = Vec::new();
    for NodeReport { address, json: status, .. } in status::request_all(cluster).await {
        let sent_ms = host_io::wall_ms();
        let status =
            if status.is_null() { status } else { status::request_status(cluster, &address).await };
        reports.push(NodeReport::new(address, status, sent_ms, host_io::wall_ms()));
    }
    reports
}
