//! The terms of the members. A new term means that there was an election.

use etcd_messages::etcdserverpb::{StatusRequest, maintenance_client::MaintenanceClient};

/// The term of each member, and the leader that it knows.
///
/// # Errors
/// If a member does not respond.
pub(crate) async fn terms(addresses: &[String]) -> Result<Vec<(u64, u64)>, String> {
    let mut terms = Vec::new();
    for channel in super::connect(addresses, addresses.len()).await? {
        let status = MaintenanceClient::new(channel).status(StatusRequest {}).await;
        let status = status.map_err(|status| format!("the status: {status}"))?.into_inner();
        terms.push((status.raft_term, status.leader));
    }
    Ok(terms)
}
